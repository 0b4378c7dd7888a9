package io.coppice.common.user;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HeapGuardTest {

  /** Fills 85 % of the heap with rows or with garbage, and prints the guard's answer. */
  static final class Reader {
    static void main(String[] arguments) {
      Runtime heap = Runtime.getRuntime();
      List<byte[]> rows = new ArrayList<>();
      while (heap.totalMemory() - heap.freeMemory() < 0.85 * heap.maxMemory()) {
        rows.add(new byte[10_000]);
      }
      if (arguments[0].equals("garbage")) {
        rows.clear();
      }
      try {
        HeapGuard.check("The table", 0);
        System.out.print("accepted with " + rows.size() + " rows");
      } catch (DataFormatException _) {
        System.out.print("refused with " + rows.size() + " rows");
      }
    }
  }

  @ParameterizedTest
  @CsvSource({
    "rows, -XX:-DisableExplicitGC, refused",
    "garbage, -XX:-DisableExplicitGC, accepted",
    "garbage, -XX:+DisableExplicitGC, accepted"
  })
  void onlyLiveObjectsCount(String content, String option, String answer) throws Exception {
    Process reader =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:+UseSerialGC",
                "-Xmx64m",
                option,
                "-cp",
                System.getProperty("java.class.path"),
                Reader.class.getName(),
                content)
            .redirectErrorStream(true)
            .start();
    assertThat(new String(reader.getInputStream().readAllBytes(), UTF_8)).contains(answer);
    assertThat(reader.waitFor()).isZero();
  }
}
