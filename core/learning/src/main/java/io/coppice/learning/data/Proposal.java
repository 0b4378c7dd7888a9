package io.coppice.learning.data;

import java.util.List;

/**
 * What data suggests for the definition of a run.
 *
 * @param notes what a person should know before using it, in sentences
 */
public record Proposal(DataSpec spec, List<String> notes) {}
