package io.coppice.keeper;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.LockFile;
import io.coppice.schemas.keys.KeyFile;
import io.coppice.schemas.keys.TrustedKeysFile;
import io.coppice.service.ClusterOptions;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

class KeeperProgramTest {

  /** As in a rolling update. Two keepers could publish two sums of a round. */
  @Test
  void secondKeeperWithTheSameDirectoryDoesNotStart(@TempDir Path directory) throws Exception {
    Path key = directory.resolve("partner.pem");
    String line = TrustedKeysFile.line("partner-0", KeyFile.create(key).getPublic());
    Path partners = Files.writeString(directory.resolve("partners.txt"), line);
    KeeperProgram second = new KeeperProgram();
    new CommandLine(second)
        .parseArgs("--key-file=" + key, "--partners=" + partners, "--directory=" + directory);
    try (LockFile _ = LockFile.take(directory.resolve("lock")).orElseThrow()) {
      assertThatThrownBy(() -> second.prepare(new ClusterOptions()))
          .hasMessageContaining("is in use by another keeper");
    }
  }
}
