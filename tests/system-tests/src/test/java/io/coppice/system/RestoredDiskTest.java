package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.linesOf;

import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.system.Machine.Command;
import io.coppice.testing.Await;
import io.coppice.testing.Repository;
import io.coppice.testing.Tools;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The operator puts back an older copy of its directory, and follows docs/operations.md. */
@Tag("restores")
@Order(1) // long classes must not start last
class RestoredDiskTest extends CoalitionStory {

  private static final String OTHER_SEAL = "the log was rolled back";
  private static final String OLD_KEY = "the run uses a key that was replaced";

  private Command host;
  private Machine a;
  private Machine b;
  private Machine c;

  @BeforeEach
  void openClinics() throws IOException {
    a = clinic("a");
    b = clinic("b");
    c = clinic("c");
  }

  @Test
  void partnersNoticeTellAndContinue() throws Exception {
    firstRun();
    backUp();
    next("stay-2");
    next("stay-3");
    command("run archive stay-1 --out", operator.file("archive"));
    command("run archive stay-2 --out", operator.file("archive"));
    host.kill();
    host = startHost();
    next("stay-4");
    assertThat(a.output() + operator.output()).doesNotContain("rolled back");

    joins.get(c).kill();
    restore();
    reboot(c);

    joins.values().forEach(join -> join.await("you have seen of stay-2, stay-3, stay-4."));
    host.await("it lacks what a has seen of stay-2, stay-3, stay-4.");
    assertThat(next("stay-5")).contains("The log was rolled back");
  }

  @Test
  void noNameAndNoRoundCountsTwice() throws Exception {
    List.of(operator, a, b, c).forEach(Machine::useProcesses);
    firstRun();
    joins.get(c).kill();
    start("--from stay-1 --run early");
    Await.until("a has its keys", () -> Files.exists(a.file("a/keeper/early.keys")), a::output);
    backUp(); // the keeper of c has not joined, so it could do so again with new keys
    reboot(c);
    awaitEnd("early");
    start("--from stay-1");
    awaitEnd("stay-2");
    next("stay-3");
    command("run archive stay-2 --out", operator.file("archive"));

    joins.get(a).signal("STOP");
    restore();
    reboot(b);
    reboot(c);
    start("--from stay-1 --run stay-2");
    joins.get(a).signal("CONT");

    for (String run : List.of("stay-2", "early")) {
      awaitRefusal(run, OTHER_SEAL, "a", "b", "c");
      joins.get(a).await("You stay out of run " + run + ": the log was rolled back");
      assertThat(c.file("c/keeper/" + run + ".keys")).doesNotExist();
      finish(run);
    }
    next("stay-4");
    assertThat(attempt("run archive stay-2 --out", operator.file("archive")).err())
        .contains("rename it");
    Files.move(operator.file("archive/stay-2"), operator.file("archive/stay-2-lost"));
    command("run archive stay-2 --out", operator.file("archive"));
  }

  @Test
  void replacedAndWithdrawnKeysStayOut() throws Exception {
    Machine d = clinic("d");
    firstRun(d);
    backUp();
    joins.remove(c).kill();
    joins.remove(d).kill();
    invite("--withdraw d");
    invite("--again c");
    Machine laptop = clinic("new/c");
    join(laptop);
    agree("A new set of partners: a, b, c.", a, b);
    next("stay-2");

    restore();
    joinAgain(b, "b");
    Command thief = c.start("join");
    Command former = d.start("join");
    start("--from stay-1 --run stolen");
    awaitRefusal("stolen", OLD_KEY, "a", "b");
    joins.get(a).await("run stolen: it has replaced or withdrawn keys of c, d.");
    joins.get(laptop).await("it must invite you again; keep your directory");
    thief.kill();
    former.kill();

    finish("stolen");
    invite("--withdraw d");
    invite("--again c");
    joinAgain(laptop, "c");
    start("--from last");
    agree("were withdrawn, and are back: c.", a, b);
    awaitEnd("stay-3");

    invite("d");
    joinAgain(d, "d");
    start("--from last");
    agree("A new set of partners: a, b, c, d.", d);
    awaitRefusal("stay-4", OLD_KEY, "a", "b", "c");
    agree("were withdrawn, and are back: d.", a, b, laptop);
    awaitEnd("stay-4");
  }

  /** The keepers still have their keys, and a memory that is ahead of the log. */
  @Test
  void runThatWasRolledBackEndsAndItsModelContinues() throws Exception {
    firstRun();
    start("--from last --rounds 500");
    awaitSeals(a, "a", "stay-2");
    command("run stop stay-2");
    awaitStatus("stay-2", "is stopped");
    backUp();
    command("run resume stay-2");
    awaitSeals(a, "a", "stay-2");

    restore();

    for (String name : List.of("a", "b", "c")) {
      awaitAbsent("stay-2", name, OTHER_SEAL);
    }
    finish("stay-2");
    start("--from last --rounds 1");
    awaitEnd("stay-3");
  }

  @Test
  void logThatHasGrownPastItsOldEndIsNoticed() throws Exception {
    a.useProcesses();
    joinOptions.add("--verbose");
    firstRun();
    joins.remove(c).kill();
    backUp();
    start("--from last");
    Await.until("a has joined", () -> Files.exists(a.file("a/keeper/stay-2.keys")), a::output);
    finish("stay-2");
    joins.get(a).await("stay-2 is finished");
    joins.get(a).signal("STOP");

    restore();
    start("--from last --run stay-2");
    awaitStatus("stay-2", "waits for agents");
    for (int i = 0; i < 8; i++) {
      attempt("run stop stay-2 --timeout 1");
      attempt("run resume stay-2 --timeout 1"); // only the entries in the ledger matter
    }
    joins.get(a).signal("CONT");

    awaitRefusal("stay-2", OTHER_SEAL, "a");
  }

