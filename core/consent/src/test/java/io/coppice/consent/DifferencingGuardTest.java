package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** No difference of sums shows a person. Every choice is made after a restart. */
class DifferencingGuardTest {

  @TempDir private Path directory;

  private PartnerHome home() {
    return new PartnerHome("north", directory);
  }

  private Dataset table(String head, IntStream rows, IntFunction<String> line) throws IOException {
    Path file = directory.resolve("data.csv");
    Files.write(file, Stream.concat(Stream.of(head), rows.mapToObj(line)).toList());
    return Datasets.open(file, Split.TRAIN);
  }

  private static String row(int row) {
    return (float) Math.sin(row)
        + ","
        + (float) Math.cos(3.0 * row)
        + (row % 2 == 0 ? ",ill" : ",well");
  }

  private Dataset use(Dataset data) {
    DifferencingGuard guard = new DifferencingGuard(home(), data);
    Dataset chosen = guard.choose(data.labelled());
    guard.remember(chosen);
    return chosen;
  }

  private Set<Long> use(IntStream rows) throws IOException {
    Dataset chosen = use(table("a,b,class", rows, DifferencingGuardTest::row));
    return IntStream.range(0, chosen.size()).mapToObj(chosen::person).collect(Collectors.toSet());
  }

  @Test
  void newSamplesWaitUntilThereAreFifty() throws IOException {
    Set<Long> first = use(IntStream.range(0, 100));
    assertThat(use(IntStream.range(-49, 100))).isEqualTo(first);
    assertThat(use(IntStream.range(-49, 101))).hasSize(150);
  }

  @Test
  void theOnlyNewImageOfAClassWaits() {
    Dataset digits = Datasets.open(Repository.file("data/mnist"), Split.TEST);
    BiFunction<Integer, Integer, IntStream> some =
        (label, count) ->
            IntStream.range(0, digits.size()).filter(i -> digits.label(i) == label).limit(count);
    BiFunction<Integer, Integer, Integer> used =
        (zeros, ones) -> {
          Dataset data =
              digits.subset(IntStream.concat(some.apply(0, zeros), some.apply(1, ones)).toArray());
          List<DifferencingGuard> histories =
              new ArrayList<>(DifferencingGuard.byClass(home(), data));
          histories.add(new DifferencingGuard(home(), data));
          Dataset chosen = DifferencingGuard.choose(histories, data);
          histories.forEach(history -> history.remember(chosen));
          return chosen.size();
        };

    assertThat(used.apply(10, 40)).isEqualTo(50);
    assertThat(used.apply(11, 89)).as("without it, 49 are too few").isEqualTo(50);
    assertThat(used.apply(11, 90)).isEqualTo(100);
    assertThat(used.apply(15, 135)).isEqualTo(150);
  }

  @Test
  void theSameOthersStayOutWithARemovedSample() throws IOException {
    use(IntStream.range(0, 200));
    assertThat(use(IntStream.range(1, 200))).hasSize(150).isEqualTo(use(IntStream.range(1, 201)));
  }

  @Test
  @Tag("slow")
  void anyTwoSelectionsAreEqualOrFarApart() throws IOException {
    Random random = new Random(1);
    Set<Set<Long>> all = new HashSet<>();
    for (int month = 0, from = 0, to = 300; month < 30; month++) {
      from += random.nextInt(3);
      to += random.nextInt(40) - 10;
      Set<Long> now = use(IntStream.range(from, to));
      assertThat(now.size()).isGreaterThan(to - from - 150);
      for (Set<Long> before : all) {
        long common = now.stream().filter(before::contains).count();
        assertThat(now.size() + before.size() - 2 * common).matches(n -> n == 0 || n >= 50);
      }
      all.add(now);
    }
  }

  @Test
  void rowsThatAddNoPeopleMakeNoNewCohort() throws IOException {
    String head = "patient,a,b,class";
    use(table(head, IntStream.range(0, 300), i -> "P" + i / 3 + "," + row(i)));
    List<IntFunction<String>> additions =
        List.of(
            i -> "P" + i / 3 + "," + row(i), // 20 people
            i -> "P100," + row(300), // copies
            i -> "P" + i + "," + (i == 300 ? row(i) : i + ".5,1,")); // without a class
    for (IntFunction<String> added : additions) {
      assertThat(
              use(table(
                      head,
                      IntStream.range(0, 360),
                      i -> i < 300 ? "P" + i / 3 + "," + row(i) : added.apply(i)))
                  .size())
          .isEqualTo(300);
    }
  }

  @Test
  void anotherExportOfTheSameRowsIsNoChange() throws IOException {
    use(table("id,a,b,class", IntStream.range(0, 100), i -> i + "," + row(i)));
    assertThat(
            use(table(
                    "id,more,a,b,class",
                    IntStream.range(0, 101),
                    i -> i + "," + i % 7 + "," + row(100 - i)))
                .size())
        .isEqualTo(100);
    Dataset renamed = table("x,b,class", IntStream.range(0, 101), DifferencingGuardTest::row);
    assertThatThrownBy(() -> use(renamed)).hasMessageContaining("cannot be compared");
  }

