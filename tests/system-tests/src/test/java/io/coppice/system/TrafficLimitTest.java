package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Compares a traffic limit and its forecast with the bytes on the wire. */
@Tag("slow")
class TrafficLimitTest extends CoalitionStory {

  @Test
  void aSparseRunKeepsToItsLimit() throws Exception {
    List<String> lines = Files.readAllLines(PATIENTS);
    startHost();
    try (TestProxy proxy = new TestProxy(port, "clinic:secret")) {
      joinOptions.addAll(List.of("--proxy", "http://clinic:secret@localhost:" + proxy.port()));
      found(
          lines.getFirst(),
          h -> lines.subList(1 + 150 * h, 151 + 150 * h),
          "north",
          "east",
          "west");
      long before = proxy.bytes();

      assertThat(start("--run thin --rounds 12 --max-traffic 1.1MB --data " + PATIENTS))
          .contains("probe starts at density");
      joins.values().forEach(join -> join.await("common model of thin"));

      assertThat((proxy.bytes() - before) / 3).isBetween(770_000L, 1_100_000L);
    }
    assertThat(command("audit verify thin")).contains("is verified");
    assertThat(command("audit explain thin --round 0")).contains("probes stayed", "bit for bit");
  }
}
