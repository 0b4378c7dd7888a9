package io.coppice.consent;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.HeapGuard;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.schema.TableReview;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.schemas.ContentDigest;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntPredicate;
import java.util.function.IntToLongFunction;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Prevents differencing attacks on runs without differential privacy. It holds back samples, so
 * that subtracting two runs' aggregates exposes no individual. The set of samples that each run
 * used (its "cohort") is stored locally as keyed hashes, in a {@link CohortHistory}.
 */
/*
 * The owner can rename categories with a mapping in data.yaml. The main history hashes the raw
 * cells, because a new mapping would otherwise make all rows look new and hide that only one person
 * was added. But renaming a rare category changes only a few rows, which could expose them. A
 * second history therefore hashes the mapped cells.
 */
public final class DifferencingGuard {

  private static final int MIN = DisclosureLimits.MIN_SAMPLES;

  /** The memory that a history needs for each sample. */
  private static final int BYTES_PER_SAMPLE = 300;

  private static final int MAX_UNCHECKED = 10_000;

  private final PartnerHome home;
  private final String file;

  private final CohortHistory history;

  /**
   * A second guard for the cells after the owner's mapping; empty if there has never been a
   * mapping.
   */
  private Optional<DifferencingGuard> mapped = Optional.empty();

  /**
   * The columns that are hashed to recognise a row. They stay fixed, because an added column would
   * make all rows look new.
   */
  private final List<String> columns;

  private final Dataset data;

  /**
   * Maps each sample's position in the data to its number in the history, or to -1 if this guard
   * does not track it. It is computed lazily.
   */
  private int[] present;

  /**
   * Creates the guard that applies to all runs, whichever columns and classes they use.
   *
   * @param data the samples before preprocessing
   * @throws DataFormatException if the rows cannot be compared with those of earlier runs
   */
  public DifferencingGuard(PartnerHome home, Dataset data) {
    this(home, data, MIN, PartnerFiles.SAMPLES, () -> titles(data));
    if (TableSamples.of(data).filter(TableSamples::hasMappedWords).isPresent()
        || Files.exists(home.file(PartnerFiles.MAPPED_SAMPLES))) {
      mapped =
          Optional.of(
              new DifferencingGuard(home, data, MIN, PartnerFiles.MAPPED_SAMPLES, () -> columns));
    }
  }

  /**
   * A guard for the rows as one run sees them, because it may skip classes or use other columns.
   */
  DifferencingGuard(PartnerHome home, Dataset data, DataSpec run) {
    this(
        home,
        data,
        MIN,
        PartnerFiles.samplesWith(hash(columns(run))),
        () ->
            Stream.concat(
                    run.columns().stream().map(Feature::name),
                    run.label().filter(data.features()::contains).stream())
                .toList());
  }

  private DifferencingGuard(
      PartnerHome home, Dataset data, int least, String file, Supplier<List<String>> firstColumns) {
    this.home = home;
    this.file = file;
    this.data = data;

    // Before the first mapping, both histories were the same.
    boolean isFirstMapping =
        file.equals(PartnerFiles.MAPPED_SAMPLES) && Files.notExists(home.file(file));
    boolean exists = Files.exists(home.file(file));
    if (exists) {
      checkMemory();
    }
    List<String> lines = home.lines(isFirstMapping ? PartnerFiles.SAMPLES : file);
    if (exists) {
      checkFormat(lines);
    }
    this.columns =
        lines.isEmpty()
            ? firstColumns.get()
            : Stream.of(lines.getFirst().split(" "))
                .skip(1)
                .map(name -> URLDecoder.decode(name, UTF_8))
                .toList();
    try {
      history = new CohortHistory(least, lines.stream().skip(1));
      // Hash lazily, since owners who require differential privacy never need it.
      if (!history.isEmpty()) {
        numberSamples();
      }
    } catch (DataFormatException | IndexOutOfBoundsException e) {
      throw new DataFormatException(
          e,
          "These data cannot be compared with those of earlier runs (%s); correct them,"
              + " or delete %s if at least %d people have changed.",
          e.getMessage(),
          home.file(file),
          least);
    }
  }

