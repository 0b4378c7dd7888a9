package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PartnerSets;
import io.coppice.console.CommandRun;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.partner.PartnerNode;
import io.coppice.partner.TerminalApprover;
import io.coppice.protocol.relay.Invitation;
import io.coppice.relay.Coalition;
import io.coppice.relay.RelayServer;
import io.coppice.relay.RelayServer.Endpoint;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.Digests;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateShard;
import io.coppice.testing.Await;
import io.coppice.testing.FreePorts;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Reader;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** More partners than a run has keepers. Each is what {@code coppice join} runs, in a thread. */
@Tag("year")
class ManyPartnersTest {
  private static final String QUESTION = "together can read your updates";

  private record Member(PartnerHome home, StringWriter output) {}

  private final List<Member> members = new ArrayList<>();
  private final List<PartnerNode> running = new ArrayList<>();

  @TempDir private Path directory;
  private LocalCluster cluster;
  private Coalition coalition;
  private RelayServer relay;

  @BeforeEach
  void open() throws Exception {
    Dataset test = Datasets.open(table("operator"), Split.TEST);
    cluster = new LocalCluster(test, test, directory.resolve("streams"));
    coalition = Coalition.in(directory.resolve("coalition"), "localhost:" + FreePorts.next());
    Endpoint endpoint = Endpoint.open(coalition, coalition.address().getPort()).narrowed();
    relay =
        new RelayServer(cluster.kafka(), coalition.partners(), endpoint, new SimpleMeterRegistry());
  }

  @AfterEach
  void close() throws InterruptedException {

    stop(running);
    relay.close();
    cluster.close();
  }

  private static void stop(List<PartnerNode> nodes) throws InterruptedException {
    for (Thread closing :
        nodes.stream().map(node -> Thread.ofPlatform().start(node::close)).toList()) {
      closing.join();
    }
  }

  /** The owners have compared their words, which take long to compute. */
  private void invite(int count) throws IOException {
    Set<Partner> set = new HashSet<>();
    for (int p = 0; p < count; p++) {
      String name = "p%02d".formatted(p);
      PartnerHome home = new PartnerHome(name, Files.createDirectory(directory.resolve(name)));
      Invitation invitation = coalition.invite(name);
      home.connect(invitation, home.member(invitation, Optional.empty()));
      members.add(new Member(home, new StringWriter()));

      set.add(new Partner(name, Signatures.encode(home.key().getPublic())));
    }
    for (Member member : members) {
      new ConsentPolicy(member.home).remember(PartnerSets.Word.YES, set);
      member.home.remember(PartnerFiles.CONSENT, true);
      member.home.remember(PartnerFiles.ANY_RECIPE, true); // the runs are short
    }
  }

  private Path table(String name) throws IOException {
    Random random = new Random(name.hashCode());
    StringBuilder rows = new StringBuilder("age,pressure,label\n");
    for (int row = 0; row < 120; row++) {
      rows.append(
          String.format(
              Locale.ROOT,
              "%.2f,%.2f,%s%n",
              random.nextGaussian(50 + row % 2 * 20, 8),
              random.nextGaussian(120, 10),
              row % 2 == 0 ? "well" : "ill"));
    }
    return Files.writeString(directory.resolve(name + ".csv"), rows);
  }

  /** The owner answers one question. */
  private void join(List<Member> some) throws IOException, InterruptedException {
    for (Member member : some) {
      PrintWriter out = new PrintWriter(member.output, true);
      running.add(
          PartnerNode.builder(member.home.file(PartnerFiles.INVITATION), member.home.directory())
              .data(table(member.home.partner()))
              .requireNoise(false)
              .confirmOnePerPerson()
              .approver(new TerminalApprover(Reader.of("y\n"), out))
              .listener(event -> out.println(event.text()))
              .start());
    }
  }

  private String start(String options) {
    CommandRun start =
        assertTimeoutPreemptively(
            Await.LIMIT,
            () ->
                cluster.command("run start --coalition " + coalition.directory() + " " + options));
    return start.out() + start.err();
  }

