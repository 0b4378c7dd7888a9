package io.coppice.testing;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.nio.file.Path;
import java.util.concurrent.Semaphore;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Disabled;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** Runs sample tests in a JVM of their own, under the listeners and hooks that all modules get. */
@Tag("slow")
class HarnessTest {

  @Test
  void skipsAreExplainedAndAHangShowsItsThreads() throws Exception {
    assertThat(run(Hanging.class, 1, "-Dcoppice.timeout=5"))
        .contains("Skipped Hanging#disabled: It is off.", "Skipped Hanging#aborted: It needs gcc.")
        .contains("Timed out: HarnessTest$Hanging", "Hanging.cleanUp(HarnessTest.java:");
  }

  @Test
  void propertiesTakeTheBuildsSeedAndScale() throws Exception {
    assertThat(
            run(
                Scaled.class,
                0,
                "-Dcoppice.fuzz.seed=77",
                "-Dcoppice.fuzz.scale=4",
                "-Djqwik.reporting.onlyfailures=false"))
        .contains("seed = 77 ", "tries = 12 ");
  }

  private static String run(Class<?> sample, int exitCode, String... options) throws Exception {
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    ProcessBuilder builder =
        new ProcessBuilder(java, HarnessTest.class.getName(), sample.getName());
    builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
    builder.environment().put("JDK_JAVA_OPTIONS", String.join(" ", options));
    Process process = builder.redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as(output).isEqualTo(exitCode);
    return output;
  }

  public static void main(String[] arguments) {
    var request = LauncherDiscoveryRequestBuilder.request().selectors(selectClass(arguments[0]));
    LauncherFactory.create().execute(request.build());
  }

  static class Hanging {
    @Test
    @Disabled("It is off.")
    void disabled() {}

    @Test
    void aborted() {
      abort("It needs gcc.");
    }

    @AfterAll
    static void cleanUp() {
      if (Long.getLong("coppice.timeout", 0) == 5) { // an IDE may find this class, too
        new Semaphore(0).acquireUninterruptibly();
      }
    }
  }

  static class Scaled {
    @Property(tries = 3)
    @net.jqwik.api.Tag("random")
    void holds(@ForAll long value) {}
  }
}
