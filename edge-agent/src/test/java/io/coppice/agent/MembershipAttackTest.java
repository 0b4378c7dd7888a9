package io.coppice.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.aggregation.IntegerSum;
import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Overrides;
import io.coppice.protocol.privacy.Blinder;
import io.coppice.protocol.privacy.FixedPoint;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.protocol.privacy.RunKeys;
import io.coppice.protocol.privacy.Unblinder;
import io.coppice.run.AgentData;
import io.coppice.run.ClientWork;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import java.nio.ByteBuffer;
import java.security.KeyPair;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The strongest attacker: it knows all records, chooses the model and the record in question, and
 * has all keepers but one on its side. Its guess is the best possible one (Neyman and Pearson).
 */
@Tag("slow")
class MembershipAttackTest {

  private static final int RUNS = 600;
  private static final int ROUNDS = 2;
  private static final int OTHERS = 20;
  private static final String HONEST = "partner-a";
  private static final String CORRUPT = "partner-b";

  /** Five standard errors: keys are random, and chance fails this test once in a million. */
  private static final double LUCK = 5 * Math.sqrt(0.8 * 0.2 / RUNS);

  private final KeyPair identity = Signatures.newKeyPair();
  private final TrainingPlan run =
      TrainingPlan.of(
          LocalPartners.join(
                  new Overrides()
                      .set("privacy.epsilon=8")
                      .set("privacy.keepers=[partner-a, partner-b]")
                      .set("rounds=" + ROUNDS)
                      .set("model.network=logistic")
                      .set("model.input=[4, 1, 1]")
                      .set("model.classes=2"),
                  _ -> identity)
              .complete()
              .build(),
          0);
  private final int size = run.layout().size();
  private final RunKeys corrupt = RunKeys.create();
  private final KeeperKeys corruptPublished = corrupt.publish(run, CORRUPT, identity.getPrivate());

  /** An agent's update without the record, or with it. Its gradient is huge before it is cut. */
  private float[] update(boolean withRecord) {
    Random random = new Random(1);
    float[][] rows = new float[OTHERS + 1][];
    for (int i = 0; i < rows.length; i++) {
      rows[i] = new float[] {i == OTHERS ? 1000 : random.nextFloat(), random.nextFloat(), 1, -1};
    }
    Dataset data =
        Dataset.ofFloats(
                new Dataset.Shape(4, 1, 1, 2), rows, random.ints(rows.length, 0, 2).toArray())
            .subset(IntStream.range(0, withRecord ? OTHERS + 1 : OTHERS).toArray());
    MaskPublished published = new MaskPublished();
    RunModel model = new RunModel(0, published, Weights.full(run.layout(), new float[size]));
    try (ClientWork work =
        run.algorithm().client(run, "agent", AgentData.of(data), new SharedDevice(1))) {
      return work.compute(model, null).orElseThrow().values().floats();
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  private float[] values(IntegerSum sum) {
    return sum.times(FixedPoint.deltaUnit(run), 1);
  }

  @Test
  void guessesNoBetterThanTheBudgetSaysUnlessNoiseIsMissing() {
    float[] without = update(false);
    float[] with = update(true);
    ByteBuffer list = ByteBuffer.allocate(32);
    int right = 0;
    int rightWithHalf = 0;
    for (int trial = 0; trial < RUNS; trial++) {
      boolean isIn = trial % 2 == 0;
      RunKeys keys = RunKeys.create();
      KeeperKeys published =
          new KeeperKeys(
              Signatures.encode(keys.x25519().getPublic()),
              Signatures.encode(keys.mlKem().getPublic()),
              list);
      double evidence = 0;
      double evidenceWithHalf = 0;
      for (int round = 0; round < ROUNDS; round++) {
        Blinder agent =
            new Blinder(run, Map.of(HONEST, published, CORRUPT, corruptPublished), round, "agent");
        Unblinder keeper = new Unblinder(run, round, HONEST, keys, published, list);
        Unblinder ally = new Unblinder(run, round, CORRUPT, corrupt, corruptPublished, list);
        // Without a contributor, a keeper's part is its noise.
        float[] noise = values(new IntegerSum(size, 4).add(keeper.part(ShardKind.DELTA, 0, size)));
        IntegerSum sum = new IntegerSum(size, 4).subtract(ally.part(ShardKind.DELTA, 0, size));
        keeper.add("agent", agent.encapsulations().get(0));
        ally.add("agent", agent.encapsulations().get(1));
        float[] seen =
            values(
                sum.add(agent.blind(ShardKind.DELTA, 0, isIn ? with : without, 0, size))
                    .add(keeper.part(ShardKind.DELTA, 0, size))
                    .add(ally.part(ShardKind.DELTA, 0, size)));
        for (int i = 0; i < size; i++) {
          double fromMiddle = seen[i] - (with[i] + without[i]) / 2.0;
          evidence += (with[i] - without[i]) * fromMiddle;
          evidenceWithHalf += (with[i] - without[i]) * (fromMiddle - noise[i] / 2);
        }
      }
      right += (evidence > 0) == isIn ? 1 : 0;
      rightWithHalf += (evidenceWithHalf > 0) == isIn ? 1 : 0;
    }
    double promised = GaussianAccountant.rightGuesses(GaussianAccountant.muSquared(8));
    assertThat(promised).isCloseTo(0.7976, within(1e-4));
    assertThat((double) right / RUNS).isCloseTo(promised, within(LUCK));
    assertThat((double) rightWithHalf / RUNS).isGreaterThan(promised + LUCK);
  }
}
