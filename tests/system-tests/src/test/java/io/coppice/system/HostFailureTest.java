package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.system.Machine.Command;
import java.io.IOException;
import java.nio.file.Files;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The operator learns why the host has failed. */
@Tag("slow")
class HostFailureTest extends CoalitionStory {

  @Test
  void aHostEndsWithItsBrokerAndTheStatusSaysWhy() throws IOException {
    Command host = startHostProcess();

    // A run that would fill any disk never reaches the log.
    assertThat(
            attempt(
                    "run start --no-privacy --run endless --pruning none --rounds 1000000"
                        + " --agents 10000")
                .err())
        .contains("does not fit the host");
    assertThat(attempt("run list").out()).doesNotContain("endless");

    // The broker's next checkpoint then fails, as on a full disk.
    Files.move(operator.file("coalition/broker"), operator.file("lost"));

    assertThat(host.exitCode()).isEqualTo(1);
    assertThat(host.output()).contains("The broker has failed", "disk");
    assertThat(attempt("run status").err()).contains("'coppice host' has ended", "disk");
  }
}
