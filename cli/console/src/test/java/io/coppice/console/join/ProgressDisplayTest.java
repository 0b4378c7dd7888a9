package io.coppice.console.join;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.console.common.PlainWriter;
import io.coppice.partner.Progress;
import io.coppice.protocol.relay.Traffic;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import java.util.OptionalDouble;
import org.junit.jupiter.api.Test;

class ProgressDisplayTest {

  private final StringWriter text = new StringWriter();
  private final PlainWriter out = new PlainWriter(new PrintWriter(text));
  private long seconds;

  private static List<Progress> at(int round) {
    Traffic traffic = new Traffic(1000L * round, 2000L * round);
    OptionalDouble left = round < 5 ? OptionalDouble.empty() : OptionalDouble.of(100 - round);
    return List.of(new Progress("pumps", round, 100, left, traffic, false));
  }

  private List<String> logOfRun(int secondsPerRound) {
    var display = new ProgressDisplay(out, false, () -> seconds * 1_000_000_000);
    for (int round = 0; round < 100; round++, seconds += secondsPerRound) {
      display.show(at(round));
    }
    display.show(List.of());
    return text.toString().lines().toList();
  }

  @Test
  void aShortRunGetsFewLinesInALog() {
    assertThat(logOfRun(1))
        .hasSize(5)
        .contains("Run pumps: round 30 (30 %), 1:10 left, 30.0 kB up and 60.0 kB down")
        .endsWith("Traffic of run pumps: 99.0 kB up and 198 kB down.");
  }

  @Test
  void aLongRunGetsALinePerTenthInALog() {
    assertThat(logOfRun(3600)).hasSize(11).noneMatch(line -> line.contains("\033"));
  }

  @Test
  void aTerminalGetsOneLineThatOtherOutputReplaces() {
    var display = new ProgressDisplay(out, true, () -> 0);
    display.show(at(1));
    display.show(at(2));
    assertThat(text.toString()).contains("round 1", "round 2").doesNotContain("\n");

    out.println("A message.");
    display.show(at(2));
    assertThat(text.toString().replaceAll("\033\\[\\?7[lh]", "").replace("\r\033[K", "<wipe>"))
        .containsPattern("<wipe>\rA message.\n<wipe>Run pumps: round 2");
  }
}
