package io.coppice.system;

import static java.util.stream.Collectors.toMap;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.coppice.agent.AgentProgram;
import io.coppice.aggregator.AggregatorProgram;
import io.coppice.console.CommandRun;
import io.coppice.console.access.AccessTable;
import io.coppice.embedded.EmbeddedBroker;
import io.coppice.embedded.SharedBroker;
import io.coppice.pruning.service.PruningProgram;
import io.coppice.schemas.ConfluentSchemaRegistry;
import io.coppice.service.Program;
import io.coppice.testing.Await;
import io.coppice.testing.FreePorts;
import io.coppice.testing.Markdown;
import io.coppice.testing.Repository;
import io.coppice.testing.ShownOutput;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.avro.Schema;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/**
 * Coppice on a shared cluster, which a platform team has prepared as the guide says. The registry
 * has the settings and passwords of the secured containers.
 */
@Tag("platform")
class TenantTest {

  private static final List<String> AGENTS = List.of("agent-00", "agent-01");
  private static final List<String> USERS =
      Stream.concat(Stream.of("aggregator", "pruning", "operator", "auditor"), AGENTS.stream())
          .toList();

  /** Settings that a platform team hands to all its tenants. */
  private static final String HOUSE_RULES = "group.protocol=consumer\nrequest.timeout.ms=60000\n";

  private final int port = FreePorts.next();
  private final List<Thread> programs = new ArrayList<>();
  private final StringWriter said = new StringWriter();
  @TempDir private Path directory;
  private Machine machine;
  private EmbeddedBroker broker;
  private Admin platform;
  private String registry;

  @AfterEach
  void close() throws Exception {
    programs.forEach(Thread::interrupt);
    for (Thread program : programs) {
      program.join();
    }
    for (AutoCloseable part : new AutoCloseable[] {platform, broker, machine}) {
      if (part != null) {
        part.close();
      }
    }
  }

  @Test
  void runFinishesAndVerifiesWithTheTopicsAndRightsOfTheGuide() throws Exception {
    startCluster();
    List<AclBinding> rights =
        AccessTable.read(Repository.file("deploy/docker/acls.txt")).bindings(AGENTS);
    String aggregator = "--http-port 0 --state-dir " + directory.resolve("state");

    grant(rights, AclOperation.CREATE, AclOperation.DESCRIBE_CONFIGS);
    assertThat(refusalOfAggregator(aggregator))
        .contains("coppice.runs", "coordinator-changelog", "this user may not create topics");
    List<NewTopic> topics = topicsOfTheGuide();
    platform.createTopics(topics).all().get();
    await(
        "the topics exist",
        () -> count(() -> platform.listTopics().names().get()) == topics.size());
    assertThat(refusalOfAggregator(aggregator))
        .contains("coppice.rounds", "coordinator-changelog", "DescribeConfigs");
    grant(rights, AclOperation.CREATE);

    for (String agent : AGENTS) {
      start(
          new AgentProgram(),
          agent,
          "--http-port 0 --id %s --data %s --directory %s"
              .formatted(agent, CoalitionStory.PATIENTS, directory.resolve(agent)));
    }
    await("the agents wait for schemas", () -> said.toString().contains("may not register it"));
    start(new AggregatorProgram(), "aggregator", aggregator);
    start(new PruningProgram(), "pruning", "--http-port 0");
    succeed(
        "operator",
        "run start --run tenant --model logistic --rounds 3 --agents 2 --pruning none"
            + " --no-privacy --data "
            + CoalitionStory.PATIENTS);
    succeed("operator", "run watch tenant");

    assertThat(succeed("auditor", "audit verify tenant"))
        .contains("3 rounds", "Run tenant is verified");
    String workload = succeed("operator", "workload");
    assertThat(workload).contains("0,1,2,3");
    for (String page : List.of("docs/kafka.md", "docs/operations.md")) {
      ShownOutput.in(page, "0,1,2,3").varying("host").assertPrinted(workload);
    }
    var anonymous = new ConfluentSchemaRegistry(registry, Map.of());
    assertThatThrownBy(() -> anonymous.idOf("coppice.rounds-value", Schema.create(Schema.Type.INT)))
        .hasMessageContaining("may not register it");
  }

  private void startCluster() throws IOException {
    machine = new Machine(directory, CoalitionStory.COPPICE, Map.of());
    machine.shell(
        "cp '%s' . && ./make-secrets 1".formatted(Repository.file("deploy/docker/make-secrets")));
    registry =
        Apicurio.start(
            machine, "-Dquarkus.config.locations=secrets/registry/application.properties");
    broker = SharedBroker.start(directory.resolve("broker"), port, USERS);
    platform = Admin.create(Map.of("bootstrap.servers", broker.bootstrap()));
    for (String user : USERS) {
      String ofRegistry =
          machine.shell("grep -s ^basic.auth secrets/%s/client.properties || true".formatted(user));
      Files.writeString(
          directory.resolve(user + ".properties"),
          SharedBroker.login(user) + HOUSE_RULES + ofRegistry);
    }
  }

  private static List<NewTopic> topicsOfTheGuide() {
    List<NewTopic> topics = new ArrayList<>();
    Pattern.compile("(?m)^\\| (`coppice.*) \\| (\\d+) \\| (.*) \\|$")
        .matcher(Markdown.read(Repository.file("docs/kafka.md")).text())
        .results()
        .forEach(
            row -> {
              Map<String, String> settings =
                  items(row.group(3))
                      .map(setting -> setting.split("="))
                      .collect(toMap(setting -> setting[0], setting -> setting[1]));
              int partitions = Integer.parseInt(row.group(2));
              items(row.group(1))
                  .map(name -> new NewTopic(name, partitions, (short) 1).configs(settings))
                  .forEach(topics::add);
            });
    return topics;
  }

  private static Stream<String> items(String cell) {
    return Stream.of(cell.replace("`", "").split(", "));
  }

  private void grant(List<AclBinding> rights, AclOperation... except) throws Exception {
    List<AclBinding> granted =
        rights.stream()
            .filter(right -> !List.of(except).contains(right.entry().operation()))
            .distinct()
            .toList();
    platform.createAcls(granted).all().get();
    await(
        "the broker knows the rights",
        () ->
            count(() -> platform.describeAcls(AclBindingFilter.ANY).values().get())
                == granted.size());
  }

  private interface Listing {
    Collection<?> get() throws ExecutionException, InterruptedException;
  }

  private static int count(Listing listing) {
    try {
      return listing.get().size();
    } catch (ExecutionException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  private String refusalOfAggregator(String options) {
    Program aggregator = new AggregatorProgram();
    new CommandLine(aggregator).parseArgs(words("aggregator", options));
    return catchThrowable(aggregator::call).getMessage();
  }

  private void start(Program program, String user, String options) {
    CommandLine command = new CommandLine(program).setErr(new PrintWriter(said, true));
    programs.add(Thread.ofPlatform().start(() -> command.execute(words(user, options))));
  }

  private void await(String what, BooleanSupplier condition) {
    Await.until(
        what,
        () -> {
          assertThat(programs).as(said::toString).allMatch(Thread::isAlive);
          return condition.getAsBoolean();
        },
        said::toString);
  }

  private String succeed(String user, String line) {
    return CommandRun.output((Object[]) words(user, line));
  }

  private String[] words(String user, String line) {
    return "%s --bootstrap 127.0.0.1:%d --registry %s --command-config %s.properties"
        .formatted(line, port, registry, directory.resolve(user))
        .split(" ");
  }
}
