/** Reads NumPy's arrays. They may hold features, signals, images or a model's weights. */
package io.coppice.data.array;
