/**
 * Networks in ONNX files. Reading is a small compiler:
 *
 * <ol>
 *   <li>{@link io.coppice.learning.onnx.OnnxSource} parses a file, within bounds.
 *   <li>{@link io.coppice.learning.onnx.Graph} holds its nodes and constants.
 *   <li>{@link io.coppice.learning.onnx.Normalizations} finds the normalisations that arrive as
 *       several nodes.
 *   <li>{@link io.coppice.learning.onnx.GraphReader} walks through the nodes once, from the input
 *       to the output. It evaluates what is constant and turns the rest into layers.
 *   <li>{@link io.coppice.learning.onnx.OnnxNetwork} is the result.
 * </ol>
 *
 * <p>Errors name every operator that Coppice does not support. Reading only a part of a graph would
 * give another network.
 */
package io.coppice.learning.onnx;
