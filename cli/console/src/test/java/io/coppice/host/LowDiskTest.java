package io.coppice.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class LowDiskTest {

  @Test
  void theWarningComesEarlyAndChangesOnlyWhenTheSpaceHasHalved() {
    assertThat(warning(6_000, 1_000_000)).isEmpty();
    assertThat(warning(500, 2_000)).isEmpty();
    assertThat(warning(390, 2_000))
        .contains("less than 400 MB", "run archive")
        .isEqualTo(warning(210, 2_000));
    assertThat(warning(190, 2_000)).contains("less than 200 MB");
    assertThat(warning(0, 2_000)).isNotEmpty();
  }

  private static String warning(long freeMegabytes, long megabytes) {
    return HostServices.lowDisk(
            Path.of("coalition"), freeMegabytes * 1_000_000, megabytes * 1_000_000)
        .map(Diagnostic::text)
        .orElse("");
  }
}
