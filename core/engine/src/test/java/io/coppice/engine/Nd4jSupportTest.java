package io.coppice.engine;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Weights;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import java.io.File;
import java.util.Arrays;
import java.util.stream.Collectors;
import org.bytedeco.javacpp.Pointer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class Nd4jSupportTest {

  private static final String LOADED = "org.nd4j.linalg.factory.Nd4j source";
  private static final String NOTHING = "no such jar";

  /** Sides of images with which "mlp" has about 0.3 and 1.3 million parameters. */
  private static final int SMALL = 32;

  private static final int LARGE = 64;

  @Test
  void oneWrongValueFailsTheCheck() {
    var fault =
        Nd4jSupport.check(
            (product, target) -> {
              if (Nd4jSupport.isUsable()) {
                product.compute(target);
              }
              if (product.transposesB()) {
                target.accept(product.rows() - 1, product.columns() - 1, new float[] {1}, 1);
              }
            });
    assertThat(fault.orElseThrow().toString())
        .startsWith("Warning: ND4J computes a wrong matrix product");
  }

  @Test
  @Tag("slow")
  void onlyALargeNetworkLoadsItUnlessItIsTurnedOff() throws Exception {
    assertThat(train(NOTHING, false, LARGE, 1)).contains(LOADED).doesNotContain("told:");
    assertThat(train(NOTHING, false, SMALL, 1)).doesNotContain("org.nd4j", "told:");
    assertThat(train(NOTHING, true, LARGE, 1)).doesNotContain("org.nd4j", "told:");
  }

  @Test
  @Tag("slow")
  void missingOrBrokenLibraryIsMentionedOnce() throws Exception {
    assertThat(train("nd4j", false, LARGE, 2)).containsOnlyOnce("told: This network is large.");
    assertThat(train("openblas-.*-(linux|macosx)", false, LARGE, 2))
        .containsOnlyOnce("told: Warning: ND4J does not load");
  }

  @Test
  @Tag("slow")
  void nativeMemoryStaysFlat() throws Exception {
    long[] megabytes =
        train(NOTHING, false, LARGE, 20)
            .lines()
            .filter(line -> line.startsWith("MB "))
            .mapToLong(line -> Long.parseLong(line.substring(3)))
            .toArray();
    // One copy of the weights would be 5 MB per run, and one set of tiles 2 MB per product.
    assertThat(megabytes[19] - megabytes[4]).isLessThan(50);
  }

  /** Trains networks in a new process without some jars, and returns what it printed and loaded. */
  private static String train(String missing, boolean isOff, int side, int runs) throws Exception {
    String jars =
        Arrays.stream(System.getProperty("java.class.path").split(File.pathSeparator))
            .filter(jar -> !new File(jar).getName().matches(missing + ".*"))
            .collect(Collectors.joining(File.pathSeparator));
    Process process =
        new ProcessBuilder(
                System.getProperty("java.home") + "/bin/java",
                "-Xms600m",
                "-Xmx600m",
                "-XX:+AlwaysPreTouch",
                "-XX:+UseSerialGC",
                "-verbose:class",
                "-Dcoppice.without-nd4j=" + isOff,
                "-cp",
                jars,
                Training.class.getName(),
                "" + side,
                "" + runs)
            .redirectErrorStream(true)
            .start();
    String output =
        new String(process.getInputStream().readAllBytes(), UTF_8)
            .lines()
            .filter(line -> !line.contains("class,load") || line.contains("org.nd4j"))
            .collect(Collectors.joining("\n"));
    assertThat(process.waitFor()).as(output).isZero();
    return output;
  }

  /** Takes one step with each of several networks. */
  static final class Training {
    private Training() {}

    public static void main(String[] args) {
      Nd4jSupport.onFallback(notice -> IO.println("told: " + notice));
      int side = Integer.parseInt(args[0]);
      Architecture architecture = new Architecture("mlp", 1, side, side, 10);
      float[] values = InitialParameters.of(architecture, 0); // also serve as images and gradients
      for (int run = 0; run < Integer.parseInt(args[1]); run++) {
        Network network =
            Network.forTraining(architecture.stack(), 64, KernelPolicy.of(architecture.stack()));
        network.load(Weights.full(architecture.layout(), values));
        network.forward(values, new float[64 * 10]);
        network.train(values, 0.01f, Collect.GRADIENTS);
        IO.println("MB " + (Pointer.physicalBytes() >> 20));
      }
    }
  }
}
