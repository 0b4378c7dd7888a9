package io.coppice.protocol.relay;

import static org.assertj.core.api.Assertions.assertThat;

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
  }
}
