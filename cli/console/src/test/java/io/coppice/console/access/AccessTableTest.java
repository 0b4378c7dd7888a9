package io.coppice.console.access;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.UserError;
import io.coppice.schemas.Topic;
import io.coppice.testing.Repository;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;
import org.apache.kafka.common.network.ClientInformation;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.RequestContext;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.server.authorizer.Action;
import org.apache.kafka.server.authorizer.AuthorizationResult;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Asks Kafka's own authorizer what the table of the containers allows each role. */
class AccessTableTest {

  private static final Path TABLE = Repository.file("deploy/docker/acls.txt");
  private static final List<String> AGENTS = List.of("agent-00", "agent-01");
  private static final StandardAuthorizer AUTHORIZER = new StandardAuthorizer();

  @TempDir private Path temporary;

  @BeforeAll
  static void load() {
    AUTHORIZER.configure(Map.of());
    AUTHORIZER.withPluginMetrics(new PluginMetricsImpl(new Metrics(), Map.of()));
    Set.copyOf(AccessTable.read(TABLE).bindings(AGENTS))
        .forEach(acl -> AUTHORIZER.addAcl(Uuid.randomUuid(), StandardAcl.fromAclBinding(acl)));
    AUTHORIZER.completeInitialLoad();
  }

  private static boolean may(String user, AclOperation operation, ResourceType type, String name) {
    RequestContext request =
        new RequestContext(
            new RequestHeader(ApiKeys.METADATA, ApiKeys.METADATA.latestVersion(), "", 0),
            "",
            InetAddress.getLoopbackAddress(),
            new KafkaPrincipal(KafkaPrincipal.USER_TYPE, user),
            new ListenerName("USERS"),
            SecurityProtocol.SASL_SSL,
            ClientInformation.EMPTY,
            false);
    ResourcePattern resource = new ResourcePattern(type, name, PatternType.LITERAL);
    Action action = new Action(operation, resource, 1, true, true);
    return AUTHORIZER.authorize(request, List.of(action)).getFirst() == AuthorizationResult.ALLOWED;
  }

  private static Set<Topic> topicsWith(AclOperation operation, String user) {
    return Arrays.stream(Topic.values())
        .filter(topic -> may(user, operation, ResourceType.TOPIC, topic.name("coppice.")))
        .collect(Collectors.toSet());
  }

  @ParameterizedTest
  @CsvSource({
    "agent-00, AGENTS UPDATES SUBMISSIONS METRICS",
    "aggregator, ROUNDS ROSTERS AGGREGATES IMPORTANCE SUMMANDS REJECTS CHECKS CLOSES DIGESTS TICKS",
    "pruning, MASKS CHECKPOINTS METRICS COMMANDS",
    "relay, AGENTS UPDATES SUBMISSIONS METRICS",
    "operator, RUNS COMMANDS MODELS METRICS",
    "auditor, ''",
  })
  void rolesWriteOnlyTheirTopics(String role, String topics) {
    assertThat(topicsWith(AclOperation.WRITE, role)).isEqualTo(topics(topics));
  }

  @ParameterizedTest
  @CsvSource({
    "agent-00, RUNS SUBMISSIONS ROUNDS ROSTERS AGGREGATES MASKS CHECKPOINTS MODELS",
    "aggregator, RUNS COMMANDS AGENTS UPDATES SUBMISSIONS ROUNDS AGGREGATES IMPORTANCE MASKS"
        + " ROSTERS CHECKS CLOSES DIGESTS TICKS",
    "pruning, RUNS AGENTS SUBMISSIONS ROUNDS AGGREGATES IMPORTANCE MASKS CHECKPOINTS MODELS"
        + " ROSTERS METRICS",
    "relay, RUNS COMMANDS AGENTS UPDATES SUBMISSIONS ROUNDS AGGREGATES IMPORTANCE MASKS"
        + " ROSTERS SUMMANDS CHECKPOINTS MODELS METRICS REJECTS",
  })
  void rolesReadWhatTheyNeed(String role, String topics) {
    assertThat(topicsWith(AclOperation.READ, role)).isEqualTo(topics(topics));
  }

  @Test
  void watchersReadOnlyOurTopics() {
    for (String role : List.of("operator", "auditor")) {
      assertThat(topicsWith(AclOperation.READ, role)).isEqualTo(EnumSet.allOf(Topic.class));
      assertThat(may(role, AclOperation.READ, ResourceType.TOPIC, "private")).isFalse();
    }
  }

  @Test
  void nobodyDeletesTheLogOrGrantsRights() {
    for (String role : roles(AccessTable.read(TABLE))) {
      assertThat(topicsWith(AclOperation.DELETE, role)).as(role).isEmpty();
      assertThat(topicsWith(AclOperation.ALTER, role)).as(role).isEmpty();
      assertThat(may(role, AclOperation.ALTER, ResourceType.CLUSTER, "kafka-cluster")).isFalse();
    }
    for (String role : List.of("agent-00", "pruning", "auditor")) {
      assertThat(topicsWith(AclOperation.CREATE, role)).as(role).isEmpty();
    }
  }

