package io.coppice.consent;

import io.coppice.common.PlainText;
import io.coppice.consent.Agreement.Answer;
import io.coppice.consent.Agreement.Preprocessing;
import io.coppice.consent.Agreement.Purpose;
import io.coppice.data.DataSpec;
import io.coppice.data.table.schema.ExpectedSchema;
import io.coppice.data.table.schema.SchemaDifference;
import io.coppice.run.LogData;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.DataColumn;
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
 * A data owner's decisions on how runs may preprocess the data: label, classes, columns, categories
 * and scaling. A <em>statistics run</em> collects the histograms from which a training run's
 * preprocessing is derived. Immutable.
 *
 * @param entries the decisions by {@link #id}. Pending questions are stored too, so that the owner
 *     can answer from another process that does not read the data
 */
public record PreprocessingConsent(Map<String, Agreement> entries) {

  /**
   * Returns a copy in which a run's preprocessing is either accepted automatically or awaits the
   * owner's answer. The first preprocessing that matches the owner's schema is accepted
   * automatically.
   *
   * @param statistics the verified statistics run from which the preprocessing is derived
   * @throws DataFormatException if an otherwise acceptable preprocessing names a column that the
   *     schema lacks
   */
  PreprocessingConsent consider(
      TrainingPlan run, ExpectedSchema schema, Optional<TrainingPlan> statistics) {
    DataSpec spec = run.dataSpec();
    List<SchemaDifference> differences = schema.differences(spec, true);
    if (find(run).filter(known -> known.preprocessing().isEmpty()).isPresent()) {
      return with(run, answer(run).orElseThrow(), differences, Optional.empty())
          .consider(run, schema, statistics);
    }
    List<SchemaDifference> opened =
        differences.stream().filter(SchemaDifference::opensColumn).toList();
    if (allows(run) && !differences(run).containsAll(opened)) {
      return with(run, Answer.OUTDATED, differences, find(run).flatMap(Agreement::derivedFrom));
    }
    if (allows(run) || isDeclined(run)) {
      return this;
    }
    if (statistics.isPresent()
        && mayFollow(run, statistics.get())
        && differences(statistics.get()).containsAll(differences)) {
      return with(run, Answer.FIRST, opened, Optional.of(origin(statistics.get())));
    }
    boolean isFirst = isFirstOpen() && schema.differences(spec, false).isEmpty();
    // Differential privacy protects people however a run scales the columns that the schema allows.
    boolean isCovered =
        run.hasDifferentialPrivacy()
            && isIntact()
            && !addsClasses(spec)
            && schema.differences(spec, false).isEmpty();
    if (isFirst || isCovered) {
      // Check the column names first. Otherwise an attacker could test repeatedly which classes the
      // data have, using runs that then fail on a wrong column name.
      schema.checkTitles(spec);
      if (differences.isEmpty() || run.hasDifferentialPrivacy()) {
        return with(
            run,
            isFirst && differences.isEmpty() ? Answer.FIRST : Answer.ONLY_WITH_NOISE,
            differences,
            Optional.empty());
      }
    }
    return answer(run).isPresent() ? this : with(run, Answer.OPEN, differences, Optional.empty());
  }

  /**
   * Whether consent to a statistics run also covers the preprocessing derived from it. After the
   * first training run, that consent must have been explicit. It covers only one preprocessing,
   * because a malicious participant could manipulate the histograms to obtain others.
   */
  boolean mayFollow(TrainingPlan run, TrainingPlan statistics) {
    Answer answer =
        find(statistics)
            .filter(agreement -> !agreement.recovered())
            .map(Agreement::answer)
            .orElse(Answer.OPEN);
    Optional<String> origin = Optional.of(origin(statistics));
    return answer(run).isEmpty()
        && (answer == Answer.YES || (answer.allows(run) && isFirstOpen()))
        && entries.values().stream().noneMatch(entry -> entry.derivedFrom().equals(origin));
  }

  /** Whether a run's preprocessing was agreed to because of these statistics. */
  boolean follows(TrainingPlan run, TrainingPlan statistics) {
    return find(run).flatMap(Agreement::derivedFrom).equals(Optional.of(origin(statistics)));
  }

  /**
   * Returns the key under which consent to a statistics run is marked as used. If training without
   * differential privacy follows, each statistics run has its own key. Otherwise runs with equal
   * preprocessing share one.
   */
  private static String origin(TrainingPlan statistics) {
    return statistics.preparesNoiselessTraining() ? statistics.digest() : id(statistics);
  }

  public boolean allows(TrainingPlan run) {
    return answer(run).filter(answer -> answer.allows(run)).isPresent();
  }

  /** Whether a run's preprocessing is on record, and is blocked until the owner consents. */
  public boolean needsYes(TrainingPlan run) {
    return answer(run).filter(answer -> !answer.allows(run)).isPresent();
  }

  /**
   * Like {@link #needsYes}, but also true if the preprocessing is allowed only with differential
   * privacy. That matters for noisy histograms, if consent to them also covers training without it.
   */
  public boolean needsYesWithoutNoise(TrainingPlan run) {
    return needsYes(run) || answer(run).equals(Optional.of(Answer.ONLY_WITH_NOISE));
  }

  boolean isKnown(TrainingPlan run) {
    return answer(run).isPresent();
  }

  boolean isDeclined(TrainingPlan run) {
    return answer(run).filter(Answer::isRefusal).isPresent();
  }

  /** What is new in a run's preprocessing, compared with the most similar agreed one. */
  public List<String> changes(TrainingPlan run) {
    Preprocessing now = Preprocessing.of(run);
    List<String> changes =
        agreed()
            .flatMap(agreement -> agreement.preprocessing().stream())
            .filter(before -> before.purpose() == now.purpose())
            .filter(before -> !digest(before).equals(digest(now)))
            .map(before -> PreprocessingText.changes(Optional.of(before), now))
            .min(Comparator.comparing(List::size))
            .orElseGet(() -> PreprocessingText.changes(Optional.empty(), now));
    return Stream.concat(
            changes.stream(), differences(run).stream().map(SchemaDifference::sentence))
        .map(PlainText::line)
        .toList();
  }

  /**
   * Returns a copy with the owner's answer. Declining does not revoke earlier consent, so that
   * refusing a run without differential privacy does not stop runs that have it.
   */
  PreprocessingConsent withAnswer(TrainingPlan run, boolean agrees) {
    Optional<String> derivedFrom = find(run).flatMap(Agreement::derivedFrom);
    if (agrees) { // explicit consent also clears the "recovered" flag of a damaged entry
      return with(
          run,
          new Agreement(
              Answer.YES,
              Optional.of(Preprocessing.of(run)),
              differences(run),
              derivedFrom,
              false));
    }
    if (answer(run).equals(Optional.of(Answer.OUTDATED))) {
      return with(run, Answer.DISCONTINUED, differences(run), derivedFrom);
    }
    return answer(run).filter(Answer::wasAgreed).isEmpty()
        ? with(run, Answer.DECLINED, differences(run), derivedFrom)
        : this;
  }

  /** The owner's explicit answers, by the preprocessing's id. */
  Map<String, Answer> answered() {
    Map<String, Answer> said = new TreeMap<>();
    entries.forEach((id, entry) -> said.put(id, entry.answer()));
    said.values().removeIf(answer -> answer != Answer.YES && !answer.isRefusal());
    return said;
  }

  /**
   * Strips the fields that do not affect the network's inputs, such as units, so that changing them
   * needs no new consent.
   */
  static DataDefinition essence(DataSpec spec) {
    DataDefinition data = LogData.write(spec);
    data.setShares(List.of());
    data.setIgnored(List.of());
    data.setTargetUnit("");
    data.setInterval(null);
    for (DataColumn column : data.getColumns()) {
      column.setRange(List.of());
      column.setUnit("");
    }
    return data;
  }

  /** The file with a run's preprocessing, relative to the partner's directory. */
  public static String file(TrainingPlan run) {
    return PartnerFiles.reading(id(run));
  }

  /**
   * Returns a copy that also lists each refusal under its recomputed {@link #id}, unless that id
   * has an entry. Ids change with the serialisation format, and refusals must survive such an
   * upgrade.
   */
  PreprocessingConsent withRefusalsOfOtherFormats() {
    Map<String, Agreement> all = new TreeMap<>(entries);
    entries.forEach(
        (id, entry) -> {
          if (entry.answer().isRefusal() && entry.preprocessing().isPresent()) {
            String algorithm = id.replaceFirst("^[0-9a-f]+", "");
            all.putIfAbsent(digest(entry.preprocessing().get()) + algorithm, entry);
          }
        });
    return new PreprocessingConsent(all);
  }

  /**
   * Returns a hash of a run's preprocessing. For a statistics run, the algorithm's name is
   * appended.
   */
  static String id(TrainingPlan run) {
    return digest(Preprocessing.of(run))
        + (run.countsRawValues() ? "-" + run.algorithm().name() : "");
  }

  private static String digest(Preprocessing own) {
    ByteBuffer digest =
        ContentDigest.ofValues(
            "Reading",
            ContentDigest.of(essence(own.data())),
            own.input(),
            own.networkScaling().stream()
                .map(scaling -> scaling.factors() + " x " + scaling.shifts())
                .toList());
    return Digests.hex(digest).substring(0, 40);
  }

  private boolean isIntact() {
    return entries.values().stream().noneMatch(entry -> entry.recovered() || entry.isWithdrawal());
  }

  /** Whether the owner has withdrawn consent by editing a stored answer to "no". */
  boolean hasWithdrawal() {
    return entries.values().stream().anyMatch(Agreement::isWithdrawal);
  }

  PreprocessingConsent renewed() {
    Map<String, Agreement> changed = new TreeMap<>(entries);
    changed.replaceAll((_, entry) -> entry.isWithdrawal() ? entry.afterRenewal() : entry);
    return new PreprocessingConsent(changed);
  }

  /**
   * Whether the next preprocessing that matches the schema is accepted automatically, as the first
   * one for training.
   */
  boolean isFirstOpen() {
    return isIntact()
        && agreed()
            .map(Agreement::preprocessing)
            .allMatch(steps -> steps.isPresent() && steps.get().purpose() != Purpose.TRAINING);
  }

  /**
   * Whether a table's label has a class that no accepted preprocessing had. The check ignores the
   * data, because others can see that the owner is being asked, and could infer which classes
   * exist.
   */
  private boolean addsClasses(DataSpec spec) {
    List<String> known =
        agreed()
            .flatMap(agreement -> agreement.preprocessing().stream())
            .map(Preprocessing::data)
            .flatMap(before -> before.classes().stream())
            .toList();
    return !spec.columns().isEmpty() && !known.isEmpty() && !known.containsAll(spec.classes());
  }

  private Stream<Agreement> agreed() {
    return entries.values().stream().filter(entry -> entry.answer().wasAgreed());
  }

  private Optional<Agreement> find(TrainingPlan run) {
    return Optional.ofNullable(entries.get(id(run)));
  }

  /** How a run differed from the owner's schema when its latest question came up. */
  public List<SchemaDifference> differences(TrainingPlan run) {
    return find(run).map(Agreement::differences).orElse(List.of());
  }

  private Optional<Answer> answer(TrainingPlan run) {
    return find(run).map(Agreement::answer);
  }

  private PreprocessingConsent with(
      TrainingPlan run,
      Answer answer,
      List<SchemaDifference> differences,
      Optional<String> derivedFrom) {
    boolean isRecovered = find(run).filter(Agreement::recovered).isPresent();
    return with(
        run,
        new Agreement(
            answer, Optional.of(Preprocessing.of(run)), differences, derivedFrom, isRecovered));
  }

  private PreprocessingConsent with(TrainingPlan run, Agreement entry) {
    Map<String, Agreement> changed = new TreeMap<>(entries);
    changed.put(id(run), entry);
    return new PreprocessingConsent(changed);
  }
}