  /** The history is rewritten as a whole, which would drop whatever this version cannot read. */
  private void checkFormat(List<String> lines) {
    if (lines.isEmpty() || !lines.getFirst().startsWith("columns")) {
      throw new DataFormatException(
          "%s is damaged, or needs a newer Coppice. Upgrade, or restore it from your newest backup.",
          home.file(file));
    }
    for (String line : lines.subList(1, lines.size())) {
      String[] words = line.split(" ", 3);
      if (words.length == 3 && words[2].chars().anyMatch(bit -> bit != '0' && bit != '1')) {
        throw StoredJson.needsNewer(home.file(file), words[2]);
      }
    }
  }

  private void checkMemory() {
    if (data.size() > MAX_UNCHECKED) {
      long bytes = (long) BYTES_PER_SAMPLE * data.size();
      TableSamples.of(data)
          .ifPresent(rows -> HeapGuard.check(rows.table().file().toString(), bytes));
    }
  }

  private void numberSamples() {
    ByteBuffer secret = ByteBuffer.wrap(home.key().getPrivate().getEncoded());
    Map<Long, Integer> copies = new HashMap<>();
    Optional<IntToLongFunction> rows =
        List.of(
                    PartnerFiles.SAMPLES,
                    PartnerFiles.MAPPED_SAMPLES,
                    PartnerFiles.TRAINING_SAMPLES,
                    PartnerFiles.HELD_OUT_SAMPLES,
                    PartnerFiles.VALIDATED_SAMPLES)
                .contains(file)
            ? TableSamples.of(data)
                .map(
                    table ->
                        table.hashes(
                            columns,
                            List.of(PartnerFiles.MAPPED_SAMPLES, PartnerFiles.VALIDATED_SAMPLES)
                                .contains(file)))
            : Optional.empty();
    present = new int[data.labels().ids().length];
    Arrays.fill(present, -1);
    for (int i = 0; i < data.size(); i++) {
      long content =
          rows.isPresent() ? rows.get().applyAsLong(data.position(i)) : data.content(i, columns);
      present[data.position(i)] =
          history.number(
              hash(secret, content, copies.merge(content, 1, Integer::sum)),
              hash(secret, data.person(i)));
    }
  }

  /** Returns a sample's number in the history, or -1 if this guard does not track it. */
  private int number(int position) {
    if (present == null) {
      checkMemory();
      numberSamples();
    }
    return present[position];
  }

  /**
   * Returns a guard for each class, for algorithms that publish per-class sums. Such a sum would
   * expose the only new image of a class, however many images the other classes have gained.
   */
  static List<DifferencingGuard> byClass(PartnerHome home, Dataset labelled) {
    List<DifferencingGuard> guards = new ArrayList<>();
    for (int[] rows : labelled.groupedBy(labelled::label)) {
      Dataset ofClass = labelled.subset(rows);
      String file = PartnerFiles.samplesOfClass(hash(ofClass.className(0)));
      guards.add(
          new DifferencingGuard(home, ofClass, RareValueSuppression.MIN_PEOPLE, file, List::of));
    }
    return guards;
  }

  /**
   * Returns the guard for the training side of a train/validation split.
   *
   * @param side the training rows. Duplicate rows are numbered only within this side, because
   *     deleting one row could otherwise change the hashes of many
   */
  static DifferencingGuard ofTraining(PartnerHome home, Dataset data, Dataset side) {
    return new DifferencingGuard(
        home, side, MIN, PartnerFiles.TRAINING_SAMPLES, () -> titles(data));
  }

  /**
   * Returns the guard for the held-out validation rows. They need their own, because 50 new people
   * add only about five to the validation set.
   */
  static DifferencingGuard ofHeldOut(PartnerHome home, Dataset data, Dataset side) {
    return new DifferencingGuard(
        home, side, MIN, PartnerFiles.HELD_OUT_SAMPLES, () -> titles(data));
  }

