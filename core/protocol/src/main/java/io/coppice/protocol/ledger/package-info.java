/**
 * The state machine of a run, and the rules for admitting and summing updates. Coordinator and
 * audit apply the same ones.
 */
package io.coppice.protocol.ledger;
