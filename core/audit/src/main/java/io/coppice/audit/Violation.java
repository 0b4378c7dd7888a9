package io.coppice.audit;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.Figures;
import io.coppice.protocol.Fault;
import io.coppice.protocol.log.LogRecord;
import io.coppice.protocol.log.UnreadableLogException;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateShard;
import io.coppice.schemas.UpdateSubmitted;
import java.util.Optional;
import java.util.OptionalLong;
import org.apache.avro.specific.SpecificRecord;

/** The first record that is wrong or missing. The message starts with its place. */
public final class Violation extends RuntimeException {

  private final Topic topic;
  private final int partition;
  private final Long offset;
  private final String field;
  private final String what;
  private final transient SpecificRecord value;

  /** The aggregate that was being recomputed; null for other violations. */
  private transient AggregateShard sum;

  private Violation(
      Topic topic,
      int partition,
      Long offset,
      SpecificRecord value,
      String field,
      String what,
      Throwable cause) {
    super(place(topic, partition, offset, field) + ": " + what, cause);
    this.topic = topic;
    this.partition = partition;
    this.offset = offset;
    this.field = field;
    this.what = what;
    this.value = value;
  }

  /**
   * A record is wrong.
   *
   * @param field the wrong field, as a path such as {@code contributors[2].weight}; empty for the
   *     record as a whole
   * @param what one sentence, formatted if there are arguments
   */
  static Violation at(LogRecord record, String field, String what, Object... arguments) {
    return new Violation(
        record.topic(),
        record.partition(),
        record.offset(),
        record.value(),
        field,
        format(what, arguments),
        null);
  }

  /**
   * Checks a record by a rule of the run.
   *
   * @throws Violation if the rule has found a fault
   */
  static void throwIf(LogRecord record, Optional<Fault> fault) {
    if (fault.isPresent()) {
      throw at(record, fault.get().field(), "%s", fault.get().detail());
    }
  }

  /** The record at an offset is missing. */
  static Violation gone(Topic topic, int partition, long offset, String what) {
    return new Violation(topic, partition, offset, null, "", what, null);
  }

  /** A record is missing. */
  static Violation missing(Topic topic, int partition, String what, Object... arguments) {
    return new Violation(topic, partition, null, null, "", format(what, arguments), null);
  }

  /** A definition does not follow from the earlier run that it names. */
  static Violation ofLink(int partition, EarlierRound from, String what) {
    return new Violation(Topic.RUNS, partition, null, from, "model.from", what, null);
  }

  static Violation of(UnreadableLogException damage) {
    return new Violation(
        damage.position().topic(),
        damage.position().partition(),
        damage.position().offset(),
        null,
        "",
        "The record cannot be read (" + damage.why() + ").",
        damage);
  }

  private static String place(Topic topic, int partition, Long offset, String field) {
    String place =
        offset == null
            ? topic.suffix() + "-" + partition
            : LogRecord.position(topic, partition, offset);
    return field.isEmpty() ? place : place + ", field " + field;
  }

  /** The violation in one sentence, for readers who do not know the log's records. */
  public String summary() {
    return switch (value) {
      case UpdateShard update ->
          String.format(
              "The update of %s in %s was changed after it was signed.",
              update.getAgentId(), Figures.round(update.getRound()));
      case UpdateSubmitted submission ->
          String.format(
              "The submission of %s in %s is not the one that the ledger accepted.",
              submission.getAgentId(), Figures.round(submission.getRound()));
      case AggregateShard aggregate ->
          String.format(
              "An aggregate of %s is not the sum of the signed updates.",
              Figures.round(aggregate.getRound()));
      case MaskPublished mask ->
          "Mask " + mask.getVersion() + " is not the one that the run's policy decided.";
      case CheckpointShard initial when topic == Topic.MODELS ->
          "The initial weights are not those in the run's definition.";
      case CheckpointShard checkpoint ->
          String.format(
              "The checkpoint before %s is not the model that was trained.",
              Figures.round(checkpoint.getRound()));
      case TrainingRun run -> "The definition of the run was changed after it was accepted.";
      case EarlierRound from -> what;
      case LedgerEntry entry -> "The ledger and the other records contradict each other.";
      case null, default -> "A record is missing or damaged.";
    };
  }

  /** Topic, partition, offset and field, such as {@code updates-0@1882, field values}. */
  public String place() {
    return place(topic, partition, offset, field);
  }

  /** Whether an aggregate's updates are genuine, but have another sum. */
  boolean isWrongSum() {
    return value instanceof AggregateShard && field.equals("values");
  }

  /** Notes the aggregate that cannot be recomputed because of this violation. */
  void foundIn(AggregateShard aggregate) {
    sum = aggregate;
  }

  /** The aggregate that is wrong, or has a wrong or missing update. */
  Optional<AggregateShard> sum() {
    return isWrongSum() ? Optional.of((AggregateShard) value) : Optional.ofNullable(sum);
  }

  /** The same violation with a further sentence. */
  Violation adding(String sentence) {
    return new Violation(topic, partition, offset, value, field, what + " " + sentence, this);
  }

  /** The topic of the wrong or missing record. */
  public Topic topic() {
    return topic;
  }

  /** The partition of the faulty record. */
  public int partition() {
    return partition;
  }

  /** Offset of the record; empty if it is missing and its offset is unknown. */
  public OptionalLong offset() {
    return offset == null ? OptionalLong.empty() : OptionalLong.of(offset);
  }

  /**
   * The field, as a path such as {@code contributors[2].weight}; empty for the record as a whole.
   */
  public String field() {
    return field;
  }

  /** What is wrong, in one sentence without the place. */
  public String what() {
    return what;
  }
}
