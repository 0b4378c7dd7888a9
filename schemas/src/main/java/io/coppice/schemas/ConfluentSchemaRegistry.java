package io.coppice.schemas;

import io.coppice.shaded.confluent.kafka.schemaregistry.ParsedSchema;
import io.coppice.shaded.confluent.kafka.schemaregistry.avro.AvroSchema;
import io.coppice.shaded.confluent.kafka.schemaregistry.client.CachedSchemaRegistryClient;
import io.coppice.shaded.confluent.kafka.schemaregistry.client.rest.entities.SchemaReference;
import io.coppice.shaded.confluent.kafka.schemaregistry.client.rest.exceptions.RestClientException;
import io.coppice.shaded.google.common.cache.Cache;
import io.coppice.shaded.google.common.cache.CacheBuilder;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.avro.Schema;

/**
 * The registry over HTTP, with Confluent's client. That client brings several URLs, basic auth, TLS
 * and caching; all are set by Confluent's own keys, such as {@code basic.auth.user.info}.
 *
 * <p>The client is a relocated copy. Only this class uses it, because the partners' archive lacks
 * it.
 */
public final class ConfluentSchemaRegistry implements SchemaRegistry {

  private static final int CACHED_SCHEMAS = 1000;
  private static final int ATTEMPTS = 3;
  private static final int UNAUTHORIZED = 401;
  private static final int FORBIDDEN = 403;
  private static final int NOT_FOUND = 404;

  private static final int SUBJECT_NOT_FOUND = 40401;

  private static final int SCHEMA_NOT_FOUND = 40403;

  /** HTTP statuses of a failed login, an overload or an outage. No id is to blame for them. */
  private static final Set<Integer> GENERAL_FAILURES = Set.of(401, 407, 408, 429, 502, 503, 504);

  /** Confluent's defaults are one minute each, which is too long at a start. */
  private static final Map<String, String> TIMEOUTS =
      Map.of("http.connect.timeout.ms", "5000", "http.read.timeout.ms", "10000");

  /** Anybody can write records with unknown ids, and a list of all subjects may be long. */
  private static final Duration BETWEEN_CHECKS = Duration.ofSeconds(1);

  private final String url;
  private final String submissionsSubject;
  private final boolean mayRegister;
  private final AvroClient client;
  private volatile long nextCheckNanos = System.nanoTime();

  /** Reasons by id, so that a flood of records does not become a flood of requests. */
  private final Cache<Integer, String> unusable =
      CacheBuilder.newBuilder()
          .maximumSize(CACHED_SCHEMAS)
          .expireAfterWrite(1, TimeUnit.MINUTES)
          .build();

  /** The id that was last returned. Until then it is 0, which no registry assigns. */
  private volatile int usableId;

  /**
   * Creates a client, which connects on first use. Thread-safe.
   *
   * @param url one URL, or several separated by commas
   * @param properties further settings by Confluent's keys, such as the timeouts {@code
   *     http.connect.timeout.ms} (5 s) and {@code http.read.timeout.ms} (10 s)
   */
  public ConfluentSchemaRegistry(String url, Map<String, ?> properties) {
    this(url, properties, ClusterConfig.DEFAULT_TOPIC_PREFIX);
  }

  /** Creates a client for a partner's own topics, whose schemas may refer to other schemas. */
  public static ConfluentSchemaRegistry withReferences(String url, Map<String, ?> properties) {
    return new ConfluentSchemaRegistry(url, properties, ClusterConfig.DEFAULT_TOPIC_PREFIX, true);
  }

  ConfluentSchemaRegistry(String url, Map<String, ?> properties, String topicPrefix) {
    this(url, properties, topicPrefix, false);
  }

  private ConfluentSchemaRegistry(
      String url, Map<String, ?> properties, String topicPrefix, boolean followsReferences) {
    this.submissionsSubject = Topic.SUBMISSIONS.name(topicPrefix) + "-value";
    this.url = url.replaceAll("(?<=//)[^/]*@", ""); // for messages, so without a password
    Map<String, Object> settings = new HashMap<>(TIMEOUTS);
    // Without this, Confluent's client sends the password to a server of any name.
    settings.put("schema.registry.ssl.endpoint.identification.algorithm", "https");
    settings.putAll(properties);
    this.mayRegister =
        !"false".equalsIgnoreCase(String.valueOf(properties.get(ClientConfigFile.AUTO_REGISTER)));
    this.client = new AvroClient(url, settings, followsReferences);
  }

  /** Looks the schema up first, so that most programs only need the right to read. */
  @Override
  public int idOf(String subject, Schema schema) {
    return find(subject, schema).orElseGet(() -> register(subject, schema));
  }

