package io.coppice.schemas;

import java.io.IOException;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;

/**
 * A file of client properties, like {@code --command-config} of Kafka's own tools. Keys that start
 * with {@code schema.registry.}, {@code basic.auth.} or {@code bearer.auth.} are for the schema
 * registry's client, and so is {@value #AUTO_REGISTER}. All others are for Kafka's clients.
 */
public record ClientConfigFile(Map<String, String> kafka, Map<String, String> registry) {

  /** The key that sets the prefix of all topic names. It is kept among the keys for Kafka. */
  public static final String TOPIC_PREFIX = "coppice.topic-prefix";

  static final String AUTO_REGISTER = "auto.register.schemas";

  public static final ClientConfigFile NONE = new ClientConfigFile(Map.of(), Map.of());

  public ClientConfigFile {
    kafka = Map.copyOf(kafka);
    registry = Map.copyOf(registry);
  }

  /**
   * Reads a {@link Properties} file in UTF-8.
   *
   * @throws IllegalArgumentException if it is missing or cannot be read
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
    return new ClientConfigFile(kafka, registry);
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
