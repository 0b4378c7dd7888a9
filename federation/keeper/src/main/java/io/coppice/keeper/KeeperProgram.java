package io.coppice.keeper;

import io.coppice.common.LockFile;
import io.coppice.common.user.UserError;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.DefinitionOption;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.QuorumConsent;
import io.coppice.consent.RollbackDetector;
import io.coppice.consent.Terms;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.keys.KeyFile;
import io.coppice.schemas.keys.TrustedKeysFile;
import io.coppice.service.ClusterOptions;
import io.coppice.service.Program;
import io.coppice.service.Service;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice keeper}. */
@Command(name = "keeper", mixinStandardHelpOptions = true)
public final class KeeperProgram extends Program {

  @Option(names = "--partner", paramLabel = "NAME", defaultValue = "partner-0")
  private String partner;

  @Option(names = "--key-file", paramLabel = "FILE", defaultValue = "partner.pem")
  private Path keyFile;

  @Option(names = "--partners", paramLabel = "FILE", defaultValue = "partners.txt")
  private Path partners;

  @Option(names = "--quorum", paramLabel = "N")
  private int quorum = QuorumConsent.ALL;

  @Option(names = "--directory", paramLabel = "DIR", defaultValue = "keeper")
  private Path directory;

  @Mixin private DefinitionOption consent;

  private KeeperIdentity identity;

  /** Held as long as the keeper runs. */
  private LockFile lock;

  @Override
  protected void prepare(ClusterOptions cluster) {
    LogKeys.checkGivenName("--partner", partner);
    KeyPair key = UserError.reading("--key-file", () -> KeyFile.read(keyFile));
    Map<String, ByteBuffer> known =
        UserError.reading("--partners", () -> TrustedKeysFile.readKeys(partners));
    UserError.checkAtLeast("--quorum", quorum, DefinitionRules.MIN_PARTNERS);
    Terms.Listed listed = Terms.Listed.of(known, quorum, List.of());
    Terms terms =
        new Terms(
            listed,
            false,
            Terms.Weights.VERIFIED,
            false,
            consent.read(),
            DisclosureLimits.MIN_SAMPLES,
            Optional.empty(),
            Optional.empty());
    lock = lock();
    PartnerHome home = new PartnerHome(partner, directory, keyFile);
    identity =
        new KeeperIdentity(
            partner, key, ConsentPolicy.of(terms, Optional.of(home), Optional.empty()));
  }

  /** With two memories, two keepers could publish two sums of a round. */
  private LockFile lock() {
    try {
      return LockFile.take(directory.resolve("lock"))
          .orElseThrow(
              () ->
                  UserError.failed(
                      "--directory: %s is in use by another keeper; stop it first: two could"
                          + " publish two sums of a round, and so a single update.",
                      directory));
    } catch (IOException e) {
      throw UserError.badInput(
          e, "--directory: " + directory + " cannot be used: " + e.getMessage() + ".");
    }
  }

  @Override
  protected Service start(EventLog given, MeterRegistry meters) {
    EventLog log = given.sharingLedger();
    KeeperService keeper = new KeeperService(log, identity, directory, meters);
    return RollbackDetector.guard(keeper, identity.consent(), log);
  }

  @Override
  protected void release() throws IOException {
    lock.close();
  }
}
