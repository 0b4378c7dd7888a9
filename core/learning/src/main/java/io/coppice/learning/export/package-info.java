/** Writes trained models as ONNX or C. Pruned units are left out of the files. */
package io.coppice.learning.export;
