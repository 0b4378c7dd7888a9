package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.system.Machine.Command;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The network's dense weights take 315 MB, which exceeds the heap of the host, of a partner and of
 * the auditor. So this test fails if any of them builds the dense network, even for a small fact.
 */
@Tag("slow")
class HugeNetworkTest extends CoalitionStory {

  private static final int SIDE = 512;

  private static Map<String, String> heap(int megabytes) {
    return Map.of("COPPICE_JAVA_OPTS", "-Xmx%dm -Xms48m -Xmn16m".formatted(megabytes));
  }

  /** Noisy pictures that are bright on their left or their right half. */
  private static void writePictures(Path folder, int seed) throws IOException {
    Random random = new Random(seed);
    for (int i = 0; i < 60; i++) {
      BufferedImage image = new BufferedImage(SIDE, SIDE, BufferedImage.TYPE_BYTE_GRAY);
      for (int x = 0; x < SIDE; x++) {
        int grey = (2 * x / SIDE == i % 2 ? 150 : 0) + random.nextInt(100);
        for (int y = 0; y < SIDE; y++) {
          image.getRaster().setSample(x, y, 0, grey);
        }
      }
      Path ofClass = Files.createDirectories(folder.resolve(i % 2 == 0 ? "left" : "right"));
      ImageIO.write(image, "png", ofClass.resolve(i + ".png").toFile());
    }
  }

  @Test
  void aSmallHeapTrainsRetrainsVerifiesAndPredicts() throws Exception {
    operator = new Machine(operator.file(""), COPPICE, heap(192));
    writePictures(operator.file("pictures"), 0);
    Command host = startHost();
    operator.run("invite", "north", "east", "west");
    Machine small = hospital("north", heap(128));
    int seed = 0;
    for (Machine site : List.of(small, hospital("east", Map.of()), hospital("west", Map.of()))) {
      writePictures(site.file("pictures"), ++seed);
      join(site, "pictures");
    }
    joins.values().forEach(join -> join.await("Ready."));

    String plan =
        start(
            "--run huge --model mlp --set model.input=[1,512,512] --density 0.0005 --rounds 6 --local-steps 7 --batch 8 --learning-rate 0.01 --data "
                + operator.file("pictures"));
    assertThat(plan)
        .contains("78,673,802 parameters", "Each partner needs")
        .doesNotContain("Restart it");
    watch("huge");
    joins.get(small).await("Against alone");

    reboot(small);
    start("--run again --from huge --rounds 2");
    watch("again");
    awaitChoice(small, "again");

    assertThat(operator.run("audit", "verify", "again")).contains("again is verified");
    assertThat(small.run("predict", "--model", "north/current/model.onnx", "--data", "pictures"))
        .contains("accuracy 1.0");
    assertThat(Files.size(small.file("north/current/model.onnx"))).isLessThan(300_000);
    assertThat(host.output() + small.output()).doesNotContain("OutOfMemory", "out of memory");
  }
}
