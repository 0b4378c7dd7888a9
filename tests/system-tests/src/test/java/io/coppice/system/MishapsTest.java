package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.system.Machine.Command;
import io.coppice.testing.Await;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Small accidents of a coalition, and what people read then. */
@Tag("crashes")
class MishapsTest extends CoalitionStory {

  @Test
  void coalitionOutlastsThem() throws Exception {
    List<String> rows = Files.readAllLines(PATIENTS);
    String head = rows.removeFirst();
    write(operator.file("test.csv"), head, rows);
    Command host = startHost();
    assertThatThrownBy(() -> new Socket("127.0.0.2", port).close()).isInstanceOf(IOException.class);
    found(head, _ -> rows, "a", "b", "c");
    start("--run stay-1 --rounds 1 --model logistic --data " + operator.file("test.csv"));
    awaitEnd("stay-1");
    joins.values().forEach(Command::kill);

    Files.move(operator.file("test.csv"), operator.file("old.csv"));
    assertThat(start("--from last")).contains("test.csv are gone. Without --data");
    awaitStatus("stay-2", "waits for agents");
    command("run stop stay-2");
    assertThat(command("run resume stay-2")).contains("is resumed. The run waits for agents");

    host.kill();
    moveHost();
    List<Machine> hospitals = List.copyOf(joins.keySet());
    startTwice(hospitals.getFirst());
    reboot(hospitals.get(1));
    reboot(hospitals.get(2));
    awaitEnd("stay-2");
  }

  private void moveHost() throws IOException {
    String other = "127.0.0.1:" + port;
    operator.startProcess("host", other).await("To move, delete coalition/address");
    Files.delete(operator.file("coalition/address"));
    operator.start("host", other).await("Ctrl-C ends it");
    for (Machine hospital : joins.keySet()) {
      Files.write(
          hospital.file(hospital.file("").getFileName() + "/invitation"),
          Files.readAllBytes(operator.file("coalition/moved.txt")),
          StandardOpenOption.APPEND);
    }
  }

  private void startTwice(Machine a) throws IOException {
    Path copy = Files.createDirectories(a.file("elsewhere/a"));
    try (Stream<Path> files = Files.list(a.file("a"))) {
      for (Path file : files.toList()) {
        Files.copy(file, copy.resolve(file.getFileName()));
      }
    }
    reboot(a);
    awaitStatus("stay-2", "1 of 3");
    Await.until(
        "its keeper has joined",
        () -> !command("run status stay-2").contains(" a has not joined"),
        a::output);

    Command twin = a.start("join", "--dir", copy.toString());

    twin.await("If it runs twice, stop this copy.");
    awaitAbsent("stay-2", "a", "the partner runs twice");
    twin.kill();
  }
}
