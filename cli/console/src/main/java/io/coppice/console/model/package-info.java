/**
 * The commands {@code model}, {@code predict} and {@code result}. They take a model from a log or a
 * file.
 */
package io.coppice.console.model;
