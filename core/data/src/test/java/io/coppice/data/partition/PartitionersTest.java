package io.coppice.data.partition;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Preprocessing;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.stream.IntStream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.DoubleRange;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PartitionersTest {

  @Property(tries = 200)
  void iidAssignsEverySampleOnceAndEvenly(
      @ForAll @IntRange(min = 1, max = 20) int agents,
      @ForAll @IntRange(min = 20, max = 300) int samples,
      @ForAll long seed) {
    Dataset data = data(samples, 10);
    int[][] shares = Partitioners.parse("iid").split(data, agents, seed);
    assertSharesAll(shares, agents, samples);
    assertThat(Arrays.stream(shares))
        .allMatch(
            share -> share.length == samples / agents || share.length == samples / agents + 1);
    assertThat(Partitioners.parse("iid").split(data, agents, seed)).isDeepEqualTo(shares);
  }

  @Test
  void iidIsShuffled() {
    assertThat(Partitioners.parse("iid").split(data(100, 10), 1, 1)[0])
        .isNotEqualTo(IntStream.range(0, 100).toArray());
  }

  @Property(tries = 200)
  void dirichletAssignsEverySampleOnceAndSomeToEveryAgent(
      @ForAll @IntRange(min = 1, max = 8) int agents,
      @ForAll @DoubleRange(min = 0.3, max = 100) double alpha,
      @ForAll long seed) {
    Dataset data = data(1500, 10);
    Partitioner partitioner = Partitioners.parse("dirichlet:" + alpha);
    int[][] shares = partitioner.split(data, agents, seed);
    assertSharesAll(shares, agents, 1500);
    assertThat(Arrays.stream(shares)).allMatch(share -> share.length >= 10);
    assertThat(partitioner.split(data, agents, seed)).isDeepEqualTo(shares);
  }

  @Test
  void smallAlphaSkewsLabelsAndLargeAlphaDoesNot() {
    Dataset data = data(10_000, 10);
    // The variance of a symmetric Dirichlet's proportions over k agents is (k - 1) / (k^2 (k alpha
    // + 1)).
    assertThat(variance(data, "dirichlet:0.5")).isBetween(0.9 * 0.015, 1.1 * 0.015);
    assertThat(variance(data, "dirichlet:5")).isBetween(0.9 * 0.09 / 51, 1.1 * 0.09 / 51);
    assertThat(variance(data, "dirichlet:1000000")).isLessThan(1e-5);
  }

  /** Variance of the share that an agent has in a class, over many draws. */
  private static double variance(Dataset data, String name) {
    double squares = 0;
    int terms = 0;
    for (long seed = 0; seed < 60; seed++) {
      for (int[] share : Partitioners.parse(name).split(data, 10, seed)) {
        int[] histogram = new int[10];
        for (int i : share) {
          histogram[data.label(i)]++;
        }
        for (int count : histogram) {
          squares += Math.pow(count / 1000.0 - 0.1, 2);
          terms++;
        }
      }
    }
    return squares / terms;
  }

  @Test
  void rejectsImpossibleDirichletPartitions() {
    Dataset data = data(100, 2);
    assertThatThrownBy(() -> Partitioners.parse("dirichlet:0.001").split(data, 9, 1))
        .hasMessage(
            "dirichlet:0.001 cannot give each of 9 agents at least 10 of 100 samples: use a larger alpha or fewer agents.");
    assertThatThrownBy(() -> Partitioners.parse("dirichlet:9").split(data, 11, 1))
        .hasMessageContaining("each of 11 agents at least 10 of 100");
  }

  @Test
  void samplesWithTheSameValueStayTogether(@TempDir Path directory) throws IOException {
    Path file = directory.resolve("a.csv");
    Files.writeString(file, "site,size,label\ne,1,x\na,2,y\nb,3,x\ne,4,y\nc,5,x\na,6,y\n");
    Dataset data = Datasets.open(file, Split.TRAIN);
    Partitioner bySite = Partitioners.parse("by:Site");
    Dataset prepared = bySite.prepare(data);
    assertThat(prepared.features()).containsExactly("size");
    assertThat(bySite.split(prepared, 2, 1)).isDeepEqualTo(new int[][] {{0, 1, 3, 5}, {2, 4}});
    Dataset some = prepared.subset(new int[] {5, 4, 3});
    assertThat(bySite.split(some, 3, 1)).isDeepEqualTo(new int[][] {{0}, {1}, {2}});
    assertThatThrownBy(() -> bySite.split(prepared, 5, 1))
        .hasMessage("Site has 4 different values to train on; that is too few for 5 agents.");
    DataSpec run =
        DataSpec.ofTable(
            Optional.empty(),
            List.of("x", "y"),
            List.of(new Feature.Number("site", 0, 1, OptionalDouble.empty())));
    assertThatThrownBy(() -> new Preprocessing(run).apply(prepared))
        .hasMessage(
            "site is a feature of the run, so it cannot also divide the data among agents.");
    assertThatThrownBy(() -> Partitioners.parse("by:clinic").prepare(data))
        .hasMessage(file + " has no column clinic; it has site, size, label.");
    assertThatThrownBy(() -> bySite.split(data(3, 1), 1, 1))
        .hasMessage("There is no column Site, because these data are not a table.");
  }

  /** As FEMNIST has the writer of each image. */
  @Test
  void imagesAreDividedByTheirTable() {
    Path hub = Path.of("src", "test", "resources", "data", "parquet", "hub");
    Dataset data = Datasets.open(hub, Split.TRAIN);
    Partitioner byLabel = Partitioners.parse("by:label");
    assertThat(byLabel.split(byLabel.prepare(data), 2, 1)).isDeepEqualTo(new int[][] {{0}, {1}});
  }

  @Test
  void aWindowHasNoTwoValues(@TempDir Path directory) throws IOException {
    Files.writeString(directory.resolve("data.yaml"), "window: 2\n");
    Path file = directory.resolve("a.csv");
    Files.writeString(file, "area,size,label\na,1,x\na,2,y\na,3,x\nb,4,y\n");
    Dataset data = Datasets.open(file, Split.TRAIN);
    assertThatThrownBy(() -> data.cell(1, "area"))
        .hasMessage(
            file
                + ":4: The next 2 rows are one sample, but differ in area; write a file for each"
                + " value.");
  }

  @Test
  void filesMayNameTheSamplesOfInitialPruning(@TempDir Path directory) throws IOException {
    Path list = Files.writeString(directory.resolve("list.json"), "[[3, 1], [0]]");
    Partitioner fromList = Partitioners.parse("file:" + list);
    assertThat(fromList.split(data(4, 1), 2, 9)).isDeepEqualTo(new int[][] {{3, 1}, {0}});
    assertThat(((PartitionFile) fromList).initialPruningIndices()).isEmpty();

    Path object =
        Files.writeString(
            directory.resolve("object.json"),
            "{\"seed\": 1, \"clients\": [[2]], \"initial_pruning_indices\": [2, 0]}");
    PartitionFile fromObject = PartitionFile.read(object);
    assertThat(fromObject.split(data(3, 1), 1, 9)).isDeepEqualTo(new int[][] {{2}});
    assertThat(fromObject.initialPruningIndices()).containsExactly(2, 0);
    assertThatThrownBy(() -> fromObject.split(data(2, 1), 1, 9))
        .isInstanceOf(DataFormatException.class)
        .hasMessage(object + " names sample 2, but the data has only samples 0 to 1.");
    assertThatThrownBy(() -> fromObject.split(data(3, 1), 2, 9))
        .hasMessage(object + " divides samples among 1 agents, but there are 2.");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "[[0, 1], [1]]|: index 1 occurs twice; a sample has one agent.",
        "[[0], [-1]]| has the index -1; indices start at 0.",
        "[[0], [1.5]]| must have a list of whole numbers per agent.",
        "[0, 1]| must have a list of whole numbers per agent.",
        "[[0], []]| must have at least one index per agent.",
        "{}| must have at least one index per agent.",
        "3| must have a list of whole numbers per agent.",
        "[[0]] 7| must have a list of whole numbers per agent."
      })
  void rejectsBrokenFilesInOneSentence(String content, String message, @TempDir Path directory)
      throws IOException {
    Path file = Files.writeString(directory.resolve("shares.json"), content);
    assertThatThrownBy(() -> PartitionFile.read(file))
        .isInstanceOf(DataFormatException.class)
        .hasMessageStartingWith(file.toString())
        .hasMessageContaining(message);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "even|There is no partition 'even'; use iid, dirichlet:ALPHA (such as dirichlet:0.5),"
            + " by:COLUMN or file:PATH.",
        "dirichlet:0|The alpha of a dirichlet partition is 0.0; it must be above 0.",
        "dirichlet:-1|The alpha of a dirichlet partition is -1.0; it must be above 0.",
        "dirichlet:NaN|The alpha of a dirichlet partition is NaN; it must be above 0.",
        "dirichlet:x|In the partition 'dirichlet:x' alpha must be a number above 0, not 'x'.",
        "file:no-such.json|There is no file no-such.json."
      })
  void rejectsUnknownPartitionersInOneSentence(String name, String message) {
    assertThatThrownBy(() -> Partitioners.parse(name)).hasMessage(message);
  }

  @ParameterizedTest
  @CsvSource({"iid", "dirichlet:0.5", "by:size"})
  void rejectsTooFewOrTooManyAgents(String name) {
    Partitioner partitioner = Partitioners.parse(name);
    assertThatThrownBy(() -> partitioner.split(data(5, 1), 0, 1))
        .hasMessage("At least 1 agent is needed, not 0.");
    assertThatThrownBy(() -> partitioner.split(data(5, 1), 6, 1))
        .hasMessage("5 samples are not enough for 6 agents.");
  }

  private static void assertSharesAll(int[][] shares, int agents, int samples) {
    assertThat(shares).hasNumberOfRows(agents);
    assertThat(Arrays.stream(shares).flatMapToInt(Arrays::stream).sorted().toArray())
        .isEqualTo(IntStream.range(0, samples).toArray());
  }

  private static Dataset data(int samples, int classes) {
    return Dataset.ofBytes(
        new Dataset.Shape(1, 1, 1, classes),
        new byte[samples],
        IntStream.range(0, samples).map(i -> i % classes).toArray());
  }
}
