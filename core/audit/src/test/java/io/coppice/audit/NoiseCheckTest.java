package io.coppice.audit;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.encoding.Encoding;
import io.coppice.protocol.privacy.FixedPoint;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.Unblinding;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("slow")
class NoiseCheckTest {

  @ParameterizedTest
  @CsvSource({"3, false", "2, true", "0, true"})
  void warnsIfOneOfThreeKeepersAddsNoNoise(int honest, boolean warns) {
    TrainingPlan run =
        TrainingPlan.of(
            Partners.withNoise(
                new Partners("a", "b", "c")
                    .makePrivate(Definitions.run("r"), new TreeMap<>())
                    .build(),
                8),
            0);
    RoundClosed closed = new RoundClosed();
    closed.setUnit(FixedPoint.deltaUnit(run));
    closed.setContributors(Collections.nCopies(5, new Contributor()));
    closed.setUnblindings(Collections.nCopies(3, new Unblinding()));
    float[] means = new float[5000];
    Random random = new Random(1);
    for (int i = 0; i < means.length; i++) {
      means[i] =
          (float)
              (random.nextGaussian()
                  * Math.sqrt(honest)
                  * GaussianAccountant.deviation(run, 0)
                  * closed.getUnit()
                  / 5);
    }
    AggregateShard shard = new AggregateShard();
    shard.setEncoding(TensorEncoding.FLOAT32);
    shard.setValueCount(means.length);
    shard.setValues(Encoding.FLOAT32.encode(means, 0, means.length));

    NoiseCheck check = new NoiseCheck();
    check.add(run, closed, List.of(shard));

    assertThat(check.warning().isPresent()).isEqualTo(warns);
  }
}
