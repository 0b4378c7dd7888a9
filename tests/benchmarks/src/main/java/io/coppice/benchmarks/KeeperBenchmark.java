package io.coppice.benchmarks;

import io.coppice.common.aggregation.IntegerSum;
import io.coppice.planner.Facts;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Overrides;
import io.coppice.planner.Plan;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.protocol.log.UpdateRecords;
import io.coppice.protocol.privacy.Blinder;
import io.coppice.protocol.privacy.RunKeys;
import io.coppice.protocol.privacy.Unblinder;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Blinding;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.security.KeyPair;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OperationsPerInvocation;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.Warmup;

/** What a keeper computes for each agent of a round. The network is dense LeNet-5. */
@State(Scope.Thread)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.MILLISECONDS)
@Fork(1)
@Warmup(iterations = 3, time = 2)
@Measurement(iterations = 5, time = 2)
public class KeeperBenchmark {

  private static final int AGENTS = 100;

  private final KeyPair identity = Signatures.newKeyPair();
  private final Map<String, RunKeys> keys = new HashMap<>();
  private final Map<String, KeeperKeys> published = new HashMap<>();
  private final List<UpdateSubmitted> submissions = new ArrayList<>();
  private TrainingPlan run;
  private ByteBuffer update;
  private IntegerSum sum;

  @Setup
  public void submit() {
    Overrides given =
        new Overrides()
            .set("privacy=true")
            .set("model.network=lenet5")
            .set("agents.expected=" + AGENTS);
    Plan plan =
        RunPlanner.plan(LocalPartners.join(given, _ -> identity), Facts.of(Purpose.EXPERIMENT));
    run = TrainingPlan.of(plan.named("benchmark"), 0);
    for (String keeper : run.keepers()) {
      keys.put(keeper, RunKeys.create());
      published.put(keeper, keys.get(keeper).publish(run, keeper, identity.getPrivate()));
    }
    float[] delta = new float[run.layout().size()];
    for (int agent = 0; agent < AGENTS; agent++) {
      String id = LocalPartners.agentId(agent, AGENTS);
      Blinder blinder = new Blinder(run, published, 0, id);
      UpdateSubmitted submission = GeneratedRun.submission(run, 0, id);
      submission.setBlinding(new Blinding(ByteBuffer.allocate(32), blinder.encapsulations()));
      UpdateRecords.Encoder encoder =
          (kind, shard, from, count) -> blinder.blind(kind, shard, delta, from, count);
      UpdateRecords records = GeneratedRun.signed(run, submission, identity, encoder);
      submissions.add(submission);
      update = records.shards().getFirst().getValues();
    }
    sum = new IntegerSum(delta.length, Integer.BYTES);
  }

  /** Checks the agents' signatures, and computes the keeper's part of the sum. */
  @Benchmark
  @OperationsPerInvocation(AGENTS)
  public ByteBuffer unblind() {
    String keeper = run.keepers().getFirst();
    Unblinder unblinder =
        new Unblinder(
            run, 0, keeper, keys.get(keeper), published.get(keeper), ByteBuffer.allocate(32));
    for (UpdateSubmitted submission : submissions) {
      if (!Signatures.isSignedBy(submission, identity.getPublic())) {
        throw new IllegalStateException(
            "The signature of " + submission.getAgentId() + " is wrong.");
      }
      unblinder.add(
          submission.getAgentId(), submission.getBlinding().getEncapsulations().getFirst());
    }
    return unblinder.part(ShardKind.DELTA, 0, run.layout().size());
  }

  /** What {@code coppice.keeper.verify} adds. */
  @Benchmark
  public ByteBuffer verify() {
    sum.add(update);
    return ContentDigest.ofBytes(update);
  }
}
