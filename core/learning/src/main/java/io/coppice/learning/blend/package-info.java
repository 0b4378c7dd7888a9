/**
 * Trains a partner's private models on its table, and blends them with the federated model. Nothing
 * here reaches the log.
 */
package io.coppice.learning.blend;
