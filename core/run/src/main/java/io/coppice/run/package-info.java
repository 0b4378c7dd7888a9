/**
 * A run's definition, and what follows from it. It also converts between log records and the types
 * of the learning module.
 */
package io.coppice.run;
