package io.coppice.schemas;

import io.coppice.schemas.SchemaTopic.Registration;
import java.time.Duration;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.apache.avro.Schema;

/**
 * The schema registry of one log. An id means something else in every registry, so the first writer
 * lists its ids in the {@link SchemaTopic}. Later writers get no id from a registry that disagrees.
 * Readers take listed schemas from the log, so they do not depend on the registry. Thread-safe.
 */
final class LogRegistry implements SchemaRegistry {

  /** Anybody can write records with invented ids, and each would make us read the list again. */
  private static final Duration BETWEEN_READS = Duration.ofSeconds(1);

  private final ConfluentSchemaRegistry registry;
  private final SchemaTopic topic;

  private volatile List<Registration> listed = List.of();
  private volatile long nextReadNanos = System.nanoTime();
  private boolean mayWrite;

  LogRegistry(ClusterConfig cluster) {
    this.registry =
        new ConfluentSchemaRegistry(
            cluster.registryUrl(), cluster.registryProperties(), cluster.topicPrefix());
    this.topic = new SchemaTopic(cluster);
  }

  @Override
  public int idOf(String subject, Schema schema) {
    prepareWriting();
    return listedId(subject, schema).orElseGet(() -> registry.idOf(subject, schema));
  }

  @Override
  public Optional<Integer> find(String subject, Schema schema) {
    prepareWriting();
    return listedId(subject, schema).or(() -> registry.find(subject, schema));
  }

  /** Checks the registry before it registers anything, and lists this version's schemas. */
  private synchronized void prepareWriting() {
    if (mayWrite) {
      return;
    }
    readList();
    listed.forEach(this::checkRegistered);
    if (listed.isEmpty()) {
      // The list may have been deleted. Then the ledger still shows one of its ids.
      topic.ledgerId().ifPresent(id -> checkRegistered(registration(Topic.ROUNDS, id)));
    }
    List<Topic> all = Arrays.asList(Topic.values());
    if (all.stream().anyMatch(kind -> listedId(topic.subject(kind), kind.schema()).isEmpty())) {
      topic.append(all.stream().map(this::register).toList());
      readList();
      listed.forEach(this::checkRegistered); // a writer with another registry may have been first
    }
    mayWrite = true;
  }

  private synchronized void readList() {
    listed = topic.read();
  }

  private Registration register(Topic one) {
    return registration(one, registry.idOf(topic.subject(one), one.schema()));
  }

  private Registration registration(Topic one, int id) {
    return new Registration(topic.subject(one), id, ConfluentSchemaRegistry.portable(one.schema()));
  }

  private Optional<Integer> listedId(String subject, Schema schema) {
    String text = ConfluentSchemaRegistry.portable(schema);
    return listed.stream()
        .filter(entry -> entry.isOf(subject, text))
        .map(Registration::id)
        .findFirst();
  }

  @Override
  public Schema schemaOf(int id) {
    return listedSchema(id).orElseGet(() -> unlistedSchema(id));
  }

  private Optional<Schema> listedSchema(int id) {
    return listed.stream().filter(entry -> entry.id() == id).findFirst().map(Registration::parse);
  }

  private Schema unlistedSchema(int id) {
    if (listed.isEmpty()) {
      readList();
    } else if (System.nanoTime() - nextReadNanos >= 0) {
      readList(); // a newer version may have added its schemas
      nextReadNanos = System.nanoTime() + BETWEEN_READS.toNanos();
    }
    Optional<Schema> found = listedSchema(id);
    if (found.isPresent()) {
      return found.get();
    }
    // Only a registry that has loaded our newest schema may call an id unknown.
    listed.stream().max(Comparator.comparingInt(Registration::id)).ifPresent(this::checkRegistered);
    return registry.schemaOf(id);
  }

  private void checkRegistered(Registration wanted) {
    if (!registry.has(wanted.id(), wanted.parse())) {
      throw new UnreachableException(
          ("The schema registry at %s does not belong to this log, or has not loaded its schemas"
                  + " (id %d must be %s): correct --registry, or see"
                  + " docs/kafka.md#the-schema-registry")
              .formatted(registry.url(), wanted.id(), wanted.subject()),
          null);
    }
  }
}
