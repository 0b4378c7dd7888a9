/**
 * Lets a partner train a network of its own. Only {@code Trainer} and {@code Nd4jTrainer} are
 * public API.
 */
package io.coppice.partner.trainer;
