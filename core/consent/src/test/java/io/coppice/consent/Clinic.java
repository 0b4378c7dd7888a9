package io.coppice.consent;

import io.coppice.common.model.Mask;
import io.coppice.data.Dataset;
import io.coppice.planner.Facts;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Overrides;
import io.coppice.planner.Plan;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.run.LogData;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DataSettings;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A partner with a table of patients. It keeps nothing in memory, as if it always restarted. */
final class Clinic {

  private static final KeyPair KEY = Signatures.newKeyPair();
  static final Facts COALITION = Facts.of(Purpose.OPERATOR).with(LocalPartners.of(3, _ -> KEY));

  final PartnerHome home;
  final List<String> said = new ArrayList<>();
  List<String> operatorSeries = List.of();
  RunFacts.Ancestry ancestry = RunFacts.Ancestry.AGREED;
  LocalDate today = LocalDate.of(2030, 1, 1);

  final Path table;
  private final Map<String, TrainingPlan> defined = new HashMap<>();

  /** The first run fixes the preprocessing, as the operator's file would. */
  private final Dataset known;

  Clinic(Path directory, String options) throws IOException {
    home = new PartnerHome("partner-a", Files.createDirectories(directory.resolve("home")));
    table = directory.resolve("patients.csv");
    options(options);
    export(IntStream.range(0, 200), 0);
    known = data().newest().labelled();
    home.openNoiseQuestion();
    Set<Partner> partners =
        LocalPartners.NAMES.stream()
            .map(name -> new Partner(name, Signatures.encode(KEY.getPublic())))
            .collect(Collectors.toSet());
    consent().remember(PartnerSets.Word.YES, partners);
  }

  void options(String text) throws IOException {
    Files.writeString(table.resolveSibling("data.yaml"), text);
  }

  /**
   * @param people negative numbers stand for rows without an identifier
   * @param correction changes a value in every row
   */
  void export(IntStream people, int correction) throws IOException {
    Stream<String> rows =
        people.mapToObj(
            i ->
                "%s,%d.5,%s"
                    .formatted(
                        i < 0 ? "" : "P" + i,
                        Math.floorMod(37 * i, 101) + correction,
                        i % 3 == 0 ? "ill" : "well"));
    Files.write(table, Stream.concat(Stream.of("patient,lab,label"), rows).toList());
  }

  ConsentPolicy consent() {
    return new ConsentPolicy(home, false, note -> said.add(note.toString()));
  }

  LocalDataSource data() {
    return new LocalDataSource(home, table, _ -> {});
  }

  /** What {@code run start} defines for these data, and these {@code KEY=VALUE} settings. */
  TrainingPlan run(String id, String... settings) {
    // Columns that are given need no histograms, so the run keeps its whole epsilon.
    Overrides given = given(settings);
    if (given.hasDifferentialPrivacy() && !given.has(DataSettings.COLUMNS, Settings.FILE)) {
      given.set("data.columns=" + LogData.read(plan(given).definition()).toJson().get("columns"));
    }
    return define(id, plan(given).definition());
  }

  /** The noisy statistics before such a run. */
  TrainingPlan histograms(String id, String... settings) {
    return define(id, plan(given(settings)).statistics().orElseThrow());
  }

  Plan plan(Overrides given) {
    return RunPlanner.plan(given, COALITION.with(new Facts.Data(known, known.spec())));
  }

  /** Defines a run that continues an earlier one, as {@code --from} does. */
  TrainingPlan next(String id, TrainingPlan earlier, String... settings) {
    EarlierRound from = new EarlierRound(earlier.id(), 0, ByteBuffer.allocate(32));
    Facts.Previous previous =
        new Facts.Previous(earlier, earlier, from, Mask.full(earlier.layout()), List.of());
    return define(id, RunPlanner.plan(given(settings), COALITION.with(previous)).definition());
  }

  TrainingPlan define(String id, TrainingRun run) {
    defined.put(id, TrainingPlan.of(TrainingRun.newBuilder(run).setRunId(id).build(), 0));
    return defined.get(id);
  }

  static Overrides given(String... settings) {
    Overrides draft = new Overrides().set("privacy=true").set("agents.expected=3");
    Stream.of(settings).forEach(draft::set);
    return draft;
  }

  /** The form of a run, and of the training that it may announce. */
  ConsentForm form(TrainingPlan run, TrainingPlan... announced) {
    return new ConsentForm(
        run,
        consent().state(),
        new ConsentForm.Facts(
            start(run), Stream.of(announced).findAny(), false, home.directory(), today));
  }

  /** Answers whatever a run asks now. */
  void answer(TrainingPlan run, boolean yes) {
    ConsentForm form = form(run);
    if (consent().decide(run, new RunFacts.Review()) instanceof ConsentDecision.Ask ask
        && ask.subject() == ConsentDecision.Subject.LIMIT
        && !yes) {
      consent().declineLimit(run);
    } else {
      consent()
          .change(
              yes ? form::accept : form.needsException() ? form::declineException : form::decline);
    }
  }

  static void answerPreprocessing(ConsentPolicy owner, TrainingPlan run, boolean yes) {
    owner.change(state -> state.with(state.preprocessing().withAnswer(run, yes)));
  }

  private RunFacts.Start start(TrainingPlan run) {
    return new RunFacts.Start(
        run.continuesFrom().map(from -> defined.getOrDefault(from.getRun(), run)),
        Optional.empty(),
        operatorSeries,
        run.continuesFrom().isPresent() ? ancestry : RunFacts.Ancestry.UNVERIFIED);
  }

  /** Lets the agent look at a run, whose link to an earlier one has been verified. */
  ConsentDecision decide(TrainingPlan run, String... ended) {
    LocalDataSource data = data();
    ConsentDecision decision =
        consent()
            .decide(
                run,
                new RunFacts.Data(
                    start(run),
                    Optional.of(data.schema()),
                    Optional.empty(),
                    Set.of(ended),
                    data.chooser().hasNewPeople(),
                    data.chooser().cohort(),
                    today));
    if (decision instanceof ConsentDecision.Join
        && run.algorithm().trainsNetwork()
        && run.hasLayers()) {
      var _ = data.chooser().samplesFor(run).preprocess(run); // it remembers who was used
    }
    return decision;
  }
}
