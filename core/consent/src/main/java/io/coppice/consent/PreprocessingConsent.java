package io.coppice.consent;

import io.coppice.audit.VerifiedStatistics;
import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.table.ExpectedSchema;
import io.coppice.run.LogData;
import io.coppice.run.RefusedException;
import io.coppice.run.RunDefinition;
import io.coppice.run.algorithm.statistics.Statistics;
import io.coppice.run.log.Log;
import io.coppice.run.user.Digests;
import io.coppice.run.user.PlainText;
import io.coppice.run.user.UserError;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.DataDefinition;
import io.coppice.schemas.Signatures;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.security.PublicKey;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The ways of reading its data that an owner has agreed to. A reading is all in a definition that
 * says how samples become inputs: label, classes, columns, words and scaling.
 */
/*
 *  Each reading has a file with the answer and a description. The agent writes those that need an
 *  answer, so a terminal can answer for a service without reading the data.
 */
public record PreprocessingConsent(PartnerHome home) {

  private static final String DIRECTORY = "readings";
  private static final String OF_STATISTICS = "-statistics.txt";

  public enum Answer {
    OPEN,
    NO,
    YES,
    /** Covered by what {@code join} has shown. */
    FIRST,
    /**
     * The same, but it lacks a frequent class or most columns. Only runs without differential
     * privacy need a yes for that.
     */
    ONLY_WITH_NOISE;

    boolean isAgreement() {
      return this != OPEN && this != NO;
    }

    boolean allows(RunDefinition run) {
      return this == ONLY_WITH_NOISE ? run.hasDifferentialPrivacy() : isAgreement();
    }
  }

  /**
   * Decides about a run without a look at any sample. The first reading that matches the outline
   * needs no question.
   *
   * @throws RefusedException if the owner has not agreed
   * @throws DataFormatException if the first reading names a column that the outline lacks
   */
  public void check(RunDefinition run, ExpectedSchema outline, Consumer<String> say) {
    Answer answer = answer(file(run)).orElse(Answer.OPEN);
    if (answer == Answer.NO) {
      throw new RefusedException(
          AbsenceReason.CONSENT,
          "You stay out of run %s: you have said no to how it reads your data.",
          run.id());
    }
    if (answer.allows(run)) {
      return;
    }
    boolean counts = Statistics.isOf(run);
    List<String> differences =
        counts
            ? outline.differencesOfStatistics(run.dataSpec())
            : outline.differences(run.dataSpec(), true);
    Stream<String> text = Stream.concat(PreprocessingText.of(run), differences.stream());
    boolean isFirst =
        counts
            ? agreed().isEmpty() && differences.isEmpty() && !limitsEpsilon()
            : isFirstOpen() && outline.differences(run.dataSpec(), false).isEmpty();
    if (isFirst) {
      // Before the classes. Otherwise a wrong title would let the operator try out classes for
      // ever.
      if (counts) {
        outline.checkTitlesOfStatistics(run.dataSpec());
      } else {
        outline.checkTitles(run.dataSpec());
      }
    }
    if (isFirst && (run.hasDifferentialPrivacy() || differences.isEmpty())) {
      write(file(run), differences.isEmpty() ? Answer.FIRST : Answer.ONLY_WITH_NOISE, text);
      differences.forEach(difference -> say.accept("Run " + run.id() + ": " + difference));
      say.accept(
          counts
              ? "Run %s counts your rows for statistics, in groups of at least five people (%s)."
                  .formatted(run.id(), home.file(file(run)))
              : "Run %s learns %s, and sets all words and scaling (%s). Other readings need your yes."
                  .formatted(
                      run.id(),
                      run.dataSpec().label().orElse("your labels"),
                      home.file(file(run))));
      return;
    }
    if (answer(file(run)).isEmpty()) {
      write(file(run), Answer.OPEN, text);
    }
    throw new RefusedException(
        AbsenceReason.UNANSWERED,
        "Run %s waits: you have not agreed to how it reads your data.",
        run.id());
  }

  private boolean limitsEpsilon() {
    return home.limit().filter(limit -> Double.isFinite(limit.epsilon())).isPresent();
  }

  /** The verified statistics that a run's reading follows from, if they may spare a question. */
  public Optional<RunDefinition> recompute(RunDefinition run, Log log) throws InterruptedException {
    if (Statistics.isOf(run)
        || run.definition().getModel() != null
        || answer(file(run)).isPresent()) {
      return Optional.empty();
    }
    for (RunDefinition earlier : log.runs().reversed()) {
      // With other partners, the operator could have invented all sums.
      if (Statistics.precedes(earlier, run.id())
          && earlier.partners().equals(run.partners())
          && earlier.keepers().contains(home.partner())
          && coversAReading(earlier)
          && follows(run, earlier, log)) {
        return Optional.of(earlier);
      }
    }
    return Optional.empty();
  }

  /**
   * Agrees to a recomputed reading, once per consent and within the outline. A partner who helps
   * the operator can steer the sums, and so choose the reading.
   */
  public void adopt(
      RunDefinition run, RunDefinition statistics, ExpectedSchema outline, Consumer<String> say) {
    if (answer(file(run)).isEmpty()
        && coversAReading(statistics)
        && text(file(statistics)).containsAll(outline.differencesAfterStatistics(run.dataSpec()))) {
      write(
          file(run),
          Answer.FIRST,
          Stream.concat(PreprocessingText.of(run), Stream.of(origin(statistics))));
      say.accept(
          "Run %s takes its words and knots from %s; recomputed here, they are the same."
              .formatted(run.id(), statistics.id()));
    }
  }

