package io.coppice.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import io.coppice.service.HostReport.Capacity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HostReportTest {

  private static final Capacity CAPACITY = new Capacity(1L << 33, Optional.of(7L));

  @TempDir private Path directory;

  @Test
  void faultsComeAndGoWithoutNeedingMoreSpace() {
    HostReport report = new HostReport(directory);
    report.write(CAPACITY, List.of());
    long bytes = file().toFile().length();

    report.write(CAPACITY, List.of(Diagnostic.warning("stuck", "It is 100 %\nfull.")));
    assertThat(report.read()).containsExactly(Diagnostic.warning("stuck", "It is 100 % full."));
    assertThat(file()).hasSize(bytes);

    report.write(CAPACITY, List.of());
    assertThat(report.read()).isEmpty();
  }

  @Test
  void aKilledHostIsNoticedButOneThatEndsOnRequestIsNoFault() throws IOException {
    HostReport report = new HostReport(directory);
    report.write(CAPACITY, List.of());
    Files.setLastModifiedTime(file(), FileTime.fromMillis(0));
    assertThat(report.read()).singleElement().asString().contains("silent since 1970", "memory");

    report.delete();
    assertThat(report.read()).isEmpty();
  }

  @Test
  void onlyARunningHostHasACapacity() throws IOException {
    HostReport report = new HostReport(directory);
    assertThat(report.capacity()).isEmpty();
    for (Capacity capacity : List.of(CAPACITY, new Capacity(5, Optional.empty()))) {
      report.write(capacity, List.of(Diagnostic.warning("stuck", "It retries.")));
      assertThat(report.capacity()).hasValue(capacity);
    }
    Files.setLastModifiedTime(file(), FileTime.fromMillis(0));
    assertThat(report.capacity()).isEmpty();
  }

  private Path file() {
    return directory.resolve("host-faults.txt");
  }
}
