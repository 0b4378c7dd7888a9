package io.coppice.partner.trainer;

import static io.coppice.common.Preconditions.checkArgument;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.Weights;
import io.coppice.common.user.UserError;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.PartnerHome;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.ConcurrentModificationException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Each {@link #work} is a restart in the same directory. */
class TrainerWorkTest {
  private static final ParameterLayout LAYOUT =
      ParameterLayout.builder().weight("out", List.of(1, 2)).bias("out", 1).build();

  private final List<String> said = new ArrayList<>();
  private final Steady trainer = new Steady();
  private final TrainingRun open = Definitions.run("own").build();
  @TempDir private Path directory;

  /** Always returns the same change. A sample is its own hash. */
  private static class Steady implements Trainer {
    final List<Long> seen = new ArrayList<>();
    long[] samples = range(0, 60);
    float[] delta = new float[3];

    @Override
    public void prepare(TrainingRun run) {}

    @Override
    public int sampleCount() {
      return samples.length;
    }

    @Override
    public Optional<long[]> sampleHashes() {
      return Optional.of(samples);
    }

    @Override
    public Update train(Round round) {
      Stream.of(round.batches()).flatMapToInt(IntStream::of).forEach(i -> seen.add(samples[i]));
      return new Update(delta, delta, 0);
    }
  }

  @Test
  void newSamplesWaitAndRemovedOnesTakeOthersAlong() {
    assertThat(used(0, 100)).isEqualTo(range(0, 100));
    assertThat(used(-49, 100)).isEqualTo(range(0, 100));
    assertThat(said.getLast()).startsWith("49 of your 149 samples wait");
    assertThat(used(0, 150)).hasSize(150);
    assertThat(used(0, 300)).hasSize(300);
    assertThat(used(0, 101)).isEqualTo(range(0, 100));
    assertThat(used(1, 300)).hasSize(250).isEqualTo(used(1, 300)).isEqualTo(used(1, 301));
    assertThat(used(1000, 1060)).hasSize(60);
    assertThat(said.getLast()).contains("only scaled them differently");
    assertThatThrownBy(() -> used(1001, 1060)).hasMessageContaining("only 10 samples");
  }

  @Test
  void historyOfAnEarlierScriptContinuesAndACopyIsANewSample() throws IOException {
    Path file = directory.resolve("samples-python");
    Files.writeString(file, line(0, 300) + line(100, 300));
    assertThat(used(0, 101)).hasSize(100);
    assertThat(used(0, 301)).hasSize(300);
    trainer.samples[300] = 7;
    assertThat(new HashedCohorts(home(), trainer.samples).choose(note -> said.add(note.toString())))
        .hasSize(300);

    Files.writeString(file, "nonsense\n");
    assertThatThrownBy(() -> used(0, 100)).hasMessageContaining("samples-python is damaged");
  }

  @Test
  void roundStartsAgainIfASampleChangesMeanwhile() {
    Steady changing =
        new Steady() {
          @Override
          public Update train(Round round) {
            if (samples[5] == 5) {
              samples[5] = -1;
              throw new ConcurrentModificationException();
            }
            return super.train(round);
          }
        };
    changing.samples = range(0, 100);

    work(privateRun(), changing, 0);

    Set<Long> used = Set.copyOf(changing.seen);
    assertThat(used)
        .hasSize(used.contains(-1L) ? 52 : 50); // 50 samples differ from the first cohort
  }

  @Test
  void openRunsUseAllSamplesInTurnAndPrivateOnesDrawSecretly() {
    open.getTraining().setLocalSteps(2);
    open.getTraining().setBatchSize(15);
    work(open, trainer, 0);
    work(open, trainer, 1);
    assertThat(trainer.seen).hasSize(60).doesNotHaveDuplicates();

    used(0, 60);
    List<Long> first = List.copyOf(trainer.seen);
    used(0, 60);
    assertThat(trainer.seen).hasSameSizeAs(first).isNotEqualTo(first);
  }

  @Test
  void onlyWeightsDecayAndAtMostByATenth() {
    open.getTraining().setLearningRate(0.1);
    open.getTraining().setLearningRateDecay(0.5);
    open.getTraining().setLocalSteps(20);
    open.getTraining().setWeightDecay(0.1);

    assertThat(work(open, trainer, 0)).containsExactly(new float[] {-1, 2, 0}, within(1e-6f));
    assertThat(work(open, trainer, 2)).containsExactly(new float[] {-0.5f, 1, 0}, within(1e-6f));
  }

  @Test
  void mistakesOfATrainerDoNotBecomeUpdates() {
    trainer.delta = new float[] {0, Float.NaN, 0};
    assertThatThrownBy(() -> work(open, trainer, 0)).hasMessageContaining("diverged");
    trainer.delta = new float[4];
    assertThatThrownBy(() -> work(open, trainer, 0)).hasMessageContaining("returned 4 values");

    Steady careless =
        new Steady() {
          @Override
          public int[] usable(String runId, int[] cohort) {
            return IntStream.rangeClosed(0, cohort.length).toArray();
          }

          @Override
          public long[] clippedSum(Round round, double sensitivity) {
            return new long[] {(long) (61 * sensitivity), 0, 0};
          }
        };
    assertThatThrownBy(() -> work(privateRun(), careless, 0))
        .hasMessageContaining("part of the cohort");
    assertThatThrownBy(() -> work(noisyRun(), careless, 0))
        .hasMessageContaining("longer than clipped");
  }

  @Test
  void withNoiseEachSampleIsClippedAndOneThatFailsAddsNothing() {
    Steady failing =
        new Steady() {
          @Override
          public Update train(Round round) {
            checkArgument(round.batches()[0][0] != 1, "truncated");
            return super.train(round);
          }
        };
    failing.samples = range(0, 3);
    failing.delta = new float[] {300, -400, 0};
    float two = 2 * (float) noisyRun().getTraining().getLearningRate();

    assertThat(work(noisyRun(), failing, 0))
        .containsExactly(new float[] {0.6f * two, -0.8f * two, 0}, within(two / 1000));
  }

  @Test
  void withNoiseTheOwnerHearsIfEverySampleFails() {
    trainer.delta = new float[] {1, 0, 0};
    work(noisyRun(), trainer, 0);
    assertThat(said).isEmpty();

    for (float[] broken : List.of(new float[4], new float[] {0, Float.NaN, 0})) {
      said.clear();
      trainer.delta = broken;
      assertThat(work(noisyRun(), trainer, 0)).containsOnly(0);
      assertThat(said).singleElement().asString().contains("added nothing to round 1");
    }
  }

  @Test
  void aFullDiskIsNotBlamedOnTheTrainer() throws IOException {
    Files.createDirectories(directory.resolve("samples-python.part/filler"));
    Trainer storingItsCohort =
        new Steady() {
          @Override
          public void prepare(TrainingRun run) {
            used(0, 100);
          }
        };
    TrainerWorkload workload = new TrainerWorkload(storingItsCohort, home(), _ -> {});

    assertThatThrownBy(() -> workload.arrange(TrainingPlan.of(open, 0)))
        .as("a refusal would not be retried")
        .isInstanceOf(UserError.class);
  }

  @Test
  void anOwnLoopRefusesNoise() {
    Trainer loop =
        new Steady() {
          @Override
          public boolean hasOwnLoop() {
            return true;
          }
        };
    TrainerWorkload workload = new TrainerWorkload(loop, home(), _ -> {});
    assertThatThrownBy(() -> workload.checkNetwork(TrainingPlan.of(noisyRun(), 0)))
        .hasMessageContaining("pass loss=");
  }

  private long[] used(int from, int to) {
    trainer.samples = range(from, to);
    trainer.seen.clear();
    work(privateRun(), trainer, 0);
    return trainer.seen.stream().mapToLong(Long::longValue).distinct().sorted().toArray();
  }

  /** Its batches are so large that each usable sample is drawn. */
  private static TrainingRun privateRun() {
    TrainingRun run =
        new Partners("a", "b", "c")
            .makePrivate(
                Definitions.run("own"), new TreeMap<>(Map.of("a-agent", ByteBuffer.allocate(0))))
            .build();
    run.getTraining().setBatchSize(10_000);
    return run;
  }

  private static TrainingRun noisyRun() {
    return Partners.withNoise(privateRun(), 8);
  }

  private float[] work(TrainingRun definition, Trainer own, int round) {
    definition.setModel(ImportedNetwork.toLog(Weights.full(LAYOUT, new float[3])));
    definition.getCost().setComputationSecondsPerWeight(List.of(1.0));
    TrainingPlan run = TrainingPlan.of(definition, 0);
    TrainerSamples samples =
        new TrainerSamples(
            run, own, home(), new ConsentPolicy(home()), note -> said.add(note.toString()));
    RunModel model =
        new RunModel(
            round - 1, new MaskPublished(), Weights.full(LAYOUT, new float[] {10, -20, 7}));
    return new TrainerWork(run, own, samples, samples.refresh(), note -> said.add(note.toString()))
        .compute(model)
        .values()
        .floats();
  }

  private PartnerHome home() {
    return new PartnerHome("a", directory);
  }

  private static long[] range(int from, int to) {
    return LongStream.range(from, to).toArray();
  }

  private static String line(int from, int to) {
    return LongStream.range(from, to)
        .mapToObj("%016x-1"::formatted)
        .collect(Collectors.joining(" ", "", "\n"));
  }
}
