package io.coppice.console.common;

import io.coppice.relay.Coalition;
import io.coppice.relay.Partners.Partner;
import io.coppice.run.LogTensors;
import io.coppice.run.RunDefinition;
import io.coppice.run.draft.RunDraft;
import io.coppice.run.ledger.RunState;
import io.coppice.run.log.Log;
import io.coppice.run.privacy.Agreements;
import io.coppice.run.settings.Settings;
import io.coppice.run.user.UserError;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedKey;
import io.coppice.schemas.keys.TrustedKeysFile;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;

/** Settings of a run that follow from the partners of a coalition. */
public final class CoalitionDefaults {

  private static final String AGENTS = "agents.trusted-keys";

  /** 64 kbit/s. */
  private static final long THIN_LINK_BYTES_PER_MINUTE = 480_000;

  private CoalitionDefaults() {}

  /**
   * Gives a run whose deadline nobody has chosen twice the time of its transfers on a thin link, up
   * to an hour. That costs little: a round closes as soon as all have answered.
   */
  public static void fitDeadline(RunDraft draft, TrainingRun definition) {
    RunDefinition run = RunDefinition.of(definition, 0);
    long minute = Duration.ofMinutes(1).toMillis();
    if (draft.text("agents.deadline").isEmpty()
        && run.algorithm().trainsNetwork()
        && definition.getParticipation().getDeadlineMillis() == minute) {
      long bytes =
          2 * bytes(run, ShardKind.DELTA)
              + (run.accumulatesImportance() ? bytes(run, ShardKind.IMPORTANCE) : 0);
      long minutes = Math.clamp(Math.ceilDiv(2 * bytes, THIN_LINK_BYTES_PER_MINUTE), 1, 60);
      definition.getParticipation().setDeadlineMillis(minutes * minute);
    }
  }

  private static long bytes(RunDefinition run, ShardKind kind) {
    return LogTensors.encoding(run.encoding(kind)).mostBytes(run.layout().size());
  }

  /**
   * A copy of a draft that names all partners and their agents, unless it does already.
   *
   * @param notes is told who is left out
   * @throws UserError if too few partners have joined yet
   */
  public static RunDraft of(RunDraft draft, Coalition coalition, Consumer<String> notes) {
    List<Partner> partners = new ArrayList<>(coalition.partners().all());
    if (!draft.isPrivate() || draft.text(AGENTS).isPresent() || partners.isEmpty()) {
      return draft;
    }
    List<String> missing =
        partners.stream().filter(partner -> partner.agent().isEmpty()).map(Partner::name).toList();
    partners.removeIf(partner -> partner.agent().isEmpty());
    if (partners.size() < Settings.LEAST_PARTNERS) {
      throw UserError.notYet(
          "A private run needs %d partners, and %d have joined: %s.",
          Settings.LEAST_PARTNERS,
          partners.size(),
          missing.isEmpty() ? "invite more" : "wait for " + String.join(", ", missing));
    }
    if (!missing.isEmpty()) {
      notes.accept(
          "Left out, because they have not joined yet: " + String.join(", ", missing) + ".");
    }
    return draft
        .orElse(AGENTS, lines(partners, TrustedKeysFile::line))
        .orElse("agents.expected", String.valueOf(partners.size()))
        .orElse(
            "privacy.partners",
            lines(
                partners,
                agent ->
                    TrustedKeysFile.line(
                        agent.getPartner(), Signatures.publicKey(agent.getPublicKey()))));
  }

  /** A sentence for each unfinished run that needs a partner who has left, or has a new key. */
  public static List<String> stranded(Coalition coalition, Log log) {
    List<String> sentences = new ArrayList<>();
    Set<ByteBuffer> keys =
        coalition.partners().all().stream()
            .flatMap(partner -> partner.agent().stream())
            .map(TrustedKey::getPublicKey)
            .collect(Collectors.toSet());
    for (RunState state : log.states(log.runs())) {
      var partners = state.run().partners();
      var gone = partners.stream().filter(one -> !keys.contains(one.getPublicKey())).toList();
      if (!state.isOver() && !gone.isEmpty() && gone.size() < partners.size()) {
        sentences.add(
            "Run %s cannot continue without %s; 'coppice run finish %1$s' ends it."
                .formatted(state.run().id(), Agreements.names(gone)));
      }
    }
    return sentences;
  }

  private static String lines(List<Partner> partners, Function<TrustedKey, String> line) {
    return partners.stream()
        .map(partner -> line.apply(partner.agent().orElseThrow()))
        .collect(Collectors.joining("\n"));
  }
}
