package io.coppice.data.table;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Preprocessing;
import io.coppice.data.Target;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads tables as people without knowledge of machine learning write them. */
class TablesTest {

  @TempDir private Path directory;

  private Path write(String name, String text) throws IOException {
    Path file = directory.resolve(name);
    Files.createDirectories(file.getParent());
    return Files.writeString(file, text);
  }

  private Dataset read(String text) throws IOException {
    return Datasets.open(write("a.csv", text), Split.TRAIN);
  }

  private static float[] sample(Dataset data, int index) {
    float[] values = new float[data.sampleSize()];
    data.copySample(index, values, 0);
    return values;
  }

  @Test
  void runDefinesClassesFeaturesAndScaling() throws IOException {
    Dataset data = read("name,b,a,label\nann,1,10,yes\nbob,3,20,no\n").labelled();
    DataSpec run =
        DataSpec.ofTable(
            Optional.empty(),
            List.of("maybe", "no", "yes"),
            List.of(
                new Feature.Number("a", 10, 5, OptionalDouble.empty()),
                new Feature.Number("b", 1, 2, OptionalDouble.empty())));
    Dataset fitted = new Preprocessing(run).apply(data);
    assertThat(fitted.shape()).isEqualTo(new Dataset.Shape(2, 1, 1, 3));
    assertThat(sample(fitted, 0)).containsExactly(0, 0);
    assertThat(sample(fitted, 1)).containsExactly(2, 1);
    assertThat(fitted.label(0)).isEqualTo(2);
    assertThat(fitted.label(1)).isEqualTo(1);
    assertThat(new Preprocessing(run).apply(data.subset(new int[] {1})).label(0)).isEqualTo(1);
  }

  @Test
  void aValueAtALimitIsInTheRangeThatStartsThere() throws IOException {
    write("data.yaml", "label: hba1c\nranges: [5.7, 6.5]\n");

    Dataset data = read("age,hba1c\n40,5.6\n50,5.7\n60,6.5\n");

    assertThat(IntStream.range(0, 3).mapToObj(data::className))
        .containsExactly("below 5.7", "5.7 to 6.5", "from 6.5");
  }

  @Test
  void namesWhatDoesNotFitTheRun() throws IOException {
    Dataset data = read("a,b,label\n1,x,yes\n3,4,perhaps\n");
    Path file = directory.resolve("a.csv");
    assertThatThrownBy(() -> new Preprocessing(spec(List.of("no", "yes"), "a")).apply(data))
        .isInstanceOf(DataFormatException.class)
        .hasMessage(file + ":3: There is no class 'perhaps' in this run; its classes are no, yes.");
    assertThatThrownBy(() -> new Preprocessing(spec(List.of("perhaps", "yes"), "c")).apply(data))
        .hasMessage(
            "%s has no column c, which the run needs; it has a, b. If only the name differs, write 'columns: {a: c}' in %s. If you have no such column, write 'missing: [c]'.",
            file, directory.resolve("data.yaml"));
    assertThatThrownBy(() -> new Preprocessing(DataSpec.numbered(2)).apply(data))
        .hasMessageContaining("The run does not name the columns of its tables");
  }

  private static DataSpec spec(List<String> classes, String... features) {
    return DataSpec.ofTable(
        Optional.empty(),
        classes,
        Stream.of(features)
            .<Feature>map(name -> new Feature.Number(name, 0, 1, OptionalDouble.empty()))
            .toList());
  }

