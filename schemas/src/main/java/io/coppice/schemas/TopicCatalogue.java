package io.coppice.schemas;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;

/**
 * Creates missing topics and checks existing ones. Wrong partitions or a wrong clean-up policy
 * could lose evidence or misplace shards, so such topics are rejected.
 */
public final class TopicCatalogue {

  private static final long TIMEOUT_SECONDS = 30;
  private static final Duration PAUSE = Duration.ofMillis(200);
  private static final String RETENTION = "retention.ms";

  /** Some providers forbid unlimited retention. A shorter one than this is surely a mistake. */
  private static final Duration SHORTEST_RETENTION = Duration.ofDays(365);

  private final String prefix;
  private final List<Entry> entries;
  private final boolean mustSeeAll;
  private final Consumer<Diagnostic> warnings;

  /**
   * The log's topics, which are checked as far as the client may describe them.
   *
   * @param prefix start of all topic names, such as {@code coppice.}
   */
  public TopicCatalogue(String prefix) {
    this(prefix, List.of(), false, _ -> {});
  }

  private TopicCatalogue(
      String prefix, List<Entry> changelogs, boolean mustSeeAll, Consumer<Diagnostic> warnings) {
    this.prefix = prefix;
    List<Entry> all = new ArrayList<>();
    for (Topic topic : Topic.values()) {
      all.add(new Entry(topic.name(prefix), topic.partitioning(), topic.retention()));
    }
    all.add(
        new Entry(
            prefix + SchemaTopic.SUFFIX, Topic.Partitioning.BY_RUN, Topic.Retention.COMPACTED));
    all.addAll(changelogs);
    this.entries = List.copyOf(all);
    this.mustSeeAll = mustSeeAll;
    this.warnings = warnings;
  }

  /**
   * The log's topics and an aggregator's changelogs. The aggregator checks them for all other
   * programs, so it refuses a topic whose settings it may not read.
   *
   * @param warnings gets the settings that work, but put records at risk
   */
  public static TopicCatalogue ofAggregator(
      String prefix, List<Entry> changelogs, Consumer<Diagnostic> warnings) {
    return new TopicCatalogue(prefix, changelogs, true, warnings);
  }

  /** A topic with its full name. */
  public record Entry(String name, Topic.Partitioning partitioning, Topic.Retention retention) {

    /**
     * Returns the topic in which Kafka Streams keeps a store: {@code APPLICATION-STORE-changelog}.
     */
    public static Entry changelog(String applicationId, String store, Topic.Partitioning by) {
      return new Entry(applicationId + "-" + store + "-changelog", by, Topic.Retention.STATE);
    }

    private ConfigResource resource() {
      return new ConfigResource(ConfigResource.Type.TOPIC, name);
    }
  }

  /** Says each finding once, with all topics that it applies to. */
  private static final class Findings {
    private final Map<String, List<String>> topics = new LinkedHashMap<>();

    void add(Entry topic, String format, Object... arguments) {
      topics.computeIfAbsent(format.formatted(arguments), _ -> new ArrayList<>()).add(topic.name);
    }

    Optional<String> text() {
      return topics.entrySet().stream()
          .map(
              found ->
                  "%s %s: %s"
                      .formatted(
                          found.getValue().size() == 1 ? "Topic" : "Topics",
                          String.join(", ", found.getValue()),
                          found.getKey()))
          .reduce((first, second) -> first + " " + second);
    }
  }

  /** Topics have wrong settings. The message says what they have and what they need. */
  public static class MismatchException extends RuntimeException {
    MismatchException(String message) {
      super(message);
    }
  }

  /** A topic does not exist yet. */
  public static final class MissingException extends MismatchException {
    MissingException(String message) {
      super(message);
    }
  }

