package io.coppice.run;

/**
 * A setting that follows from the data, or from the algorithm.
 *
 * @param reason in a few words
 */
public record Choice(String key, String value, String reason) {}
