package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.console.CommandRun;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import java.nio.file.Files;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.apache.avro.Schema;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A coalition meets runs that a later version has defined. */
@Tag("slow")
class NewerRunTest extends CoalitionStory {

  /** Gives records the id of a schema that only a later version has. */
  private static final class LaterIds implements SchemaRegistry {
    @Override
    public int idOf(String subject, Schema schema) {
      return 1_050_000;
    }

    @Override
    public Schema schemaOf(int id) {
      throw new AssertionError("it only writes");
    }
  }

  @Test
  void everybodySaysThatTheyNeedANewerCoppice() throws Exception {
    startHost();
    List<String> rows = Files.readAllLines(PATIENTS);
    found(
        rows.getFirst(),
        h -> IntStream.range(1, rows.size()).filter(i -> i % 3 == h).mapToObj(rows::get).toList(),
        "north",
        "east",
        "west");
    start("--run plain --rounds 2 --epsilon none --data " + PATIENTS);
    awaitEnd("plain");

    EventLog log = openLog();
    TrainingRun run = log.find(Optional.of("plain")).orElseThrow().definition();
    run.setRunId("policy");
    run.getPruning().setPolicy("later");
    log.define(run, _ -> List.of(), _ -> {});
    run.setRunId("setting");
    try (TransactionalWriter writer = log.writer("coppice.define.setting", "setting")) {
      writer.begin();
      writer.sendByRun(
          Topic.RUNS, new RecordSerde<>(new LaterIds(), TrainingRun.class), "setting", run);
      writer.commit();
    }

    for (Machine.Command join : joins.values()) {
      join.await(needsNewer("policy"));
      join.await(needsNewer("setting"));
    }
    awaitAbsent("policy", "north", "the partner needs a newer Coppice");
    assertThat(log.state(log.find(Optional.of("policy")).orElseThrow()).agents()).isEmpty();

    assertThat(command("run list")).contains("plain", needsNewer("policy"), needsNewer("setting"));
    assertThat(command("run list --json")).contains(needsNewer("setting"));
    CommandRun all = attempt("audit verify");
    assertThat(all.exitCode()).isOne();
    assertThat(all.toString())
        .contains("Run plain is verified", needsNewer("policy"), needsNewer("setting"))
        .doesNotContain("NOT verified");
    for (String words :
        List.of(
            "run status",
            "run status setting",
            "result setting",
            "audit verify setting",
            "audit export setting --out " + directory.resolve("bundle"),
            "model export --out " + directory.resolve("model.onnx"),
            "run start --from last --coalition " + operator.file("coalition"))) {
      CommandRun refused = attempt(words);
      assertThat(refused.exitCode()).as(words).isOne();
      assertThat(refused.err()).as(words).contains(needsNewer("setting"));
    }

    assertThat(command("run status policy")).contains(needsNewer("policy"));
    command("run finish policy");
    assertThat(start("--run next --from plain --rounds 2")).doesNotContain("newer");
    awaitEnd("next");
  }

  private static String needsNewer(String run) {
    return "Run " + run + " needs a newer Coppice";
  }
}