  /**
   * Number of partitions and replicas of new topics.
   *
   * @param shardPartitions partitions of topics by shard; at most this many aggregators can share
   *     the work
   * @param runPartitions partitions of topics by run; at most this many coordinators can share the
   *     runs
   * @param replication replicas of each partition; empty for the broker's default
   * @param recordBytes size of the largest record; new topics get less if the cluster refuses it
   */
  public record Sizing(
      int shardPartitions, int runPartitions, Optional<Short> replication, int recordBytes) {
    public static final Sizing DEFAULT = new Sizing(12, 4, Optional.empty());

    public Sizing(int shardPartitions, int runPartitions, Optional<Short> replication) {
      this(shardPartitions, runPartitions, replication, Topic.MAX_RECORD_BYTES);
    }

    /**
     * @throws IllegalArgumentException if a number of partitions is below 1
     */
    public Sizing {
      int fewest = Math.min(shardPartitions, runPartitions);
      checkArgument(fewest >= 1, "Topics need at least 1 partition, not %d.", fewest);
    }

    /** Returns a copy with this replication, unless it has one already. */
    public Sizing orReplicated(Optional<Short> other) {
      return new Sizing(shardPartitions, runPartitions, replication.or(() -> other), recordBytes);
    }

    /** Returns the number of partitions of the topics that are partitioned in this way. */
    public int partitions(Topic.Partitioning partitioning) {
      return partitioning == Topic.Partitioning.BY_SHARD ? shardPartitions : runPartitions;
    }
  }

  /**
   * Returns the log's topics in the order of {@link Topic}, its list of schemas, and any
   * changelogs.
   */
  public List<Entry> entries() {
    return entries;
  }

  /**
   * Creates missing topics and checks existing ones. Several processes may call this at once. It
   * waits up to 30 s for new topics to appear.
   *
   * @param sizing for new topics. If a topic of the same partitioning exists, its number of
   *     partitions counts instead
   * @return the actual numbers of partitions, and the largest record that all topics take
   * @throws MismatchException if existing topics are wrong, or the user may not create a missing
   *     one
   * @throws IllegalStateException if the cluster refuses a topic for another reason
   */
  public Sizing ensure(Admin admin, Sizing sizing) throws InterruptedException {
    Map<Entry, TopicDescription> present = new LinkedHashMap<>();
    List<Entry> missing = describe(admin, present);
    // New topics get as many partitions as the existing ones, whatever the sizing says.
    Map<Topic.Partitioning, Integer> partitions = partitions(present, new Findings());
    for (Iterator<Wish> wishes = Wish.all(sizing).iterator(); !missing.isEmpty(); ) {
      Wish wish = wishes.next();
      missing = create(admin, missing, sizing, partitions, wish, wishes.hasNext());
    }
    return check(admin, Duration.ofSeconds(TIMEOUT_SECONDS));
  }

  /** The settings of new topics that managed clusters limit. */
  private record Wish(int recordBytes, boolean setsCompression) {

    /** Best first. */
    static List<Wish> all(Sizing sizing) {
      List<Wish> wishes = new ArrayList<>();
      for (boolean setsCompression : List.of(true, false)) {
        int bytes = sizing.recordBytes();
        do {
          wishes.add(new Wish(bytes, setsCompression));
          bytes /= 2;
        } while (bytes >= Topic.MIN_RECORD_BYTES);
      }
      return wishes;
    }

    Map<String, String> configs(Entry topic) {
      Map<String, String> configs = topic.retention.configs(recordBytes);
      if (!setsCompression) {
        configs.remove(Topic.COMPRESSION);
      }
      return configs;
    }
  }

  /** Returns the topics whose settings the cluster has refused, if another wish may be tried. */
  private static List<Entry> create(
      Admin admin,
      List<Entry> topics,
      Sizing sizing,
      Map<Topic.Partitioning, Integer> partitions,
      Wish wish,
      boolean mayRetry)
      throws InterruptedException {
    List<NewTopic> wanted = new ArrayList<>();
    for (Entry topic : topics) {
      int count =
          partitions.getOrDefault(topic.partitioning, sizing.partitions(topic.partitioning));
      wanted.add(
          new NewTopic(topic.name, Optional.of(count), sizing.replication())
              .configs(wish.configs(topic)));
    }
    var created = admin.createTopics(wanted).values();
    List<Entry> again = new ArrayList<>();
    Findings refused = new Findings();
    for (Entry topic : topics) {
      try {
        await(created.get(topic.name));
      } catch (ExecutionException e) {
        switch (e.getCause()) {
          case TopicExistsException _ -> {}
          case AuthorizationException _ ->
              refused.add(
                  topic, "missing, and this user may not create topics; see" + " docs/kafka.md.");
          case PolicyViolationException _, InvalidConfigurationException _ when mayRetry ->
              again.add(topic);
          default ->
              throw new IllegalStateException(
                  "Topic " + topic.name + " cannot be created: " + e.getCause().getMessage(),
                  e.getCause());
        }
      }
    }
    Failures.throwIf(refused.text(), MismatchException::new);
    return again;
  }

