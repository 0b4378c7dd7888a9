package io.coppice.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.CoppiceVersion;
import io.coppice.console.CommandRun;
import io.coppice.learning.export.OnnxFile;
import io.coppice.protocol.relay.Membership;
import io.coppice.protocol.relay.RelayClient;
import io.coppice.protocol.relay.RelayException;
import io.coppice.system.Machine.Command;
import io.coppice.testing.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The stories of docs/coalitions.md and docs/retraining.md, with everybody's mishaps. The
 * hospitals' only way out is a proxy.
 */
@Tag("year")
@Tag("long")
@Order(2)
class TwelveMonthsTest extends CoalitionStory {

  private TestProxy proxy;
  private Machine north;
  private Machine east;
  private Machine west;
  private Machine south;
  private String head;
  private List<String> rows;
  private double bestAccuracy;

  @BeforeEach
  void open() throws IOException {
    proxy = new TestProxy(port, "clinic:pass w\u00f6rd");
    north = hospital("north");
    east = hospital("east");
    west = hospital("west");
    south = hospital("south", Map.of());
    rows = Files.readAllLines(PATIENTS);
    head = rows.removeFirst();
    Collections.shuffle(rows, new Random(1));
    write(operator.file("test.csv"), head, rows.subList(0, 80));
    write(north.file("patients.csv"), head, rows.subList(80, 130));
    write(
        east.file("patients.csv"), head.replace("mean texture", "remarks"), rows.subList(200, 320));
    write(west.file("patients.csv"), head, rows.subList(320, 450));
    write(south.file("patients.csv"), head, rows.subList(450, rows.size()));
  }

  private Machine hospital(String name) throws IOException {
    return hospital(name, Map.of("HTTPS_PROXY", proxyAddress()));
  }

  private String proxyAddress() {
    return "http://clinic:pass%20w%C3%B6rd@localhost:" + proxy.port();
  }

  @AfterEach
  void close() throws IOException {
    proxy.close();
  }

  @Override
  void awaitEnd(String run) {
    super.awaitEnd(run);
    if (bestAccuracy > 0) {
      predict();
    }
  }

  /** North's daily job, while {@code join} may replace the model. Returns its messages. */
  private String predict() {
    CommandRun job =
        CommandRun.of(
            "predict",
            "--model=" + north.file("north/current/model.onnx"),
            "--data=" + operator.file("test.csv"));
    assertThat(job.err()).contains("Model of run tumours-", "Answered: 80 of 80");
    double accuracy =
        job.out().lines().filter(line -> line.matches("\\d+,(\\w+),\\1,.*")).count() / 80.0;
    assertThat(accuracy).as(job.err()).isGreaterThan(Math.max(0.85, bestAccuracy - 0.05));
    bestAccuracy = Math.max(bestAccuracy, accuracy);
    return job.err();
  }

  /** South swaps its labels by mistake. East is hostile, and poisons its data in the same way. */
  private void badMonth() throws IOException {
    for (Machine hospital : List.of(north, south)) {
      awaitChoice(hospital, "tumours-9");
    }
    String newest = predict();
    north.run("model", "use", "previous");
    String chosen = predict();
    assertThat(chosen).isNotEqualTo(newest);
    reboot(north);
    Path ofSouth = south.file("south/current").toRealPath();

    swapLabels(east, south);
    start(
        "--from last:tumours-1 --learning-rate 0.2 --set training.batch=20 --set training.local-steps=100");
    awaitEnd("tumours-10");
    awaitStatus("tumours-10", "The run made the model worse");
    for (Machine hospital : List.of(north, south)) {
      joins.get(hospital).await("Warning: tumours-10: The run made the model worse");
      awaitChoice(hospital, "tumours-10");
    }
    joins.get(south).await("Are your labels swapped?");
    assertThat(north.output() + operator.output() + command("run status"))
        .doesNotContain("swapped");
    assertThat(south.file("south/current").toRealPath()).isEqualTo(ofSouth);
    assertThat(north.run("predict", "--data", "patients.csv"))
        .contains(
            chosen.lines().findFirst().orElseThrow(), "model use dense-", "Answered: 100 of 100");
    swapLabels(east, south);
  }

  private void swapLabels(Machine... hospitals) throws IOException {
    for (Machine hospital : hospitals) {
      Path file = hospital.file("patients.csv");
      Command join = joins.get(hospital);
      int told = join.output().length();
      write(
          file,
          head,
          Files.readAllLines(file).stream()
              .skip(1)
              .map(
                  row ->
                      row.replaceFirst("[a-z]+$", row.endsWith("benign") ? "malignant" : "benign"))
              .toList());
      Await.until(
          "the file is read",
          () -> join.output().indexOf(" samples with ", told) >= 0,
          join::output);
    }
  }

  /** What the cron job does. */
  private void month(int month) {
    start("--from last:tumours-1");
    awaitEnd("tumours-" + month);
  }

