/**
 * Sums of vectors. Open runs use weighted floats, and secure aggregation uses whole numbers that
 * wrap.
 */
package io.coppice.common.aggregation;
