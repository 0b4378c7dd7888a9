package io.coppice.data;

import java.util.function.IntToDoubleFunction;

/**
 * When samples were recorded.
 *
 * @param column the name of the time column
 * @param times gives the time of the sample at a {@link Dataset#position}; later times are larger
 * @param isAbsolute whether the times of two files can be compared
 */
public record Timeline(String column, IntToDoubleFunction times, boolean isAbsolute) {}
