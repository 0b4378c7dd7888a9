package io.coppice.protocol.definition;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.schemas.TensorEncoding.BFLOAT16;
import static io.coppice.schemas.TensorEncoding.FLOAT32;
import static io.coppice.schemas.TensorEncoding.INT32;
import static io.coppice.schemas.TensorEncoding.INT64;
import static io.coppice.schemas.TensorEncoding.UFLOAT8;

import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.ShardValues;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.Encodings;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Participation;
import io.coppice.schemas.Privacy;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedKey;
import io.coppice.schemas.UpdateRules;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The rules that a record in the topic {@code runs} must meet to define a run and claim its id.
 * They depend on no algorithm and no network, so all readers of a log agree on them. Agents,
 * keepers and the audit apply further checks.
 */
public final class DefinitionRules {

  /**
   * The lowest quorum of partners in a private run. With only two, each could subtract its own
   * update from the sum and read the other's. Readers ignore definitions with a lower quorum, so
   * agents and keepers need no limit of their own.
   */
  public static final int MIN_PARTNERS = 3;

  public static final int MIN_KEEPERS = 2;
  public static final int MAX_KEEPERS = 10;

  private static final long MAX_MILLIS = Duration.ofDays(365).toMillis();

  /** Collects the rules that a definition breaks. */
  public interface Findings {

    /**
     * Notes a broken rule, unless the condition holds.
     *
     * @param key the setting to correct, such as {@code agents.quorum}
     * @param sentence the message, as a format string for the arguments
     */
    void expect(boolean holds, String key, String sentence, Object... arguments);
  }

  private final TrainingRun run;
  private final Findings problems;

  private DefinitionRules(TrainingRun run, Findings problems) {
    this.run = run;
    this.problems = problems;
  }

  /** The first rule that a definition breaks, in one sentence; empty if it is valid. */
  public static Optional<String> fault(TrainingRun run) {
    Findings failing = (holds, _, sentence, arguments) -> checkArgument(holds, sentence, arguments);
    try {
      new DefinitionRules(run, failing).ranges();
      checkSettings(run, failing);
      checkUpdates(RunDefinition.stated(run, 0), failing);
      return Optional.empty();
    } catch (IllegalArgumentException e) {
      return Optional.of(e.getMessage());
    }
  }

  /**
   * Checks that the settings for agents, partners, keys and encodings fit together. Each single
   * value must have passed its range check already.
   */
  public static void checkSettings(TrainingRun run, Findings problems) {
    DefinitionRules rules = new DefinitionRules(run, problems);
    rules.agents();
    rules.trustedKeys();
    rules.encodings();
    new PrivacyRules(run, problems).check();
    rules.link();
  }

  /**
   * Checks that the lengths and limits of a run's updates are in range, and fit its other settings.
   */
  public static void checkUpdates(RunDefinition run, Findings problems) {
    TrainingRun definition = run.definition();
    UpdateRules updates = run.updateRules();
    problems.expect(
        updates.getLastLengths().size() <= definition.getRounds()
            && updates.getLastLengths().stream()
                .allMatch(length -> length >= 1 && length <= RunDefinition.MAX_PARAMETERS)
            && (updates.getLastLengths().isEmpty() || run.preciseValues() == 0)
            && updates.getValidationValues() >= 0
            && updates.getValidationValues() <= RunDefinition.MAX_PARAMETERS
            && run.maxWeight() >= 1
            && run.harmlessNorm(0) >= 0
            && run.sensitivity(0) > 0,
        "algorithm",
        "The lengths or limits of the updates are out of range.");
    problems.expect(
        !run.hasDifferentialPrivacy() || Double.isFinite(run.sensitivity(0)),
        "privacy.epsilon",
        "Algorithm %s does not limit what one person adds, so it cannot have privacy.epsilon.",
        definition.getAlgorithm());
    boolean hasOnlyDeltas = !run.uploadsIn(run.decisions().first());
    problems.expect(
        hasOnlyDeltas || !(run.hasDifferentialPrivacy() || run.hasExactSums()),
        "pruning.policy",
        "With privacy.epsilon or exact sums, a run has no uploads of importance.");
    int bits = definition.getEncoding().getBits();
    againstBits(definition)
        .map(reason -> "encoding.bits is " + bits + "; it must be 0 " + reason + ".")
        .ifPresent(text -> problems.expect(bits == 0, "encoding.bits", "%s", text));
  }

