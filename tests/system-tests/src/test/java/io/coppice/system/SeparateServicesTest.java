package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.agent.AgentProgram;
import io.coppice.consent.PartnerHome;
import io.coppice.console.CommandRun;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.host.HostServices;
import io.coppice.keeper.KeeperProgram;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.pruning.service.PruningService;
import io.coppice.run.settings.TrainingPlans;
import io.coppice.run.view.RunView;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.AgentAbsent;
import io.coppice.schemas.keys.KeyFile;
import io.coppice.schemas.keys.TrustedKeysFile;
import io.coppice.service.Program;
import io.coppice.testing.Await;
import io.coppice.testing.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/**
 * Partners who run {@code coppice agent} and {@code coppice keeper} are protected as with {@code
 * join}.
 */
@Tag("restores")
class SeparateServicesTest {

  private static final List<String> PARTNERS = List.of("a", "b", "c");

  private final int brokerPort = FreePorts.next();
  private final int registryPort = FreePorts.next();
  private final Map<String, List<Thread>> programs = new HashMap<>();
  @TempDir private Path directory;
  private HostServices host;

  @AfterEach
  void close() throws InterruptedException {
    stop(List.copyOf(programs.keySet()));
    host.close();
  }

  @Test
  void changedDataARestoredDiskAndAReplacedKey() throws Exception {
    startHost();
    for (String partner : PARTNERS) {
      writePatients(partner, 100);
    }
    listKeys("first");
    PARTNERS.forEach(partner -> startPartner(partner, "first"));
    train("may", "first");
    host.close();
    assertThat(new ProcessBuilder("cp", "-a", file("log"), file("backup")).start().waitFor())
        .isZero();
    startHost();

    writePatients("a", 149);
    writePatients("b", 150);
    train("june", "first");
    assertThat(cohorts("a")).as("49 new people wait").containsExactly(100L);
    assertThat(cohorts("b")).containsExactly(100L, 150L);

    // Two partners keep running during the restore, and one is away.
    stop(List.of("c"));
    host.close();
    Files.move(directory.resolve("log"), directory.resolve("broken"));
    Files.move(directory.resolve("backup"), directory.resolve("log"));
    startHost();
    startPartner("c", "first");
    define("june", "first");
    awaitRefusal("june", AbsenceReason.RESTORED, "a", "b", "c", "a-agent", "b-agent", "c-agent");
    train("july", "first");

    // Partner c gets a new key. Later an old list of partners turns up at a.
    stop(PARTNERS);
    Files.delete(directory.resolve("c.pem"));
    listKeys("second");
    PARTNERS.forEach(partner -> startPartner(partner, "second"));
    train("august", "second");
    stop(List.of("a"));
    startPartner("a", "first");
    define("stolen", "first");
    awaitRefusal("stolen", AbsenceReason.RETIRED, "a", "b", "a-agent", "b-agent");
  }

  private String file(String name) {
    return directory.resolve(name).toString();
  }

  private void startHost() {
    Path log = directory.resolve("log");
    host =
        HostServices.start(
            log,
            EmbeddedCluster.start(log, brokerPort, registryPort, TestCluster.SIZING),
            PruningService.TestData.always(Optional.empty()));
  }

  private void writePatients(String partner, int count) throws IOException {
    List<String> rows = Files.readAllLines(CoalitionStory.PATIENTS);
    String head = rows.removeFirst();
    Collections.shuffle(rows, new Random(partner.hashCode()));
    CoalitionStory.write(directory.resolve(partner + ".csv"), head, rows.subList(0, count));
  }

  private void listKeys(String list) throws IOException {
    List<String> partners = new ArrayList<>();
    List<String> agents = new ArrayList<>();
    for (String partner : PARTNERS) {
      KeyPair key = KeyFile.readOrCreate(directory.resolve(partner + ".pem"));
      partners.add(TrustedKeysFile.line(partner, key.getPublic()));
      agents.add(TrustedKeysFile.line(Voucher.agentOf(partner, key)));
    }
    Files.write(directory.resolve(list), partners);
    Files.write(directory.resolve(list + ".agents"), agents);
  }

  private void startPartner(String partner, String list) {
    String own = file(partner);
    String common = " --http-port 0 --key-file %s.pem --partners %s".formatted(own, file(list));
    String keeper = "--partner %s --directory %s".formatted(partner, own);
    String agent =
        "--id %s-agent --data %s.csv --any-settings --privacy required --run may-statistics,may,june,july,august,stolen"
            .formatted(partner, own);
    programs.put(
        partner,
        List.of(
            start(new KeeperProgram(), keeper + common),
            start(new AgentProgram(), agent + common)));
  }

  private Thread start(Program program, String options) {
    return Thread.ofPlatform().start(() -> new CommandLine(program).execute(words(options)));
  }

  private void stop(List<String> partners) throws InterruptedException {
    List<Thread> threads =
        partners.stream().flatMap(partner -> programs.remove(partner).stream()).toList();
    threads.forEach(Thread::interrupt);
    for (Thread thread : threads) {
      thread.join();
    }
  }

  private String[] words(String line) {
    return "%s --bootstrap 127.0.0.1:%d --registry http://127.0.0.1:%d"
        .formatted(line, brokerPort, registryPort)
        .split(" ");
  }

  private void define(String run, String list) {
    String origin = run.equals("may") ? "--model logistic --data " + file("c.csv") : "--from may";
    String line =
        "run start --run %s %s --pruning none --rounds 1 --agents 3"
            + " --set privacy.partners=%s --set agents.trusted-keys=%3$s.agents";
    CommandRun start = CommandRun.of(words(line.formatted(run, origin, file(list))));
    assertThat(start.exitCode()).as(start.toString()).isZero();
  }

  private RunView view(String run) {
    Await.pause(Duration.ofMillis(500)); // each view opens several connections
    return RunView.of(host.log(), TrainingPlans.find(host.log(), Optional.of(run)).orElseThrow());
  }

  private String status(String run) {
    return CommandRun.of(words("run status " + run)).out();
  }

  private void train(String run, String list) {
    define(run, list);
    Await.until(run + " ends", () -> view(run).finished().isPresent(), () -> status(run));
  }

  private void awaitRefusal(String run, AbsenceReason reason, String... names) {
    Await.until(
        "all refuse " + run,
        () -> {
          RunView view = view(run);
          assertThat(view.lastClosedRound()).isNegative();
          return view.absent().stream()
              .filter(absent -> absent.getReason() == reason)
              .map(AgentAbsent::getAgentId)
              .toList()
              .containsAll(List.of(names));
        },
        () -> status(run));
  }

  /** The sizes of all cohorts that a partner's agent has used. */
  private List<Long> cohorts(String partner) {
    PartnerHome home = new PartnerHome(partner, directory.resolve(partner + "-agent.memory"));
    List<String> bits =
        home.lines("samples.txt").stream().skip(1).map(line -> line.split(" ")[2]).toList();
    return IntStream.range(0, bits.getFirst().length())
        .mapToObj(cohort -> bits.stream().filter(line -> line.charAt(cohort) == '1').count())
        .toList();
  }
}
