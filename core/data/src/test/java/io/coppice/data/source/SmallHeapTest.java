package io.coppice.data.source;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.SoftAssertions.assertSoftly;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.Dataset;
import io.coppice.data.table.AgreedSchema;
import io.coppice.testing.JavaProcess;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.avro.Schema;
import org.apache.avro.SchemaBuilder;
import org.apache.avro.file.CodecFactory;
import org.apache.avro.file.DataFileWriter;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.generic.GenericRecordBuilder;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Files past a limit, in a process that ends at the first lack of memory, as a partner's does. */
@Tag("slow")
class SmallHeapTest {

  private static final String MEMORY = " needs more than the available memory";
  private static final String LONG = "more than the limit of 5,000,000 characters";
  private static final String WIDE = "more than the limit of 100,000 columns";
  private static final String TABLE = "size,label\n" + "1,a\n2,b\n".repeat(10);

  @TempDir private Path directory;

  /** Part of what is said about each path. */
  private final Map<Path, String> expected = new LinkedHashMap<>();

  /** Reads each path. If it has a twin ending in "-agreed", that one gives the schema. */
  static final class Reader {
    private Reader() {}

    public static void main(String[] paths) {
      for (String path : paths) {
        Optional<AgreedSchema> agreed =
            Optional.of(Path.of(path + "-agreed"))
                .filter(Files::exists)
                .flatMap(twin -> AgreedSchema.of(Datasets.open(twin, Split.TRAIN), true));
        try {
          Dataset data = Datasets.openAs(Path.of(path), agreed);
          IO.println(path + " -> " + data.size() + " samples " + data.notes());
        } catch (DataFormatException e) {
          IO.println(path + " -> " + e.getMessage());
        }
      }
    }
  }

  private void check() {
    try (JavaProcess reader = new JavaProcess("reader", Reader.class, directory)) {
      reader
          .heap(256)
          .jvm(List.of("-Xmn16m", "-XX:+ExitOnOutOfMemoryError", "-Djava.awt.headless=true"))
          .arguments(expected.keySet().stream().map(Path::toString).toList());
      int exitCode = reader.start().awaitExit();
      assertThat(exitCode).as(reader.lastWords()).isZero();
      assertSoftly(
          all ->
              expected.forEach(
                  (path, said) ->
                      all.assertThat(reader.output().lines().filter(s -> s.startsWith(path + " ")))
                          .singleElement()
                          .asString()
                          .contains(said)));
    }
  }

  /** A file in a folder of its own, of which this must be said. */
  private Path file(String name, String said) throws IOException {
    Path folder = Files.createDirectory(directory.resolve("case" + expected.size()));
    expected.put(folder, said);
    Files.createDirectories(folder.resolve(name).getParent());
    return folder.resolve(name);
  }

  private static String joined(int count, String separator, IntFunction<String> part) {
    return IntStream.range(0, count).mapToObj(part).collect(Collectors.joining(separator));
  }

  @Test
  void tables() throws IOException {
    OddFiles.gzip(file("a.csv.gz", "a.csv.gz:22 has " + LONG), TABLE, "x", 300, ",a\n");
    Files.writeString(file("a.csv", "a.csv:1 has " + WIDE), joined(200_000, ",", i -> "g" + i));
    Files.writeString(
        file("a.csv", "a.csv" + MEMORY),
        joined(700, "\n", row -> joined(10_000, ",", i -> "v" + row)));
    OddFiles.gzip(
        file("a.jsonl.gz", "a.jsonl.gz unpacks to more than 100 times"), "", "{}\n", 600, "");
    OddFiles.gzip(
        file("a.json.gz", "a.json.gz has an object of " + LONG), "[{\"a\": [", "1,", 90, "1]}]");
    Files.writeString(
        file("a.json", "a.json is nested too deeply; the limit is 1,000 levels."),
        "[{\"label\": 1, \"a\": " + "[".repeat(2000) + "]".repeat(2000) + "}]");
    Files.writeString(
        file("a.json", "a.json has a key or value that is too long; the limit is 1,000 char"),
        "[{\"label\": " + "1".repeat(2000) + "}]");
    Files.writeString(
        file("a.json", "a.json has too many nested fields with long names: " + LONG),
        "[{\"%s\": {%s}}]"
            .formatted("k".repeat(40_000), joined(20_000, ",", "\"%d\": 1"::formatted)));
    Files.writeString(
        file("a.jsonl", "a.jsonl" + MEMORY), joined(50_000, "\n", "{\"%d\": 1}"::formatted));
    avro(file("a.avro", "a.avro has a row of " + LONG), 20);
    avro(file("a.avro", "a.avro has a block or list that unpacks to more than the limit"), 100);
    Path table = file("a.csv", "data.yaml cannot be read as YAML: with its aliases");
    Files.writeString(table, TABLE);
    Files.writeString(
        table.resolveSibling("data.yaml"),
        "ignore: [&a " + "x".repeat(100_000) + ", *a".repeat(20_000) + "]");
    table = Files.writeString(file("a.csv", "data.yaml" + MEMORY), TABLE);
    Files.writeString(table.resolveSibling("data.yaml"), "keep: [" + "a,".repeat(1_500_000) + "]");
    table = Files.writeString(file("a.csv", "data.yaml is larger than the limit of 4 MB."), TABLE);
    Files.writeString(table.resolveSibling("data.yaml"), "#".repeat(5_000_000));
    check();
  }

