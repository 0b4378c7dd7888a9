/**
 * What the partners' errors on their held-out rows say about a model, and what follows from them.
 */
package io.coppice.run.validation;
