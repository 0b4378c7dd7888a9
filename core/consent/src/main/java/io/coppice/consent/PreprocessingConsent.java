package io.coppice.consent;

import io.coppice.common.PlainText;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.table.ExpectedSchema;
import io.coppice.run.LogData;
import io.coppice.run.RunDefinition;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.DataDefinition;
import io.coppice.schemas.Digests;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The preprocessing that an owner has agreed to: all in a definition that says how samples become
 * inputs, such as label, classes, columns, categories and scaling. Immutable.
 *
 * @param entries by the name of their file. The agent adds those that need an answer, so that a
 *     terminal can answer for a service without reading the data
 */
public record PreprocessingConsent(Map<String, Entry> entries) {

  static final String DIRECTORY = "readings";

  enum Answer {
    OPEN,
    NO,
    YES,
    /** Covered by what {@code join} has shown. */
    FIRST,
    /**
     * It matches the schema, but is not the first, or lacks a frequent class or most columns. Only
     * runs without differential privacy need a yes for that.
     */
    ONLY_WITH_NOISE;

    boolean isAgreement() {
      return this != OPEN && this != NO;
    }

    boolean allows(RunDefinition run) {
      return this == ONLY_WITH_NOISE ? run.hasDifferentialPrivacy() : isAgreement();
    }
  }

  record Entry(Answer answer, List<String> text) {

    /** A damaged answer counts as no, so the owner is asked again. */
    static Entry parse(List<String> lines) {
      Answer answer =
          Stream.of(Answer.values())
              .filter(one -> PreprocessingText.word(one).equals(lines.getFirst().strip()))
              .findAny()
              .orElse(Answer.NO);
      return new Entry(answer, lines.subList(1, lines.size()));
    }

    Stream<String> lines() {
      return Stream.concat(Stream.of(PreprocessingText.word(answer)), text.stream());
    }
  }

  /**
   * Notes a run's preprocessing as agreed or as a question. The first one that matches the schema
   * needs no question.
   *
   * @param statistics the verified run that it follows from
   * @throws DataFormatException if the first one names a column that the schema lacks
   */
  PreprocessingConsent consider(
      RunDefinition run, ExpectedSchema schema, Optional<RunDefinition> statistics) {
    if (allows(run) || isDeclined(run)) {
      return this;
    }
    DataSpec spec = run.dataSpec();
    if (statistics.isPresent()
        && mayFollow(run, statistics.get())
        && text(file(statistics.get())).containsAll(schema.differencesAfterStatistics(spec))) {
      return with(run, Answer.FIRST, List.of(origin(statistics.get())));
    }
    // Noisy histograms read a table as training does.
    boolean counts = run.countsRawValues() && !run.hasDifferentialPrivacy();
    List<String> differences =
        counts ? schema.differencesOfStatistics(spec) : schema.differences(spec, true);
    boolean isFirst =
        counts
            ? agreed().isEmpty() && differences.isEmpty()
            : isFirstOpen() && schema.differences(spec, false).isEmpty();
    // Noise protects people however a run scales the columns that the schema allows.
    boolean isCovered =
        run.hasDifferentialPrivacy()
            && (counts ? differences : schema.differences(spec, false)).isEmpty();
    if (isFirst || isCovered) {
      // Titles come first. Otherwise a wrong one would let the operator try out classes forever.
      if (counts) {
        schema.checkTitlesOfStatistics(spec);
      } else {
        schema.checkTitles(spec);
      }
      if (differences.isEmpty() || run.hasDifferentialPrivacy()) {
        return with(
            run,
            isFirst && differences.isEmpty() ? Answer.FIRST : Answer.ONLY_WITH_NOISE,
            differences);
      }
    }
    return answer(run).isPresent() ? this : with(run, Answer.OPEN, differences);
  }

  /**
   * Whether statistics may spare the question about a run: the very first one, or one after a yes
   * to them. Only once, because a partner who helps the operator can steer their sums.
   */
  boolean mayFollow(RunDefinition run, RunDefinition statistics) {
    Answer answer = answer(statistics).orElse(Answer.OPEN);
    String origin = origin(statistics);
    return answer(run).isEmpty()
        && (answer == Answer.YES || (answer.isAgreement() && isFirstOpen()))
        && entries.values().stream().noneMatch(entry -> entry.text.contains(origin));
  }

