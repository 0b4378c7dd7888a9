package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.StringStringEntryProto;
import io.coppice.learning.onnx.proto.TensorProto;
import io.coppice.learning.onnx.proto.TensorProto.DataLocation;
import io.coppice.testing.Repository;
import io.coppice.testing.ShownOutput;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** One sentence says what is wrong with a user's model, data or run file. */
class OwnFilesTest {

  private static final Path MODEL =
      Repository.file("core/learning/src/test/resources/onnx/mlp_table.onnx");

  @TempDir private static Path temporary;

  @BeforeAll
  static void writeModels() throws IOException {
    byte[] model = Files.readAllBytes(MODEL);
    Files.write(temporary.resolve("whole.onnx"), model);
    Files.write(temporary.resolve("cut.onnx"), Arrays.copyOf(model, model.length / 2));
    Files.createFile(temporary.resolve("empty.onnx"));
    try (RandomAccessFile sparse =
        new RandomAccessFile(temporary.resolve("huge.onnx").toFile(), "rw")) {
      sparse.setLength(3L << 30);
    }
    Files.createFile(temporary.resolve("weights"));
    Files.createDirectory(temporary.resolve("folder"));
    writeWithWeightsIn("../weights", temporary.resolve("folder/outside.onnx"));
    writeWithWeightsIn("gone", temporary.resolve("folder/gone.onnx"));
  }

  private static void writeWithWeightsIn(String location, Path file) throws IOException {
    ModelProto.Builder model = ModelProto.parseFrom(Files.readAllBytes(MODEL)).toBuilder();
    TensorProto.Builder tensor = model.getGraphBuilder().getInitializerBuilder(0).clearRawData();
    tensor
        .setDataLocation(DataLocation.EXTERNAL)
        .addExternalData(StringStringEntryProto.newBuilder().setKey("location").setValue(location));
    Files.write(file, model.build().toByteArray());
  }

  @BeforeAll
  static void writeData() throws IOException {
    write("unlabelled.csv", "age,size\n1,2\n");
    write("few.csv", "age,size,label\n1,2,no\n3,NaN,yes\n");
    write("narrow.csv", "age,label\n1,no\n3,yes\n");
    write("nine.csv", "a,b,c,d,e,f,g,h,i,label\n1,2,3,4,5,6,7,8,9,no\n9,8,7,6,4,4,3,2,1,yes\n");
    write("sick.csv", "age,size,label\n1,2,no\n3,4,sick\n");
    write("ragged.csv", "age,size,label\n1,2,no\n3,4,5,no\n1,3,no\n");
    write(
        "run.yaml",
        """
        privacy: false
        model: {network: mlp, input: [2, 1, 1], classes: 2}
        data: {classes: [no, yes], columns: [{kind: number, name: age}, {kind: number, name: size}]}
        """);
    write("typo.yaml", "model:\n  fiel: whole.onnx\n");
    write("model.yaml", "model: whole.onnx\n");
    write("data.yaml.txt", "data:\n  clases: [no, yes]\n");
    write("gone.yaml", "model: {file: gone.onnx}\n");
  }

  private static void write(String name, String text) throws IOException {
    Files.writeString(temporary.resolve(name), text);
  }

  @Test
  void aBatchThatCannotFitTheHeapIsExplained() {
    String images = MODEL.resolveSibling("mobilenetv2_small.onnx").toString();
    CommandRun run = CommandRun.of("model", "check", images, "--batch", "1000000");
    assertThat(run.err()).startsWith("With --batch 1000000, a training step needs at least");
    assertThat(run.exitCode()).isEqualTo(1);
  }

  @Test
  void aSoundModelIsDescribedAsInTheGuide() {
    ShownOutput.in("docs/models.md", "takes samples of")
        .varying("my.onnx")
        .assertPrinted(CommandRun.of("model", "check", MODEL.toString()).out());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          model check TMP/cut.onnx             | TMP/cut.onnx is not an ONNX model, or it is truncated.
          model check TMP/empty.onnx           | TMP/empty.onnx is not an ONNX model: it has no graph.
          model check TMP/huge.onnx            | TMP/huge.onnx has 3,072 MiB; Coppice reads models of less than 2 GiB.
          model check TMP/none.onnx            | There is no file TMP/none.onnx.
          model check TMP/none --reference     | --reference needs a directory, but TMP/none is not one.
          model check TMP/folder/outside.onnx  | TMP/folder/outside.onnx has its weights in ../weights, outside its folder; Coppice does not read there.
          model check TMP/folder/gone.onnx     | TMP/folder/gone.onnx has its weights in gone, which is missing; keep both files in one folder.
          data check TMP/unlabelled.csv        | TMP/unlabelled.csv: Which column should the model predict? It may hold classes or numbers. Choose with --label size
          data check TMP/few.csv               | TMP/few.csv has only one sample or group in each class, so none is left for tests; add test data.
          data check TMP/ragged.csv            | TMP/ragged.csv:3 has 4 cells, but there are 3 columns. Put quotes around cells that contain the separator.
          data check TMP/narrow.csv --file TMP/run.yaml | TMP/narrow.csv has no column size, which the run needs; it has age. If only the name differs, write 'columns: {YOUR_TITLE: size}' in TMP/data.yaml. If you have no such column, write 'missing: [size]'.
          data check TMP/sick.csv --file TMP/run.yaml   | TMP/sick.csv:3: There is no class 'sick' in this run; its classes are no, yes.
          run start --dry-run --file TMP/typo.yaml      | TMP/typo.yaml:2:9: There is no setting model.fiel: did you mean model.file?
          run start --dry-run --file TMP/model.yaml     | TMP/model.yaml:1:8: model is a group of settings: model.file, model.network, model.input, model.classes, model.width, model.loss.
          run start --dry-run --file TMP/data.yaml.txt  | TMP/data.yaml.txt:2:11: There is no setting data.clases: did you mean data.classes?
          run start --dry-run --file TMP/gone.yaml      | TMP/gone.yaml:1:15: model.file: There is no file TMP/gone.onnx.
          run start --dry-run --model net.safetensors   | --model is net.safetensors; a file must end with .onnx or .npz. Load that model in Python, and write it with coppice.save(model, "network.npz").
          run start --dry-run --model src               | --model is src; a file must end with .onnx or .npz. Load that model in Python, and write it with coppice.save(model, "network.npz").
          demo --dir TMP/run --model TMP/cut.onnx --data ../../data/breast-cancer | --model: TMP/cut.onnx is not an ONNX model, or it is truncated.
          demo --dir TMP/run --model TMP/whole.onnx --data ../../data/breast-cancer | --data has samples of 30 x 1 x 1 in 2 classes; whole.onnx takes 9 x 1 x 1 and knows 7 classes.
          run start --dry-run --model TMP/whole.onnx --data TMP/nine.csv | --data has 2 classes; whole.onnx knows 7; name all of them, in its order: --set data.classes=[a, b, ...].
          """)
  void reportsErrorsInOneSentenceAndWritesNothing(String call, String sentence) {
    CommandRun run = CommandRun.of(here(call).split(" "));
    assertThat(run.err().strip()).isEqualTo(here(sentence));
    assertThat(run.exitCode()).isEqualTo(Coppice.BAD_INPUT);
    assertThat(run.out()).isEmpty();
    assertThat(temporary.resolve("run")).doesNotExist();
  }

  private static String here(String text) {
    return text.replace("TMP", temporary.toString());
  }
}
