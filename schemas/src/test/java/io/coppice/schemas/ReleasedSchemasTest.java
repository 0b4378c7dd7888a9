package io.coppice.schemas;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.testing.Repository;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.EncoderFactory;
import org.apache.avro.specific.SpecificData;
import org.junit.jupiter.api.Test;

/** The list has the schemas of this program. {@code renew-format} lets this test write it. */
class ReleasedSchemasTest {

  private static final String LIST = "schemas/src/main/resources/io/coppice/schemas/";

  /** Each file has two bytes that select a run and a topic, and then a record. */
  private static final String FINDINGS =
      "tests/fuzz/src/test/resources/io/coppice/fuzz/RecordsFuzzTestInputs/records";

  private static final int ID_AT = 3;
  private static final int CONTENT_AT = 7;

  /** Documentation may differ. */
  @Test
  void listHasExactlyTheSchemasOfTheProgram() throws IOException {
    SortedMap<Integer, Schema> wanted = new TreeMap<>();
    current().forEach(s -> wanted.put(LogFormat.firstId(LogFormat.CURRENT) + wanted.size(), s));
    assertThat(wanted.lastKey()).isLessThan(LogFormat.firstId(LogFormat.CURRENT + 1));
    if (Boolean.getBoolean("coppice.write-schemas")) {
      write(wanted);
    } else {
      assertThat(ReleasedSchemas.byId().equals(wanted))
          .withFailMessage("A schema has changed: run deploy/release/renew-format.")
          .isTrue();
    }
  }

  private static void write(Map<Integer, Schema> wanted) throws IOException {
    try (Stream<Path> findings = Files.list(Repository.file(FINDINGS))) {
      for (Path finding : findings.toList()) {
        Files.write(finding, renewed(Files.readAllBytes(finding), wanted));
      }
    }
    Files.write(
        Repository.file(LIST + ReleasedSchemas.FILE),
        wanted.entrySet().stream().map(s -> s.getKey() + " " + s.getValue()).toList());
  }

  /** With a superseded id, a finding would be rejected before it reaches the code that it tests. */
  private static byte[] renewed(byte[] finding, Map<Integer, Schema> wanted) throws IOException {
    int oldId = finding.length < CONTENT_AT ? 0 : ByteBuffer.wrap(finding).getInt(ID_AT);
    Schema old = ReleasedSchemas.byId().get(oldId);
    for (var now : wanted.entrySet()) {
      if (old != null && now.getValue().getFullName().equals(old.getFullName())) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.write(finding, 0, ID_AT);
        out.write(ByteBuffer.allocate(Integer.BYTES).putInt(now.getKey()).array());
        out.write(
            converted(
                Arrays.copyOfRange(finding, CONTENT_AT, finding.length), old, now.getValue()));
        return out.toByteArray();
      }
    }
    return finding;
  }

  private static byte[] converted(byte[] content, Schema old, Schema now) throws IOException {
    try {
      read(content, old, old);
    } catch (IOException | AvroRuntimeException _) {
      return content; // it tests the decoder
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    new GenericDatumWriter<>(now)
        .write(read(content, old, now), EncoderFactory.get().directBinaryEncoder(out, null));
    return out.toByteArray();
  }

  private static Object read(byte[] content, Schema written, Schema wanted) throws IOException {
    return new GenericDatumReader<>(written, wanted)
        .read(null, DecoderFactory.get().binaryDecoder(content, null));
  }

  private static List<Schema> current() {
    return Arrays.stream(Topic.values())
        .map(Topic::type)
        .distinct()
        .map(type -> ConfluentSchemaRegistry.portable(SpecificData.get().getSchema(type)))
        .map(schema -> new Schema.Parser().parse(schema))
        .toList();
  }
}
