package io.coppice.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.system.Machine.Command;
import io.coppice.testing.Await;
import io.coppice.testing.FreePorts;
import io.coppice.testing.ShownOutput;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Types the commands of the guides into a shell, as operators and partners do. */
@Tag("guides")
@Tag("long")
@Order(2)
class GuidesTest extends CoalitionStory {

  private final Random random = new Random(1);
  private Command host;

  /** The partner who reads the guides. */
  private Machine reader;

  @Test
  void hospitals() throws IOException {
    coalitions();

    try (Guide retraining = new Guide("docs/retraining.md")) {
      series(retraining);
      thinLinks();
      years(retraining);
    }
    try (Guide guide = new Guide("docs/operations.md", "Free the disk")) {
      archive(guide);
    }
    try (Guide guide = new Guide("docs/operations.md", "Give the host a new name")) {
      rename(guide);
    }
  }

  private void coalitions() throws IOException {
    List<String> rows = Files.readAllLines(PATIENTS);
    String head = rows.removeFirst();
    Collections.shuffle(rows, random);
    // Without its borderline patients, every run reaches its start's score, so that its model is
    // stored.
    write(
        operator.file("test.csv"),
        head,
        rows.subList(450, 530).stream().filter(GuidesTest::isClearCase).toList());
    write(operator.file("newest.csv"), head, rows.subList(510, 560));
    try (Guide guide = new Guide("docs/coalitions.md")) {
      host = operator.type(guide.next("fl.example.org", address));
      host.await("resumes where it stopped.");
      ShownOutput.in("docs/coalitions.md", "Partners reach")
          .varying("fl.example.org")
          .assertPrinted(host.output());
      operator.shell(guide.next("invite"));
      for (String name : List.of("clinic-c", "clinic-b", "clinic-a")) {
        reader = hospital(name, Map.of());
        write(
            reader.file("patients.csv"),
            head,
            rows.subList(150 * joins.size(), 150 * (joins.size() + 1)));
        Command join =
            name.equals("clinic-a") ? typeJoin(guide) : startJoin(reader, "patients.csv");
        join.answer("no", "yes", "yes"); // no noise, the same words, and consent
      }
      joins.values().forEach(partner -> partner.await("Ready."));
      ShownOutput.in("docs/coalitions.md", "Call the other partners")
          .varying("maple river seven lantern acorn")
          .assertPrinted(joins.get(reader).output());
      reader.shell(guide.next("--write-schema"));
      Files.copy(reader.file("data.yaml"), operator.file("schema.yaml"));
      // These partners are too small to validate, and the later guides need scores.
      ShownOutput.in("docs/coalitions.md", "is finished")
          .varying("AUC 0.9994, accuracy 0.9748", "accuracy 0.6303")
          .assertPrinted(operator.shell(guide.next("run start") + " --data test.csv"));
      String result = reader.shell(guide.next("result"));
      ShownOutput.in("docs/coalitions.md", "is verified")
          .varying("AUC 0.9979, accuracy 0.9800")
          .assertPrinted(result);
      assertThat(result).as("no latency from cold kernels").contains("per answer. In C");
      awaitFile("clinic-a/current/model.onnx");
      write(reader.file("today.csv"), head, rows.subList(560, 565));
      reader.shell(guide.next("predict"));
      assertThat(reader.file("answers.csv")).content(UTF_8).hasLineCount(6);
    }
  }

  private static boolean isClearCase(String row) {
    String[] cells = row.split(",");
    double worstRadius = Double.parseDouble(cells[20]);
    double worstConcavePoints = Double.parseDouble(cells[27]);
    return cells[30].equals("benign")
        ? worstRadius < 14.5 && worstConcavePoints < 0.1
        : worstRadius > 19 && worstConcavePoints > 0.16;
  }

  private void series(Guide guide) throws IOException {
    ShownOutput.in("docs/retraining.md", "Continues from")
        .assertPrinted(operator.shell(guide.next("--from")));
    awaitEnd("tumours-2");
    awaitChoice(reader, "tumours-2"); // a partner that is two runs behind would skip this model
    operator.shell(guide.next("0 3 * * 1  cd fl", "cd ."));
    agree("At least 2 other runs have trained this model");
    awaitEnd("tumours-3");
    assertThat(operator.shell(guide.next("--dry-run"))).contains("newest.csv");
  }

  private void thinLinks() throws IOException {
    try (Guide guide = new Guide("docs/thin-links.md")) {
      for (String command :
          List.of(
              "coppice invite --keeper east west",
              "coppice join east-keeper.invitation",
              "coppice join pump-a.invitation --data readings.csv --no-keeper",
              "coppice run start --run field-1 --schema schema.yaml --quorum 3 --watch")) {
        guide.skip(command, "it needs four partners, so AbsentPartnersTest plays that story");
      }
      operator.shell(guide.next("run start"));
      agree("Run tumours-4 needs your consent.");
      awaitEnd("tumours-4");
    }
  }

  private void years(Guide guide) throws IOException {
    String needsRoot = "it changes the services of this machine";
    guide.skip("coppice join clinic-a.invitation --data patients.csv --install-service", needsRoot);
    assertThat(reader.shell(guide.next("join"))).contains("No question is open.");
    guide.skip("coppice join --remove-service", needsRoot);

    awaitChoice(reader, "tumours-4");
    assertThat(reader.shell(guide.next("model use"))).contains("current model is tumours-2");
    assertThat(reader.shell(guide.next("previous"))).contains("current model is tumours-1");

    assertThat(operator.shell(guide.next("invite"))).contains("clinic-d.invitation");
    assertThat(operator.shell(guide.next("--withdraw"))).contains("is no longer invited");
  }

  private void archive(Guide guide) {
    ShownOutput.in("docs/operations.md", "Deleted from the log")
        .varying("/mnt/")
        .assertPrinted(operator.shell(guide.next("/mnt/archive", "archive")));
    assertThat(operator.shell(guide.next("/mnt/archive", "archive"))).contains("is verified.");
  }

  private void rename(Guide guide) throws IOException {
    joins.values().forEach(Command::kill);
    host.kill();
    operator.shell(guide.next("rm"));
    operator
        .type(guide.next("new.example.org", "127.0.0.1:" + FreePorts.next()))
        .await("Ctrl-C ends it");
    Files.copy(operator.file("coalition/moved.txt"), reader.file("moved.txt"));
    reader.shell(guide.next("moved.txt"));
    reader.type(guide.next("join")).await("Ready.");
    assertThat(reader.shell("coppice run list --command-config clinic-a/relay.properties"))
        .contains("tumours-4");
  }

  private Command typeJoin(Guide guide) throws IOException {
    Files.copy(operator.file("clinic-a.invitation"), reader.file("clinic-a.invitation"));
    joins.put(reader, reader.type(guide.next("join")));
    return joins.get(reader);
  }

  private void agree(String question) throws IOException {
    for (Command join : joins.values()) {
      join.await(question);
      join.answer("yes");
    }
  }

  private void awaitFile(String name) {
    Await.until(name + " exists", () -> Files.exists(reader.file(name)), reader::output);
  }
}
