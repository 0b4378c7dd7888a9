package io.coppice.console.tail;

import io.coppice.common.encoding.Encoding;
import io.coppice.protocol.LogTensors;
import io.coppice.schemas.TensorEncoding;
import java.nio.ByteBuffer;
import java.util.Optional;
import org.apache.avro.generic.IndexedRecord;

/**
 * Summary of a tensor. If a value is NaN, then min, max and norm are NaN, too.
 *
 * @param count number of values
 * @param min the smallest; positive infinity if there are none
 * @param max the largest; negative infinity if there are none
 * @param norm Euclidean norm
 * @param nonZero number of values that are not zero
 */
record TensorFigures(int count, float min, float max, double norm, int nonZero) {

  /**
   * The summary of a record's tensor. Uses the number of values and the encoding from the record;
   * without them, FLOAT32 and all bytes.
   *
   * @return empty if the bytes do not fit
   */
  static Optional<TensorFigures> of(IndexedRecord record, ByteBuffer tensor) {
    Encoding encoding =
        FieldText.field(record, "encoding") instanceof TensorEncoding named
            ? LogTensors.encoding(named)
            : Encoding.FLOAT32;
    int count =
        FieldText.field(record, "valueCount") instanceof Integer named
            ? named
            : (int) (tensor.remaining() / encoding.bytesPerValue());
    if (encoding.fault(tensor, count).isPresent()) {
      return Optional.empty();
    }
    float[] values = new float[count];
    encoding.decode(tensor, values, 0, count);
    return Optional.of(of(values));
  }

  private static TensorFigures of(float[] values) {
    float min = Float.POSITIVE_INFINITY;
    float max = Float.NEGATIVE_INFINITY;
    double squares = 0;
    int nonZero = 0;
    for (float value : values) {
      min = Math.min(min, value);
      max = Math.max(max, value);
      squares += (double) value * value;
      nonZero += value == 0 ? 0 : 1;
    }
    return new TensorFigures(values.length, min, max, Math.sqrt(squares), nonZero);
  }
}