  @Test
  void everyRunEndsAndVerifies() throws Exception {
    firstMonth();
    start("--from last --rounds 2");
    proxy.cut();
    awaitEnd("tumours-2");
    assertThat(activeParameters("tumours-2")).isLessThanOrEqualTo(activeParameters("tumours-1"));
    awaitStatus("tumours-2", "evaluated   after round 1, at density");
    dataChange();
    twoModelsAndARestart();
    southJoins();
    westLeaves();
    archive();
    badMonth();
    noise();
    joins.get(east).await("Against alone: ");
    assertThat(joins.get(east).output().split("[Aa] new set of partners"))
        .as("asked twice")
        .hasSize(3);
    assertThat(proxy.tunnels()).isGreaterThan(3);
  }

  @Test
  void wrongPasswordForTheProxyIsNamed() {
    Optional<String> way = Optional.of("http://clinic:wrong@localhost:" + proxy.port());
    RelayClient client =
        new RelayClient(
            new Membership(
                "https://" + address, "north", north.file("key"), Optional.empty(), way));
    assertThatThrownBy(() -> client.askAsStranger("GET", "/v1/challenge", new byte[0]))
        .isInstanceOf(RelayException.class)
        .hasMessageStartingWith("The proxy localhost:%d wants another user", proxy.port());
  }

  private void firstMonth() throws Exception {
    Command host = startHostProcess();
    operator.run("invite", "north", "east", "west");
    join(north);
    join(east);
    joins.get(north).await("Still missing: west.");
    join(west);
    joins.values().forEach(join -> join.await("Ready."));
    Command starting =
        operator.start(
            "run start --run tumours-1 --data test.csv --model logistic --rounds 6 --pruning probe --density 0.3 --set evaluation.every=2"
                .split(" "));
    starting.await("east-agent does not take part: the data are not ready");
    joins.get(east).await("mean texture");
    starting.signal("STOP");
    write(east.file("patients.csv"), head, rows.subList(200, 320));
    awaitEnd("tumours-1-statistics");
    joins.get(east).signal("STOP");
    starting.signal("CONT");
    starting.await("Run tumours-1 is defined");
    awaitStatus("tumours-1", "2 of 3 have joined");
    Await.until(
        "the keeper of north has joined",
        () -> !command("run status").contains("north has not joined"),
        () -> command("run status"));

    // Without north, the open round cannot close. So the relay is killed in the middle of it.
    joins.get(north).signal("STOP");
    joins.get(east).signal("CONT");
    awaitStatus("tumours-1", "waits for   1: north");
    host.kill();
    startHost();
    joins.get(north).signal("CONT");
    watch("tumours-1");
    assertThat(command("run status")).contains(CoppiceVersion.read() + ": east-agent, north-agent");

    String check = "audit verify --bundle tumours-1/proof --model tumours-1/model.onnx";
    assertThat(
            north.run(
                "result", "--data", "patients.csv", "--command-config", "north/relay.properties"))
        .contains("Run tumours-1 is verified.", "On patients.csv: ", "density 0.3")
        .contains(check, "Warning: tumours-1/proof can reveal rows");
    assertThat(north.run(check.split(" "))).contains("tumours-1/model.onnx is verified");
    assertThat(north.file("tumours-1/model.onnx.card.html"))
        .content(UTF_8)
        .contains("east, north, west", "On your data", "recomputed");
    awaitChoice(north, "tumours-1");
    predict();
  }

  private void dataChange() throws IOException {
    write(north.file("patients.csv"), head, rows.subList(80, 179));
    joins.get(north).await("uses 50 of your 99 samples");
    // Work that has to wait for a run would put off the next test twenty times as long.
    joins.get(north).await("A model trained only on your earlier data");
    start("--from last --rounds 1"); // later months inherit that
    awaitEnd("tumours-3");
    assertThat(joins.get(north).output()).contains("Run tumours-3 uses 50 of your 99 samples");

    write(north.file("patients.csv"), head, rows.subList(80, 180));
    joins.get(north).await("on your 50 new samples");
    byte[] sound = Files.readAllBytes(west.file("patients.csv"));
    write(west.file("patients.csv"), head.replace("mean area", "remarks"), rows.subList(320, 450));
    joins.get(west).await("No new run gets your data");
    Files.write(west.file("patients.csv"), sound);
    month(4);
    assertThat(joins.get(north).output()).doesNotContain("of your 100 samples");
  }

  private void twoModelsAndARestart() throws IOException {
    joins.get(north).kill();
    start("--from last");
    Command starting =
        operator.start(
            "run start --run dense-1 --model logistic --pruning none --rounds 1 --data test.csv"
                .split(" "));
    starting.await("asks all agents for statistics");
    command("run stop tumours-5");
    operator.run("invite", "south"); // an open invitation must not halt a restart
    reboot(north);
    for (Machine unchanged : List.of(east, west)) {
      joins.get(unchanged).await("counts the same people again");
      joins.get(unchanged).answer("yes");
    }
    starting.await("Run dense-1 is defined");
    // North has more rows now, so the knots differ.
    agree("dense-1", "north-agent", "preprocesses them in a new way");
    command("run resume tumours-5");
    awaitEnd("tumours-5");
  }

