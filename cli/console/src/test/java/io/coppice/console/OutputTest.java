package io.coppice.console;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.coppice.common.Unfinished;
import io.coppice.common.WholeFile;
import io.coppice.protocol.relay.Invitation;
import io.coppice.schemas.Signatures;
import io.coppice.serving.Stays;
import io.coppice.testing.Await;
import io.coppice.testing.JavaProcess;
import io.coppice.testing.Leash;
import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.PrivateKey;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** No output is lost silently, and none destroys an input. */
@Tag("slow")
class OutputTest {

  private static final String ROWS = "note,crp,oxygen\n" + "a,12,mask\nb,8,None\n".repeat(10);
  private static final String PREDICT = "predict --model TMP/m.onnx ";
  private static final String JOIN = "join TMP/a.invitation --dir TMP/a ";

  @TempDir private Path directory;
  private Path rows;
  private final List<Process> started = new ArrayList<>();

  @BeforeEach
  void writeFiles() throws IOException {
    Stays.write(directory.resolve("m.onnx"), "any", 1, 1);
    rows = Files.writeString(directory.resolve("rows.csv"), ROWS);
  }

  @AfterEach
  void endProcesses() {
    started.forEach(Process::destroyForcibly);
  }

  private String[] words(String call) {
    return call.replace("TMP", directory.toString()).split(" ");
  }

  /** Without the leash, which would take standard input. */
  private ProcessBuilder command(String call) {
    ProcessBuilder builder =
        new JavaProcess("coppice", Coppice.class, directory)
            .arguments(List.of(words(call)))
            .builder();
    builder.command().remove(Leash.class.getName());
    return builder;
  }

  private Process start(ProcessBuilder builder) throws IOException {
    started.add(builder.start());
    return started.getLast();
  }

  private static String errors(Process process) throws IOException {
    return new String(process.getErrorStream().readAllBytes(), UTF_8);
  }

  @ParameterizedTest
  @ValueSource(strings = {"--version", PREDICT + "--data TMP/rows.csv", PREDICT + "--data -"})
  void aFullDiskIsAnError(String call) throws Exception {
    File full = new File("/dev/full");
    assumeThat(full).exists();
    Process process = start(command(call).redirectInput(rows.toFile()).redirectOutput(full));
    assertThat(errors(process))
        .containsOnlyOnce("Standard output cannot be written")
        .doesNotContain("Answered");
    assertThat(process.waitFor()).isEqualTo(1);
  }

  @Test
  void aClosedPipeEndsTheCommandQuietlyWhileItsInputIsOpen() throws Exception {
    Process process = start(command(PREDICT + "--data -"));
    process.getInputStream().close();
    process.getOutputStream().write(ROWS.getBytes(UTF_8));
    process.getOutputStream().flush();
    assertThat(errors(process)).doesNotContain("written", "Answered", "pipe");
    assertThat(process.waitFor()).isZero();
  }

  @Test
  void aPipeGetsEachCharacterAsItIs() throws Exception {
    String note = "\u0645\u06cc\u200c\u0631\u200f\u00ad\u001b";
    Files.writeString(rows, ROWS.replace("a,", note + "x,").replace("b,", "=b,"));
    Process process = start(command(PREDICT + "--data TMP/rows.csv"));
    assertThat(new String(process.getInputStream().readAllBytes(), UTF_8)).contains(note, "'=b");
  }

  @Test
  void standardInputIsNotOverwritten() throws Exception {
    Process process =
        start(
            command(PREDICT + "--data - --predictions TMP/rows.csv").redirectInput(rows.toFile()));
    assertThat(errors(process)).contains("write to another file");
    assertThat(process.waitFor()).isEqualTo(Coppice.BAD_INPUT);
    assertThat(rows).hasContent(ROWS);
  }