  @Test
  void aChangedFileCountsOnceItRestsAndIsRight() throws IOException {
    List<String> said = new ArrayList<>();
    Path file = directory.resolve("data.csv");
    table("a,b,class", IntStream.range(0, 49), DifferencingGuardTest::row);
    assertThatThrownBy(() -> new LocalDataSource(home(), file, note -> said.add(note.toString())))
        .hasMessageContaining("at least 50");
    table("a,b,class", IntStream.range(0, 60), DifferencingGuardTest::row);
    LocalDataSource data = new LocalDataSource(home(), file, note -> said.add(note.toString()));
    Files.writeString(file, "a,b,cl");
    assertThat(List.of(data.refresh(), data.refresh())).containsOnly(false);
    assertThat(said.getLast()).contains("No new run gets your data");
    assertThat(data.usable()).isEmpty();
    table("a,b,class", IntStream.range(0, 70), DifferencingGuardTest::row);
    assertThat(List.of(data.refresh(), data.refresh())).containsExactly(false, true);
    assertThat(data.newest().size()).isEqualTo(70);
  }

  /** Nobody is named, and the first three rows have a misspelt class. */
  private Dataset useMapped(String head, int rows, String options) throws IOException {
    Files.writeString(directory.resolve("data.yaml"), options);
    return use(table(head, IntStream.range(0, rows), i -> row(i) + (i < 3 ? "l" : "")));
  }

  @Test
  void aMappingOfAllRowsHidesNoNewPerson() throws IOException {
    useMapped("a,b,class", 100, "");
    for (String options :
        List.of(
            "columns: {a: x}",
            "columns: {a: b, b: a}",
            "classes: {ill: well, well: ill}",
            "ignore: [a]\nmissing: [a, c]")) {
      assertThat(useMapped("a,b,class", 101, options).size()).as(options).isEqualTo(100);
    }
    assertThat(useMapped("other,b,class", 101, "columns: {other: a}").size()).isEqualTo(100);
  }

  @Test
  void aMappingOfFewRowsNeedsFiftyChanges() throws IOException {
    useMapped("a,b,class", 200, "");
    String options = "classes: {illl: ill, welll: well}";
    Dataset first = useMapped("a,b,class", 200, options);
    assertThat(first.size()).isEqualTo(150);
    assertThat(useMapped("a,b,class", 200, options).positions()).isEqualTo(first.positions());
  }

  @Test
  @Tag("slow")
  void aRunGetsTheFileAsItIsOrSaysSo() throws Exception {
    List<String> said = new ArrayList<>();
    Path file = directory.resolve("data.csv");
    table("a,b,class", IntStream.range(0, 60), DifferencingGuardTest::row);
    LocalDataSource data = new LocalDataSource(home(), file, note -> said.add(note.toString()));

    table("a,b,class", IntStream.range(0, 70), DifferencingGuardTest::row);
    assertThat(data.refreshForRun()).isTrue();
    assertThat(data.newest().size()).isEqualTo(70);
    assertThat(data.refreshForRun()).isFalse();

    Files.writeString(file, "a,b,cl");
    assertThat(data.refreshForRun()).isFalse();
    assertThat(data.usable()).isEmpty();
    assertThat(said.getLast()).contains("No new run gets your data");
  }

  /**
   * The operator lets many rounds start from the same weights, before and after one digit is added.
   * The mean updates approach the gradient over all samples, so the attacker gets exactly that, but
   * for rounding.
   */
  @Test
  @Tag("slow")
  void differenceOfSumsShowsANewDigitNoBetterThanAStranger() {
    Dataset digits = Datasets.open(Repository.file("data/mnist"), Split.TEST);
    Dataset before = use(digits.subset(IntStream.range(0, 300).toArray()));
    Dataset oneMore = digits.subset(IntStream.range(0, 301).map(i -> 300 - i).toArray());
    assertThat(likeness(before, oneMore, digits, 300)).as("without the guard").isGreaterThan(0.97);
    Dataset after = use(oneMore);
    double strangers =
        IntStream.range(400, 420)
            .mapToDouble(i -> likeness(before, after, digits, i))
            .max()
            .orElseThrow();
    assertThat(likeness(before, after, digits, 300)).isLessThanOrEqualTo(strangers);
  }

  /** The best cosine between a digit and what a neuron's weights show. */
  private static double likeness(Dataset before, Dataset after, Dataset digits, int digit) {
    float[] one = gradient(before);
    float[] other = gradient(after);
    float[] image = new float[digits.sampleSize()];
    digits.copySample(digit, image, 0);
    double best = 0;
    for (int neuron = 0; neuron < 10; neuron++) {
      double product = 0;
      double squares = Double.MIN_NORMAL;
      double own = 0;
      for (int i = 0; i < image.length; i++) {
        int at = neuron * image.length + i;
        double shown = (double) after.size() * other[at] - (double) before.size() * one[at];
        product += shown * image[i];
        squares += shown * shown;
        own += image[i] * image[i];
      }
      best = Math.max(best, Math.abs(product) / Math.sqrt(squares * own));
    }
    return best;
  }

  /** The mean gradient of the cross entropy for a linear layer whose weights are 0. */
  private static float[] gradient(Dataset data) {
    float[] image = new float[data.sampleSize()];
    float[] mean = new float[10 * image.length];
    for (int sample = 0; sample < data.size(); sample++) {
      data.copySample(sample, image, 0);
      int label = data.label(sample);
      for (int i = 0; i < mean.length; i++) {
        mean[i] +=
            (i / image.length == label ? -0.9f : 0.1f) * image[i % image.length] / data.size();
      }
    }
    return mean;
  }
}