  private void southJoins() throws IOException {
    assertThat(start("--from last:tumours-1")).contains("have not joined yet: south");
    awaitEnd("tumours-6");

    joins.get(north).kill();
    start("--from last:dense-1");
    join(south, "patients.csv", "--proxy", proxyAddress());
    joins.get(south).await("Ready.");
    start("--from last:tumours-1");
    reboot(north);
    awaitEnd("dense-2"); // only the run with south waits
    agree("tumours-7", "north", "what the data of south add", east, west);
  }

  /** Some answer where {@code join} runs. North has a service, and answers in another terminal. */
  private void agree(String run, String waiting, String question, Machine... others)
      throws IOException {
    for (Machine hospital : others) {
      joins.get(hospital).await(question);
      joins.get(hospital).answer("yes");
    }
    awaitAbsent(run, waiting, UNANSWERED);
    assertThat(command("run status", run)).contains("0 of 1 are done");
    Command terminal = north.start("join");
    terminal.await(question);
    terminal.answer("yes");
    awaitEnd(run);
  }

  private void westLeaves() throws Exception {
    // The operator tries to get a sum without west, in a run of all four.
    start("--from last:tumours-1 --quorum 3");
    for (Machine hospital : List.of(east, south, west)) {
      joins.get(hospital).await("Others may learn your update");
      joins.get(hospital).answer("no");
    }
    awaitStatus("tumours-8", "the owner has not agreed to these partners, keepers or quorum");
    joins.remove(west).kill();

    assertThat(operator.run("invite", "--withdraw", "west"))
        .contains("'coppice run finish tumours-8'");
    command("run finish tumours-8");
    awaitEnd("tumours-8");
    assertThat(attempt("result tumours-8").err()).contains("has no model");

    start("--from last:tumours-1");
    agree("tumours-9", "north", "what the data of west add", east, south);
  }

  private void noise() throws IOException {
    assertThat(start("--from last:tumours-1 --set privacy.epsilon=8"))
        .contains("Single records are protected", "Records of tumours-1, ", "allow 1 run like");
    awaitEnd("tumours-11");
    joins
        .get(east)
        .await("run tumours-11, which trains on your data, with differential privacy (epsilon 8)");
    assertThat(command("run status tumours-11")).contains("epsilon 8 of 8 is spent");
    assertThat(command("run show tumours-11")).contains("at most 80 % of the time");
    assertThat(command("result tumours-11 --float --out", operator.file("noisy")))
        .contains("Trained with differential privacy")
        .doesNotContain("Warning");
    assertThat(operator.file("noisy/model.onnx.card.html"))
        .content(UTF_8)
        .contains("epsilon 8", "tumours-11 ← ", "Confusion matrix")
        .doesNotContain("your data");
    assertThat(OnnxFile.read(operator.file("noisy/model.onnx")).privacy())
        .contains("epsilon 8, delta 1e-5", "are not protected");

    assertThat(
            attempt("run start --from last:tumours-1 --coalition", operator.file("coalition"))
                .err())
        .contains("does not allow a run with epsilon 8", "--epsilon 8");
    start("--from last:tumours-1 --epsilon 8");
    // Partners accept any weights under noise. So those must not slip into a run without it.
    start("--from tumours-11 --run bare --set privacy.epsilon=none");
    awaitAbsent("tumours-12", "east-agent", UNANSWERED);
    joins.get(east).await("Do you allow epsilon 12.3 in all?");
    joins.get(east).answer("no");
    joins.get(east).await("that run had noise, so partners accepted any weights");
  }

  private void archive() {
    Path archive = operator.file("archive");
    assertThat(attempt("run archive tumours-9 --out", archive).err()).contains("--from last");
    assertThat(attempt("run archive tumours-9 --end-series --out", archive).exitCode()).isOne();
    assertThat(attempt("run archive dense-2 --out", archive).err()).contains("--end-series");
    assertThat(command("run archive tumours-2 --out", archive)).doesNotContain("log: 0 B");
    assertThat(command("audit verify tumours-3")).contains("not fully checked");
    // These two ids lead to the same partition.
    assertThat(command("run archive tumours-3 --out", archive))
        .contains("once run tumours-1 is archived");
    command("audit verify tumours-1");
    assertThat(command("run archive tumours-1 --out", archive)).doesNotContain("log: 0 B");
    assertThat(attempt("audit verify tumours-2").err()).contains("is archived");
    assertThat(CommandRun.of("audit", "verify", "--bundle", archive + "/tumours-2").exitCode())
        .isZero();
  }

  /** The active parameters of a run's newest mask. */
  private int activeParameters(String run) {
    String status = command("run status", run);
    Matcher active = Pattern.compile("([0-9,]+) of [0-9,]+ parameters active").matcher(status);
    assertThat(active.find()).as(status).isTrue();
    return Integer.parseInt(active.group(1).replace(",", ""));
  }
}