  /**
   * Returns the guard for the held-out rows that runs actually score, which excludes rows of
   * classes that a run does not know.
   */
  static DifferencingGuard ofValidated(PartnerHome home, Dataset data, Dataset side) {
    return new DifferencingGuard(
        home, side, MIN, PartnerFiles.VALIDATED_SAMPLES, () -> titles(data));
  }

  /**
   * The samples that all guards allow. It repeats, because dropping samples for one can violate
   * another.
   */
  static Dataset choose(List<DifferencingGuard> histories, Dataset wanted) {
    Dataset chosen = wanted;
    for (DifferencingGuard history : histories) {
      chosen = history.choose(chosen);
    }
    return chosen.size() == wanted.size() ? wanted : choose(histories, chosen);
  }

  private static List<String> titles(Dataset data) {
    List<String> names = columns(data);
    return TableSamples.of(data).map(table -> table.titles(names)).orElse(names);
  }

  /**
   * The columns that a model would use. Row numbers and export dates are left out, because they
   * change while the person does not.
   */
  private static List<String> columns(Dataset data) {
    if (!data.hasClasses()) {
      return data.features();
    }
    return TableSamples.of(data)
        .map(table -> TableReview.usedColumns(table, data.labelled()).stream().sorted().toList())
        .orElse(data.features());
  }

  private static List<String> columns(DataSpec spec) {
    return Stream.concat(spec.columns().stream().map(Feature::name), spec.label().stream())
        .sorted()
        .toList();
  }

  private static String hash(Object... values) {
    return HexFormat.of().toHexDigits(ContentDigest.ofValues("Sample", values).getLong());
  }

  /**
   * Returns the samples that earlier runs have used if {@code before} is true, and the unused ones
   * otherwise.
   */
  public Dataset used(Dataset data, boolean before) {
    if (!history.isEmpty()) {
      return part(data, sample -> history.wasUsed(sample) == before);
    }
    // No tracked sample was used, so none has to be hashed.
    BitSet tracked = new BitSet();
    IntStream.of(this.data.positions()).forEach(tracked::set);
    return before ? data.where(i -> !tracked.get(data.position(i))) : data;
  }

  /**
   * Returns the history's index for the cohort that would be chosen from these samples, without
   * recording it.
   */
  int cohortNumber(Dataset wanted) {
    return history.isEmpty() ? 0 : history.numberOf(numbers(choose(wanted)));
  }

  /** The samples of preprocessed data that are in a cohort. */
  Dataset within(Dataset fitted, Dataset cohort) {
    return part(fitted, numbers(cohort)::get);
  }

  /** Filters samples by their number in the history. Samples that it does not track are kept. */
  private Dataset part(Dataset data, IntPredicate which) {
    return data.where(i -> number(data.position(i)) < 0 || which.test(number(data.position(i))));
  }

  private BitSet numbers(Dataset data) {
    BitSet all = new BitSet();
    IntStream.of(data.positions())
        .map(this::number)
        .filter(number -> number >= 0)
        .forEach(all::set);
    return all;
  }

  /**
   * Returns the samples that a run may use without enabling a differencing attack.
   *
   * @param wanted the samples that the run would use if none were held back
   */
  Dataset choose(Dataset wanted) {
    Dataset allowed = history.isEmpty() ? wanted : allowed(wanted);
    Dataset byBoth = mapped.map(other -> other.choose(allowed)).orElse(allowed);
    return byBoth.size() == allowed.size() ? allowed : choose(byBoth);
  }

  private Dataset allowed(Dataset wanted) {
    BitSet all = numbers(wanted);
    BitSet chosen = history.choose(all, new SecureRandom());
    return chosen.equals(all) ? wanted : part(wanted, chosen::get);
  }

  /** Remembers a cohort before it is used. */
  void remember(Dataset chosen) {
    mapped.ifPresent(other -> other.remember(chosen));
    if (history.add(numbers(chosen))) {
      String head =
          columns.stream()
              .map(name -> URLEncoder.encode(name, UTF_8))
              .collect(Collectors.joining(" ", "columns ", ""));
      home.write(
          file,
          "Which samples private runs have used. Without it, sums could show a new person.",
          Stream.concat(Stream.of(head), history.lines()));
    }
  }
}
