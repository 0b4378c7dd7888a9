package io.coppice.console.access;

import io.coppice.common.user.UserError;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UserScramCredentialAlteration;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;

/**
 * A text file with access rights. A line has a role, operations, a type of resource, and names of
 * resources. A name that ends with {@code *} is a prefix. A role is a user; {@code {agent}} means
 * every agent, even within names. Comments start with {@code #}.
 */
public record AccessTable(List<Grant> grants) {

  /** Stands for every agent. */
  static final String AGENT = "{agent}";

  private static final Map<String, ResourceType> RESOURCES =
      Map.of(
          "topic", ResourceType.TOPIC,
          "group", ResourceType.GROUP,
          "transactional-id", ResourceType.TRANSACTIONAL_ID,
          "cluster", ResourceType.CLUSTER);

  private static final Map<String, AclOperation> OPERATIONS =
      Stream.of(
              AclOperation.READ,
              AclOperation.WRITE,
              AclOperation.CREATE,
              AclOperation.DELETE,
              AclOperation.ALTER,
              AclOperation.DESCRIBE,
              AclOperation.DESCRIBE_CONFIGS,
              AclOperation.ALTER_CONFIGS)
          .collect(
              Collectors.toMap(
                  operation -> operation.name().toLowerCase(Locale.ROOT).replace('_', '-'),
                  operation -> operation));

  /** Kafka's own default for SCRAM. */
  private static final int ITERATIONS = 4096;

  /** A line of the table. */
  record Grant(String role, List<AclOperation> operations, ResourceType type, List<String> names) {}

  /**
   * Reads a table.
   *
   * @throws UserError if the file is missing or a line is malformed
   */
  public static AccessTable read(Path file) {
    List<Grant> grants = new ArrayList<>();
    lines(file).forEach((place, line) -> grants.add(grant(line, place)));
    return new AccessTable(grants);
  }

  /**
   * Reads users and passwords. A line has both, separated by spaces.
   *
   * @return the changes that add the users to a cluster, with SCRAM-SHA-512
   * @throws UserError if the file is missing or a line is malformed
   */
  public static List<UserScramCredentialAlteration> users(Path file) {
    List<UserScramCredentialAlteration> users = new ArrayList<>();
    lines(file)
        .forEach(
            (place, line) -> {
              String[] words = line.split("\\s+");
              if (words.length != 2) {
                throw UserError.badInput(
                    place + ": a line must have the name of a user and a password.");
              }
              var info = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, ITERATIONS);
              users.add(new UserScramCredentialUpsertion(words[0], info, words[1]));
            });
    return users;
  }

  /** The lines of a file by their positions, without comments and empty lines. */
  private static Map<String, String> lines(Path file) {
    Map<String, String> lines = new LinkedHashMap<>();
    try {
      for (String line : Files.readAllLines(file)) {
        lines.put(file + ":" + (lines.size() + 1), line.replaceFirst("#.*", "").strip());
      }
    } catch (NoSuchFileException e) {
      throw UserError.badInput(e, "There is no file " + file + ".");
    } catch (IOException e) {
      throw UserError.badInput(e, file + " cannot be read: " + e.getMessage() + ".");
    }
    lines.values().removeIf(String::isEmpty);
    return lines;
  }

  private static Grant grant(String line, String place) {
    String[] words = line.split("\\s+");
    if (words.length < 4) {
      throw UserError.badInput(
          "%s: a line must have a role, operations, a type of resource, and names of"
              + " resources.",
          place);
    }
    List<AclOperation> operations =
        Arrays.stream(words[1].split(","))
            .map(name -> known(OPERATIONS, name, "operation", place))
            .toList();
    ResourceType type = known(RESOURCES, words[2], "type of resource", place);
    return new Grant(
        words[0], operations, type, List.of(Arrays.copyOfRange(words, 3, words.length)));
  }

  private static <T> T known(Map<String, T> values, String name, String what, String place) {
    T value = values.get(name);
    if (value == null) {
      throw UserError.badInput(
          "%s: there is no %s %s; choose from %s.",
          place, what, name, values.keySet().stream().sorted().collect(Collectors.joining(", ")));
    }
    return value;
  }

  /**
   * The access control lists that the table describes.
   *
   * @param agents names of the agents
   */
  public List<AclBinding> bindings(List<String> agents) {
    List<AclBinding> bindings = new ArrayList<>();
    for (Grant grant : grants) {
      for (String user : grant.role.equals(AGENT) ? agents : List.of(grant.role)) {
        for (String name : grant.names) {
          ResourcePattern resource = resource(grant.type, name.replace(AGENT, user));
          for (AclOperation operation : grant.operations) {
            bindings.add(
                new AclBinding(
                    resource,
                    new AccessControlEntry(
                        "User:" + user, "*", operation, AclPermissionType.ALLOW)));
          }
        }
      }
    }
    return bindings;
  }

  private static ResourcePattern resource(ResourceType type, String name) {
    boolean prefix = name.endsWith("*") && !name.equals(ResourcePattern.WILDCARD_RESOURCE);
    return prefix
        ? new ResourcePattern(type, name.substring(0, name.length() - 1), PatternType.PREFIXED)
        : new ResourcePattern(type, name, PatternType.LITERAL);
  }
}
