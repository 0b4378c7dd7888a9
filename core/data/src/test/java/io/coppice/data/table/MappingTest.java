package io.coppice.data.table;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Preprocessing;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.data.table.checks.MappingAdvice;
import io.coppice.data.table.checks.SchemaSkew;
import io.coppice.data.table.prediction.Row;
import io.coppice.data.table.prediction.RowEncoder;
import io.coppice.data.table.prediction.RowReader;
import io.coppice.data.table.schema.ExpectedSchema;
import io.coppice.engine.nn.Shape;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A table with other names gives the same inputs, once its owner has pasted the advised line. */
class MappingTest {

  private static final String COMMON =
      IntStream.range(0, 90)
          .mapToObj(
              i ->
                  "P%03d,%d,%s,%d.5,%s"
                      .formatted(
                          i,
                          30 + i % 40,
                          i % 2 == 0 ? "f" : "m",
                          100 + i,
                          i % 3 == 0 ? "ill" : "well"))
          .collect(Collectors.joining("\n", "patient,age,sex,crp,label\n", "\n"));

  @TempDir private Path directory;
  private DataSpec run;
  private List<String> expected;

  @BeforeEach
  void defineRun() throws IOException {
    Dataset common = read(text -> text, "");
    run = common.spec();
    expected = inputs(new Preprocessing(run).apply(common));
  }

  private Dataset read(UnaryOperator<String> export, String options) throws IOException {
    Files.writeString(directory.resolve("data.yaml"), options);
    return Datasets.open(
        Files.writeString(directory.resolve("a.csv"), export.apply(COMMON)), Split.TRAIN);
  }

  private static List<String> inputs(Dataset fitted) {
    float[] values = new float[fitted.sampleSize()];
    return IntStream.range(0, fitted.size())
        .mapToObj(
            i -> {
              fitted.copySample(i, values, 0);
              return Arrays.toString(values) + fitted.label(i);
            })
        .toList();
  }

  private Shape input() {
    return new Shape(run.inputs(), 1, 1);
  }

  /** The lines in a message that start with one of these keys. */
  private static String advised(String keys, String message) {
    return Pattern.compile("'((" + keys + "): [^']*)'")
        .matcher(message)
        .results()
        .map(line -> line.group(1) + "\n")
        .collect(Collectors.joining());
  }

  private String failure(UnaryOperator<String> export, String options) {
    return catchThrowable(() -> new Preprocessing(run).privately(read(export, options), input()))
        .getMessage();
  }

  @Test
  void theAdvisedLinesMendTitlesWordsAndClasses() throws IOException {
    UnaryOperator<String> export =
        text ->
            text.replace("age,sex,crp", "years,sex,lab.CRP")
                .replace(",f,", ",Female,")
                .replace(",m,", ",Male,")
                .replace("ill", "yes")
                .replace("well", "no");
    String options = advised("columns", failure(export, ""));
    assertThat(options).isEqualTo("columns: {years: age, lab.CRP: crp}\n");
    options += advised("classes", failure(export, options));
    options +=
        advised("words", SchemaSkew.unknownWords(read(export, options), run).getFirst().text());

    Dataset mapped = read(export, options);
    assertThat(inputs(new Preprocessing(run).privately(mapped, input()))).isEqualTo(expected);
    assertThat(inputs(new Preprocessing(run).byRecord(mapped, input()))).isEqualTo(expected);
    assertThat(new ExpectedSchema(mapped).differences(run, true)).isEmpty();
  }

  @Test
  void adviceGuessesNothingWithoutEvidence() throws IOException {
    Dataset coded = read(text -> text.replace(",f,", ",2,").replace(",m,", ",1,"), "");
    assertThat(SchemaSkew.unknownWords(coded, run).getFirst().text())
        .contains("'words: {sex: {1: WORD, 2: WORD}}'");
    assertThat(failure(text -> text.replace("crp", "cost").replace(".5", "00"), ""))
        .contains("'columns: {YOUR_TITLE: crp}'", "'missing: [crp]'");
    assertThat(failure(text -> text.replace("sex", "gender"), "ignore: [gender]"))
        .doesNotContain("gender");
  }

  @Test
  void aMissingOrHiddenColumnCountsAsEmpty() throws IOException {
    List<String> empty =
        inputs(new Preprocessing(run).apply(read(text -> text.replaceAll("\\d+\\.5", ""), "")));
    UnaryOperator<String> lacking = text -> text.replaceAll(",(crp|\\d+\\.5)", "");
    assertThat(
            inputs(
                new Preprocessing(run)
                    .apply(read(lacking, advised("missing", failure(lacking, ""))))))
        .isEqualTo(empty);

    String hidden = "ignore: [crp]\n";
    Dataset data =
        read(text -> text, hidden + advised("missing|columns", failure(text -> text, hidden)));
    assertThat(inputs(new Preprocessing(run).byRecord(data, input())))
        .isEqualTo(empty)
        .isNotEqualTo(expected);
    assertThat(new ExpectedSchema(data).shown()).containsEntry("missing", List.of("crp"));
  }

