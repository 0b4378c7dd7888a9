package io.coppice.run.view;

import io.coppice.run.RunDefinition;
import io.coppice.run.log.Log;
import io.coppice.run.log.TransactionalWriter;
import io.coppice.run.user.CoppiceVersion;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.AgentAbsent;
import io.coppice.schemas.AgentPresent;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Signatures;
import java.nio.ByteBuffer;
import java.security.PrivateKey;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;

/** An agent's or keeper's statement that it does not take part in a run, and why. */
public final class Absence {

  private Absence() {}

  /** Says it. The agent's own log has the details, which may show its data. */
  public static AgentAbsent of(
      RunDefinition run, String agentId, AbsenceReason reason, Optional<PrivateKey> key) {
    AgentAbsent absent =
        new AgentAbsent(
            agentId, reason, Instant.now().truncatedTo(ChronoUnit.MILLIS), ByteBuffer.allocate(0));
    key.ifPresent(own -> absent.setSignature(Signatures.sign(content(run, absent), own)));
    return absent;
  }

  /**
   * Adds to a transaction which version an agent or keeper has, and whether it takes part.
   *
   * @param reason empty if it takes part
   */
  public static void tell(
      TransactionalWriter writer,
      Log log,
      RunDefinition run,
      String name,
      Optional<AbsenceReason> reason,
      PrivateKey key) {
    writer.sendMetric(log.serdes(), new AgentPresent(name, CoppiceVersion.read()));
    reason.ifPresent(why -> writer.sendMetric(log.serdes(), of(run, name, why, Optional.of(key))));
  }

  /** Whether the agent itself says so, as far as the run names its key. */
  static boolean isGenuine(RunDefinition run, AgentAbsent absent) {
    return run.trustedKey(absent.getAgentId())
        .or(() -> run.isPrivate() ? run.partnerKey(absent.getAgentId()) : Optional.empty())
        .map(Signatures::publicKey)
        .map(key -> Signatures.isSigned(content(run, absent), absent.getSignature(), key))
        .orElse(run.definition().getTrustedKeys() == null);
  }

  private static ByteBuffer content(RunDefinition run, AgentAbsent absent) {
    return ContentDigest.ofValues(
        "AgentAbsent",
        run.id(),
        absent.getAgentId(),
        absent.getReason().name(),
        absent.getSince().toEpochMilli());
  }

  /** The reason for the operator; follows the agent's name. */
  static String text(AgentAbsent absent) {
    return "does not take part: "
        + switch (absent.getReason()) {
          case DATA -> "its data do not fit the run; its own terminal shows why";
          case SAMPLES -> "it has too few samples for a private run";
          case NETWORK -> "it cannot compute this network, or has too little memory for it";
          case PRIVACY -> "it takes part only in private runs with partners that it knows";
          case CONSENT -> "its owner has not agreed to this definition";
          case UNANSWERED -> "its owner has not answered yet; 'coppice join' asks";
          case DECLINED ->
              "its owner has not agreed to these partners or keepers; 'coppice run finish' ends the run";
          case VOUCHER -> "its keeper has found a voucher that is forged or has expired";
          case BUDGET -> "its owner's limit for privacy.epsilon does not allow this run";
          case KEYS ->
              "it runs twice, or its keeper has lost its keys. If the run continues, its owner should"
                  + " stop the copy that complains; if not, start a new run";
          case RESTORED ->
              "the log was rolled back, and it knows another seal for this name; 'coppice run finish'"
                  + " ends the run, then start one with a new name";
          case RETIRED ->
              "it knows a key of this run as replaced or withdrawn. After a restore, repeat 'coppice"
                  + " invite --again' and '--withdraw'; 'coppice run finish' ends the run. If a"
                  + " withdrawn partner is really back, 'coppice join' asks the owner";
          case LOG ->
              "its Coppice is too old for the run, or the log is wrong; 'coppice audit verify' checks the log";
        };
  }
}
