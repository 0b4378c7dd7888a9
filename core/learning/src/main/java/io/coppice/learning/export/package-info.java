/**
 * Writes trained models as ONNX or C, and computes their predictions. Pruned neurons and channels
 * are left out of the files.
 */
package io.coppice.learning.export;
