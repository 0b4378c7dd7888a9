package io.coppice.page.live;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.common.Figures;
import io.coppice.common.model.ParameterTensor;
import io.coppice.protocol.ledger.EventText;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.log.LogPosition;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.MetricsSummary;
import io.coppice.run.view.OpenRound;
import io.coppice.run.view.ResultChoice;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunJson;
import io.coppice.run.view.RunView;
import io.coppice.run.view.Silence;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.MaskDecisionFigures;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RoundValidated;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateSubmitted;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * A run as the page shows it: the figures of its {@link RunView}, who took part in each round, its
 * masks, and the newest events. Every part knows when it last changed. Guarded by the lock of
 * {@link LiveRuns}.
 */
final class LiveRun {

  /** Number of events to keep for the page. The log has them all. */
  private static final int NEWEST_EVENTS = 200;

  /** Number of points of the small curve in the list of runs. */
  private static final int CURVE_POINTS = 60;

  private static final int MAX_NAMED = 5;
  private static final int MAX_CLASSES = 10;

  private static final ObjectMapper JSON = new ObjectMapper();

  /** The end times of a round's phases, in milliseconds since the epoch; 0 if not ended. */
  private static final class Round {
    private final Attendance attendance = new Attendance();
    private long openedAt;
    private long reportedAt;
    private long closedAt;
    private long decidedAt;

    /** The version of the state at the last change. */
    private long version;
  }

  private record Event(long version, ObjectNode json) {}

  private record Mask(long version, LogPosition position, ObjectNode json) {}

  private final RunView view;

  /** One event for each agent that has joined, by its number. */
  private final List<Event> agents = new ArrayList<>();

  private final Map<String, Integer> numbers = new HashMap<>();

  private final TreeMap<Integer, Round> rounds = new TreeMap<>();
  private final TreeMap<Integer, Mask> masks = new TreeMap<>();
  private final Deque<Event> events = new ArrayDeque<>();

  private final long addedIn;
  private long version;

  /**
   * @param version of the state that has the run
   */
  LiveRun(RunView view, long version) {
    this.view = view.withSubmissions();
    this.addedIn = version;
    this.version = version;
  }

  TrainingPlan run() {
    return view.run();
  }

  /** The version of the state at the run's last change. */
  long version() {
    return version;
  }

  /**
   * Applies the run's next record.
   *
   * @param newVersion of the state after it
   * @return the record's mask, if it holds one
   */
  Optional<MaskPublished> take(Entry entry, long newVersion) {
    version = newVersion;
    Object taken = view.take(entry).orElse(null);
    switch (taken) {
      case LedgerEvent event -> take(event, entry);
      case MetricEntry metric -> takeMetric(metric.getEvent(), entry.timestamp());
      case MaskPublished mask -> take(mask, entry);
      case UpdateSubmitted submission -> take(submission);
      case null, default -> {}
    }
    return taken instanceof MaskPublished mask ? Optional.of(mask) : Optional.empty();
  }

  // Records

  private void take(LedgerEvent event, Entry entry) {
    switch (event) {
      case LedgerEvent.Joined(var joined) -> join(joined.getAgentId());
      case LedgerEvent.Opened(var opened) -> open(opened);
      case LedgerEvent.Rejected(var rejected) -> reject(rejected);
      case LedgerEvent.Named(var named) ->
          set(change(named.getRound()), named.getContributors(), Attendance.REPORTED);
      case LedgerEvent.Closed(var closed) -> close(closed, entry.timestamp());
      default -> {}
    }
    for (String agentId : view.presence().silent()) {
      Round round = change(view.newestRound().orElseThrow().getRound());
      round.attendance.set(numbers.get(agentId), Attendance.SILENT);
    }
    ObjectNode json =
        JSON.createObjectNode()
            .put("offset", entry.offset())
            .put("position", LogPosition.of(entry).toString())
            .put("at", entry.timestamp())
            .put("kind", EventText.kind(event))
            .put("text", EventText.of(event));
    events.add(new Event(version, json));
    if (events.size() > NEWEST_EVENTS) {
      events.remove();
    }
  }

  private void join(String agentId) {
    if (numbers.putIfAbsent(agentId, agents.size()) == null) {
      ObjectNode json = JSON.createObjectNode().put("agent", agents.size()).put("name", agentId);
      agents.add(new Event(version, json));
    }
  }

  private Round change(int round) {
    Round changed = rounds.computeIfAbsent(round, r -> new Round());
    changed.version = version;
    return changed;
  }

