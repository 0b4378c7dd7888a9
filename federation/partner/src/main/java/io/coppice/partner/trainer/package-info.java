/** Lets a partner train a network of its own. {@code Trainer} and {@code Nd4jTrainer} are API. */
package io.coppice.partner.trainer;
