package io.coppice.protocol.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.testing.ShownOutput;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class ProgressTest {

  @Test
  void slowTransferIsToldOnceAMinute() {
    List<String> told = new ArrayList<>();
    AtomicLong nanos = new AtomicLong();
    Progress progress = new Progress("Sending updates", 800_000, told::add, nanos::get);
    for (long second = 0; second <= 100; second++) {
      nanos.set(second * 1_000_000_000);
      progress.reached(second * 8000);
    }
    assertThat(told)
        .hasSize(2)
        .endsWith("Sending updates: 560 kB of 800 kB at 64 kbit/s, about 0:30 left.");
    ShownOutput.in("docs/thin-links.md", "kbit/s")
        .varying("Receiving")
        .assertPrinted(told.getLast());
  }

  @Test
  void slowCheckIsToldWithinARound() {
    List<String> told = new ArrayList<>();
    AtomicLong nanos = new AtomicLong();
    Progress progress = new Progress("Verifying run a", 2, told::add, nanos::get);
    progress.checked(0.1);
    nanos.set(10_000_000_000L);
    progress.checked(0.5);
    assertThat(told).containsExactly("Verifying run a: 25 %, about 0:30 left.");
  }
}
