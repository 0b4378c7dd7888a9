package io.coppice.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HostReportTest {

  @TempDir private Path directory;

  @Test
  void faultsComeAndGoWithoutNeedingMoreSpace() {
    HostReport report = new HostReport(directory);
    report.write(List.of());
    long bytes = file().toFile().length();

    report.write(List.of(Diagnostic.warning("stuck", "It is 100 %\nfull.")));
    assertThat(report.read()).containsExactly(Diagnostic.warning("stuck", "It is 100 % full."));
    assertThat(file()).hasSize(bytes);

    report.write(List.of());
    assertThat(report.read()).isEmpty();
  }

  @Test
  void aKilledHostIsNoticedButOneThatEndsOnRequestIsNoFault() throws IOException {
    HostReport report = new HostReport(directory);
    report.write(List.of());
    Files.setLastModifiedTime(file(), FileTime.fromMillis(0));
    assertThat(report.read()).singleElement().asString().contains("silent since 1970", "memory");

    report.delete();
    assertThat(report.read()).isEmpty();
  }

  private Path file() {
    return directory.resolve("host-faults.txt");
  }
}
