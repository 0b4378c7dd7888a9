package io.coppice.experiments.federation;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class DiskSpaceTest {

  @Test
  void onlyAFullDiskIsWorthASentence() {
    assertThat(DiskSpace.warning("--dir", Path.of("log"), 2e9, 2e9)).isEmpty();
    assertThat(DiskSpace.warning("--dir", Path.of("log"), 29e9, 2e9))
        .map(Diagnostic::toString)
        .hasValue(
            "Warning: This may write up to 29.0 GB, but the disk of log has only 2.00 GB free: use another"
                + " disk (--dir), or fewer --rounds or --agents.");
  }
}
