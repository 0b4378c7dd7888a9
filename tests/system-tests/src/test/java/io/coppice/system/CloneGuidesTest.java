package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.system.Machine.Command;
import io.coppice.testing.FreePorts;
import io.coppice.testing.Repository;
import io.coppice.testing.ShownOutput;
import io.coppice.testing.Tools;
import java.awt.BasicStroke;
import java.awt.Graphics2D;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** As {@link GuidesTest}, for the guides that need no coalition. Their readers work in a clone. */
@Tag("guides")
@Order(3)
@ExtendWith(SharedCluster.class)
class CloneGuidesTest {

  /** Convolutions need Java's optimising compiler. */
  private static final Map<String, String> FOR_IMAGES = Map.of("COPPICE_JAVA_OPTS", "");

  @TempDir private Path directory;

  @Test
  void runs(LocalCluster cluster) throws Exception {
    Map<String, String> environment =
        Map.of(
            "COPPICE_BOOTSTRAP", cluster.config().bootstrapServers(),
            "COPPICE_REGISTRY", cluster.config().registryUrl());
    try (Guide guide = new Guide("docs/runs.md");
        Machine operator = inClone(environment)) {
      assertThat(operator.shell(guide.next("example"))).contains("reconfigure-every");
      String page = Files.readString(Repository.file("docs/runs.md"));
      Files.writeString(operator.file("run.yaml"), page.split("```(yaml)?\n")[1]);
      assertThat(operator.shell(guide.next("--dry-run"))).contains("max-density");
      Command start =
          operator.type(guide.next("--watch") + " --model logistic --set agents.deadline=1h");
      start.await("waits for agents");
      ShownOutput.in("docs/runs.md", "is defined").varying("lenet5").assertPrinted(start.output());

      TrainingPlan run = TrainingPlans.find(cluster.kafka(), Optional.of("mnist-1")).orElseThrow();
      List.of("south-1", "south-2", "south-3").forEach(agent -> cluster.startAgent(run, agent));
      try (HandmadeAgent slow = new HandmadeAgent(cluster, run, "south-0")) {
        slow.play(1);
        assertThat(operator.shell(guide.next("list"))).contains("mnist-1");
        assertThat(operator.shell(guide.next("status"))).contains("south-0");
        Command watch = operator.type(guide.next("watch"));
        Command stop = operator.type(guide.next("stop"));
        watch.await("new disks");
        slow.answer();
        stop.await("The open round is closed.");
        assertThat(operator.shell(guide.next("resume"))).contains("is resumed");
        assertThat(operator.shell(guide.next("exclude"))).contains("south-3");
        operator.shell(guide.next("finish"));
        start.await("good enough");
      }
      String reason = "the web page has its own tests";
      guide.skip("./coppice page --dir DIR", reason);
      guide.skip(
          "./coppice page --bootstrap localhost:9092"
              + " --registry http://localhost:8081/apis/ccompat/v7",
          reason);
      guide.skip("openssl rand -hex 16 > token", reason);
      guide.skip("./coppice page --dir DIR --listen 0.0.0.0 --token-file token", reason);
    }
  }

  @Test
  void modelsLeaveTheLog() throws IOException {
    try (Machine laptop = inClone(FOR_IMAGES)) {
      for (String tool : List.of("arm-none-eabi-gcc", "qemu-system-arm", "curl")) {
        Tools.need(laptop.type("command -v " + tool).exitCode() == 0, tool);
      }
      try (Guide guide = new Guide("docs/model-files.md")) {
        String exportBest = guide.next("coppice-data/...", "small");
        String exportRound = guide.next("coppice-data/...", "small");
        String service = guide.next("8000");
        String request = guide.next("8000");
        // The page's last section goes first, because it trains the run that the others need.
        microcontroller(laptop, guide);
        String run = laptop.shell(exportBest).replaceFirst("(?s).*?Run (\\S+),.*", "$1");
        assertThat(laptop.shell(exportRound.replace("RUN", run))).contains("after round 20");
        imageService(laptop, service, request);
      }
    }
  }

  private static void microcontroller(Machine laptop, Guide guide) {
    laptop.shell(guide.next("demo") + " --agents 2 --partition iid --rounds 21");
    ShownOutput.in("docs/model-files.md", "of flash")
        .assertPrinted(laptop.shell(guide.next("export")));
    guide.skip("sudo apt-get install gcc-arm-none-eabi qemu-system-arm", "it needs root");
    laptop.shell(guide.next("board=") + "; " + guide.next("gcc"));
    assertThat(laptop.shell(guide.next("qemu"))).isEqualTo("7\n");
  }

  private static void imageService(Machine laptop, String service, String request)
      throws IOException {
    String port = String.valueOf(FreePorts.next());
    String java = "PATH='%s/bin' ".formatted(System.getProperty("java.home"));
    laptop.type(java + service.replace("8000", port)).await("Send images");
    drawSeven(laptop.file("seven.png"));
    assertThat(laptop.shell(request.replace("8000", port) + " -sS --noproxy '*'")).startsWith("7 ");
  }

  private static void drawSeven(Path file) throws IOException {
    BufferedImage image = new BufferedImage(28, 28, BufferedImage.TYPE_BYTE_GRAY);
    Graphics2D pen = image.createGraphics();
    pen.setStroke(new BasicStroke(2.5f));
    pen.drawPolyline(new int[] {7, 20, 12}, new int[] {8, 8, 26}, 3);
    ImageIO.write(image, "png", file.toFile());
  }

  private Machine inClone(Map<String, String> environment) throws IOException {
    for (String name : List.of("coppice", "cli", "examples")) {
      Files.createSymbolicLink(directory.resolve(name), Repository.file(name).toRealPath());
    }
    return new Machine(directory, directory.resolve("coppice"), environment);
  }
}