  @ParameterizedTest
  @CsvSource({
    PREDICT + "--data TMP/rows.csv --predictions TMP/link.csv, rows.csv",
    PREDICT + "--data TMP/rows.csv --predictions TMP/m.onnx, m.onnx",
    PREDICT + "--data TMP/rows.csv --predictions TMP/m.onnx.card.json, m.onnx.card.json",
    PREDICT + "--data TMP/rows.csv --predictions TMP/data.yaml, data.yaml",
    PREDICT + "--data TMP --predictions TMP/rows.csv, rows.csv",
    PREDICT + "--data TMP/a.csv.part --predictions TMP/a.csv, a.csv.part",
    PREDICT + "--video TMP/rows.csv --annotate TMP/link.csv, rows.csv",
    "demo --data TMP/rows.csv --report TMP/link.csv, rows.csv",
    "demo --model TMP/m.onnx --report TMP/m.onnx, m.onnx",
    "demo --partition file:TMP/rows.csv --report TMP/rows.csv, rows.csv",
    "compare --data TMP/none.csv --out TMP, none.csv",
    "model warm-start --data TMP/rows.csv --model TMP/m.onnx --out TMP/m.onnx, m.onnx",
    "data pull kafka://localhost:1/t --kafka-config TMP/rows.csv --out TMP/link.jsonl, rows.csv",
    JOIN + "--data TMP/rows.csv --write-partners TMP/link.csv, rows.csv",
    JOIN + "--write-partners TMP/a.invitation, a.invitation",
    JOIN + "--share TMP/a/models/m, a/models/m/model.onnx",
  })
  void noOptionOverwritesAnInput(String call, String input) throws IOException {
    Files.createSymbolicLink(directory.resolve("link.csv"), rows);
    Files.writeString(directory.resolve("data.yaml"), "gaps: [-99]");
    Files.copy(rows, directory.resolve("none.csv"));
    Files.copy(rows, directory.resolve("a.csv.part"));
    Files.createSymbolicLink(directory.resolve("link.jsonl"), rows);
    Path stored = Files.createDirectories(directory.resolve("a/models/m"));
    Files.copy(directory.resolve("m.onnx"), stored.resolve("model.onnx"));
    PrivateKey key = Signatures.newKeyPair().getPrivate();
    new Invitation("https://localhost:1", "a", key, LocalDate.MAX, Optional.empty())
        .write(directory.resolve("a.invitation"));
    byte[] before = Files.readAllBytes(directory.resolve(input));

    CommandRun run = CommandRun.of(words(call));

    assertThat(run.err()).contains("write to another file");
    assertThat(run.exitCode()).isEqualTo(Coppice.BAD_INPUT);
    assertThat(directory.resolve(input)).hasBinaryContent(before);
  }

  @Test
  void earlierAnswersBesideTheDataMayBeReplaced() throws IOException {
    Path folder = Files.createDirectory(directory.resolve("data"));
    Files.move(rows, folder.resolve("rows.csv"));
    String[] call = words(PREDICT + "--data TMP/data --predictions TMP/data/answers");
    assertThat(CommandRun.of(call).exitCode()).isZero();
    assertThat(CommandRun.of(call).exitCode()).isZero();
  }

  @Test
  void aSignalKeepsTheAnswersOfAStream() throws Exception {
    Path answers = directory.resolve("answers.csv");
    Process process = start(command(PREDICT + "--data - --predictions " + answers));
    OutputStream in = process.getOutputStream();
    in.write("crp,oxygen\n12,mask\n8,ma".getBytes(UTF_8));
    in.flush();
    Await.until("a row is answered", () -> answers.toFile().length() > 60, () -> "");
    process.toHandle().destroy();
    assertThat(errors(process)).containsOnlyOnce("Answered: 1 of 1");
    assertThat(answers).content().hasLineCount(2).endsWith("\n");
  }

  @Test
  void aStreamThatFailsAtItsStartLeavesEarlierAnswers() throws Exception {
    Path answers = Files.writeString(directory.resolve("answers.csv"), "earlier");
    Files.writeString(rows, "crp,air\n1,2\n");
    Process process =
        start(command(PREDICT + "--data - --predictions " + answers).redirectInput(rows.toFile()));
    assertThat(process.waitFor()).isEqualTo(Coppice.BAD_INPUT);
    assertThat(answers).hasContent("earlier");
  }

  /** Begins a file and a directory, and finishes neither. */
  static final class SlowWriter {
    private SlowWriter() {}

    public static void main(String[] arguments) throws IOException {
      Path bundle = Files.createDirectory(Path.of(arguments[0], "bundle"));
      try (var _ = Unfinished.directory(bundle)) {
        Files.writeString(bundle.resolve("first"), "half");
        WholeFile.write(
            Path.of(arguments[0], "kept"),
            part -> {
              Files.writeString(part, "half");
              System.out.println("writing");
              Await.pause(Await.LIMIT);
            });
      }
    }
  }

  @Test
  void aSignalLeavesNothingPartial() throws IOException {
    Path outputs = Files.createDirectory(directory.resolve("outputs"));
    Path kept = Files.writeString(outputs.resolve("kept"), "earlier");
    try (JavaProcess writer =
        new JavaProcess("writer", SlowWriter.class, directory)
            .arguments(List.of(outputs.toString()))
            .start()) {
      writer.awaitLine("writing");
      writer.terminate();
    }
    assertThat(outputs.toFile().list()).containsExactly("kept");
    assertThat(kept).hasContent("earlier");
  }
}
