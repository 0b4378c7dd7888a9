package io.coppice.schemas;

import io.coppice.shaded.confluent.kafka.schemaregistry.avro.AvroSchema;
import io.coppice.shaded.confluent.kafka.schemaregistry.client.CachedSchemaRegistryClient;
import io.coppice.shaded.confluent.kafka.schemaregistry.client.SchemaRegistryClient;
import io.coppice.shaded.confluent.kafka.schemaregistry.client.rest.exceptions.RestClientException;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.apache.avro.Schema;

/**
 * The registry over HTTP, with Confluent's client. That client brings several URLs, basic auth, TLS
 * and caching; all are set by Confluent's own keys, such as {@code basic.auth.user.info}.
 *
 * <p>What the registry lacks is looked up in {@link ReleasedSchemas}. So a log can move from the
 * embedded registry to a real one, and partners of the previous release can write to a new cluster.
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

  /** Confluent's defaults are one minute each, which is too long at a start. */
  private static final Map<String, String> TIMEOUTS =
      Map.of("http.connect.timeout.ms", "5000", "http.read.timeout.ms", "10000");

  /** Anybody can write records with unknown ids, and a list of all subjects may be long. */
  private static final Duration BETWEEN_CHECKS = Duration.ofSeconds(1);

  private final String url;
  private final SchemaRegistryClient client;
  private final boolean mayRegister;
  private volatile long nextCheckNanos = System.nanoTime();

  /**
   * @param url one URL, or several separated by commas
   * @param properties further settings by Confluent's keys, such as the timeouts {@code
   *     http.connect.timeout.ms} (5 s) and {@code http.read.timeout.ms} (10 s)
   */
  public ConfluentSchemaRegistry(String url, Map<String, ?> properties) {
    this.url = url.replaceAll("(?<=//)[^/]*@", ""); // for messages, so without a password
    Map<String, Object> settings = new HashMap<>(TIMEOUTS);
    settings.putAll(properties);
    this.client = new CachedSchemaRegistryClient(url, CACHED_SCHEMAS, settings);
    this.mayRegister =
        !"false".equalsIgnoreCase(String.valueOf(properties.get(ClientConfigFile.AUTO_REGISTER)));
  }

  /** Looks the schema up first, so that most programs only need the right to read. */
  @Override
  public int idOf(String subject, Schema schema) {
    return registeredId(subject, schema).orElseGet(() -> register(subject, schema));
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
    } catch (IOException e) {
      throw unreachable(e);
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
    return registeredId(subject, schema)
        .or(() -> ReleasedSchemas.idOf(new Schema.Parser().parse(portable(schema))));
  }

  private Optional<Integer> registeredId(String subject, Schema schema) {
    try {
      return Optional.of(send(() -> client.getId(subject, new AvroSchema(portable(schema)))));
    } catch (RestClientException e) {
      if (e.getErrorCode() == SCHEMA_NOT_FOUND || e.getErrorCode() == SUBJECT_NOT_FOUND) {
        return Optional.empty();
      }
      throw refused(e, "refused the schema of " + subject);
    } catch (IOException e) {
      throw unreachable(e);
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
    } catch (IOException e) {
      throw unreachable(e);
    }
  }

  private Optional<Schema> lookUp(int id) throws IOException {
    try {
      return Optional.of(
          new Schema.Parser().parse(send(() -> client.getSchemaById(id)).canonicalString()));
    } catch (RestClientException e) {
      if (e.getErrorCode() == SCHEMA_NOT_FOUND) {
        return ReleasedSchemas.schemaOf(id);
      }
      throw refused(e, "did not return the schema with id " + id);
    }
  }

  /**
   * A restarted Apicurio answers before it has its schemas. It counts as unreachable until then, so
   * that readers retry a valid record instead of rejecting it.
   */
  private void checkLoaded() throws IOException {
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

  private boolean isEmpty() throws IOException {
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
  private static <T> T send(Request<T> request) throws IOException, RestClientException {
    for (int attempt = 1; ; attempt++) {
      try {
        return request.send();
      } catch (SocketTimeoutException e) {
        if (attempt == ATTEMPTS) {
          throw e;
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