  private TrainingPlan run(String id) {
    return TrainingPlans.find(cluster.kafka(), Optional.of(id)).orElseThrow();
  }

  private void awaitAgents(String id, int count) throws InterruptedException {
    Await.until(
        id + " is defined",
        () -> TrainingPlans.find(cluster.kafka(), Optional.of(id)).isPresent(),
        members.getFirst().output::toString);
    cluster.await(
        run(id),
        "agents and keepers have joined",
        log ->
            log.joins().stream()
                    .map(joined -> joined.getAgentId())
                    .filter(agent -> agent.endsWith("-agent"))
                    .distinct()
                    .count()
                == count);
  }

  private RunLog finish(String id) throws InterruptedException {
    TrainingPlan run = run(id);
    RunLog log =
        cluster.await(
            run,
            "the run is complete",
            found -> {
              members.forEach(
                  member ->
                      assertThat(member.output.toString()).doesNotContain("The question is kept"));
              return found.isComplete();
            });
    assertThat(cluster.verify(run).holds()).isTrue();
    return log;
  }

  /** All large records that a partner downloads pass its cache. */
  private long updatesOfOthers(Member member, RunLog log) {
    return log.records(Topic.UPDATES).stream()
        .map(record -> (UpdateShard) record.value())
        .filter(shard -> !shard.getAgentId().startsWith(member.home.partner()))
        .map(
            shard ->
                cluster
                    .serdes()
                    .updates
                    .serialize(Topic.UPDATES.name(cluster.config().topicPrefix()), shard))
        .map(value -> Digests.sha256(value))
        .filter(digest -> Files.exists(member.home.file("record-cache").resolve(digest)))
        .count();
  }

  @Test
  void elevenTrainASeriesAndOnlyKeepersReadUpdates() throws Exception {
    invite(11);
    join(members);
    String first = "--run eleven-1 --rounds 2 --data " + table("operator");

    assertThat(start(first + " --set privacy.keepers=p01,p02")).contains("from 11 agents");
    List<RunLog> logs = List.of(finish("eleven-1-statistics"), finish("eleven-1"));
    assertThat(start("--from last:eleven-1 --rounds 1")).contains("The keepers are p01, p02;");

    assertThat(finish("eleven-2").closed().getLast().getContributors()).hasSize(11);
    Member relying = members.getLast();
    Await.until(
        "it has its model",
        () -> relying.home.lines("models.txt").toString().contains("eleven-2 "),
        relying.output::toString);
    assertThat(relying.home.file("current/model.onnx.card.json"))
        .content()
        .contains("you rely on the signatures of the keepers p01, p02");
    assertThat(relying.output.toString()).containsOnlyOnce(QUESTION);
    assertThat(members.get(1).output.toString()).doesNotContain(QUESTION);
    for (RunLog log : logs) {
      assertThat(updatesOfOthers(members.get(1), log)).isPositive();
      assertThat(updatesOfOthers(relying, log)).isZero();
    }
  }

  @Test
  void thirtyFinishWithNoiseWhileAThirdAreAway() throws Exception {
    invite(30);
    String options =
        "--run thirty --accept-unprotected --rounds 3 --model logistic --set privacy.epsilon=8 --set agents.deadline=15s --data "
            + table("operator");

    // Five never come, and five leave after they have joined the training.
    join(members.subList(0, 25));
    FutureTask<String> starting = new FutureTask<>(() -> start(options));
    Thread.ofPlatform().daemon().start(starting);
    awaitAgents("thirty-statistics", 25);
    assertThat(cluster.command("run resume thirty-statistics").err()).isEmpty();
    assertThat(starting.get())
        .contains("The keepers are p00, p01, p02;", "needs 15 of 30 partners");
    awaitAgents("thirty", 25);
    stop(running.subList(20, 25));
    assertThat(cluster.command("run resume thirty").err()).isEmpty();

    assertThat(finish("thirty").closed())
        .hasSize(3)
        .allSatisfy(
            closed -> {
              assertThat(closed.getContributors()).hasSizeBetween(15, 20);
              assertThat(closed.getVoided()).isZero();
            });
  }
}