  /**
   * Waits until all topics exist, and checks them.
   *
   * @param patience how long to wait for a missing topic
   * @return the actual numbers of partitions
   * @throws MismatchException names the first topic that is still missing, or all that are wrong
   */
  public Sizing check(Admin admin, Duration patience) throws InterruptedException {
    long giveUp = System.nanoTime() + patience.toNanos();
    while (true) {
      try {
        return check(admin);
      } catch (MissingException e) {
        if (System.nanoTime() > giveUp) {
          throw e;
        }
        Thread.sleep(PAUSE);
      }
    }
  }

  private static MissingException missing(Entry topic) {
    return new MissingException(
        "Topic " + topic.name + " is missing; start an aggregator; it creates the topic.");
  }

  private Sizing check(Admin admin) throws InterruptedException {
    Map<Entry, TopicDescription> present = new LinkedHashMap<>();
    Failures.throwIf(describe(admin, present).stream().findFirst(), TopicCatalogue::missing);
    Findings faults = new Findings();
    Findings risks = new Findings();
    Map<Topic.Partitioning, Integer> partitions = partitions(present, faults);
    if (partitions.size() < Topic.Partitioning.values().length) {
      throw new MismatchException(
          "This user may not describe topics that start with " + prefix + ".");
    }
    Map<Entry, Config> configs = configs(admin, present.keySet());
    int recordBytes = Topic.MAX_RECORD_BYTES;
    for (Entry topic : entries) {
      Config actual = configs.get(topic);
      if (actual != null) {
        checkConfigs(topic, actual, faults);
        findRisks(topic, present.get(topic), actual, risks);
        recordBytes = Math.min(recordBytes, Integer.parseInt(value(actual, Topic.RECORD_BYTES)));
      } else if (mustSeeAll) {
        faults.add(
            topic,
            "the aggregator may not read the settings, so records could expire unnoticed; grant"
                + " it Describe and DescribeConfigs.");
      }
    }
    Failures.throwIf(faults.text(), MismatchException::new);
    risks.text().ifPresent(text -> warnings.accept(Diagnostic.warning("topics-at-risk", text)));
    return new Sizing(
        partitions.get(Topic.Partitioning.BY_SHARD),
        partitions.get(Topic.Partitioning.BY_RUN),
        Optional.empty(),
        recordBytes);
  }

  /**
   * Describes the topics that exist, as far as this client may.
   *
   * @param present gets their descriptions
   * @return the missing topics
   */
  private List<Entry> describe(Admin admin, Map<Entry, TopicDescription> present)
      throws InterruptedException {
    var described =
        admin.describeTopics(entries.stream().map(Entry::name).toList()).topicNameValues();
    List<Entry> missing = new ArrayList<>();
    for (Entry topic : entries) {
      try {
        present.put(topic, await(described.get(topic.name)));
      } catch (ExecutionException e) {
        if (e.getCause() instanceof UnknownTopicOrPartitionException) {
          missing.add(topic);
        } else if (!(e.getCause() instanceof AuthorizationException)) {
          throw undescribed(topic, e);
        }
      }
    }
    return missing;
  }

  /** The settings of topics, as far as this client may read them. */
  private static Map<Entry, Config> configs(Admin admin, Collection<Entry> topics)
      throws InterruptedException {
    var described = admin.describeConfigs(topics.stream().map(Entry::resource).toList()).values();
    Map<Entry, Config> configs = new LinkedHashMap<>();
    for (Entry topic : topics) {
      try {
        configs.put(topic, await(described.get(topic.resource())));
      } catch (ExecutionException e) {
        if (e.getCause() instanceof UnknownTopicOrPartitionException) {
          throw missing(topic); // another broker has answered, which does not know it yet
        } else if (!(e.getCause() instanceof AuthorizationException)) {
          throw undescribed(topic, e);
        }
      }
    }
    return configs;
  }

