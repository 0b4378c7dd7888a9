/**
 * Scores a model by the partners' errors on their held-out rows, and chooses the best round from
 * those scores.
 */
package io.coppice.run.validation;