  private int register(String subject, Schema schema) {
    if (!mayRegister) {
      throw unregistered(subject, null);
    }
    try {
      return send(() -> client.register(subject, new AvroSchema(portable(schema))));
    } catch (RestClientException e) {
      throw e.getStatus() == UNAUTHORIZED || e.getStatus() == FORBIDDEN
          ? unregistered(subject, e)
          : refused(e, "refused the schema of " + subject);
    }
  }

  /** Waiting helps, because an aggregator registers all schemas when it starts. */
  private UnreachableException unregistered(String subject, RestClientException cause) {
    return new UnreachableException(
        ("The schema registry at %s lacks this version's schema of %s, and this client may not"
                + " register it: start an aggregator of this version that may")
            .formatted(url, subject),
        cause);
  }

  @Override
  public Optional<Integer> find(String subject, Schema schema) {

    try {
      return Optional.of(send(() -> client.getId(subject, new AvroSchema(portable(schema)))));
    } catch (RestClientException e) {
      if (e.getErrorCode() == SCHEMA_NOT_FOUND || e.getErrorCode() == SUBJECT_NOT_FOUND) {
        return Optional.empty();
      }
      throw refused(e, "refused the schema of " + subject);
    }
  }

  private RegistryException refused(RestClientException e, String what) {
    boolean isAnotherServer = e.getStatus() == NOT_FOUND && e.getErrorCode() / 100 != NOT_FOUND;
    return new RegistryException(
        isAnotherServer
            ? "There is no schema registry at "
                + url
                + ": it answers HTTP 404; check the path; Apicurio's ends in /apis/ccompat/v7."
            : "The schema registry at %s %s: %s".formatted(url, what, e.getMessage()),
        e);
  }

  @Override
  public Schema schemaOf(int id) {
    String reason = unusable.getIfPresent(id);
    if (reason != null) {
      throw new UnusableSchemaException(reason);
    }
    try {
      Optional<Schema> schema = lookUp(id);
      if (schema.isEmpty()) {
        checkLoaded();
        schema = lookUp(id); // loading may have ended since the first answer
      }
      return schema.orElseThrow(
          () ->
              new UnknownSchemaException(
                  "The schema registry at " + url + " has no schema with id " + id + ".", null));
    } catch (UnusableSchemaException e) {
      unusable.put(id, e.getMessage());
      throw e;
    }
  }

  /** Whether the registry has this schema under this id now. Bypasses the cache. */
  boolean has(int id, Schema schema) {
    try {
      return schema.equals(send(() -> client.fetch(id)).rawSchema());
    } catch (UnusableSchemaException _) {
      return false;
    } catch (RestClientException e) {
      if (e.getErrorCode() == SCHEMA_NOT_FOUND) {
        return false;
      }
      throw refused(e, "did not return the schema with id " + id);
    }
  }

  /** The registry's address, without a password. */
  String url() {
    return url;
  }

  private Optional<Schema> lookUp(int id) {
    if (id < 0) {
      return Optional.empty();
    }
    // One error may be a short outage. An id is only blamed if it fails each time, and others work.
    for (int attempt = 1; ; attempt++) {
      try {
        ParsedSchema found = send(() -> client.getSchemaById(id));
        usableId = id;
        if (UpdateSubmitted.class.getName().equals(found.name())) {
          checkSubject(id, found);
        }
        return Optional.of(new Schema.Parser().parse(found.canonicalString()));
      } catch (RestClientException e) {
        if (e.getErrorCode() == SCHEMA_NOT_FOUND) {
          return Optional.empty();
        }
        if (GENERAL_FAILURES.contains(e.getStatus()) || !client.answersFor(usableId)) {
          throw refused(e, "did not return the schema with id " + id);
        }
        if (attempt == ATTEMPTS) {
          throw new UnusableSchemaException(
              "the registry refuses its schema id %d with HTTP %d".formatted(id, e.getStatus()));
        }
      }
    }
  }

  /**
   * The audit needs a verdict on every readable submission. In a shared registry, a partner could
   * write one with an unused id, and later make it readable under a subject of its own. So the id
   * must belong to our subject, as with Confluent's schema validation on brokers.
   */
  private void checkSubject(int id, ParsedSchema schema) {
    try {
      if (send(() -> client.getId(submissionsSubject, schema)) == id) {
        return;
      }
    } catch (RestClientException e) {
      if (e.getErrorCode() == SUBJECT_NOT_FOUND || e.getStatus() == FORBIDDEN) {
        return; // a mirror with other topic names, or a reader that may only look up ids
      }
      if (e.getErrorCode() != SCHEMA_NOT_FOUND) {
        throw refused(e, "did not return the schemas of " + submissionsSubject);
      }
    }
    throw new UnusableSchemaException(
        "its schema id %d does not belong to the subject %s".formatted(id, submissionsSubject));
  }