  /** Checks each single value that the aggregator or the relay computes with. */
  private void ranges() {
    Participation agents = run.getParticipation();
    positive("rounds", run.getRounds());
    positive("agents.expected", agents.getExpectedAgents());
    positive("agents.quorum", agents.getQuorum());
    within("agents.deadline", agents.getDeadlineMillis(), 1, MAX_MILLIS);
    positive("training.local-steps", run.getTraining().getLocalSteps());
    positive("training.learning-rate", run.getTraining().getLearningRate());
    within("training.learning-rate-decay", run.getTraining().getLearningRateDecay(), 0, 1);
    within("shard-values", run.getShardValues(), 1, 4_000_000);
    Encodings encoding = run.getEncoding();
    among("encoding.bits", encoding.getBits(), 0, 8);
    among("encoding.delta", encoding.getDelta(), FLOAT32, BFLOAT16, INT32, INT64);
    among(
        "encoding.importance", encoding.getImportance(), FLOAT32, BFLOAT16, UFLOAT8, INT32, INT64);
    among("encoding.aggregate", encoding.getAggregate(), FLOAT32, BFLOAT16, INT64);
    Privacy privacy = run.getPrivacy();
    if (privacy != null) {
      within("privacy.quorum", privacy.getQuorum(), MIN_PARTNERS, Integer.MAX_VALUE);
      positive("privacy.range", privacy.getRange());
      within("privacy.epsilon", privacy.getEpsilon(), 0.1, 10);
      within("privacy.patience", privacy.getPatienceMillis(), 1, MAX_MILLIS);
    }
  }

  private void positive(String key, Number value) {
    mustBe(value.doubleValue() > 0 && Double.isFinite(value.doubleValue()), key, value, "above 0");
  }

  /**
   * Checks that a value is from {@code low} to {@code high}. Null passes, because a setting may be
   * optional.
   */
  private void within(String key, Number value, Number low, Number high) {
    boolean holds =
        value == null
            || (value.doubleValue() >= low.doubleValue()
                && value.doubleValue() <= high.doubleValue());
    mustBe(holds, key, value, "from " + low + " to " + high);
  }

  private void among(String key, Object value, Object... allowed) {
    mustBe(List.of(allowed).contains(value), key, value, "one of " + List.of(allowed));
  }

  private void mustBe(boolean holds, String key, Object value, String due) {
    problems.expect(holds, key, "%s is %s; it must be %s.", key, value, due);
  }

  /**
   * Why {@code encoding.bits} must be 0, as words that follow "it must be 0". Empty if the run can
   * be quantised.
   */
  public static Optional<String> againstBits(TrainingRun run) {
    Encodings encoding = run.getEncoding();
    if (RunDefinition.hasDifferentialPrivacy(run) || RunDefinition.hasExactSums(run)) {
      return Optional.of("with privacy.epsilon or exact sums");
    }
    boolean isUsual =
        encoding.getDelta() != FLOAT32
            && encoding.getAggregate() == (run.getPrivacy() == null ? BFLOAT16 : FLOAT32);
    return isUsual
        ? Optional.empty()
        : Optional.of("if you choose encoding.delta or encoding.aggregate");
  }

  private void encodings() {
    TensorEncoding delta = run.getEncoding().getDelta();
    TensorEncoding importance = run.getEncoding().getImportance();
    if (RunDefinition.hasExactSums(run)) {
      problems.expect(
          delta == INT64,
          "encoding.delta",
          "An aggregate in int64 needs updates in int64; leave the encodings out.");
    } else if (run.getPrivacy() == null) {
      problems.expect(
          !ShardValues.isBlinded(delta) && !ShardValues.isBlinded(importance),
          "encoding.delta",
          "int32 and int64 are for private runs; leave the encodings out.");
    } else {
      problems.expect(
          delta == INT32 && importance == INT64,
          "encoding.delta",
          "A private run needs whole numbers; leave encoding.delta and encoding.importance out.");
    }
  }

  private void agents() {
    Participation agents = run.getParticipation();
    int asked = Objects.requireNonNullElse(agents.getParticipants(), agents.getExpectedAgents());
    int expected = agents.getExpectedAgents();
    mustBe(
        asked >= 1 && asked <= expected,
        "agents.participants",
        asked,
        "from 1 to agents.expected, " + expected);
    String limit = agents.getParticipants() == null ? "agents.expected" : "agents.participants";
    int quorum = agents.getQuorum();
    mustBe(quorum <= asked, "agents.quorum", quorum, "at most " + limit + ", " + asked);
  }

  private void link() {
    EarlierRound from = run.getModel() == null ? null : run.getModel().getFrom();
    problems.expect(
        from == null || LogKeys.isName(from.getRun()),
        "model.file",
        "model.from.run must be a run id: %s.",
        LogKeys.NAME_WORDS);
  }

  private void trustedKeys() {
    List<TrustedKey> keys = run.getTrustedKeys();
    if (keys == null) {
      return;
    }
    String key = "agents.trusted-keys";
    problems.expect(
        keys.size() >= run.getParticipation().getExpectedAgents(),
        key,
        "%s has keys for %d agents; it must have at least agents.expected, %d.",
        key,
        keys.size(),
        run.getParticipation().getExpectedAgents());
    String previous = "";
    for (TrustedKey trusted : keys) {
      problems.expect(
          LogKeys.isName(trusted.getAgentId())
              && trusted.getAgentId().compareTo(previous) > 0
              && Signatures.isKey(trusted.getPublicKey()),
          key,
          "%s: agents must be in ascending order, each with an Ed25519 key in DER; %s is not.",
          key,
          trusted.getAgentId());
      previous = trusted.getAgentId();
    }
  }
}