  @Test
  void anOwnerIsToldOfClassesThatTheSchemaLacks() throws IOException {
    UnaryOperator<String> export = text -> text.replace("ill", "1").replace("well", "0");
    assertThat(MappingAdvice.onUnknownClasses(read(export, ""), run).orElseThrow())
        .contains("'classes: {0: well, 1: ill}'");
    assertThat(
            MappingAdvice.onUnknownClasses(read(export, "classes: {0: well}"), run).orElseThrow())
        .contains("'classes: {1: CLASS}'");
    assertThat(
            MappingAdvice.onUnknownClasses(
                read(export, "classes: {0: well}\nclasses: {1: ill}"), run))
        .isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          columns: {gendr: gender}                    | 'columns' names a column gendr, which
          columns: {age: crp}                         | 'columns' gives age and crp of
          columns: {age: x, crp: X}                   | the same name, X.
          columns: {age: x, age: y}                   | data.yaml:1: 'columns' maps age twice
          columns: [age]                              | write it like 'columns: {gender: sex}'
          columns: {patient: code}                    | cannot map patient, because it identifies people
          together: age;columns: {age: years}         | cannot map age, because it groups rows
          words: {patient: {P001: f}}                 | cannot map patient, because it identifies people
          ignore: [crp];columns: {CRP: level}         | 'columns' names CRP, which 'ignore' hides
          ignore: [sex];words: {sex: {f: w}}          | 'words' names sex, which 'ignore' hides
          ignore: [crp];ignore: [age]                 | data.yaml:2: 'ignore' occurs twice
          ignore: [years];columns: {age: years}       | Use the column's name in the file, not the mapped one.
          words: {f: w}                               | words has a wrong value
          words: {job: {a: b}}                        | 'words' names a column job, which
          words: {label: {ill: a}};classes: {ill: b}  | both map label
          columns: {label: y};classes: {ill: a}       | add 'label: COLUMN'
          classes: {ill: }                            | classes has a wrong value
          missing: [crp]                              | hide the column with 'ignore: [crp]'
          mapping: {a: b}                             | There is no option mapping
          """)
  void refusesWrongMappings(String lines, String message) {
    assertThatThrownBy(() -> read(text -> text, lines.replace(';', '\n')))
        .isInstanceOf(DataFormatException.class)
        .hasMessageContaining(message);
  }

  @Test
  void theLineThatSwapsClassesIncludesTheirPresentMapping() throws IOException {
    UnaryOperator<String> export = text -> text.replace("ill", "1").replace("well", "0");
    String advice =
        MappingAdvice.toSwap(read(export, "classes: {0: ill, 1: well}"), run, "ill", "well");
    assertThat(advice).endsWith("instead of their present mapping");
    assertThat(inputs(new Preprocessing(run).apply(read(export, advised("classes", advice)))))
        .isEqualTo(expected);
    assertThat(
            MappingAdvice.toSwap(
                read(text -> text, "classes: {ill: well, well: ill}"), run, "ill", "well"))
        .startsWith("remove the mapping");
  }

  @Test
  void aWordThatNeverOccursGetsAWarning() throws IOException {
    assertThat(read(text -> text, "words: {sex: {F: w, mael: m}}").notes())
        .singleElement()
        .asString()
        .endsWith("maps mael, which never occurs in sex of a.csv. That column has f, m.");
  }

  @Test
  void imagesAndArraysRefuseAMapping() throws IOException {
    Path folder = Files.createDirectories(directory.resolve("photos"));
    for (String name : List.of("cat", "dog")) {
      ImageIO.write(
          new BufferedImage(8, 8, BufferedImage.TYPE_INT_RGB),
          "png",
          Files.createDirectory(folder.resolve(name)).resolve("1.png").toFile());
    }
    Files.writeString(folder.resolve("data.yaml"), "classes: {cat: dog, dog: cat}");
    assertThatThrownBy(() -> Datasets.open(folder, Split.TRAIN))
        .hasMessageContaining("only in tables");
  }

  @Test
  void newRowsUseTheMappingOfTheTrainingDataAndTheirOwn() throws IOException {
    UnaryOperator<String> export = text -> text.replace("sex", "gender").replace(",f,", ",no,");
    String options =
        "columns: {gender: sex, after.gender: sex}\nwords: {gender: {no: f}}\ngaps: [-9]";
    assertThat(inputs(new Preprocessing(run).apply(read(export, options)))).isEqualTo(expected);

    Path today = Files.createDirectory(directory.resolve("today")).resolve("events.jsonl");
    Files.writeString(
        today, "{\"after\": {\"age\": -9, \"gender\": \"no\"}, \"crp\": 100.5}\n".repeat(2));
    Optional<Path> trainedOn = Optional.of(directory.resolve("a.csv"));
    Throwable lacking =
        catchThrowable(
            () ->
                new Preprocessing(run)
                    .toPredict(
                        Datasets.openToPredict(today, 1, trainedOn, Optional.empty()), input()));
    Files.writeString(today.resolveSibling("data.yaml"), advised("columns", lacking.getMessage()));

    float[] inputs = new float[run.inputs()];
    new Preprocessing(run)
        .toPredict(Datasets.openToPredict(today, 1, trainedOn, Optional.empty()), input())
        .copySample(0, inputs, 0);
    Row mapped = new RowReader(run).read(Map.of("age", "", "sex", "f", "crp", 100.5));
    assertThat(inputs).isEqualTo(new RowEncoder(run).inputs(List.of(mapped)));
  }
}
