package io.coppice.data.source;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.data.Dataset;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.apache.avro.Schema;
import org.apache.avro.SchemaBuilder;
import org.apache.avro.file.CodecFactory;
import org.apache.avro.file.DataFileWriter;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.generic.GenericRecordBuilder;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What Kafka's sink connectors write is training data. */
class SinkFilesTest {

  @TempDir private Path directory;

  private Path file(String name) throws IOException {
    Files.createDirectories(directory.resolve(name).getParent());
    return directory.resolve(name);
  }

  private Path avro(String name, String codec, String field, int rows) throws IOException {
    Schema schema =
        SchemaBuilder.record("Stay")
            .fields()
            .optionalDouble(field)
            .requiredString("label")
            .endRecord();
    try (DataFileWriter<GenericRecord> out = new DataFileWriter<>(new GenericDatumWriter<>())) {
      out.setCodec(CodecFactory.fromString(codec)).create(schema, file(name).toFile());
      for (int i = 0; i < rows; i++) {
        out.append(
            new GenericRecordBuilder(schema).set(field, i / 2.0).set("label", "c" + i % 2).build());
      }
    }
    return file(name);
  }

  private void json(String name, int rows, IntFunction<String> row) throws IOException {
    Files.write(file(name), IntStream.range(0, rows).mapToObj(row).toList());
  }

  private static String stay(int i) {
    return "{\"lab\": {\"crp\": %d}, \"label\": \"c%d\"}".formatted(i, i % 2);
  }

  private Dataset open() {
    return Datasets.open(directory, Split.TRAIN);
  }

  private static float[] row(Dataset data, int sample) {
    float[] values = new float[data.sampleSize()];
    data.copySample(sample, values, 0);
    return values;
  }

  @ParameterizedTest
  @ValueSource(strings = {"null", "deflate", "snappy", "zstandard", "bzip2"})
  void readsAvroFiles(String codec) throws IOException {
    avro("stays+0+0000000000.avro", codec, "crp", 30);
    avro("stays+0+0000000030.avro", codec, "crp", 0);
    avro("stays+1+0000000000.avro", codec, "crp", 20);
    Dataset data = open();
    assertThat(data.size()).isEqualTo(50);
    assertThat(row(data, 33)).containsExactly(1.5f);
  }

  @Test
  void refusesATruncatedAvroFile() throws IOException {
    Path file = avro("stays.avro", "null", "crp", 9000);
    Files.write(file, Arrays.copyOf(Files.readAllBytes(file), (int) Files.size(file) - 50));
    assertThatThrownBy(this::open).hasMessageStartingWith(file + " is ");
  }

  @Test
  void warnsIfTheSchemaHasChanged() throws IOException {
    avro("partition=0/a.avro", "null", "crp", 30);
    avro("partition=0/b.avro", "null", "crp_mg", 30);
    assertThat(open().notes())
        .singleElement()
        .asString()
        .startsWith("Warning: ")
        .contains("crp, crp_mg");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"partition=%d", "year=2026/month=0%d/day=01", "2026/0%d", "unit=a-test-%d"})
  void partitionFoldersAreOneTableWithoutTemporaryFiles(String folder) throws IOException {
    String first = "topics/stays/" + folder.formatted(1) + "/stays+0+";
    json(first + "0000000000.json", 29, SinkFilesTest::stay);
    json(
        "topics/stays/" + folder.formatted(2) + "/stays+1+0000000000.json", 1, SinkFilesTest::stay);
    json(first + "0000000000.keys.json", 30, i -> "{\"key\": 1}");
    json(first + "0000000030.json.tmp", 1, i -> "{\"lab");
    json("topics/+tmp/stays/partition=0/1_tmp.json", 1, i -> "{\"lab");
    Dataset data = open();
    assertThat(data.size()).isEqualTo(30);
    assertThat(data.features()).containsExactly("lab.crp");
    assertThat(data.classNames()).containsExactlyInAnyOrder("c0", "c1");
    assertThat(data.notes().toString().contains("lack unit")).isEqualTo(folder.startsWith("unit"));
  }

  @Test
  void keepsTestDataApartAndNamesTheRightOptionsFile() throws IOException {
    json("train/partition=0/a.json", 30, SinkFilesTest::stay);
    json("test/partition=0/a.json", 10, SinkFilesTest::stay);
    assertThat(Datasets.parts(directory, Optional.empty()).test().size()).isEqualTo(10);
    Files.writeString(file("data.yaml"), "ignore: [age]");
    assertThatThrownBy(this::open).hasMessageStartingWith(file("data.yaml") + ":");
  }

  @Test
  void unwrapsTheEnvelopeOfConnect() throws IOException {
    String envelope =
        """
        {"schema": {"type": "struct", "fields": [
          {"field": "cost", "name": "org.apache.kafka.connect.data.Decimal", "parameters": {"scale": "2"}},
          {"field": "seen", "name": "org.apache.kafka.connect.data.Date"}, {"field": "label"}]},
         "payload": {"cost": "BNI=", "seen": %d, "label": "c%d"}}""";
    json("partition=0/a.json", 30, i -> envelope.formatted(20_454 + i, i % 2));
    Dataset data = open();
    assertThat(row(data, 0)[0]).isEqualTo(12.34f);
    assertThat(data.cell(1, "seen")).isEqualTo("2026-01-02");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "postgresql://reader:secret@localhost/ward",
        "jdbc:mysql://db/ward?user=a&password=secret",
        "jdbc:oracle:thin:reader/secret@db:1521:ward",
        "mongodb+srv://reader:secret@cluster/ward.csv",
        "host=db user=reader password=secret",
        "https://reader:secret@example.org/stays.csv",
        "kafka://reader:secret@broker:9092/stays"
      })
  void anAddressGetsAdviceWithoutItsPassword(String address) {
    for (Path path : new Path[] {Path.of(address), directory.resolve(address)}) {
      assertThatThrownBy(() -> Datasets.open(path, Split.TRAIN))
          .hasMessageMatching(".*so (export|download) the .*")
          .hasMessageNotContaining("secret");
    }
  }

  @Test
  void aTopicGetsTheCommandThatExportsIt() {
    assertThatThrownBy(() -> Datasets.open(Path.of("kafka://localhost:9092/stays"), Split.TRAIN))
        .hasMessageContaining("coppice data pull kafka://localhost:9092/stays --rows latest");
  }
}
