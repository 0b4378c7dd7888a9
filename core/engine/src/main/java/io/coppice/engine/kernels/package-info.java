/** The inner loops of training and inference. They exist as plain loops and with the Vector API. */
package io.coppice.engine.kernels;