  @ParameterizedTest
  @CsvSource({
    "agent-00, coppice.agent.agent-00.run-1, true",
    "agent-00, coppice.agent.agent-01.run-1, false",
    "agent-00, coppice.agent.agent-000.run-1, false",
    "agent-00, coppice.pruning-run-1, false",
    "pruning, coppice.pruning-run-1, true",
    "pruning, coppice.evaluator-run-1, true",
    "pruning, coppice-aggregator-4711-1, false",
    "pruning, coppice.agent.agent-00.run-1, false",
    "aggregator, coppice-aggregator-4711-1, true",
    "aggregator, coppice.agent.agent-00.run-1, false",
  })
  void rolesUseOnlyTheirOwnTransactions(String user, String transaction, boolean allowed) {
    assertThat(may(user, AclOperation.WRITE, ResourceType.TRANSACTIONAL_ID, transaction))
        .isEqualTo(allowed);
  }

  @ParameterizedTest
  @CsvSource({
    "aggregator, coppice-aggregator, true",
    "pruning, coppice.pruning-service, true",
    "agent-00, coppice-aggregator, false",
    "pruning, coppice-aggregator, false",
    "aggregator, coppice.pruning-service, false",
  })
  void rolesUseOnlyTheirOwnGroups(String user, String group, boolean allowed) {
    assertThat(may(user, AclOperation.READ, ResourceType.GROUP, group)).isEqualTo(allowed);
  }

  @Test
  void lineGivesABindingPerUserNameAndOperation() throws Exception {
    Path file =
        Files.writeString(
            temporary.resolve("acls.txt"),
            """
            # Agents
            {agent} read,alter-configs topic runs own.{agent}.*  # in their names
            boss    delete             group *
            """);
    AccessTable table = AccessTable.read(file);
    assertThat(roles(table)).containsExactly("boss");
    assertThat(table.bindings(List.of("a", "b")))
        .extracting(
            binding ->
                String.join(
                    " ",
                    binding.entry().principal(),
                    binding.entry().operation().name(),
                    binding.pattern().patternType().name(),
                    binding.pattern().resourceType().name(),
                    "'" + binding.pattern().name() + "'"))
        .containsExactly(
            "User:a READ LITERAL TOPIC 'runs'",
            "User:a ALTER_CONFIGS LITERAL TOPIC 'runs'",
            "User:a READ PREFIXED TOPIC 'own.a.'",
            "User:a ALTER_CONFIGS PREFIXED TOPIC 'own.a.'",
            "User:b READ LITERAL TOPIC 'runs'",
            "User:b ALTER_CONFIGS LITERAL TOPIC 'runs'",
            "User:b READ PREFIXED TOPIC 'own.b.'",
            "User:b ALTER_CONFIGS PREFIXED TOPIC 'own.b.'",
            "User:boss DELETE LITERAL GROUP '*'");
    assertThat(table.bindings(List.of("a")))
        .extracting(AclBinding::entry)
        .allMatch(entry -> entry.host().equals("*"))
        .allMatch(entry -> entry.permissionType() == AclPermissionType.ALLOW);
  }

  @Test
  void namesInvalidLines() throws Exception {
    refuses(
        "agent reads topic coppice.runs",
        ":2: there is no operation reads; choose from alter, alter-configs, create, delete,"
            + " describe, describe-configs, read, write.");
    refuses(
        "agent read queue coppice.runs",
        ":2: there is no type of resource queue; choose from cluster, group, topic,"
            + " transactional-id.");
    refuses(
        "agent read topic",
        ":2: a line must have a role, operations, a type of resource, and names of resources.");
    assertThatThrownBy(() -> AccessTable.read(temporary.resolve("none")))
        .hasMessage("There is no file " + temporary.resolve("none") + ".");
  }

  private void refuses(String line, String sentence) throws Exception {
    Path file = Files.writeString(temporary.resolve("acls.txt"), "# roles\n" + line + "\n");
    assertThatThrownBy(() -> AccessTable.read(file))
        .isInstanceOf(UserError.class)
        .hasMessage(file + sentence);
  }

  @Test
  void everyUserHasOnePassword() throws Exception {
    for (String line : List.of("agent-01", "agent-01 two words")) {
      Path file =
          Files.writeString(temporary.resolve("users.txt"), "agent-00 secret\n" + line + "\n");
      assertThatThrownBy(() -> AccessTable.users(file))
          .hasMessage(file + ":2: a line must have the name of a user and a password.");
    }
  }

  private static Set<Topic> topics(String names) {
    Set<Topic> topics = EnumSet.noneOf(Topic.class);
    for (String name : names.split(" ")) {
      if (!name.isEmpty()) {
        topics.add(Topic.valueOf(name));
      }
    }
    return topics;
  }

  /** The users other than agents, in the order of the table. */
  private static List<String> roles(AccessTable table) {
    return table.grants().stream()
        .map(AccessTable.Grant::role)
        .filter(role -> !role.equals(AccessTable.AGENT))
        .distinct()
        .toList();
  }
}
