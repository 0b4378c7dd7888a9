/**
 * Applies a model to data or to a stream of frames. It also times sparse against dense inference.
 */
package io.coppice.console.predict;
