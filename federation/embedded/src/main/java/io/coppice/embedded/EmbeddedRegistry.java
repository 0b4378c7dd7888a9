package io.coppice.embedded;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.sun.net.httpserver.HttpExchange;
import io.coppice.common.HttpPort;
import io.coppice.common.HttpPort.Answer;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.ReleasedSchemas;
import io.coppice.schemas.Topic;
import java.io.IOException;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.Schema;

/**
 * Shows Coppice's schemas to the clients of Confluent's schema registry, such as Kafka's own tools.
 * It takes no others.
 *
 * @see <a href="https://docs.confluent.io/platform/current/schema-registry/develop/api.html">Schema
 *     Registry API reference</a>
 */
public final class EmbeddedRegistry implements AutoCloseable {

  private static final ObjectMapper JSON = new ObjectMapper();

  /** Garbage in the log may have any number as its id. */
  private static final Pattern ID = Pattern.compile("/schemas/ids/(-?\\d+)");

  private static final Pattern SUBJECT =
      Pattern.compile(
          "/subjects/(?<topic>[^/]+)-value(?<versions>/versions(/(?<version>\\d{1,9}|latest))?)?");

  // Errors that Confluent's clients distinguish.
  private static final int NO_SUBJECT = 40401;
  private static final int NO_VERSION = 40402;
  private static final int NO_SCHEMA = 40403;
  private static final int NOT_PERMITTED = 42205;

  private final SortedMap<Integer, Schema> schemas = ReleasedSchemas.byId();
  private final HttpPort http;

  /** The value of the header Authorization that clients must send; empty if they need none. */
  private final Optional<String> authorization;

  private EmbeddedRegistry(String host, int port, Optional<ClusterSecrets> secrets) {
    authorization =
        secrets.map(
            own ->
                "Basic " + Base64.getEncoder().encodeToString(own.registryLogin().getBytes(UTF_8)));
    try {
      http = new HttpPort(host, port, this::answer);
    } catch (IOException e) {
      throw LoopbackPorts.taken(host, port, e);
    }
  }

  /**
   * Starts a registry on 127.0.0.1.
   *
   * @param port port for clients, or 0 for a free one
   * @throws EmbeddedClusterException if the port is taken
   */
  public static EmbeddedRegistry start(int port) {
    return start(LoopbackPorts.HOST, port);
  }

  /**
   * Starts a registry for clients on other machines.
   *
   * @param host address to serve on; 0.0.0.0 for all
   */
  public static EmbeddedRegistry start(String host, int port) {
    LoopbackPorts.requireValid(port);
    return new EmbeddedRegistry(host, port, Optional.empty());
  }

  /**
   * @param secrets empty for a registry without a password
   */
  static EmbeddedRegistry start(int port, Optional<ClusterSecrets> secrets) {
    LoopbackPorts.requireValid(port);
    return new EmbeddedRegistry(LoopbackPorts.HOST, port, secrets);
  }

  /** Empty if it is none of Avro's. */
  private static Optional<Schema> parse(JsonNode holder) {
    try {
      return Optional.of(new Schema.Parser().parse(holder.path("schema").asText()));
    } catch (AvroRuntimeException e) {
      return Optional.empty();
    }
  }

  /** The address for clients on this machine, in the form of {@code schema.registry.url}. */
  public String url() {
    return "http://" + LoopbackPorts.HOST + ":" + http.number();
  }

  private Answer answer(HttpExchange request) throws IOException {
    byte[] given =
        String.valueOf(request.getRequestHeaders().getFirst("Authorization")).getBytes(UTF_8);
    if (!authorization.stream()
        .allMatch(needed -> MessageDigest.isEqual(needed.getBytes(UTF_8), given))) {
      return error(
          401,
          "This registry needs the password in the file reader.properties of its host or demo.");
    }
    // Commands without --registry expect Apicurio's path, as in docker-compose.yml.
    String path = request.getRequestURI().getPath().replaceFirst("^/apis/ccompat/v7", "");
    Matcher id = ID.matcher(path);
    Matcher subject = SUBJECT.matcher(path);
    if (path.equals("/subjects")) {
      ArrayNode subjects = JSON.createArrayNode();
      for (Topic topic : Topic.values()) {
        subjects.add(topic.name(ClusterConfig.DEFAULT_TOPIC_PREFIX) + "-value");
      }
      return Answer.json(200, subjects);
    } else if (id.matches()) {
      return schemas.keySet().stream()
          .filter(known -> known.toString().equals(id.group(1)))
          .findFirst()
          .map(schemas::get)
          .map(found -> Answer.json(200, JSON.createObjectNode().put("schema", found.toString())))
          .orElseGet(() -> error(NO_SCHEMA, "There is no schema " + id.group(1) + "."));
    } else if (subject.matches()) {
      return request.getRequestMethod().equals("POST")
          ? find(subject, JSON.readTree(request.getRequestBody()))
          : show(subject);
    }
    return error(404, "There is nothing at " + path + ".");
  }

  /** Registers a schema, too: each one that may be registered is there. */
  private Answer find(Matcher subject, JsonNode sent) {
    List<Integer> ids = ids(subject.group("topic"));
    Optional<Schema> wanted = parse(sent);
    for (int i = ids.size() - 1; i >= 0; i--) {
      if (wanted.equals(Optional.of(schemas.get(ids.get(i))))) {
        return subject.group("versions") == null
            ? version(subject, ids, i)
            : Answer.json(200, JSON.createObjectNode().put("id", ids.get(i)));
      }
    }
    return subject.group("versions") == null
        ? error(NO_SCHEMA, "This schema is not there.")
        : error(
            NOT_PERMITTED,
            "This registry has only the schemas of its version of Coppice; update it, or use"
                + " another registry for your own schemas.");
  }

  private Answer show(Matcher subject) {
    List<Integer> ids = ids(subject.group("topic"));
    String version = subject.group("version");
    if (ids.isEmpty()) {
      return error(NO_SUBJECT, "There is no subject " + subject.group("topic") + "-value.");
    } else if (version == null) {
      return Answer.json(200, IntStream.rangeClosed(1, ids.size()).boxed().toList());
    }
    int number = version.equals("latest") ? ids.size() : Integer.parseInt(version);
    return number < 1 || number > ids.size()
        ? error(NO_VERSION, "There is no version " + version + ".")
        : version(subject, ids, number - 1);
  }

  private Answer version(Matcher subject, List<Integer> ids, int index) {
    return Answer.json(
        200,
        JSON.createObjectNode()
            .put("subject", subject.group("topic") + "-value")
            .put("version", index + 1)
            .put("id", ids.get(index))
            .put("schema", schemas.get(ids.get(index)).toString()));
  }

  /** The ids of a topic's schemas, oldest first. */
  private List<Integer> ids(String topicName) {
    return Arrays.stream(Topic.values())
        .filter(topic -> topicName.endsWith(topic.suffix()))
        .flatMap(
            topic ->
                schemas.keySet().stream()
                    .filter(id -> schemas.get(id).getFullName().equals(topic.type().getName())))
        .toList();
  }

  private static Answer error(int code, String message) {
    int status = Integer.parseInt(String.valueOf(code).substring(0, 3));
    return Answer.json(
        status, JSON.createObjectNode().put("error_code", code).put("message", message));
  }

  @Override
  public void close() {
    http.close();
  }
}