  /** This line uses up a consent. It is in the new entry, so a crash cannot part the two. */
  private static String origin(RunDefinition statistics) {
    return "follows from " + file(statistics);
  }

  /** Whether a run's preprocessing was agreed to because of these statistics. */
  boolean follows(RunDefinition run, RunDefinition statistics) {
    return text(file(run)).contains(origin(statistics));
  }

  public boolean allows(RunDefinition run) {
    return answer(run).filter(answer -> answer.allows(run)).isPresent();
  }

  /** Whether the agent has seen a run, and stays away from it until its owner says yes. */
  public boolean needsYes(RunDefinition run) {
    return answer(run).filter(answer -> !answer.allows(run)).isPresent();
  }

  boolean isKnown(RunDefinition run) {
    return answer(run).isPresent();
  }

  boolean isDeclined(RunDefinition run) {
    return answer(run).equals(Optional.of(Answer.NO));
  }

  /** What is new in a run's preprocessing, compared with the most similar agreed one. */
  public List<String> changes(RunDefinition run) {
    String own = file(run);
    return agreed().stream()
        .filter(file -> !file.equals(own) && isOfCounts(file) == isOfCounts(own))
        .map(file -> PreprocessingText.changes(text(file), text(own)))
        .min(Comparator.comparing(List::size))
        .orElse(text(own))
        .stream()
        .map(PreprocessingText::readable)
        .toList();
  }

  /** A no to a run without differential privacy does not end a series with differential privacy. */
  PreprocessingConsent withAnswer(RunDefinition run, boolean agrees) {
    String file = file(run);
    return agrees || !agreed().contains(file)
        ? with(file, new Entry(agrees ? Answer.YES : Answer.NO, text(file)))
        : this;
  }

  /** What the owner has said in person, by file. */
  Map<String, Entry> answered() {
    Map<String, Entry> said = new TreeMap<>(entries);
    said.values().removeIf(entry -> entry.answer != Answer.YES && entry.answer != Answer.NO);
    return said;
  }

  /** The part of a specification that changes the inputs. */
  static DataDefinition essence(DataSpec spec) {
    DataDefinition data = LogData.write(spec);
    data.setShares(List.of());
    data.setIgnored(List.of());
    data.setTargetUnit("");
    return data;
  }

  /** Runs with the same preprocessing have the same file in the partner's directory. */
  public static String file(RunDefinition run) {
    ByteBuffer digest =
        ContentDigest.ofValues(
            "Reading",
            ContentDigest.of(essence(run.dataSpec())),
            run.definition().getArchitecture().getInputShape(),
            PreprocessingText.networkScaling(run));
    String suffix = run.countsRawValues() ? "-" + run.algorithm().name() : "";
    return DIRECTORY + "/" + Digests.hex(digest).substring(0, 40) + suffix + ".txt";
  }

  private static boolean isOfCounts(String file) {
    return file.contains("-");
  }

  /** Whether the next preprocessing that matches the schema needs no question. */
  boolean isFirstOpen() {
    return agreed().stream().allMatch(PreprocessingConsent::isOfCounts);
  }

  private List<String> agreed() {
    return entries.keySet().stream()
        .filter(file -> entries.get(file).answer.isAgreement())
        .toList();
  }

  private Optional<Answer> answer(RunDefinition run) {
    return Optional.ofNullable(entries.get(file(run))).map(Entry::answer);
  }

  private List<String> text(String file) {
    return entries.containsKey(file) ? entries.get(file).text : List.of();
  }

  private PreprocessingConsent with(RunDefinition run, Answer answer, List<String> remarks) {
    Stream<String> text = Stream.concat(PreprocessingText.of(run), remarks.stream());
    return with(file(run), new Entry(answer, text.map(PlainText::line).toList()));
  }

  private PreprocessingConsent with(String file, Entry entry) {
    Map<String, Entry> changed = new TreeMap<>(entries);
    changed.put(file, entry);
    return new PreprocessingConsent(changed);
  }
}
