package io.coppice.ring;

import io.coppice.run.RunDefinition;
import io.coppice.schemas.Participation;
import io.coppice.testing.ClassArchive;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.file.Path;
import org.apache.kafka.common.protocol.ApiKeys;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Real processes fail in the middle of a run. After each fault, the run reaches its last round, no
 * admitted update is lost or counted twice, and the aggregates equal a recomputation from the log.
 * Every test first proves from the log that its fault has happened. The tests of a class share one
 * ring, whose agents go from run to run.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("slow")
abstract class FaultScenarios {

  /** The two agents and that of the test, so that no round closes before the test says so. */
  static final Participation ALL_THREE = new Participation(3, 3, Definitions.NO_DEADLINE, null);

  /** The test's own agent in private runs. */
  static final String PRIVATE_AGENT = "handmade";

  private final int brokers;
  private final int aggregators;
  private final int pruning;
  private final String[] lines;
  Path directory;
  ProcessRing ring;

  @RegisterExtension
  final AfterTestExecutionCallback output =
      context -> {
        if (context.getExecutionException().isPresent()) {
          System.err.println(ring.output());
        }
      };

  /**
   * @param lines the parties whose line to the brokers a test can hold or cut
   */
  FaultScenarios(int brokers, int aggregators, int pruning, String... lines) {
    this.brokers = brokers;
    this.aggregators = aggregators;
    this.pruning = pruning;
    this.lines = lines;
  }

  @BeforeAll
  void start(@TempDir Path directory) throws Exception {
    this.directory = directory;
    ring = new ProcessRing(directory, brokers, aggregators, pruning, lines);
  }

  @AfterEach
  void recover() throws Exception {
    ClassArchive.write(directory); // by now, every kind of program has done its work
    ring.recover();
  }

  @AfterAll
  void stop() throws Exception {
    if (ring != null) {
      ring.close();
    }
  }

  RunDefinition define(String id, int rounds, Participation participation) throws Exception {
    return ring.define(TestRuns.tiny(id, rounds, participation).build());
  }

  /**
   * Defines a private run with the two agents and that of the test. All must answer, so no round
   * closes before the test says so.
   */
  RunDefinition definePrivate(String id, int rounds, Partners partners) throws Exception {
    return ring.define(
        ring.makePrivate(
            TestRuns.tiny(id, rounds, ALL_THREE), partners, "agent-0", "agent-1", PRIVATE_AGENT));
  }

  /**
   * Closes the open round, and holds back the next commit of a party. By then, its transaction is
   * written but invisible.
   */
  Line.Condition holdCommit(String party, HandmadeAgent agent) {
    agent.awaitOthers();
    Line.Condition line = ring.brokers().line(party);
    line.hold(ApiKeys.END_TXN);
    agent.answer();
    ring.await("a commit of " + party + " is held back", line::isHolding);
    return line;
  }
}