  /** The order of the inputs, missing values and unknown words are the same at every agent. */
  @Test
  void preparesCellsAsTheRunSays() throws IOException {
    DataSpec run =
        new DataSpec(
            Optional.of("ill"),
            List.of("no", "yes"),
            List.of(),
            List.of(
                new Feature.Category("work", List.of("home", "1")),
                new Feature.Number("age", 40, 10, OptionalDouble.empty()),
                new Feature.Number("size", 2, 0.5, OptionalDouble.of(3))),
            List.of(),
            List.of(),
            List.of(),
            0.4,
            Optional.empty(),
            Optional.empty(),
            null,
            null);
    Dataset data =
        new Preprocessing(run)
            .apply(
                read(
                    "age,size,work,label,ill\n50,1,home,x,yes\n?,,1.0,x,no\n30,2,field,x,yes\n1,1,1,x,so\n"));
    assertThat(data.shape()).isEqualTo(new Dataset.Shape(5, 1, 1, 2));
    assertThat(sample(data, 0)).containsExactly(1, 0, 0, 1, -2);
    assertThat(sample(data, 1)).containsExactly(0, 1, 0, 0, 2);
    assertThat(sample(data, 2)).containsExactly(0, 0, 1, -1, 0);
    assertThat(data.label(0)).isEqualTo(1);
    assertThat(data.size()).isEqualTo(3);
    assertThat(data.notes()).last().asString().startsWith("Warning: Skipped 1 of 4 samples.");
  }

  @Test
  void refusesBrokenTablesInOneSentence() throws IOException {
    Path file = directory.resolve("a.csv");
    assertRefused("", file + " is empty; its first line must name the columns.");
    assertRefused("a,label\n", file + " has 0 rows and 2 columns;");
    assertRefused("label\n1\n", file + " has only the column label; training needs a label column");
    assertRefused("a,b\n1,2\n", file + ": Which column should the model predict?");
    assertRefused("a,label\n1,2\n3,4\n5,6,7\n", file + ":4 has 3 cells, but there are 2 columns");
  }

  private void assertRefused(String text, String message) {
    assertThatThrownBy(() -> read(text).spec())
        .isInstanceOf(DataFormatException.class)
        .hasMessageStartingWith(message);
  }

  @Test
  void readsFurtherSettingsBesideTheData() throws IOException {
    write("data.yaml", "label: species\nignore: [id]\n");
    Dataset data = read("id,a,species\nx1,1,cat\nx2,2,dog\n");
    assertThat(data.features()).containsExactly("a");
    assertThat(data.className(1)).isEqualTo("dog");
    assertOptionsRefused("lable: a", ": There is no option lable; choose from label, ignore,");
    assertOptionsRefused("label: b", "a.csv has no label column b; it has a, label.");
    assertOptionsRefused("ignore: [b]", ": 'ignore' names a column b, which ");
    assertOptionsRefused("window: 0", ": window and stride must be at least 1.");
    assertOptionsRefused("window: x", ": window has a wrong value; write it like");
    assertOptionsRefused("decimal: point", ": decimal must be \".\" or \",\".");
    assertOptionsRefused("encoding: none", ": There is no encoding none; write UTF-8,");
    assertOptionsRefused("separator: ab", ": separator must be a single character or the word tab");
    assertOptionsRefused("- label", " must hold options, such as 'label: species'.");
    assertOptionsRefused("label: [", ":1 cannot be read as YAML: a bracket or a comma is missing.");
    assertOptionsRefused("keep:\n\t- a", ":2 cannot be read as YAML: indent with spaces, not with");
    assertOptionsRefused("label: 'a", " as YAML: close each quotation mark, and write a backslash");
    assertOptionsRefused("label: a: b", " as YAML: check the indentation, and put values with");
    assertOptionsRefused("label: !a b", " as YAML: check the indentation, and put values with");
    assertOptionsRefused("label: \1", "data.yaml cannot be read as YAML: it is not text in UTF-8.");
    assertOptionsRefused(
        "[".repeat(99), " as YAML: it is nested too deeply; the limit is 50 levels");
    assertOptionsRefused("a".repeat(100_001), "a word of more than the limit of 100,000 bytes.");
  }

  @Test
  void aRowThatIsTooLongIsNamedInOurOwnWords() {
    assertThatThrownBy(() -> read("a,label\n1,2\n" + ",".repeat(200_000)))
        .hasMessageEndingWith("a.csv:3 has more than the limit of 100,000 columns.");
  }

  private void assertOptionsRefused(String options, String message) throws IOException {
    write("data.yaml", options);
    assertThatThrownBy(() -> read("a,label\n1,2\n").spec())
        .isInstanceOf(DataFormatException.class)
        .hasMessageContaining(message);
  }

