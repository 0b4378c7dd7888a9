package io.coppice.data;

import java.util.function.IntToDoubleFunction;

/**
 * When samples were recorded.
 *
 * @param column the name of the time column
 * @param times by {@link Dataset#position}; later samples have larger numbers
 * @param isAbsolute whether the times of two files can be compared
 */
public record Timeline(String column, IntToDoubleFunction times, boolean isAbsolute) {}
