package io.coppice.learning.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.learning.data.BatchSequence;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.partition.Partitioners;
import io.coppice.learning.data.source.Datasets;
import io.coppice.learning.data.source.Split;
import io.coppice.learning.model.Mask;
import io.coppice.learning.nn.Architecture;
import io.coppice.learning.nn.InitialParameters;
import io.coppice.learning.nn.Loss;
import io.coppice.learning.training.AgentBenefits.Place;
import io.coppice.learning.training.AgentBenefits.Update;
import io.coppice.testing.Repository;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** One of several agents calls every class by the next one's name. */
class AgentBenefitsTest {

  private static final int STEPS = 5;
  private static final int BATCH = 20;
  private static final int EVERY = 5;

  /**
   * @param test measures the benefits
   */
  private record Federation(
      String network, Dataset train, Dataset test, String partition, int agents, int rounds) {

    /** Trains from scratch. */
    List<Place> ranking(long seed, Optional<Integer> swapped) {
      Architecture architecture =
          new Architecture(
              network, train.channels(), train.height(), train.width(), train.classes());
      Mask mask = Mask.full(architecture.layout());
      List<Dataset> shares = new ArrayList<>();
      for (int[] share : Partitioners.parse(partition).split(train, agents, seed)) {
        shares.add(train.subset(share));
      }
      swapped.ifPresent(agent -> shares.set(agent, withSwappedLabels(shares.get(agent))));
      Loss loss = Loss.SOFTMAX_CROSS_ENTROPY;
      float[] model = InitialParameters.of(architecture, seed);
      LocalTrainer trainer = new LocalTrainer(architecture, loss, BATCH);
      try (AgentBenefits benefits = new AgentBenefits(architecture, loss, test)) {
        for (int round = 0; round < rounds; round++) {
          TreeMap<String, Update> updates = new TreeMap<>();
          for (int agent = 0; agent < agents; agent++) {
            Dataset data = shares.get(agent);
            int[] samples =
                new BatchSequence(data.size(), seed, name(agent)).indices(round, STEPS, BATCH);
            LocalUpdate update = trainer.train(data, samples, STEPS, model, mask, 0.1, null);
            updates.put(name(agent), new Update(update.activeDelta(), samples.length));
          }
          if (round % EVERY == 0) {
            benefits.add(model, mask, updates);
          }
          for (Update update : updates.values()) {
            for (int i = 0; i < model.length; i++) {
              model[i] += update.delta()[i] / agents;
            }
          }
        }
        return benefits.ranking();
      }
    }

    private static Dataset withSwappedLabels(Dataset data) {
      float[][] images = new float[data.size()][data.sampleSize()];
      int[] labels = new int[data.size()];
      for (int i = 0; i < labels.length; i++) {
        data.copySample(i, images[i], 0);
        labels[i] = (data.label(i) + 1) % data.classes();
      }
      return Dataset.ofFloats(data.shape(), images, labels);
    }
  }

  private static String name(int agent) {
    return "agent-" + agent;
  }

  private static List<String> hurting(List<Place> ranking) {
    return ranking.stream().filter(Place::standsOut).map(Place::agent).toList();
  }

  @Test
  void swappedLabelsStandOut() {
    Federation small =
        new Federation("mlp", Stripes.images(600, 1), Stripes.images(100, 2), "iid", 6, 40);
    List<Place> ranking = small.ranking(1, Optional.of(4));
    assertThat(ranking).hasSize(6).first().extracting(Place::agent).isEqualTo("agent-4");
    assertThat(ranking.getFirst().benefit()).isNegative();
    assertThat(ranking.getFirst().rounds()).isEqualTo(8);
    assertThat(hurting(ranking)).containsExactly("agent-4");
    assertThat(hurting(small.ranking(1, Optional.empty()))).isEmpty();
  }

  /** The digits that come with Coppice. Odd seeds share them unevenly, even seeds evenly. */
  @Tag("slow")
  @Test
  void findsSwappedLabelsAndAccusesNobodyElse() {
    Path digits = Repository.file("data/mnist");
    Dataset train = Datasets.open(digits, Split.TRAIN);
    Dataset test = Datasets.open(digits, Split.TEST).subset(IntStream.range(0, 500).toArray());
    IntStream.rangeClosed(1, Integer.getInteger("coppice.seeds", 2))
        .parallel()
        .forEach(
            seed -> {
              String partition = seed % 2 == 0 ? "iid" : "dirichlet:0.5";
              Federation federation = new Federation("lenet5", train, test, partition, 10, 60);
              List<Place> ranking = federation.ranking(seed, Optional.of(seed));
              assertThat(ranking.getFirst().agent()).as("seed " + seed).isEqualTo(name(seed));
              assertThat(hurting(ranking)).as("seed " + seed).containsExactly(name(seed));
              assertThat(hurting(federation.ranking(seed, Optional.empty())))
                  .as("seed " + seed)
                  .isEmpty();
            });
  }
}