  private void open(RoundOpened opened) {
    Round round = change(opened.getRound());
    round.openedAt = opened.getOpenedAt().toEpochMilli();
    Set<Integer> asked =
        opened.getParticipants().stream().map(numbers::get).collect(Collectors.toSet());
    for (int agent = 0; agent < agents.size(); agent++) {
      if (round.attendance.fate(agent) == Attendance.NOT_ASKED) {
        round.attendance.set(
            agent, asked.contains(agent) ? Attendance.ASKED : Attendance.NOT_ASKED);
      }
    }
  }

  private void reject(UpdateRejected rejected) {
    Integer agent = numbers.get(rejected.getAgentId());
    Round round = change(rejected.getRound());
    if (agent != null && round.attendance.fate(agent) == Attendance.ASKED) {
      round.attendance.set(agent, Attendance.REJECTED);
    }
  }

  private void close(RoundClosed closed, long at) {
    Round round = change(closed.getRound());
    round.closedAt = at;
    set(round, closed.getContributors(), Attendance.COUNTED);
  }

  private void set(Round round, List<Contributor> contributors, char fate) {
    contributors.forEach(agent -> round.attendance.set(numbers.get(agent.getAgentId()), fate));
  }

  private void takeMetric(Object observed, long at) {
    switch (observed) {
      case RoundEvaluated evaluated -> {
        if (evaluated.getRound() >= 0) {
          change(evaluated.getRound());
        }
      }
      case RoundValidated validated -> {
        if (validated.getRound() >= 0 && validated.getRound() <= run().lastRound()) {
          change(validated.getRound());
        }
      }
      case AgentRound report -> {
        Integer agent = numbers.get(report.getAgentId());
        Round round = change(report.getRound());
        round.reportedAt = Math.max(round.reportedAt, at);
        if (agent != null) {
          round.attendance.trained(agent, report.getTrainSeconds());
        }
      }
      default -> {} // other metrics are part of the status
    }
  }

  private void take(UpdateSubmitted submission) {
    if (view.newestRound().filter(round -> round.getRound() > submission.getRound()).isEmpty()) {
      view.openRound().ifPresent(round -> change(round.getRound()));
    }
  }

  private void take(MaskPublished mask, Entry entry) {
    ObjectNode json =
        JSON.createObjectNode()
            .put("version", mask.getVersion())
            .put("effectiveRound", mask.getEffectiveRound())
            .put("at", entry.timestamp())
            .put("origin", mask.getOrigin().name().toLowerCase(java.util.Locale.ROOT))
            .put("density", mask.getDensity())
            .put("digest", HexFormat.of().formatHex(mask.getDigest().array()).substring(0, 16));
    ArrayNode kept = json.putArray("kept");
    mask.getLayers().forEach(layer -> kept.add(layer.getKept()));
    MaskDecisionFigures decision = mask.getDecision();
    if (decision != null) {
      json.put("removed", decision.getRemoved().stream().mapToInt(Integer::intValue).sum());
      json.put("regrown", decision.getRegrown().stream().mapToInt(Integer::intValue).sum());
    }
    ObjectNode figures = json.putObject("figures");
    mask.getFigures().forEach(figure -> figures.put(figure.getName(), figure.getValue()));
    if (mask.getCost() != null) {
      json.put("link", Figures.speed(mask.getCost().getProfile().getBytesPerSecond()));
      json.put("statements", mask.getCost().getStatements().size());
    }
    masks.put(mask.getVersion(), new Mask(version, LogPosition.of(entry), json));
    int before = mask.getEffectiveRound() - 1;
    if (before >= 0) {
      change(before).decidedAt = entry.timestamp();
    }
  }

  /** When the open round began, in milliseconds since the epoch. */
  Optional<Long> openSince() {
    return view.openRound().map(_ -> view.submissionsSince());
  }

  /** The position of a mask in the log; empty if there is no such version. */
  Optional<LogPosition> maskPosition(int maskVersion) {
    return Optional.ofNullable(masks.get(maskVersion)).map(Mask::position);
  }

  // JSON

  /** The state of the run, with the same figures as {@code coppice run status --json}. */
  ObjectNode status() {
    ObjectNode json = RunJson.of(view, Optional.empty());
    if (view.finished().isPresent()) {
      leadWithDelivered(json);
    }
    limitClasses(json);
    json.put("lastRoundNumber", run().lastRound());
    view.answers().ifPresent(open -> json.set("open", status(open)));
    for (String trouble : List.of("missing", "slow")) {
      ObjectNode named = (ObjectNode) json.get(trouble);
      json.put(trouble + "Names", named.size());
      named.retain(named.propertyStream().map(Map.Entry::getKey).limit(MAX_NAMED).toList());
    }
    ArrayNode curve = json.putArray("curve");
    curve().forEach(curve::add);
    return json;
  }

  /** Replaces the newest score by that of the model which partners get. */
  private void leadWithDelivered(ObjectNode status) {
    ResultChoice choice = ResultChoice.of(view);
    status.put("deliveredRound", choice.round());
    choice
        .best()
        .flatMap(RoundProgress::verdict)
        .ifPresent(verdict -> verdict.writeTo(status.put("evaluatedRound", verdict.round())));
  }

