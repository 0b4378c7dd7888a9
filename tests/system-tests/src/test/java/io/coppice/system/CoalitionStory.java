package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.console.CommandRun;
import io.coppice.protocol.log.EventLog;
import io.coppice.service.ClusterOptions;
import io.coppice.system.Machine.Command;
import io.coppice.testing.Await;
import io.coppice.testing.FreePorts;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** An operator and hospitals who type the real commands, each in a directory of its own. */
abstract class CoalitionStory {

  static final Path COPPICE = Repository.file("coppice");

  /** The hospitals can use the archive for partners instead. */
  private static final Path OF_PARTNERS =
      Optional.ofNullable(System.getenv("COPPICE_PARTNER_COMMAND")).map(Path::of).orElse(COPPICE);

  static final Path PATIENTS = Repository.file("data/breast-cancer/breast-cancer.csv");

  /** The status of a partner whose question is open. */
  static final String UNANSWERED = "not answered yet";

  @TempDir Path directory;
  final int port = FreePorts.next();
  final String address = "localhost:" + port;
  Machine operator;

  /** The running {@code coppice join} of each hospital. */
  final Map<Machine, Command> joins = new LinkedHashMap<>();

  final List<String> joinOptions = new ArrayList<>();

  private final List<Machine> hospitals = new ArrayList<>();

  @BeforeEach
  void openOperator() throws IOException {
    operator = new Machine(directory.resolve("operator"), COPPICE, Map.of());
  }

  @AfterEach
  void closeMachines() {
    hospitals.forEach(Machine::close);
    operator.close();
  }

  Machine hospital(String name, Map<String, String> environment) throws IOException {
    return hospital(name, OF_PARTNERS, environment);
  }

  Machine hospital(String name, Path coppice, Map<String, String> environment) throws IOException {
    hospitals.add(new Machine(directory.resolve(name), coppice, environment));
    return hospitals.getLast();
  }

  static void write(Path file, String head, List<String> rows) throws IOException {
    Files.writeString(file, rows.stream().collect(Collectors.joining("\n", head + "\n", "\n")));
  }

  Command startHost() {
    return listening(operator.start("host", address));
  }

  /** A host that can crash and take signals. */
  Command startHostProcess() {
    return listening(operator.startProcess("host", address));
  }

  private static Command listening(Command host) {
    host.await("Ctrl-C ends it");
    return host;
  }

  /** Invites hospitals, gives each the rows for its number, and waits until all take part. */
  void found(String head, IntFunction<List<String>> rows, String... names) throws IOException {
    operator.run(Stream.concat(Stream.of("invite"), Stream.of(names)).toArray(String[]::new));
    for (int h = 0; h < names.length; h++) {
      Machine hospital = hospital(names[h], Map.of());
      write(hospital.file("patients.csv"), head, rows.apply(h));
      join(hospital);
    }
    joins.values().forEach(join -> join.await("Ready."));
  }

  /**
   * The hospital needs no noise, the words are the same, and it agrees. It lets the operator choose
   * settings, because stories use short runs, but it does not trust the operator's weights.
   */
  void join(Machine hospital) throws IOException {
    join(hospital, "patients.csv");
  }

  void join(Machine hospital, String data, String... options) throws IOException {
    PartnerHome home = homeOf(hospital);
    home.subdirectory("");
    home.remember(PartnerFiles.ANY_RECIPE, true);
    home.rememberNoise(false);
    Stream<String> all = Stream.concat(Stream.of("--one-per-person"), Stream.of(options));
    startJoin(hospital, data, all.toArray(String[]::new)).answer("yes", "yes");
  }

  /** Types the command, and answers nothing yet. */
  Command startJoin(Machine hospital, String data, String... options) throws IOException {
    String invitation = hospital.file("").getFileName() + ".invitation";
    Files.copy(operator.file(invitation), hospital.file(invitation));
    Stream<String> words =
        Stream.concat(Stream.of("join", invitation, "--data", data), joinOptions.stream());
    joins.put(
        hospital, hospital.start(Stream.concat(words, Stream.of(options)).toArray(String[]::new)));
    return joins.get(hospital);
  }

  static PartnerHome homeOf(Machine hospital) {
    String name = hospital.file("").getFileName().toString();
    return new PartnerHome(name, hospital.file(name));
  }

  /** Boots a machine whose service starts again. Nobody is there to answer. */
  void reboot(Machine hospital) throws IOException {
    joins.get(hospital).kill();
    joins.put(hospital, hospital.start("join"));
    joins.get(hospital).detach();
  }

  /** A command of the operator. In this process, it takes a fraction of the time. */
  CommandRun attempt(String words, Object... more) {
    return CommandRun.of(
        Stream.of(
                Stream.of(words.split(" ")),
                Stream.of(more),
                Stream.of("--command-config", operator.file("coalition/cluster.properties")))
            .flatMap(part -> part)
            .map(Object::toString)
            .toArray(String[]::new));
  }

  String command(String words, Object... more) {
    CommandRun result = attempt(words, more);
    assertThat(result.exitCode()).as(result.toString()).isZero();
    return result.out();
  }

  /** The log, as the operator's commands reach it. */
  EventLog openLog() throws InterruptedException {
    return CommandLine.populateCommand(
            new ClusterOptions(),
            "--command-config=" + operator.file("coalition/cluster.properties"))
        .open();
  }

  String start(String options) {
    return command(
        "run start " + options, "--accept-unprotected", "--coalition", operator.file("coalition"));
  }

  void awaitStatus(String run, String text) {
    awaitStatus(run, Pattern.compile(text, Pattern.LITERAL));
  }

  /**
   * Waits until the status says why an agent or a keeper does not take part, alone or with others.
   */
  void awaitAbsent(String run, String name, String reason) {
    awaitStatus(run, absent(name, reason));
  }

  static Pattern absent(String name, String reason) {
    String verb = reason.equals(UNANSWERED) ? "ha(s|ve) " : "do(es)? not take part: ";
    return Pattern.compile(
        "(?<![\\w-])" + name + "(, \\S+)*( and \\S+)? " + verb + Pattern.quote(reason));
  }

  private void awaitStatus(String run, Pattern text) {
    Await.until(
        "the status of " + run + " says '" + text + "'",
        () -> {
          Await.pause(Duration.ofSeconds(1)); // each status opens several connections
          return text.matcher(command("run status", run)).find();
        },
        () -> situation(run));
  }

  JsonNode status(String run) {
    try {
      return new ObjectMapper().readTree(command("run status --json", run));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  void awaitRound(String run, int round) {
    Await.until(
        run + " is in round " + round,
        () -> status(run).get("closedRounds").asInt() >= round,
        () -> command("run status", run));
  }

  private String situation(String run) {
    return command("run status", run) + joins.values().stream().map(Command::output).toList();
  }

  void watch(String run) {
    assertThat(
            assertTimeoutPreemptively(
                Await.LIMIT, () -> command("run watch", run), () -> situation(run)))
        .contains("Run " + run + " is finished");
  }

  void awaitChoice(Machine hospital, String run) {
    PartnerHome home = homeOf(hospital);
    Await.until(
        run + " is considered",
        () -> home.lines("models.txt").stream().anyMatch(line -> line.startsWith(run + " ")),
        joins.get(hospital)::output);
  }

  void awaitEnd(String run) {
    watch(run);
    Await.until(
        run + " verifies",
        () -> attempt("audit verify", run).exitCode() == 0,
        () -> attempt("audit verify", run).toString()); // its last mask may come later
  }
}
