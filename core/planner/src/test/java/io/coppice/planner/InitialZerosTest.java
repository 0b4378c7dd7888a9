package io.coppice.planner;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import io.coppice.common.model.Weights;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Each word is a layer of 4 outputs and 4 inputs, row by row, with an o for each zero. */
class InitialZerosTest {

  @TempDir private Path directory;

  @ParameterizedTest
  @CsvSource({
    "no zeros, ................ ................, 1, ",
    "one zero, o............... ................, 1, 'has 1 zero weight, in l0.weight.'",
    "new inputs, ..oo..oo..oo..oo ................ ................, 1, has 8 zero weights",
    "new inputs of a single layer, ..oo..oo..oo..oo, 1, has 8 zero weights",
    "new inputs and classes, ..oo..oo..oo..oo ........oooooooo, 1, 'l0.weight, l1.weight.'",
    "rounded to 8 bits, o............... .o.............. ..o............., 1, has 3 zero",
    "a head of zeros, ................ oooooooooooooooo, 1, ",
    "pruned but the first, ................ oo.o.oo.o.oo.ooo .o.o.ooo.ooo.o.., 0.5833, as pruned",
    "pruned by units, ........oooooooo ..oo..oo..oo..oo, 0.5, starts at density 0.5000"
  })
  void zerosLearnUnlessMostLayersArePruned(String story, String layers, double density, String note)
      throws IOException {
    Overrides given = new Overrides().set("model.file=" + write(layers.split(" ")));

    Plan plan = RunPlanner.plan(given, Facts.of(Purpose.EXPERIMENT));

    TrainingPlan run = TrainingPlan.of(plan.definition(), 0);
    Weights initial = plan.imported().get().orElseThrow();
    assertThat(ImportedNetwork.changed(run, initial)).isEmpty();
    assertThat(initial.mask().density()).as(story).isBetween(density, density + 1e-4);
    List<String> notes =
        plan.diagnostics().stream().map(Diagnostic::text).filter(t -> t.contains("zero")).toList();
    assertThat(notes).hasSize(note == null ? 0 : 1).allMatch(text -> text.contains(note));
  }

  private Path write(String... layers) throws IOException {
    Path file = directory.resolve("network.npz");
    byte[] head =
        "{'descr': '<f4', 'fortran_order': False, 'shape': (4, 4), }\n".getBytes(US_ASCII);
    try (ZipOutputStream zip = new ZipOutputStream(Files.newOutputStream(file))) {
      for (int layer = 0; layer < layers.length; layer++) {
        ByteBuffer npy = ByteBuffer.allocate(10 + head.length + 64).order(ByteOrder.LITTLE_ENDIAN);
        npy.put((byte) 0x93).put("NUMPY\1\0".getBytes(US_ASCII));
        npy.putShort((short) head.length).put(head);
        layers[layer].chars().forEach(weight -> npy.putFloat(weight == 'o' ? 0 : 0.5f));
        zip.putNextEntry(new ZipEntry("l" + layer + ".weight.npy"));
        zip.write(npy.array());
      }
    }
    return file;
  }
}