  /** Statistics cover the very first reading, or one after a yes to them. */
  private boolean coversAReading(RunDefinition statistics) {
    Answer answer = answer(file(statistics)).orElse(Answer.OPEN);
    String origin = origin(statistics);
    return (answer == Answer.YES || (answer.isAgreement() && isFirstOpen()))
        && all().keySet().stream().noneMatch(file -> text(file).contains(origin));
  }

  /** This line uses up a consent. It is in the reading's file, so a crash cannot part the two. */
  private static String origin(RunDefinition statistics) {
    return "follows from " + file(statistics);
  }

  private static boolean follows(RunDefinition run, RunDefinition statistics, Log log)
      throws InterruptedException {
    try {
      DataSpec derived = VerifiedStatistics.of(log, statistics).proposal().spec();
      return List.of(reading(derived), reading(derived.withoutRamps()))
          .contains(reading(run.dataSpec()));
    } catch (UserError | DataFormatException e) {
      return false; // so the owner decides
    }
  }

  /** Whether the agent stays away from a run until its owner says yes. */
  public boolean needsYes(RunDefinition run) {
    return answer(file(run)).filter(answer -> !answer.allows(run)).isPresent();
  }

  /**
   * What is new in a run's reading, compared with the most similar one that the owner has agreed
   * to.
   */
  public List<String> news(RunDefinition run) {
    List<String> own = text(file(run));
    return agreed().stream()
        .filter(file -> !file.equals(file(run)))
        .filter(file -> file.endsWith(OF_STATISTICS) == Statistics.isOf(run))
        .map(file -> text(file))
        .map(known -> PreprocessingText.changes(known, own))
        .min(Comparator.comparing(List::size))
        .orElse(own);
  }

  /** A no to a run without differential privacy does not end a series with differential privacy. */
  public void remember(RunDefinition run, boolean agrees) {
    if (agrees || !agreed().contains(file(run))) {
      write(file(run), agrees ? Answer.YES : Answer.NO, text(file(run)).stream());
    }
  }

  /** What the owner has said, by file. */
  public Map<String, Answer> answers() {
    Map<String, Answer> all = all();
    all.values().retainAll(Set.of(Answer.YES, Answer.NO));
    return all;
  }

  /**
   * Takes over the readings that the agent has trained with under an earlier version, so that its
   * series continue. Only the agent's own signature proves that.
   */
  public void adoptEarlier(Log log) {
    if (Files.exists(home.file(DIRECTORY))) {
      return;
    }
    Map<String, RunDefinition> trained = new HashMap<>();
    for (RunDefinition run : log.runs()) {
      if (run.keepers().contains(home.partner())
          && run.isComputable()
          && !trained.containsKey(file(run))
          && hasTrained(log, run)) {
        trained.put(file(run), run);
      }
    }
    home.subdirectory(DIRECTORY);
    trained.forEach((file, run) -> write(file, Answer.FIRST, PreprocessingText.of(run)));
  }

  private boolean hasTrained(Log log, RunDefinition run) {
    ByteBuffer digest = ContentDigest.of(run.definition());
    PublicKey key = home.key().getPublic();
    return log.submissions(run, run.since()).stream()
        .filter(
            update -> update.getBasis() != null && update.getBasis().getDefinition().equals(digest))
        .anyMatch(update -> Signatures.isSignedBy(update, key));
  }

  private static DataDefinition reading(DataSpec spec) {
    DataDefinition data = LogData.write(spec);
    data.setShares(List.of());
    data.setIgnored(List.of());
    data.setTargetUnit("");
    return data;
  }

  /** Runs with the same reading have the same file. */
  public static String file(RunDefinition run) {
    ByteBuffer digest =
        ContentDigest.ofValues(
            "Reading",
            ContentDigest.of(reading(run.dataSpec())),
            run.definition().getArchitecture().getInputShape(),
            PreprocessingText.networkScaling(run));
    return DIRECTORY
        + "/"
        + Digests.hex(digest).substring(0, 40)
        + (Statistics.isOf(run) ? OF_STATISTICS : ".txt");
  }

  /** Whether the next reading that matches the outline needs no question. */
  public boolean isFirstOpen() {
    return agreed().stream().allMatch(file -> file.endsWith(OF_STATISTICS));
  }

  private List<String> agreed() {
    return all().entrySet().stream()
        .filter(one -> one.getValue().isAgreement())
        .map(Map.Entry::getKey)
        .toList();
  }

  private Map<String, Answer> all() {
    Map<String, Answer> all = new TreeMap<>();
    Stream.ofNullable(home.file(DIRECTORY).toFile().list())
        .flatMap(Stream::of)
        .filter(name -> name.matches("[0-9a-f]+(-statistics)?\\.txt"))
        .map(name -> DIRECTORY + "/" + name)
        .forEach(file -> answer(file).ifPresent(answer -> all.put(file, answer)));
    return all;
  }

  /** A damaged answer counts as no, so the owner is asked again. */
  private Optional<Answer> answer(String file) {
    return home.lines(file).stream()
        .findFirst()
        .map(
            line ->
                Stream.of(Answer.values())
                    .filter(answer -> PreprocessingText.word(answer).equals(line.strip()))
                    .findAny()
                    .orElse(Answer.NO));
  }

  private List<String> text(String file) {
    return home.lines(file).stream().skip(1).toList();
  }

  private void write(String file, Answer answer, Stream<String> text) {
    home.subdirectory(DIRECTORY);
    home.write(
        file,
        "Your answer to this way of reading your data. To take it back, write 'no' and restart.",
        Stream.concat(Stream.of(PreprocessingText.word(answer)), text.map(PlainText::line)));
  }
}
