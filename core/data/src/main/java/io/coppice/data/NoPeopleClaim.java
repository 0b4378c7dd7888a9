package io.coppice.data;

import java.util.List;
import java.util.Optional;

/**
 * The table for which data.yaml says {@code people: none}. An owner's yes counts only for an equal
 * claim, so it covers new rows, but no other table.
 *
 * @param label the label column that data.yaml names
 * @param together the column that groups the rows
 * @param columns the sorted titles of all columns, including ignored ones
 */
public record NoPeopleClaim(
    Optional<String> label, Optional<String> together, List<String> columns) {}
