package io.coppice.run.view;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.AgentExcluded;
import io.coppice.schemas.RunStopped;
import java.time.Instant;
import java.util.Optional;

/** The state of a run as JSON. Times are ISO 8601 in UTC, or seconds. */
public final class RunJson {

  private static final ObjectMapper JSON = new ObjectMapper();

  private RunJson() {}

  /** The summary of a run, as shown in a list of runs. */
  public static ObjectNode of(RunView run) {
    ObjectNode node =
        JSON.createObjectNode()
            .put("run", run.run().id())
            .put("state", run.standing().toString())
            .put("rounds", run.run().lastRound() + 1)
            .put("closedRounds", run.lastClosedRound() + 1)
            .put("agents", run.agents().size())
            .put("expectedAgents", run.run().definition().getParticipation().getExpectedAgents())
            .put("algorithm", run.run().algorithm().name())
            .put("policy", run.run().definition().getPruning().getPolicy())
            .put("unprunableShare", run.run().layout().weightsLeft(0))
            .put("network", run.run().definition().getArchitecture().getNetwork())
            .put("definedAt", Instant.ofEpochMilli(run.run().since()).toString());
    run.earlyEnd().ifPresent(end -> node.set("finishedEarly", of(end)));
    node.setAll(JSON.<ObjectNode>valueToTree(RunStatus.of(run)));
    Assessment assessment = Assessment.of(run);
    if (!assessment.text().isEmpty()) {
      node.put(assessment.isWarning() ? "warning" : "note", assessment.text());
      node.putArray("diagnostics").add(assessment.diagnostic().orElseThrow().toJson());
    }

    run.validation()
        .newest()
        .ifPresent(
            score ->
                node.putObject("validation")
                    .put("round", score.round())
                    .put("error", score.error())
                    .put("text", run.validation().text(score)));
    if (run.run().validatesEachRound()) {
      node.put("validatesEachRound", true);
    }
    run.warmStart().ifPresent(start -> node.set("warmStart", of(run, start)));
    run.run().continuesFrom().ifPresent(from -> node.put("from", from.getRun()));
    run.firstVerdict()
        .filter(MetricsSummary::isJudged)
        .ifPresent(first -> node.put("firstScore", first.score()));
    run.spent()
        .ifPresent(
            spent ->
                run.protection()
                    .promise()
                    .forEach(node.put("spent", spent).putArray("protection")::add));
    if (run.run().isPrivate() && !run.run().hasDifferentialPrivacy()) {
      node.put("withoutNoise", PrivacyGuarantee.withoutNoise(run.run()));
    }
    if (run.mask().isPresent() && run.run().algorithm().trainsNetwork()) {
      node.put("density", run.mask().get().density());
    }
    run.newestVerdict()
        .ifPresent(verdict -> verdict.writeTo(node.put("evaluatedRound", verdict.round())));
    return node;
  }

  /** All figures of a run's status. */
  public static ObjectNode of(RunView run, Optional<OpenRound> open) {
    ObjectNode node = of(run);
    run.stopped().ifPresent(stopped -> node.set("stopped", of(stopped)));
    ArrayNode excluded = node.putArray("excluded");
    for (AgentExcluded agent : run.presence().excluded().values()) {
      excluded
          .addObject()
          .put("agent", agent.getAgentId())
          .put("round", agent.getRound())
          .put("issuer", agent.getIssuer())
          .put("reason", agent.getReason())
          .put("at", agent.getExcludedAt().toString());
    }
    node.put("seal", run.seal());
    run.finished().ifPresent(end -> node.put("finishedAt", end.getFinishedAt().toString()));
    open.ifPresent(round -> node.set("openRound", of(round)));
    node.put("next", RunStatus.of(run, open.or(run::answers)).next());
    ArrayNode absent = node.putArray("absent");
    run.presence()
        .absent()
        .forEach(agent -> absent.add(agent.getAgentId() + " " + Absence.text(run.run(), agent)));
    ObjectNode rejections = node.putObject("rejections");
    run.rejections().forEach((reason, n) -> rejections.put(reason.name(), n));
    run.mask()
        .ifPresent(
            mask ->
                node.putObject("mask")
                    .put("version", mask.version())
                    .put("effectiveRound", mask.effectiveRound())
                    .put("density", mask.density())
                    .put("activeParameters", mask.activeParameters()));
    run.newestClosedRound().ifPresent(last -> node.set("lastRound", of(run, last)));
    if (run.standing() == RunView.Standing.RUNNING) {
      TimeLeft.stallsAt(run).ifPresent(at -> node.put("stallsAt", at.toString()));
    }
    if (run.standing() == RunView.Standing.RUNNING && run.lastClosedRound() >= 0) {
      node.put("secondsPerRound", TimeLeft.recentSecondsPerRound(run));
      TimeLeft.seconds(run).ifPresent(left -> node.put("secondsLeft", left));
    }
    return node;
  }

  /** All settings that a definition has, as texts. */
  public static ObjectNode settings(TrainingPlan run) {
    ObjectNode settings = JSON.createObjectNode();
    Settings.ALL.forEach(
        setting ->
            setting.text(run.definition()).ifPresent(text -> settings.put(setting.key(), text)));
    return settings;
  }

  private static ObjectNode of(RunStopped stopped) {
    return JSON.createObjectNode()
        .put("round", stopped.getRound())
        .put("cause", stopped.getCause().name())
        .put("issuer", stopped.getIssuer())
        .put("reason", stopped.getReason())
        .put("at", stopped.getStoppedAt().toString());
  }

  private static ObjectNode of(OpenRound open) {
    ObjectNode node =
        JSON.createObjectNode()
            .put("round", open.round().getRound())
            .put("openedAt", open.round().getOpenedAt().toString())
            .put("deadlineAt", open.round().getDeadlineAt().toString());
    open.reported().forEach(node.putArray("reported")::add);
    open.rejected().forEach(node.putArray("rejected")::add);
    open.missing().forEach(node.putArray("missing")::add);
    return node;
  }

  /** All figures of a closed round. */
  public static ObjectNode of(RunView run, RoundProgress round) {
    ObjectNode node = JSON.createObjectNode().put("round", round.round());
    round.verdict().ifPresent(verdict -> verdict.addTo(node));
    run.validation()
        .after(round.round())
        .ifPresent(score -> node.put("validationError", score.error()));

    return node.put("density", round.mask().density())
        .put("activeParameters", round.mask().activeParameters())
        .put("bytesUp", round.bytesUp())
        .put("bytesDown", round.bytesDown())
        .put("seconds", round.seconds())
        .put("estimatedSeconds", round.estimatedSeconds())
        .put("trainSeconds", round.trainSeconds())
        .put("contributors", round.contributors())
        .put("rejected", round.rejected());
  }
}
