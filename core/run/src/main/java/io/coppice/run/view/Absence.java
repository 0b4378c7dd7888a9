package io.coppice.run.view;

import io.coppice.common.CoppiceVersion;
import io.coppice.common.Figures;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.AgentAbsent;
import io.coppice.schemas.AgentPresent;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Signatures;
import java.nio.ByteBuffer;
import java.security.PrivateKey;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** An agent's or keeper's statement that it does not take part in a run, and why. */
public final class Absence {

  private static final String START = "does not take part: ";

  static final String NOT_JOINED = "has not joined";
  static final int MAX_NAMED = 12;

  private Absence() {}

  /**
   * Builds and signs the statement. It has only a coarse reason, because the details may reveal
   * data. Those stay in the agent's own log.
   */
  public static AgentAbsent of(String runId, String agentId, AbsenceReason reason, PrivateKey key) {
    AgentAbsent absent =
        new AgentAbsent(
            agentId, reason, Instant.now().truncatedTo(ChronoUnit.MILLIS), ByteBuffer.allocate(0));
    absent.setSignature(Signatures.sign(content(runId, absent), key));
    return absent;
  }

  /**
   * Adds to a transaction which version of Coppice an agent or keeper has, and whether it takes
   * part.
   *
   * @param reason why it does not take part; empty if it does
   */
  public static void tell(
      TransactionalWriter writer,
      EventLog log,
      String runId,
      String name,
      Optional<AbsenceReason> reason,
      PrivateKey key) {
    writer.sendMetric(log.serdes(), new AgentPresent(name, CoppiceVersion.read()));
    reason.ifPresent(why -> writer.sendMetric(log.serdes(), of(runId, name, why, key)));
  }

  /**
   * Whether the statement has the signature of the agent or partner that it names. A run that
   * trusts no particular keys accepts every statement.
   */
  static boolean isGenuine(RunDefinition run, AgentAbsent absent) {
    return run.trustedKey(absent.getAgentId())
        .or(() -> run.isPrivate() ? run.partnerKey(absent.getAgentId()) : Optional.empty())
        .map(Signatures::publicKey)
        .map(key -> Signatures.isSigned(content(run.id(), absent), absent.getSignature(), key))
        .orElse(run.definition().getTrustedKeys() == null);
  }

  private static ByteBuffer content(String runId, AgentAbsent absent) {
    return ContentDigest.ofValues(
        "AgentAbsent",
        runId,
        absent.getAgentId(),
        absent.getReason().name(),
        absent.getSince().toEpochMilli());
  }

  /** Explains the reason to the operator, as a phrase that follows the agent's name. */
  static String text(RunDefinition run, AgentAbsent absent) {
    return (absent.getReason() == AbsenceReason.UNANSWERED ? "" : START)
        + switch (absent.getReason()) {
          case DATA -> "the data are not ready; the partner's own terminal shows the details";
          case SAMPLES -> "there are too few samples for a private run";
          case NETWORK -> "the device cannot train this network, or has too little memory for it";
          case OTHER_NETWORK ->
              "the script's network differs from the run's; the partner's own terminal names the tensor";
          case SCRIPT ->
              "the partner's training code has failed; the partner's own terminal shows the details";
          case PRIVACY ->
              run.isPrivate()
                  ? "it runs 'coppice agent', which joins only open runs; a private run needs 'coppice join'"
                  : "the owner allows only private runs";
          case CONSENT -> "the owner has not agreed to this run's settings or preprocessing";
          case UNANSWERED -> "has not answered yet; 'coppice join' shows the owner the question";
          case DECLINED ->
              "the owner has not agreed to these partners, keepers or quorum; 'coppice run finish' ends the run";
          case NO_KEEPER ->
              "the owner runs no keeper; end the run with 'coppice run finish', and start another";
          case VOUCHER -> "the keeper has found a forged or expired voucher, or a clock is wrong";
          case BUDGET -> "the owner's privacy terms require noise, or a smaller privacy.epsilon";
          case KEYS ->
              "the partner runs twice, or its keeper has lost its keys. If the run continues, the owner"
                  + " should stop the copy that reports the error. If not, start a new run";
          case RESTORED ->
              "the log was rolled back, and the partner remembers another run with this name. End this"
                  + " one with 'coppice run finish', then start one with a new name";
          case RETIRED ->
              "the run uses a key that was replaced or withdrawn. After restoring a backup, repeat"
                  + " 'coppice invite --again' and '--withdraw', and end the run with 'coppice run finish'."
                  + " If a withdrawn partner is really back, the owner can confirm that in 'coppice join'";
          case DEFINITION ->
              "the partner needs a newer Coppice for this run, or finds its definition invalid; the partner's own terminal says why";
          case LOG ->
              "the partner's Coppice is too old for the run, or the log is invalid; 'coppice audit verify' checks the log";
        };
  }

  /**
   * A sentence for each reason why agents or keepers are missing.
   *
   * @param missing see {@link RunStatus#missing}
   */
  static List<String> sentences(Map<String, String> missing) {
    Map<String, List<String>> names = new LinkedHashMap<>();
    missing.forEach((name, why) -> names.computeIfAbsent(why, _ -> new ArrayList<>()).add(name));
    List<String> sentences = new ArrayList<>();
    names.forEach(
        (why, all) -> {
          if (all.size() > 1 && why.startsWith(START)) {
            sentences.add(String.join(", ", all) + why.replace(START, " do not take part: "));
          } else if (all.size() > 1 && why.startsWith("has not ")) {
            sentences.add(Figures.list(all, MAX_NAMED) + why.replaceFirst("has", " have"));
          } else {
            all.forEach(name -> sentences.add(name + " " + why));
          }
        });
    return sentences;
  }
}