  @Test
  void windowsHaveTheClassOfTheirLastRow() throws IOException {
    write("data.yaml", "window: 3\nstride: 2\n");
    write("one.csv", "x,y,label\n1,10,a\n2,20,a\n3,30,b\n4,40,a\n5,50,c\n6,60,a\n");
    write("two.csv", "y,x,label\n70,7,a\n80,8,a\n90,9,a\n");
    Dataset data = Datasets.open(directory, Split.TRAIN);
    assertThat(data.shape()).isEqualTo(new Dataset.Shape(2, 1, 3, 3));
    assertThat(IntStream.range(0, data.size()).mapToObj(data::className))
        .containsExactly("b", "c", "a");
    assertThat(sample(data, 1)).containsExactly(3, 4, 5, 30, 40, 50);
    assertThat(sample(data, 2)).containsExactly(7, 8, 9, 70, 80, 90);
  }

  @Test
  void manyDifferentNumbersAreNoClasses() throws IOException {
    String twenty = "a,label\n" + "1,2.5\n".repeat(20);
    for (int i = 1; i < 20; i++) {
      twenty += i + "," + i + "\n";
    }
    assertThat(read(twenty).spec().classes()).hasSize(20);
    Dataset data = read(twenty + "5,1e3\n7,-.5\n");
    DataSpec spec = data.spec();
    assertThat(spec.classes()).isEmpty();
    assertThat(spec.target()).contains(new Target(5.9875, 5.3881, "")); // without the wild 1e3

    Dataset fitted = new Preprocessing(spec).apply(data);
    assertThat(fitted.classes()).isEqualTo(1);
    assertThat(fitted.targetValue(39)).isEqualTo((float) ((1000 - 5.9875) / 5.3881));
    assertThat(fitted.target().orElseThrow().number(fitted.targetValue(40)))
        .isCloseTo(-0.5, within(1e-4));
    Dataset words = read(twenty + "5,dear\n");
    assertThat(new Preprocessing(spec).apply(words).notes())
        .map(Diagnostic::toString)
        .containsExactly("Warning: Skipped 1 of 40 samples, because they have no label.");
  }

  @Test
  void filesNamedTestAreTheTestData() throws IOException {
    write("heart_train.csv", "a,label\n1,0\n2,1\n");
    write("heart_test.csv", "a,label\n3,1\n");
    assertThat(Datasets.open(directory, Split.TRAIN).size()).isEqualTo(2);
    assertThat(Datasets.open(directory, Split.TEST).size()).isEqualTo(1);
    write("more.npz", "");
    assertThatThrownBy(() -> Datasets.open(directory, Split.TRAIN))
        .hasMessageContaining("more.npz");
  }

  @Test
  void holdsOutAFifthWithoutTestData() {
    Path table = Repository.file("data/breast-cancer");
    Datasets.Parts parts = Datasets.parts(table, Optional.empty());
    assertThat(parts.isHeldOut()).isTrue();
    assertThat(parts.test().size()).isEqualTo(113);
    assertThat(parts.train().size()).isEqualTo(456);
    assertThat(Datasets.open(table, Split.TRAIN).size()).isEqualTo(569);
  }

  @Test
  void columnsBesideImagesKnowAnyNumberOfNames() {
    Column beside = new Column("file", true);
    Column alone = new Column("file", false);
    for (int i = 0; i < 70_000; i++) {
      beside.add(String.valueOf(i), i);
      alone.add(String.valueOf(i), i);
    }
    assertThat(beside.dictionary().get(beside.word(3))).isEqualTo("3");
    assertThat(beside.dictionary().get(beside.word(69_999))).isEqualTo("69999");
    assertThat(alone.hasWords()).isFalse();
  }

  @Test
  void largeNumbersKeepTheirDigits() throws IOException {
    Dataset data = read("year,constant,label\n2001,0.1234567,a\n2003,0.1234567,b\n");
    DataSpec run = data.spec();
    assertThat(run.ignored()).containsExactly("constant");
    assertThat(sample(new Preprocessing(run).apply(data), 1)).containsExactly(1);
  }
}
