/**
 * Explains a round: who took part, which mask was in force, and how the next one was decided. Reads
 * submissions, but never the values of single updates.
 */
package io.coppice.audit.explain;