  private static IllegalStateException undescribed(Entry topic, ExecutionException e) {
    return new IllegalStateException(
        "Topic " + topic.name + " cannot be described: " + e.getCause().getMessage(), e.getCause());
  }

  /** The number of partitions of the first topic of each kind. All others must have the same. */
  private static Map<Topic.Partitioning, Integer> partitions(
      Map<Entry, TopicDescription> present, Findings faults) {
    Map<Topic.Partitioning, Entry> firsts = new EnumMap<>(Topic.Partitioning.class);
    Map<Topic.Partitioning, Integer> partitions = new EnumMap<>(Topic.Partitioning.class);
    present.forEach(
        (topic, description) -> {
          int count = description.partitions().size();
          Entry first = firsts.computeIfAbsent(topic.partitioning, _ -> topic);
          int wanted = partitions.computeIfAbsent(topic.partitioning, _ -> count);
          if (count != wanted) {
            faults.add(
                topic, "%d partitions; there must be %d, as in %s.", count, wanted, first.name);
          }
        });
    return partitions;
  }

  private static void checkConfigs(Entry topic, Config actual, Findings faults) {
    for (var setting : topic.retention.configs(Topic.MIN_RECORD_BYTES).entrySet()) {
      String key = setting.getKey();
      String wanted = setting.getValue();
      String value = value(actual, key);
      if (wanted.equals(value)) {
        continue;
      }
      switch (key) {
        case Topic.RECORD_BYTES -> {
          if (Long.parseLong(value) < Topic.MIN_RECORD_BYTES) {
            faults.add(topic, "%s is %s; it must be at least %s.", key, value, wanted);
          }
        }
        case Topic.COMPRESSION -> {} // only a risk
        case RETENTION -> {
          if (topic.retention == Topic.Retention.FOREVER
              && Long.parseLong(value) < SHORTEST_RETENTION.toMillis()) {
            faults.add(topic, "%s is %s; it must be -1, or at least a year.", key, value);
          }
        }
        default -> faults.add(topic, "%s is %s; it must be %s.", key, value, wanted);
      }
    }
  }

  private static void findRisks(
      Entry topic, TopicDescription description, Config actual, Findings risks) {
    String millis = value(actual, RETENTION);
    if (topic.retention == Topic.Retention.FOREVER && !millis.equals("-1")) {
      risks.add(
          topic,
          "records expire after %d days (%s), so export the bundles of runs before then.",
          Duration.ofMillis(Long.parseLong(millis)).toDays(),
          RETENTION);
    }
    String compression = value(actual, Topic.COMPRESSION);
    if (topic.retention != Topic.Retention.STATE && !compression.equals("uncompressed")) {
      risks.add(
          topic,
          "%s is %s, not uncompressed, so one record of a hostile writer can fill the memory of"
              + " every reader.",
          Topic.COMPRESSION,
          compression);
    }
    int replicas = description.partitions().getFirst().replicas().size();
    if (replicas == 1 && !value(actual, "flush.messages").equals("1")) {
      risks.add(
          topic,
          "a power cut can lose committed records, because there is one replica; set"
              + " log.flush.interval.messages=1 on the broker.");
    }
    if (topic.retention.isPermanent()
        && replicas > 1
        && value(actual, "min.insync.replicas").equals("1")) {
      risks.add(
          topic, "min.insync.replicas is 1, so one failed broker can lose committed records.");
    }
  }

  private static String value(Config config, String key) {
    ConfigEntry entry = config.get(key);
    return entry == null ? "" : entry.value();
  }

  private static <V> V await(org.apache.kafka.common.KafkaFuture<V> future)
      throws InterruptedException, ExecutionException {
    try {
      return future.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    } catch (TimeoutException e) {
      throw new IllegalStateException(
          "The Kafka cluster has not answered within " + TIMEOUT_SECONDS + " s.", e);
    }
  }
}