  /** Keeps only the classes with the lowest recall, because every change sends the whole status. */
  private static void limitClasses(ObjectNode status) {
    JsonNode all = status.path("classes");
    if (all.size() > MAX_CLASSES) {
      ArrayNode lowest = status.put("classCount", all.size()).putArray("classes");
      all.valueStream()
          .filter(one -> one.has("recall"))
          .sorted(Comparator.comparingDouble(one -> one.get("recall").asDouble()))
          .limit(MAX_CLASSES)
          .forEach(lowest::add);
    }
  }

  private ObjectNode status(OpenRound answers) {
    RoundOpened open = answers.round();
    Set<String> missing = answers.missing();
    Silence silence = Silence.of(view, answers);
    ObjectNode json =
        JSON.createObjectNode()
            .put("round", open.getRound())
            .put("openedAt", open.getOpenedAt().toEpochMilli())
            .put("deadlineAt", open.getDeadlineAt().toEpochMilli())
            .put("askedAt", silence.since().toEpochMilli())
            .put("outlook", silence.outlook())
            .put("asked", open.getParticipants().size())
            .put("quorum", run().definition().getParticipation().getQuorum())
            .put("reported", answers.reported().size())
            .put("unblinding", view.isUnblinding())
            .put("missingAgents", missing.size());
    ArrayNode names = json.putArray("missing");
    missing.stream().limit(MAX_NAMED).forEach(names::add);
    return json;
  }

  /** The score over the rounds, reduced to a few points. */
  private List<Double> curve() {
    List<Double> scores =
        view.rounds().stream()
            .flatMap(round -> round.verdict().stream())
            .filter(MetricsSummary::isJudged)
            .map(verdict -> Math.max(0, verdict.score()))
            .toList();
    int step = Math.max(1, Math.ceilDiv(scores.size(), CURVE_POINTS));
    List<Double> points = new ArrayList<>();
    for (int i = scores.size() - 1; i >= 0; i -= step) {
      points.add(Math.round(scores.get(i) * 1e4) / 1e4);
    }
    return points.reversed();
  }

  /**
   * All changes after a version.
   *
   * @param since 0 for everything
   */
  ObjectNode details(long since) {
    ObjectNode json = JSON.createObjectNode();
    if (since < addedIn) {
      json.set("about", about());
    }
    ArrayNode joined = json.putArray("agents");
    agents.stream().filter(a -> a.version > since).forEach(a -> joined.add(a.json));
    ArrayNode changed = json.putArray("rounds");
    rounds.forEach(
        (number, round) -> {
          if (round.version > since) {
            changed.add(round(number, round));
          }
        });
    ArrayNode newMasks = json.putArray("masks");
    masks.values().stream().filter(m -> m.version > since).forEach(m -> newMasks.add(m.json));
    ArrayNode ledger = json.putArray("ledger");
    events.stream().filter(e -> e.version > since).forEach(e -> ledger.add(e.json));
    return json;
  }

  private ObjectNode about() {
    ObjectNode about = JSON.createObjectNode();
    about.put("parameters", run().layout().size());
    run().dataSpec().label().ifPresent(column -> about.put("label", column));
    ArrayNode layers = about.putArray("layers");
    for (ParameterTensor layer : run().layout().prunable()) {
      ArrayNode shape =
          layers
              .addObject()
              .put("name", layer.layer())
              .put("weights", layer.size())
              .putArray("shape");
      layer.shape().forEach(shape::add);
    }
    about.set("settings", RunJson.settings(run()));
    return about;
  }

  /** The ledger says who has reported only when a round stops waiting for agents. */
  private String fates(int number, Round round) {
    char[] fates = round.attendance.fates().toCharArray();
    if (view.openRound().filter(open -> open.getRound() == number).isPresent()
        && !view.isUnblinding()) {
      for (String agent : view.answers().orElseThrow().reported()) {
        fates[numbers.get(agent)] = Attendance.REPORTED;
      }
    }
    return new String(fates);
  }

  private ObjectNode round(int number, Round round) {
    ObjectNode json =
        view.round(number)
            .map(closed -> RunJson.of(view, closed))
            .orElseGet(() -> JSON.createObjectNode().put("round", number));
    view.presence().outages().changeIn(number).ifPresent(change -> json.put("change", change));
    return json.put("mask", run().maskVersionIn(number))
        .put("openedAt", round.openedAt)
        .put("reportedAt", round.reportedAt)
        .put("closedAt", round.closedAt)
        .put("decidedAt", round.decidedAt)
        .put("fates", fates(number, round))
        .put("training", round.attendance.training());
  }
}
