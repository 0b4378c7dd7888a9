package io.coppice.schemas;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.WholeFile;
import java.io.IOException;
import java.io.Reader;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * A file of client properties, like {@code --command-config} of Kafka's own tools. Keys that start
 * with {@code schema.registry.}, {@code basic.auth.} or {@code bearer.auth.} are for the schema
 * registry's client, and so is {@value #AUTO_REGISTER}. All others are for Kafka's clients.
 */
public record ClientConfigFile(Map<String, String> kafka, Map<String, String> registry) {

  /** The key that sets the prefix of all topic names. It is kept among the keys for Kafka. */
  public static final String TOPIC_PREFIX = "coppice.topic-prefix";

  /** The file in a host's or a demo's directory that gives all rights on its log. */
  public static final String OF_OWNER = "cluster.properties";

  static final String AUTO_REGISTER = "auto.register.schemas";

  public static final ClientConfigFile NONE = new ClientConfigFile(Map.of(), Map.of());

  /** Kafka Streams passes a key with such a prefix to one kind of client. */
  private static final String CLIENT_PREFIX =
      "^((main\\.|restore\\.|global\\.)?consumer|producer|admin)\\.";

  /** The only values with which every record is processed exactly once. */
  private static final Map<String, List<String>> EXACTLY_ONCE =
      Map.of(
          "processing.guarantee",
          List.of("exactly_once_v2"),
          "acks",
          List.of("all", "-1"),
          "enable.idempotence",
          List.of("true"),
          "isolation.level",
          List.of("read_committed"),
          "enable.auto.commit",
          List.of("false"));

  /** Further values that the log needs. A partner's own topics may be read in other ways. */
  private static final Map<String, List<String>> OF_THE_LOG =
      Map.of(
          "auto.offset.reset", List.of("earliest"), "allow.auto.create.topics", List.of("false"));

  /** Keys that would change the names, encoding or order of the log's records, or skip some. */
  private static final Pattern RESERVED =
      Pattern.compile(
          "(application|group|transactional)\\.id|topic\\..*|.*\\.exception\\.handler"
              + "|(key|value)\\.(de)?serializer|default\\.(timestamp\\.extractor|(key|value)\\.serde)");

  private static final String JAAS = "sasl.jaas.config";

  public ClientConfigFile {
    kafka = Map.copyOf(kafka);
    registry = Map.copyOf(registry);
  }

  /**
   * Reads a {@link Properties} file in UTF-8.
   *
   * @throws IllegalArgumentException if it is missing, cannot be read, or would break exactly-once
   *     processing
   */
  public static ClientConfigFile read(Path file) {
    Properties properties = new Properties();
    try (Reader reader = Files.newBufferedReader(file)) {
      properties.load(reader);
    } catch (NoSuchFileException e) {
      throw new IllegalArgumentException("There is no file " + file + ".", e);
    } catch (IOException | IllegalArgumentException e) {
      throw new IllegalArgumentException(file + " is not a readable file of client properties.", e);
    }
    Map<String, String> kafka = new TreeMap<>();
    Map<String, String> registry = new TreeMap<>();
    for (String key : properties.stringPropertyNames()) {
      (isForRegistry(key) ? registry : kafka).put(key, properties.getProperty(key).strip());
    }
    if (registry.containsValue("SASL_INHERIT") && kafka.containsKey(JAAS)) {
      registry.put(JAAS, kafka.get(JAAS));
    }
    checkValues(file, kafka, EXACTLY_ONCE, "so that every record counts exactly once");
    return new ClientConfigFile(kafka, registry);
  }

  /**
   * Like {@link #read}, for the clients of a log.
   *
   * @throws IllegalArgumentException also if it sets what Coppice must choose itself, such as
   *     {@code application.id}
   */
  public static ClientConfigFile readForLog(Path file) {
    ClientConfigFile config = read(file);
    checkValues(file, config.kafka, OF_THE_LOG, "so that the log loses no record");
    for (String key : config.kafka.keySet()) {
      checkArgument(
          !RESERVED.matcher(key.replaceFirst(CLIENT_PREFIX, "")).matches(),
          "%s sets %s, which Coppice must choose itself; remove that line.",
          file,
          key);
    }
    return config;
  }

  /** Writes how to reach a cluster. Only its owner can read the file, which may hold passwords. */
  public static void write(Path file, ClusterConfig cluster) throws IOException {
    Properties all = new Properties();
    all.putAll(cluster.clientProperties());
    all.putAll(cluster.registryProperties());
    all.put("bootstrap.servers", cluster.bootstrapServers());
    all.put("schema.registry.url", cluster.registryUrl());
    all.put(TOPIC_PREFIX, cluster.topicPrefix());
    StringWriter text = new StringWriter();
    all.store(text, "Lets Coppice's commands read and write the log, as --command-config.");
    WholeFile.writeSecret(file, text.toString().getBytes(StandardCharsets.UTF_8));
  }

  private static void checkValues(
      Path file, Map<String, String> given, Map<String, List<String>> rules, String reason) {
    for (var setting : given.entrySet()) {
      List<String> allowed = rules.get(setting.getKey().replaceFirst(CLIENT_PREFIX, ""));
      if (allowed != null && allowed.stream().noneMatch(setting.getValue()::equalsIgnoreCase)) {
        throw new IllegalArgumentException(
            "%s sets %s to %s; it must be %s, %s."
                .formatted(file, setting.getKey(), setting.getValue(), allowed.getFirst(), reason));
      }
    }
  }

  /**
   * Combines these properties with the addresses of a cluster. {@link ClusterConfig} describes the
   * arguments.
   */
  public ClusterConfig cluster(String bootstrapServers, String registryUrl, String topicPrefix) {
    return new ClusterConfig(bootstrapServers, registryUrl, topicPrefix, kafka, registry);
  }

  private static boolean isForRegistry(String key) {
    return key.startsWith("schema.registry.")
        || key.startsWith("basic.auth.")
        || key.startsWith("bearer.auth.")
        || key.equals(AUTO_REGISTER);
  }
}
