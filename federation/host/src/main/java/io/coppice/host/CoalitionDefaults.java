package io.coppice.host;

import io.coppice.common.Diagnostic;
import io.coppice.planner.RunDraft;
import io.coppice.relay.Coalition;
import io.coppice.relay.Partners.Partner;
import io.coppice.run.LogTensors;
import io.coppice.run.RunDefinition;
import io.coppice.run.ledger.RunState;
import io.coppice.run.log.EventLog;
import io.coppice.run.settings.DefinitionValidator;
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
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;

/** Settings of a run that follow from the partners of a coalition. */
public final class CoalitionDefaults {

  private static final String AGENTS = "agents.trusted-keys";

  private static final String KEEPERS = "privacy.keepers";
  private static final String QUORUM = "privacy.quorum";

  /** Of a large coalition. Each further one adds noise, and halts the run while it is away. */
  private static final int USUAL_KEEPERS = 3;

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
      run.patience() // a keeper uploads as much as an agent
          .filter(
              usual ->
                  draft.text(Settings.PATIENCE).isEmpty()
                      && usual.toMinutes() < minutes
                      && minutes > 1)
          .ifPresent(_ -> definition.getPrivacy().setPatienceMillis(minutes * minute));
    }
  }

  private static long bytes(RunDefinition run, ShardKind kind) {
    return LogTensors.encoding(run.encoding(kind)).mostBytes(run.layout().size());
  }

  /**
   * A copy of a draft that names all partners and their agents, unless it does already.
   *
   * @param earlier the run that it continues
   * @param notes is told who is left out, and who relies on whom
   * @throws UserError if too few partners have joined yet
   */
  public static RunDraft of(
      RunDraft draft,
      Coalition coalition,
      Optional<RunDefinition> earlier,
      Consumer<Diagnostic> notes) {
    List<Partner> partners = new ArrayList<>(coalition.partners().all());
    if (!draft.isPrivate() || draft.text(AGENTS).isPresent() || partners.isEmpty()) {
      return draft;
    }
    List<String> missing =
        partners.stream().filter(partner -> partner.agent().isEmpty()).map(Partner::name).toList();
    partners.removeIf(partner -> partner.agent().isEmpty());
    if (partners.size() < Settings.MIN_PARTNERS) {
      throw UserError.notYet(
          "A private run needs %d partners, and %d have joined: %s.",
          Settings.MIN_PARTNERS,
          partners.size(),
          missing.isEmpty() ? "invite more" : "wait for " + String.join(", ", missing));
    }
    if (!missing.isEmpty()) {
      notes.accept(
          Diagnostic.warning(
              "partners-not-joined",
              "These partners are left out, because they have not joined yet: "
                  + String.join(", ", missing)
                  + "."));
    }
    return withKeepers(
            draft, partners.stream().map(Partner::name).sorted().toList(), earlier, notes)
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

  private static RunDraft withKeepers(
      RunDraft draft,
      List<String> partners,
      Optional<RunDefinition> earlier,
      Consumer<Diagnostic> notes) {
    List<String> keepers = keepers(draft, partners, earlier);
    if (keepers.containsAll(partners)) {
      return draft;
    }
    int all = partners.size();
    boolean hasNoise = draft.hasDifferentialPrivacy();
    int usual = hasNoise ? Math.max(Settings.MIN_PARTNERS, Math.ceilDiv(all, 2)) : all;
    String quorum = draft.text(QUORUM).orElse(String.valueOf(usual));
    if (!hasNoise && !quorum.equals(String.valueOf(all))) {
      throw UserError.badInput(
          "%s is %s; without privacy.epsilon it must be %d, because not all partners have a keeper.",
          QUORUM, quorum, all);
    }
    notes.accept(
        Diagnostic.info(
            "The keepers are %s; the other owners agree once to rely on them.",
            String.join(", ", keepers)));
    notes.accept(
        Diagnostic.info(
            "Each round waits for all keepers: choose partners that stay online, with "
                + KEEPERS
                + "."));
    notes.accept(
        Diagnostic.info(
            hasNoise
                ? "A round needs %s of %d partners.".formatted(quorum, all)
                : "A round needs all %d partners. With privacy.epsilon, some may be away."
                    .formatted(all)));
    return draft.orElse(KEEPERS, keepers.toString()).orElse(QUORUM, quorum);
  }

  /** The names of the partners that have redeemed their invitation, in ascending order. */
  static List<String> joined(Coalition coalition) {
    return coalition.partners().all().stream()
        .filter(partner -> partner.agent().isPresent())
        .map(Partner::name)
        .toList();
  }

  static List<String> keepers(
      RunDraft draft, List<String> partners, Optional<RunDefinition> earlier) {
    return draft
        .text(KEEPERS)
        .map(Settings::names)
        .orElseGet(() -> usualKeepers(partners, earlier));
  }

  /** A series keeps its keepers, because owners have agreed to them. */
  private static List<String> usualKeepers(List<String> partners, Optional<RunDefinition> earlier) {
    return earlier
        .filter(run -> run.keepers().size() < run.partners().size())
        .map(run -> partners.stream().filter(run.keepers()::contains).toList())
        .filter(staying -> staying.size() >= DefinitionValidator.MIN_KEEPERS)
        .orElse(
            partners.size() > DefinitionValidator.MAX_KEEPERS
                ? partners.subList(0, USUAL_KEEPERS)
                : partners);
  }

  /** A sentence for each unfinished run that needs a partner who has left, or has a new key. */
  public static List<Diagnostic> stranded(Coalition coalition, EventLog log) {
    List<Diagnostic> sentences = new ArrayList<>();
    for (RunState state : log.states(log.runs())) {
      List<String> gone = gone(coalition, state.run());
      if (!state.isOver() && !gone.isEmpty()) {
        sentences.add(
            Diagnostic.warning(
                "stranded-run",
                "Run %s cannot continue without %s; 'coppice run finish %1$s' ends it.",
                state.run().id(),
                String.join(", ", gone)));
      }
    }
    return sentences;
  }

  /**
   * The partners of a run who have left, or have a new key. None if the run is not of this
   * coalition.
   */
  static List<String> gone(Coalition coalition, RunDefinition run) {
    Set<ByteBuffer> keys =
        coalition.partners().all().stream()
            .flatMap(partner -> partner.agent().stream())
            .map(TrustedKey::getPublicKey)
            .collect(Collectors.toSet());
    List<String> gone =
        run.partners().stream()
            .filter(one -> !keys.contains(one.getPublicKey()))
            .map(one -> one.getName())
            .sorted()
            .toList();
    return gone.size() < run.partners().size() ? gone : List.of();
  }

  private static String lines(List<Partner> partners, Function<TrustedKey, String> line) {
    return partners.stream()
        .map(partner -> line.apply(partner.agent().orElseThrow()))
        .collect(Collectors.joining("\n"));
  }
}
