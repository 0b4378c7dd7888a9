package io.coppice.schemas;

import io.coppice.common.Buffers;
import java.nio.ByteBuffer;
import java.time.Instant;
import org.apache.avro.Schema;
import org.apache.avro.specific.SpecificData;
import org.apache.avro.specific.SpecificRecord;

/**
 * Copies records that threads share. Avro's builders cannot do that safely: they move the position
 * of each buffer while they copy it, so another thread may find it empty.
 */
public final class RecordCopies {

  static {
    TrustedRecords.register();
  }

  private static final SpecificData COPIER =
      new SpecificData() {
        @Override
        @SuppressWarnings("unchecked") // a buffer is replaced by a buffer
        public <T> T deepCopy(Schema schema, T value) {
          return switch (value) {
            case ByteBuffer bytes -> (T) Buffers.copy(bytes);
            case Instant _ -> value;
            case null, default -> super.deepCopy(schema, value);
          };
        }
      };

  private RecordCopies() {}

  /** Returns a deep copy. It only reads the original. */
  public static <T extends SpecificRecord> T of(T record) {
    return COPIER.deepCopy(record.getSchema(), record);
  }
}
