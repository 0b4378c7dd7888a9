package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.RecordCursor;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunCommand;
import io.coppice.schemas.Topic;
import io.coppice.testing.Await;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Writes commands to logs, also to one that lacks their topic. */
@Tag("variants")
@ExtendWith(SharedCluster.class)
class CommandsTest {

  private static EventLog kafka;

  @BeforeAll
  static void open(LocalCluster cluster) {
    kafka = cluster.kafka();
  }

  @Test
  void commandIsInTheRunsPartition() throws Exception {
    TrainingPlan run = define("commanded");
    kafka.command(run.id(), RunAction.STOP, "the lab moves", "ann@desk");
    kafka.command(run.id(), RunAction.RESUME, "", "");
    awaitCommands(run, 2);
    try (LogReader reader = kafka.reader();
        EvidenceSource log = new KafkaEvidence(kafka)) {
      int partition = LogKeys.runPartition(run.id(), reader.partitions(Topic.COMMANDS));
      try (RecordCursor commands = log.read(run, Topic.COMMANDS, partition)) {
        RunCommand stop = (RunCommand) commands.next().orElseThrow().value();
        assertThat(stop.getRunId()).isEqualTo(run.id());
        assertThat(stop.getAction()).isEqualTo(RunAction.STOP);
        assertThat(stop.getReason()).isEqualTo("the lab moves");
        assertThat(stop.getIssuer()).isEqualTo("ann@desk");
        RunCommand resumption = (RunCommand) commands.next().orElseThrow().value();
        assertThat(resumption.getAction()).isEqualTo(RunAction.RESUME);
        assertThat(commands.next()).isEmpty();
      }
    }
  }

  /** After a restart, an agent looks for its own submission since the round was opened. */
  @Test
  void findsRecordsIfTheClockIsHalfAMinuteFast() throws Exception {
    TrainingPlan run = define("ahead");
    kafka.command(run.id(), RunAction.STOP, "", "");
    awaitCommands(run, 1);
    List<LogReader.Entry> found = new ArrayList<>();
    kafka.read(run, Topic.COMMANDS, System.currentTimeMillis() + 30_000, found::add);
    assertThat(found).hasSize(1);
  }

  @Test
  void doesNotWriteImpossibleCommands() throws Exception {
    define("unharmed");
    assertThatThrownBy(() -> kafka.command("nobody", RunAction.STOP, "", ""))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("There is no run nobody.");
    String reason = "x".repeat(501);
    assertThatThrownBy(() -> kafka.command("unharmed", RunAction.STOP, reason, ""))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("The reason of a command may have at most 500 characters, not 501.");
  }

  /** A commit returns before readers see its records. */
  private static void awaitCommands(TrainingPlan run, int count) {
    Await.until(
        "the commands are visible",
        () -> {
          List<LogReader.Entry> visible = new ArrayList<>();
          kafka.read(run, Topic.COMMANDS, run.since(), visible::add);
          return visible.size() >= count;
        },
        () -> "");
  }

  private static TrainingPlan define(String id) throws Exception {
    return TrainingPlans.define(
        kafka, TestRuns.tiny(id, 1, new Participation(1, 1, 1000L, null)).build());
  }
}
