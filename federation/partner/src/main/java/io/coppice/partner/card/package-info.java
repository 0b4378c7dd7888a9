/**
 * Model cards say what a model predicts, how well, and where it comes from. Each is a page for
 * people and JSON for programs.
 */
package io.coppice.partner.card;