  @Test
  void scriptsNoticeItToo() throws Exception {
    Path python = Repository.file("python/.venv/bin/python");
    Tools.need(Files.isExecutable(python), "the Python package: run python/install");
    String script = Path.of("src/test/resources/python/counting.py").toAbsolutePath().toString();
    host = startHostProcess();
    invite("a b c");
    try (Machine all =
        new Machine(directory.resolve("scripts"), Path.of("/usr/bin/env"), Map.of())) {
      all.run(python.toString(), script, "save");
      List<Command> scripts = new ArrayList<>();
      for (String name : List.of("a", "b", "c")) {
        String invitation = operator.file(name + ".invitation").toString();
        new PartnerHome(name, Files.createDirectories(all.file(name)))
            .remember(PartnerFiles.ANY_RECIPE, true); // the runs have unusual lengths
        scripts.add(all.start(python.toString(), script, invitation, "2", "wanted"));
        scripts.getLast().answer("y", "y", "y", "y");
      }
      scripts.forEach(running -> running.await("Waiting for run wanted"));
      String options = "--pruning none --model " + all.file("2.npz") + " --run ";
      backUp();
      start(options + "lost --rounds 500");
      awaitSeals(all, "a", "lost");

      restore();
      start(options + "lost --rounds 1");

      scripts.forEach(running -> running.await("it lacks what you have seen of lost."));
      host.await("it lacks what a has seen of lost.");
      awaitRefusal("lost", OTHER_SEAL, "a", "b", "c");
      start(options + "wanted --rounds 2");
      scripts.forEach(running -> running.await("counted to 2"));
    }
  }

  /** Linux answers at all of 127.0.0.0/8, so a second address needs no network. */
  @Test
  void hostOnLoopbackListensNowhereElse() throws IOException {
    operator.start("host", "127.0.0.1:" + port).await("Ctrl-C ends it");

    new Socket("127.0.0.1", port).close();
    try (Socket other = new Socket()) {
      assertThatThrownBy(() -> other.connect(new InetSocketAddress("127.0.0.2", port), 2000))
          .isInstanceOf(IOException.class);
    }
  }

  private Machine clinic(String name) throws IOException {
    Machine clinic = hospital(name, Map.of());
    writePatients(clinic.file("patients.csv"), name.hashCode());
    return clinic;
  }

  private static void writePatients(Path file, int seed) throws IOException {
    List<String> rows = Files.readAllLines(PATIENTS);
    String head = rows.removeFirst();
    Collections.shuffle(rows, new Random(seed));
    write(file, head, rows.subList(0, 150));
  }

  private void firstRun(Machine... more) throws IOException {
    List<Machine> all = new ArrayList<>(List.of(a, b, c));
    all.addAll(List.of(more));
    writePatients(operator.file("test.csv"), 0);
    host = startHostProcess();
    invite(
        String.join(
            " ", all.stream().map(machine -> machine.file("").getFileName().toString()).toList()));
    for (Machine clinic : all) {
      join(clinic);
    }
    joins.values().forEach(join -> join.await("Ready."));
    start(
        "--run stay-1 --model logistic --pruning none --rounds 1 --data "
            + operator.file("test.csv"));
    awaitEnd("stay-1");
  }

  private void invite(String words) {
    operator.run(("invite " + words).split(" "));
  }

  private void joinAgain(Machine clinic, String name) {
    Optional.ofNullable(joins.get(clinic)).ifPresent(Command::kill);
    joins.put(clinic, clinic.start("join", operator.file(name + ".invitation").toString()));
    joins.get(clinic).await("Ready.");
  }

  private void agree(String question, Machine... clinics) throws IOException {
    for (Machine clinic : clinics) {
      joins.get(clinic).await(question);
      joins.get(clinic).answer("yes");
    }
  }

  private String next(String run) {
    String output = start("--from last");
    assertThat(output).contains("Run " + run + " is defined");
    awaitEnd(run);
    return output;
  }

  private void finish(String run) {
    attempt("run finish", run); // after a kill, the aggregator may answer late
    awaitEnd(run);
  }

  /** Waits until a partner has noted three more seals of a run. */
  private static void awaitSeals(Machine machine, String partner, String run) {
    Path file = machine.file(partner + "/runs.txt");
    Set<String> seen = new HashSet<>();
    Await.until(
        partner + " sees rounds of " + run,
        () -> {
          if (Files.exists(file)) {
            linesOf(file).stream().filter(line -> line.startsWith(run + " ")).forEach(seen::add);
          }
          return seen.size() > 3;
        },
        machine::output);
  }

  private void awaitRefusal(String run, String reason, String... partners) {
    Await.until(
        "partners refuse " + run,
        () -> {
          Await.pause(Duration.ofSeconds(1));
          String status = command("run status", run);
          assertThat(status).contains("0 of 1 are done");
          return Stream.of(partners).allMatch(name -> absent(name, reason).matcher(status).find());
        },
        () -> command("run status", run));
  }

  /** Like a snapshot of the disk. */
  private void backUp() throws Exception {
    host.signal("STOP");
    ProcessBuilder copy = new ProcessBuilder("cp", "-a", "coalition", "backup");
    assertThat(copy.directory(operator.file("").toFile()).start().waitFor()).isZero();
    host.signal("CONT");
  }

  private void restore() throws IOException {
    host.kill();
    Files.move(operator.file("coalition"), operator.file("broken"));
    Files.move(operator.file("backup"), operator.file("coalition"));
    host = startHost();
  }
}