  private static void avro(Path file, int megabytes) throws IOException {
    Schema schema = SchemaBuilder.record("Row").fields().requiredString("note").endRecord();
    try (DataFileWriter<Object> out = new DataFileWriter<>(new GenericDatumWriter<>())) {
      out.setCodec(CodecFactory.deflateCodec(1)).create(schema, file.toFile());
      out.append(new GenericRecordBuilder(schema).set("note", "x".repeat(megabytes << 20)).build());
    }
  }

  /** A refusal because of one row would tell the operator about that row. */
  @Test
  void afterConsentALongRowIsOnlySkipped() throws IOException {
    String objects = "{\"size\": 1, \"label\": \"a\"}\n{\"size\": 2, \"label\": \"b\"}\n";
    Map<String, String> tables = Map.of("a.csv.gz", TABLE, "a.jsonl.gz", objects.repeat(10));
    for (Map.Entry<String, String> table : tables.entrySet()) {
      Path file = file(table.getKey(), "Skipped 1 of 21 rows, because they are broken");
      OddFiles.gzip(file, table.getValue(), "x", 140, "\n");
      Path twin = Files.createDirectory(Path.of(file.getParent() + "-agreed"));
      OddFiles.gzip(twin.resolve(table.getKey()), table.getValue(), "x", 0, "");
    }
    check();
  }

  @Test
  void aTableOfGenesIsRead() throws IOException {
    Files.writeString(
        file("a.csv", "20 samples"),
        joined(20_000, ",", i -> "gene_" + i)
            + ",label\n"
            + joined(
                20, "\n", row -> joined(20_000, ",", i -> row * i % 97 + ".5") + "," + row % 2));
    check();
  }

  @Test
  void imagesAndArrays() throws IOException {
    byte[] comment = OddFiles.packedComment();
    image(OddFiles.png("zTXt", comment, comment.length), "2 samples");
    image(OddFiles.png("iCCP", comment, comment.length), "2 samples");
    image(OddFiles.png("eXIf", new byte[0], 2_000_000_000), "odd is truncated.");
    int[][] shared = new int[1000][];
    Arrays.setAll(shared, i -> new int[] {60_000 + i, 7, 1_000_000, 0});
    image(OddFiles.tiff(1_000_000, shared), "2 samples");
    image(
        OddFiles.tiff(200, new int[] {259, 3, 1, 8}, new int[] {279, 4, 1, 2_000_000_000}),
        "odd is truncated.");
    image(
        OddFiles.tiff(200, new int[] {322, 4, 1, 30_000}, new int[] {323, 4, 1, 30_000}),
        "odd" + MEMORY);
    image(OddFiles.image("png", 1, 70_000), "odd has 1 x 70,000 pixels; the limit is 65,535");
    byte[] bmp = OddFiles.image("bmp", 3, 2);
    bmp[30] = 5;
    image(bmp, "odd is a BMP with a JPEG or PNG inside");
    byte[] large = OddFiles.image("bmp", 3, 2);
    ByteBuffer.wrap(large).order(ByteOrder.LITTLE_ENDIAN).putInt(18, 5400).putInt(22, 5400);
    image(large, "odd" + MEMORY);

    String header = "{'descr': '|u1', 'fortran_order': False, 'shape': (120, 1000000)}";
    OddFiles.gzip(
        file("x.npy", "x.npy" + MEMORY),
        "\u0093NUMPY\1\0" + (char) header.length() + "\0" + header,
        "\0",
        120,
        "");

    Path labels = file("a.xml", "a.xml" + MEMORY);
    Files.writeString(labels, "<annotation>" + "<a/>".repeat(4_000_000) + "</annotation>");
    Files.write(labels.resolveSibling("a.png"), OddFiles.image("png", 3, 2));
    labels = file("a.json", "a.json" + MEMORY);
    Files.writeString(labels, "{\"images\": [" + "{},".repeat(5_000_000) + "{}]}", ISO_8859_1);
    Files.write(labels.resolveSibling("a.png"), OddFiles.image("png", 3, 2));
    labels = file("a.txt", "a.txt is larger than the limit of 20 MB.");
    Files.writeString(labels, "0 1 1 1 1\n".repeat(2_100_000));
    Files.writeString(labels.resolveSibling("classes.txt"), "a");
    Files.write(labels.resolveSibling("a.png"), OddFiles.image("png", 3, 2));
    check();
  }

  private void image(byte[] bytes, String said) throws IOException {
    Path odd = Files.write(file("cat/odd.png", said.replace("odd", "odd.png")), bytes);
    Path other = Files.createDirectory(odd.getParent().resolveSibling("dog"));
    Files.write(other.resolve("plain.png"), OddFiles.image("png", 3, 2));
  }
}
