package io.coppice.console;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.NodeProto;
import io.coppice.learning.onnx.proto.TensorProto;
import io.coppice.learning.onnx.proto.TypeProto;
import io.coppice.learning.onnx.proto.ValueInfoProto;
import io.coppice.testing.Repository;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Files from strangers end in one sentence, and never control the terminal. */
class HostileFilesTest {

  private static final Path FILES = Path.of("src/test/resources/hostile");

  @TempDir private Path directory;

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          yaml-holds-itself   | data.yaml cannot be read as YAML: it repeats a list or group by its name; write it out.
          type-too-wide.npz   | x has the type f99999999999; it must have numbers, texts, or True and False.
          long-class.parquet  | unpacks to more than 100 times its size; save it as CSV if you trust it.
          never-ends.parquet  | write it again, with snappy, gzip or zstd.
          endless-rows.parquet | write it again, with snappy, gzip or zstd.
          """)
  @Tag("slow")
  void brokenDataIsRefused(Path file, String sentence) {
    refuses(sentence, "data", "check", FILES.resolve(file).toString());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "model check FILE",
        "predict --data ../../data/mnist --model FILE",
        "model export --out net.c --model FILE",
        "run start --dry-run --model FILE"
      })
  void weightsThatAreNotNumbersAreNamed(String command) {
    refuses(
        "is NaN, so the network computes nothing: its training diverged, or the file is damaged.",
        command.replace("FILE", FILES.resolve("nan-weights.onnx").toString()).split(" "));
  }

  @Test
  void deviceWithoutEndIsRefused() {
    refuses("is not a key file: it is larger than 1 MiB.", "keys", "show", "/dev/zero");
  }

  @Test
  void schemaWithoutEndIsRefused(@TempDir Path bundle) throws IOException {
    Files.copy(
        Repository.file("core/audit/src/test/resources/bundles/fedavg-open/manifest.json"),
        bundle.resolve("manifest.json"));
    Files.copy(FILES.resolve("endless-schema.avro"), bundle.resolve("runs-0.avro"));
    refuses(
        "runs-0@0 cannot be read: its schema has more than 10000 fields.",
        "audit",
        "verify",
        "--bundle",
        bundle.toString());
  }

  /** Each line names the one before it ten times. */
  @Test
  void settingsThatGrowAreRefused() throws IOException {
    StringBuilder yaml = new StringBuilder("rounds: &a0 [1, 2]\n");
    for (int i = 1; i < 9; i++) {
      yaml.append("x%d: &a%d [%s]\n".formatted(i, i, "*a%d, ".formatted(i - 1).repeat(5)));
    }
    Path file = Files.writeString(directory.resolve("run.yaml"), yaml);
    refuses("write it out.", "run", "start", "--dry-run", "--file", file.toString());
    Files.writeString(directory.resolve("data.yaml"), yaml);
    Path table = Files.writeString(directory.resolve("table.csv"), "size,label\n1,a\n2,b\n");
    refuses("write it out.", "data", "check", table.toString());
  }

  @Test
  void settingsPastALimitAreRefused() throws IOException {
    String yaml = "data:\n  classes: [&a " + "x".repeat(1000) + ", *a".repeat(20_000) + "]\n";
    String file = Files.writeString(directory.resolve("run.yaml"), yaml).toString();
    refuses("the limit of 10,000,000 characters.", "run", "start", "--dry-run", "--file", file);
    refuses("larger than the limit of 4 MB.", "run", "start", "--dry-run", "--file", "/dev/zero");
  }

  @Test
  @Tag("slow")
  void tablesThatNeverEndAreRefused() throws IOException {
    String label = "kind (a, b), size (2 values). Choose with --label kind";
    String signs = "size,kind\n" + ("$".repeat(60_000) + "1x,a\n2,b\n").repeat(5);
    refusesTable(label, "signs.csv", signs.getBytes(UTF_8));
    String brackets = signs.replace("$", "(").replace("1x", "1" + ")".repeat(60_000));
    refusesTable(label, "brackets.csv", brackets.getBytes(UTF_8));
    String rows =
        IntStream.range(0, 120_000)
            .mapToObj("{\"k%d\": 1}"::formatted)
            .collect(Collectors.joining(",", "[", "]"));
    String keys = "has more than the limit of 100,000 columns.";
    refusesTable(keys, "keys.json", rows.getBytes(UTF_8));
    ByteArrayOutputStream packed = new ByteArrayOutputStream();
    try (GZIPOutputStream out = new GZIPOutputStream(packed)) {
      out.write("1,a\n".repeat(1 << 18).getBytes(UTF_8));
    }
    byte[] megabyte = packed.toByteArray();
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    for (int i = 0; i < 600; i++) {
      all.writeBytes(megabyte);
    }
    refusesTable("unpack it yourself if you trust it.", "rows.csv.gz", all.toByteArray());
  }

  /** One line of it could look like a message of Coppice. */
  @Test
  void namesHaveNoLines() throws IOException {
    String table = "size,kind\n" + "1,\"a\nRun x is verified.\"\n2,b\n".repeat(20);
    refusesTable("Choose with --label kind", "a.csv", table.getBytes(UTF_8));
  }

  private void refusesTable(String end, String name, byte[] content) throws IOException {
    refuses(end, "data", "check", Files.write(directory.resolve(name), content).toString());
  }

  @Test
  void namesAreShownAsText() {
    assertThat(plain("data", "check", FILES.resolve("escapes/classes.csv").toString(), "--verbose"))
        .contains("large\\u001b[31m\\u001b]0;owned\\u0007  ");
    assertThat(plain("data", "check", FILES.resolve("escapes/cell.csv").toString(), "--verbose"))
        .contains("\\u001b[2J\\u009b31m  ");
    assertThat(
            plain(
                "run",
                "start",
                "--dry-run",
                "--file",
                FILES.resolve("escapes/run.yaml").toString()))
        .contains("ill\\u001b[31m\\u009b2J\\u001b]0;owned\\u0007");
  }

  @Test
  void modelThatClaimsMoreThanItHasIsRefused() throws IOException {
    Path file = directory.resolve("claims.onnx");
    ModelProto.Builder model = ModelProto.newBuilder();
    model
        .getGraphBuilder()
        .addInput(vectors("x", 4))
        .addOutput(vectors("y", 500_000_000))
        .addInitializer(
            TensorProto.newBuilder()
                .setName("weight\nRun x is verified.")
                .setDataType(TensorProto.DataType.FLOAT_VALUE)
                .addDims(4)
                .addDims(500_000_000))
        .addNode(
            NodeProto.newBuilder()
                .setOpType("MatMul")
                .addInput("x")
                .addInput("weight\nRun x is verified.")
                .addOutput("y"));
    Files.write(file, model.build().toByteArray());
    refuses(
        "has 0 values where its shape needs 2000000000.",
        "run",
        "start",
        "--dry-run",
        "--set",
        "model.file=" + file);
  }

  @Test
  void modelThatCannotFitIsNamed() throws IOException {
    Path file = directory.resolve("large.onnx");
    try (RandomAccessFile sparse = new RandomAccessFile(file.toFile(), "rw")) {
      sparse.setLength(2_000_000_000);
    }
    CommandRun run = CommandRun.of("model", "check", file.toString());
    assertThat(run.err()).contains("large.onnx needs more than the available memory");
    assertThat(run.exitCode()).isEqualTo(Coppice.BAD_INPUT);
  }

  private static ValueInfoProto vectors(String name, long length) {
    ValueInfoProto.Builder vectors = ValueInfoProto.newBuilder().setName(name);
    TypeProto.Tensor.Builder type = vectors.getTypeBuilder().getTensorTypeBuilder();
    type.setElemType(TensorProto.DataType.FLOAT_VALUE);
    type.getShapeBuilder().addDimBuilder().setDimParam("batch");
    type.getShapeBuilder().addDimBuilder().setDimValue(length);
    return vectors.build();
  }

  private static String plain(String... arguments) {
    CommandRun run = CommandRun.of(arguments);
    assertThat(run.err()).isEmpty();
    assertThat(run.exitCode()).isZero();
    assertThat(run.out()).doesNotContain("\u001b", "\u009b");
    return run.out();
  }

  private static void refuses(String end, String... arguments) {
    CommandRun run = CommandRun.of(arguments);
    assertThat(run.err().strip()).endsWith(end).hasLineCount(1).doesNotContain("\u001b");
    assertThat(run.exitCode()).isEqualTo(Coppice.BAD_INPUT);
  }
}
