package io.coppice.agent;

import io.coppice.common.user.UserError;
import io.coppice.schemas.Signatures;
import java.nio.file.Path;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Option;

/** The options for the key that an agent signs with. */
final class KeyOptions {

  private static final Logger LOG = LoggerFactory.getLogger(KeyOptions.class);

  @Option(names = "--key-file", paramLabel = "FILE")
  private String file;

  boolean isGiven() {
    return file != null;
  }

  /**
   * Reads the key. A missing file is created.
   *
   * @param inSlot the file in the agent's slot, if it has one
   * @throws UserError if an option is wrong
   */
  AgentKey read(String agentId, Optional<Path> inSlot) {
    Optional<Path> found =
        file == null ? inSlot : Optional.of(Path.of(file.replace("{agent}", agentId)));
    if (found.isEmpty()) {
      LOG.warn(
          "agent {} has a new key in memory, so it cannot come back to its run after a restart;"
              + " --key-file keeps the key",
          agentId);
      return AgentKey.inMemory(Signatures.newKeyPair());
    }
    AgentKey key = UserError.reading("--key-file", () -> AgentKey.in(found.get()));
    LOG.info(
        "agent {} signs with the key in {}, fingerprint {}",
        agentId,
        found.get(),
        key.fingerprint());
    return key;
  }
}
