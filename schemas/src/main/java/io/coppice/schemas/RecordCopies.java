package io.coppice.schemas;

import io.coppice.common.Buffers;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.AbstractList;
import java.util.List;
import org.apache.avro.Schema;
import org.apache.avro.specific.SpecificData;
import org.apache.avro.specific.SpecificRecord;
import org.apache.avro.specific.SpecificRecordBase;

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

  /**
   * Returns an equal record through which the original cannot be changed. Its buffers and lists are
   * read-only views, so the cost does not grow with their lengths. Its setters change only itself,
   * and those of a list's elements are lost, so edit a {@linkplain #of copy} instead. The record
   * must have no maps.
   */
  @SuppressWarnings("unchecked") // the schema names the class
  public static <T extends SpecificRecord> T view(T record) {
    T view = (T) COPIER.newRecord(null, record.getSchema());
    for (int i = 0, fields = record.getSchema().getFields().size(); i < fields; i++) {
      view.put(i, viewOfValue(record.get(i)));
    }
    return view;
  }

  private static Object viewOfValue(Object value) {
    return switch (value) {
      case SpecificRecordBase record -> view(record);
      case ByteBuffer bytes -> bytes.asReadOnlyBuffer();
      case List<?> list ->
          new AbstractList<Object>() {
            @Override
            public Object get(int index) {
              return viewOfValue(list.get(index));
            }

            @Override
            public int size() {
              return list.size();
            }
          };
      case null, default -> value;
    };
  }
}
