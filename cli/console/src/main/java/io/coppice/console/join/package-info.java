/**
 * A partner's side of a coalition: its directory, its data and its owner's answers. It runs an
 * agent and a keeper in one process.
 */
package io.coppice.console.join;
