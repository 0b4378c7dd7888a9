/**
 * Trains a partner's own models of a table, and blends them with the common model. Nothing here
 * reaches the log.
 */
package io.coppice.learning.blend;