  /** Confluent's client reports a schema that it cannot parse like an outage. This one does not. */
  private final class AvroClient extends CachedSchemaRegistryClient {

    private static final int MAX_REFERENCES = 100;

    private final boolean followsReferences;

    AvroClient(String url, Map<String, ?> settings, boolean followsReferences) {
      super(url, CACHED_SCHEMAS, settings);
      this.followsReferences = followsReferences;
    }

    @Override
    public Optional<ParsedSchema> parseSchema(
        io.coppice.shaded.confluent.kafka.schemaregistry.client.rest.entities.Schema found) {
      String type = Objects.requireNonNullElse(found.getSchemaType(), AvroSchema.TYPE);
      if (!type.equals(AvroSchema.TYPE)) {
        throw new UnusableSchemaException("its schema is " + type + ", not Avro");
      }
      List<String> referenced = new ArrayList<>();
      fetchAll(found.getReferences(), new HashSet<>(), referenced);
      try {
        Schema.Parser parser = new Schema.Parser();
        referenced.stream().distinct().forEach(parser::parse);
        AvroSchema avro =
            new AvroSchema(
                referenced.isEmpty()
                    ? found.getSchema()
                    : parser.parse(found.getSchema()).toString());
        new Schema.Parser().parse(avro.canonicalString()); // stricter than Confluent's parser
        return Optional.of(avro);
      } catch (RuntimeException | StackOverflowError _) {
        throw new UnusableSchemaException("its schema is not valid Avro");
      }
    }

    /** Adds the texts of referenced schemas, each after those that it needs. */
    private void fetchAll(List<SchemaReference> references, Set<String> seen, List<String> texts) {
      for (SchemaReference reference :
          Objects.requireNonNullElse(references, List.<SchemaReference>of())) {
        if (!followsReferences || seen.size() > MAX_REFERENCES) {
          throw new UnusableSchemaException("its schema has references to other schemas");
        }
        if (!seen.add(reference.getName())) {
          continue;
        }
        try {
          var found =
              send(() -> getSchemaMetadata(reference.getSubject(), reference.getVersion(), true));
          fetchAll(found.getReferences(), seen, texts);
          texts.add(found.getSchema());
        } catch (RestClientException e) {
          throw e.getStatus() == NOT_FOUND
              ? new UnusableSchemaException("its schema refers to one that the registry lacks")
              : refused(e, "did not return the schema of " + reference.getSubject());
        }
      }
    }

    ParsedSchema fetch(int id) throws IOException, RestClientException {
      return getSchemaByIdFromRegistry(id, null);
    }

    /** Whether the registry returns this schema, or says that it has none. Bypasses the cache. */
    boolean answersFor(int id) {
      try {
        fetch(id);
        return true;
      } catch (RestClientException e) {
        return e.getErrorCode() == SCHEMA_NOT_FOUND;
      } catch (IOException e) {
        throw unreachable(e);
      }
    }
  }

  /**
   * A restarted Apicurio answers before it has its schemas. It counts as unreachable until then, so
   * that readers retry a valid record instead of rejecting it.
   */
  private void checkLoaded() {
    if (System.nanoTime() - nextCheckNanos < 0) {
      return;
    }
    if (isEmpty()) {
      throw new UnreachableException(
          "The schema registry at "
              + url
              + " is empty: wait until it has started, or check its address.",
          null);
    }
    nextCheckNanos = System.nanoTime() + BETWEEN_CHECKS.toNanos();
  }

  private boolean isEmpty() {
    try {
      return send(() -> client.getAllSubjects()).isEmpty();
    } catch (RestClientException _) {
      return false; // not every client may list subjects
    }
  }

  private interface Request<T> {
    T send() throws IOException, RestClientException;
  }

  /** Retries after a timeout, because a busy registry may leave its first requests unanswered. */
  private <T> T send(Request<T> request) throws RestClientException {
    for (int attempt = 1; ; attempt++) {
      try {
        return request.send();
      } catch (IOException e) {
        if (!(e instanceof SocketTimeoutException) || attempt == ATTEMPTS) {
          throw unreachable(e);
        }
      }
    }
  }

  private UnreachableException unreachable(IOException e) {
    return new UnreachableException(
        "The schema registry at " + url + " does not answer: " + e.getMessage(), e);
  }

  /** The schema for other languages, without Avro's marks for Java. */
  static String portable(Schema schema) {
    return schema
        .toString()
        .replace("{\"type\":\"string\",\"avro.java.string\":\"String\"}", "\"string\"");
  }
}
