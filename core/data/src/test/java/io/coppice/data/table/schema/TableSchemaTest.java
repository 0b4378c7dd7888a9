package io.coppice.data.table.schema;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Preprocessing;
import io.coppice.data.Proposal;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.data.statistics.ExactHistograms;
import io.coppice.data.statistics.TableHistograms;
import io.coppice.data.table.checks.SchemaSkew;
import io.coppice.data.table.prediction.RowEncoder;
import io.coppice.data.table.prediction.RowReader;
import io.coppice.engine.nn.Shape;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class TableSchemaTest {

  @TempDir private Path directory;
  private final Random random = new Random(1);

  private Path options(String yaml) throws IOException {
    return Files.writeString(directory.resolve("data.yaml"), yaml);
  }

  private Dataset table(String header, int rows, IntFunction<Object> row) throws IOException {
    Stream<String> lines =
        IntStream.range(0, rows).mapToObj(i -> row.apply(i) + (i % 2 == 0 ? ",no" : ",yes"));
    return Datasets.open(
        Files.write(
            directory.resolve("a.csv"),
            Stream.concat(Stream.of(header + ",label"), lines).toList()),
        Split.TRAIN);
  }

  private static float[] inputs(Dataset data, int row) {
    float[] values = new float[data.sampleSize()];
    data.copySample(row, values, 0);
    return values;
  }

  @Test
  void theBooleansOfPostgresMatchTrueAndFalse() throws IOException {
    options("schema:\n  smoker: {kind: category, values: [true, false]}");
    Dataset spelt = table("smoker", 40, i -> i % 4 == 0);
    Dataset brief =
        new Preprocessing(spelt.spec()).apply(table("smoker", 40, i -> i % 4 == 0 ? "t" : "f"));
    assertThat(brief.notes()).isEmpty();
    for (int row = 0; row < 2; row++) {
      assertThat(inputs(brief, row))
          .isEqualTo(inputs(new Preprocessing(spelt.spec()).apply(spelt), row));
    }
  }

  /** 150 values, of which a few are frequent. */
  @ParameterizedTest
  @CsvSource({
    "icd10, I%d, true",
    "ICD-9 code, 4%d, true",
    "diag_1, 25%d.1, true",
    "discharge_type_id, %d, true",
    "hauptbefund, %2$c1%1$d, true",
    "number_diagnoses, %d, false",
    "age at diagnosis, %d, false",
    "patient code, %d, false",
    "cow_id, %d, false",
    "wer, P1%d, false"
  })
  void codesAreCategoriesAlsoAfterStatistics(String title, String form, boolean areCodes)
      throws IOException {
    Dataset data =
        table(
            "x," + title,
            3000,
            i -> {
              int code = i < 900 ? i % 150 : i % 7;
              return random.nextFloat() + "," + form.formatted(code, 'E' + code % 5);
            });
    DataSpec counted = ExactHistograms.of(SchemaInference.schemaOf(data, data.spec()), data);
    for (DataSpec spec : List.of(data.spec(), counted)) {
      assertThat(
              spec.columns().getLast() instanceof Feature.Category codes
                  && codes.values().size() > 100)
          .isEqualTo(areCodes);
    }
    assertThat(areCodes && data.personColumn().isPresent()).isFalse();
  }

  @Test
  void valuesOutsideTheSchemaDropNoRow() throws IOException {
    options(
        "schema:\n  age: {kind: number, range: [0, 100], gaps: [99]}\n  ward: {kind: category, values: [7, 99]}");
    Dataset data = table("age,ward", 3, List.of("500,7", "99,99", "-3,12")::get);
    Dataset rows = new Preprocessing(data.spec().unscaled()).apply(data);
    assertThat(inputs(rows, 0)).containsExactly(100, 1, 0, 0);
    assertThat(inputs(rows, 1)).containsExactly(50, 0, 1, 0);
    assertThat(inputs(rows, 2)).containsExactly(0, 0, 0, 1);
    options("");
    assertThat(Datasets.open(directory, Split.TRAIN).person(2)).isEqualTo(data.person(2));
  }

  @Test
  void aRunAndItsModelKnowTheCodesForMissingValues() throws IOException {
    options("gaps: [99]");
    IntFunction<Object> row = i -> i % 8 == 0 ? "99" : i % 8 == 1 ? "" : "" + i % 40;
    Dataset own = table("crp", 400, row);
    options("");
    Dataset partner = table("crp", 400, row);
    DataSpec spec =
        DataSpec.read(
            ExactHistograms.of(SchemaInference.schemaOf(own, own.spec()), partner).toJson());

    assertThat(((Feature.Number) spec.columns().getFirst()).mean()).isCloseTo(20.6, within(1.0));
    assertThat(inputs(new Preprocessing(spec).apply(partner), 1))
        .isEqualTo(inputs(new Preprocessing(spec).apply(partner), 0))
        .isEqualTo(
            new RowEncoder(spec).inputs(List.of(new RowReader(spec).read(Map.of("crp", 99)))));
  }

  private SchemaFile operators(String yaml) throws IOException {
    return SchemaFile.read(
        Files.writeString(directory.resolve("schema.yaml"), yaml), Optional.empty());
  }

  private static DataSpec counted(SchemaFile schema, Dataset partner) {
    return DataSpec.read(ExactHistograms.of(schema.spec(), partner).toJson());
  }

  @Test
  void gapsOfCategoriesAndOfTheLabelReachAPartnerWithoutTheSchema() throws IOException {
    SchemaFile schema =
        operators(
"""
label: cost
schema:
  cost: {kind: number, range: [0, 99], gaps: [-999]}
  ward: {kind: category, values: [a, b, 9], gaps: [9, Refused]}
""");
    options("label: cost");
    Dataset partner =
        table(
            "cost,ward,x",
            400,
            i ->
                (i < 100 ? -999 : i / 10.0)
                    + ","
                    + List.of("a", "b", "9", "refused").get(i % 4)
                    + ","
                    + i / 7.0);
    DataSpec spec = counted(schema, partner);
    Shape input = new Shape(3, 1, 1);

    assertThat(((Feature.Category) spec.columns().getFirst()).values()).containsExactly("a", "b");
    assertThat(
            new RowEncoder(spec)
                .review(List.of(new RowReader(spec).read(Map.of("ward", 9))))
                .warnings())
        .noneMatch(note -> note.code().equals("unknown-category"));
    assertThat(new Preprocessing(spec).apply(partner).size()).isEqualTo(300);
    assertThat(new Preprocessing(spec).privately(partner, input).size()).isEqualTo(300);
    assertThat(new Preprocessing(schema.spec()).byRecord(partner, input).labelled().size())
        .isEqualTo(300);
    assertThat(spec.target().orElseThrow().mean()).isCloseTo(25, within(1.0));
    assertThat(new ExpectedSchema(partner).differences(spec, true))
        .contains(new SchemaDifference.LabelGaps(List.of("-999")));
    assertThat(new ExpectedSchema(partner).differences(spec, false)).isEmpty();
  }

  @Test
  void aGapOfTheLabelIsNoClass() throws IOException {
    SchemaFile schema =
        operators(
            "label: y\ngaps: [open]\nschema: {x: {kind: number, range: [0, 300]}, y: {kind: category, values: [a, b, open]}}");
    options("label: y");
    Dataset partner = table("x,y", 300, i -> i + ".5," + List.of("a", "b", "open").get(i % 3));
    DataSpec spec = counted(schema, partner);
    assertThat(spec.classes()).containsExactly("a", "b");
    assertThat(new Preprocessing(spec).privately(partner, new Shape(spec.inputs(), 1, 1)).size())
        .isEqualTo(200);
  }

  @ParameterizedTest
  @CsvSource({"patient, false", "x, true"})
  void manyNumericCodesAreKeptOrTheOwnerIsToldHow(String first, boolean needsOwner)
      throws IOException {
    SchemaFile schema =
        operators(
            "schema: {label: {kind: category, values: [no, yes]}, tariff: {kind: category, values: %s}}"
                .formatted(IntStream.range(0, 60).boxed().toList()));
    IntFunction<Object> row = i -> i * 7 % 1009 + "," + i % 60;
    if (needsOwner) {
      Dataset undeclared =
          new Preprocessing(schema.spec())
              .privately(table(first + ",tariff", 600, row), new Shape(61, 1, 1));
      assertThat(RareValueSuppression.protect(undeclared).notes())
          .map(Diagnostic::code)
          .contains("codes-as-pseudonyms");
      options("schema: {tariff: category}");
    }
    Dataset partner = table(first + ",tariff", 600, row);
    new ExpectedSchema(partner).checkTitles(schema.spec());

    Dataset used =
        RareValueSuppression.protect(
            new Preprocessing(counted(schema, partner)).privately(partner, new Shape(61, 1, 1)));
    assertThat(inputs(used, 42)[42]).isOne();
  }

  @Test
  void columnsThatASampleLacksAreNotLost() throws IOException {
    options("missing: [crp, ward]\nschema: {crp: {kind: number, range: [0, 300]}}");
    Dataset sample = table("x,uric acid", 100, i -> i + ".5,");
    assertThat(sample.spec().columns()).extracting(Feature::name).containsExactly("x", "crp");

    assertThat(new SchemaInference(sample).missingLines())
        .contains("ward: {kind: category}  # check");
  }

  @ParameterizedTest
  @ValueSource(strings = {"window: 4", "ranges: [5.5]"})
  void testDataMustBeCutAsTheSchemaSays(String line) throws IOException {
    SchemaFile schema =
        operators(
            line
                + "\nlabel: y\nschema: {x: {kind: number, range: [0, 9]}, y: {kind: number, range: [0, 9]}}");
    IntFunction<Object> row = _ -> random.nextFloat(9) + "," + random.nextFloat(9);
    assertThatThrownBy(() -> schema.preprocess(table("x,y", 100, row))).hasMessageContaining(line);
    options(line);
    assertThat(schema.preprocess(table("x,y", 100, row)).width()).isEqualTo(schema.table().width());
  }

  @Test
  void testDataTakeWhatTheSchemaFixesUnlessTheySayOtherwise(@TempDir Path other)
      throws IOException {
    Path file =
        options(
            "label: y\nwindow: 4\nstride: 2\ntogether: cow\nranges: [5.5]\nseparator: ';'\n"
                + "schema: {cow: identifier, x: {kind: number, range: [0, 9]}, y: {kind: number, range: [0, 9]}}");
    SchemaFile schema = SchemaFile.read(file, Optional.empty());
    Stream<String> rows =
        IntStream.range(0, 100).mapToObj(i -> "%d,%d.5,%d".formatted(i / 10, i % 7, i % 9));
    Path test =
        Files.write(other.resolve("test.csv"), Stream.concat(Stream.of("cow,x,y"), rows).toList());
    Supplier<Dataset> read =
        () -> schema.preprocess(Datasets.openToTest(test, Optional.empty(), 4, Optional.of(file)));

    assertThat(read.get().size()).as("four windows for each of ten cows").isEqualTo(40);
    assertThat(read.get().classes()).isEqualTo(2);
    assertThatThrownBy(
            () ->
                schema.preprocess(Datasets.openToTest(test, Optional.of("y"), 4, Optional.empty())))
        .as("without the schema, windows would span cows")
        .hasMessageContaining("together: cow");
    Files.writeString(other.resolve("data.yaml"), "stride: 1");
    assertThat(read.get().size()).isEqualTo(70);
    Files.writeString(other.resolve("data.yaml"), "window: 5");
    assertThatThrownBy(read::get).hasMessageContaining("window: 4");
  }

  @Test
  void aGuessedSchemaMarksNumbersThatMayBePeople() throws IOException {
    Dataset data = table("cow,kg", 300, i -> i / 3 + "," + i % 70);
    assertThat(
            new SchemaInference(data)
                .missingLines()
                .lines()
                .filter(line -> line.contains("identify people")))
        .singleElement()
        .asString()
        .contains("cow");
  }

  @ParameterizedTest
  @CsvSource({"100, 20, false", "100, 1, true", "500, 100, true"})
  void aTailOfRareCodesIsNoWarning(int rows, int codes, boolean warns) throws IOException {
    Feature listed =
        new Feature.Category("icd9", IntStream.range(0, 60).mapToObj(String::valueOf).toList());
    Dataset data = table("icd9", 1000, i -> i < rows ? 100 + i % codes : i % 60);
    assertThat(
            SchemaSkew.unknownWords(data, data.spec().withColumns(List.of(listed)))
                .getFirst()
                .isWarning())
        .isEqualTo(warns);
  }

  @Test
  void aGuessedSchemaShowsNoRareValueAndStartsARun() throws IOException {
    Dataset data =
        table(
            "patient,age,work,furnace",
            200,
            i ->
                "P%d,%s,%s,"
                    .formatted(
                        i,
                        i == 0 ? 1234 : 31.7 + i % 40,
                        i < 4 ? "mayor" : i < 99 ? "no" : "a: [b] #"));
    String lines = new SchemaInference(data).missingLines();
    assertThat(lines)
        .contains(
            "patient: {kind: person}", "range: [20, 90]", "furnace: {kind: category}  # check")
        .doesNotContain("mayor");

    SchemaFile schema = SchemaFile.read(options(lines), Optional.empty());
    assertThat(schema.isFromRows()).isTrue();
    assertThat(schema.spec().columns())
        .containsExactly(
            Feature.Number.ofRange("age", 20, 90),
            new Feature.Category("work", List.of("a: [b] #", "no"), List.of(), true));
    assertThat(schema.spec().classes()).containsExactly("no", "yes");
    assertThat(new SchemaInference(Datasets.open(directory, Split.TRAIN)).missingLines()).isEmpty();
  }

  @Test
  void aSchemaCompletesASampleButOpensNoColumn() throws IOException {
    options(
        """
        ignore: [hiv]
        together: cow
        keep: [x]
        schema: {hiv: number, cow: number, patient: category, x: person, furnace: {kind: number, range: [0, 900]}}
        """);
    Dataset data =
        table(
            "hiv,cow,patient,x,furnace",
            200,
            i -> "%d,%d,P%d,%d,".formatted(i % 2, i / 2, i % 20, i % 9));
    assertThat(data.spec().columns()).extracting(Feature::name).containsExactly("x", "furnace");
    assertThat(data.personColumn()).contains("cow");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
      schema: {a: numeric}                          | :1: a: its kind must be one of [number,
      schema: {a: {kind: number, range: [5, x]}}    | a: its range must be two ascending
      schema: {a: {kind: number, max: 3}}           | a: write a column like
      schema: {a: number, a: date}                  | occurs twice
      schema: [a]                                   | schema: write a column like
      schema: {a: number}                           | must name a column of the schema
      schema: {a: number, label: category}          | No feature has
      origin: me                                    | rows or public
      label: a                                      | --write-schema
      """)
  void aWrongSchemaGetsOneSentence(String yaml, String message) {
    assertThatThrownBy(() -> SchemaFile.read(options(yaml), Optional.empty()))
        .isInstanceOf(DataFormatException.class)
        .hasMessageContaining(message);
  }

  @Test
  void withNoiseWindowsNeedPeople() throws IOException {
    options("window: 4");
    Dataset data = table("x", 200, _ -> random.nextFloat());
    assertThatThrownBy(() -> new Preprocessing(data.spec()).byRecord(data, new Shape(1, 1, 4)))
        .hasMessageContaining("'together: COLUMN'");
  }

  @ParameterizedTest
  @CsvSource({"20, 80, false", "0, 600, false", "-3000, 3000, false", "0, 40, true"})
  void noisyHistogramsFindTheValuesInARange(double low, double high, boolean isTooNarrow)
      throws IOException {
    TableHistograms histograms =
        new TableHistograms(
            DataSpec.ofTable(
                Optional.of("label"),
                List.of("no", "yes"),
                List.of(Feature.Number.ofRange("age", low, high))),
            true);
    Dataset rows = histograms.preprocess(table("age", 3000, _ -> random.nextFloat(20, 80)));
    double deviation = 20.0 * TableHistograms.PERSON;
    long[] total =
        Arrays.stream(histograms.ofPerson(rows))
            .map(mean -> mean * rows.size() + (long) random.nextGaussian(0, deviation))
            .toArray();

    TableHistograms.Result result = histograms.read(total, deviation, 2);
    assertThat(result.contradictions()).hasSize(isTooNarrow ? 1 : 0);
    Proposal found = result.proposal();
    Feature.Number age = (Feature.Number) found.spec().columns().getFirst();
    assertThat(age.mean()).isCloseTo(isTooNarrow ? 37 : 50, within(4.0));
    assertThat(age.deviation()).isCloseTo(isTooNarrow ? 6 : 17, within(5.0));
    assertThat(found.notes()).hasSize(isTooNarrow ? 1 : 0);
  }

  /** One in {@code step} of 3,000 people has the third class. */
  @ParameterizedTest
  @CsvSource({
    "10, 'a, b, c', ''",
    "10, 'a, b, c, d', ''",
    "50, 'a, b', ''",
    "12, 'a, b', ''",
    "4, 'a, b', does not allow",
    "50, 'a, b, cc', 'class cc, so check its spelling'"
  })
  void noisyHistogramsFindAMissingOrMisspeltClass(int step, String classes, String why)
      throws IOException {
    options("label: y");
    TableHistograms histograms =
        new TableHistograms(
            operators(
                    "label: y\nschema: {x: {kind: number, range: [0, 9]}, y: {kind: category, values: [%s]}}"
                        .formatted(classes))
                .spec(),
            true);
    Dataset rows =
        histograms.preprocess(
            table(
                "x,y",
                3000,
                i -> random.nextFloat(9) + (i % step == 0 ? ",c" : i % 3 == 0 ? ",a" : ",b")));
    long[] total = Arrays.stream(histograms.ofPerson(rows)).map(mean -> mean * 3000).toArray();
    assertThat(histograms.read(total, 10.0 * TableHistograms.PERSON, 2).contradictions())
        .hasSize(why.isEmpty() ? 0 : 1)
        .allMatch(sentence -> sentence.contains(why));
  }

  /** The third clinic multiplies its values, so that they leave the range or stay inside it. */
  @ParameterizedTest
  @CsvSource({
    "88, 300, outside-schema-range",
    "88, 20000, median-skew",
    "2.2, 300, median-skew",
    "0.001, 300, median-skew"
  })
  void onlyThePartnerWithAnotherUnitIsWarned(double factor, int high, String code)
      throws IOException {
    DataSpec schema =
        operators(
                "schema: {weight: {kind: number, range: [0, %d], unit: kg}, label: {kind: category, values: [no, yes]}}"
                    .formatted(high))
            .spec();
    Dataset usual = table("weight", 1500, _ -> random.nextGaussian(78, 14));
    Dataset other = table("weight", 1500, _ -> factor * random.nextGaussian(78, 14));
    List<Dataset> clinics = List.of(usual, usual, other);
    TableHistograms histograms = new TableHistograms(schema, true);
    long[] total = new long[histograms.length()];
    for (Dataset clinic : clinics) {
      long[] mean = histograms.ofPerson(histograms.preprocess(clinic));
      Arrays.setAll(total, i -> total[i] + 1500 * mean[i]);
    }

    for (Proposal found :
        List.of(
            histograms.read(total, 10.0 * TableHistograms.PERSON, 2).proposal(),
            histograms.read(total, 0, 0).proposal())) {
      DataSpec run = DataSpec.read(found.spec().toJson());
      assertThat(SchemaSkew.units(run)).containsExactly("weight in kg");
      assertThat(new Preprocessing(run).apply(usual).notes()).noneMatch(Diagnostic::isWarning);
      assertThat(new Preprocessing(run).apply(other).notes()).map(Diagnostic::code).contains(code);
    }
  }

  @Test
  void theStatisticsWarnAPartnerWhoseLabelHasAnotherUnit() throws IOException {
    TableHistograms histograms =
        new TableHistograms(
            operators(
                    "label: y\nschema: {x: {kind: number, range: [0, 9]}, y: {kind: number, range: [0, 9], unit: EUR}}")
                .spec(),
            true);
    assertThat(histograms.preprocess(table("x,y", 100, i -> i + ".5," + (100 + i))).notes())
        .flatMap(Diagnostic::items)
        .contains("x (91 of 100 outside 0 to 9)", "y (100 of 100 outside 0 to 9 EUR)");
  }
}
