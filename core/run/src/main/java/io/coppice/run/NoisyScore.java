package io.coppice.run;

/**
 * A model's error on the partners' held-out records, from sums with noise.
 *
 * @param error relative to that of guessing: 0 is perfect, and 1 is no better than guessing
 * @param standardError from the noise and from the number of records
 */
public record NoisyScore(double error, double standardError) {}
