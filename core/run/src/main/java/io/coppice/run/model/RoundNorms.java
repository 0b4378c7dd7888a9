package io.coppice.run.model;

/**
 * How long the mean of a round's updates was. Every reader of the log can compute it.
 *
 * @param mean before the server's optimiser has turned it into a step; zero if the round was
 *     skipped
 * @param model of the active parameters before the round
 */
public record RoundNorms(int round, Norms mean, Norms model) {}
