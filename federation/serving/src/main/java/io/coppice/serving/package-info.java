/** Applies a model to data or to a stream of frames. */
package io.coppice.serving;
