package io.coppice.data.table.reading;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.hardwood.OutputFile;
import dev.hardwood.metadata.LogicalType;
import dev.hardwood.metadata.PhysicalType;
import dev.hardwood.metadata.RepetitionType;
import dev.hardwood.schema.FileSchema;
import dev.hardwood.writer.ParquetFileWriter;
import dev.hardwood.writer.RowWriter;
import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Preprocessing;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.data.table.Reading;
import io.coppice.data.table.Table;
import io.coppice.data.table.TableOptions;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.prediction.NewRows;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The cells and the limits of the two packed formats. */
@Isolated // one test lowers a limit of the Parquet library
class ExcelAndParquetTest {

  private static final Path TABLES = Path.of("src/test/resources/data/readings");
  private static final Path SHIFTS = TABLES.resolve("excel/table.xlsx");

  @TempDir private Path directory;

  private static Table table(Path file) {
    return TableReader.read(List.of(file), TableOptions.DEFAULTS, false);
  }

  private static List<String> inputs(Path path) {
    return Datasets.open(path, Split.TRAIN).spec().columns().stream().map(Feature::name).toList();
  }

  /** A copy of the spreadsheet, with a text replaced in all its parts. */
  private Path shiftsWith(String old, String replacement) throws IOException {
    Path file = directory.resolve("a.xlsx");
    try (ZipFile source = new ZipFile(SHIFTS.toFile());
        ZipOutputStream target = new ZipOutputStream(Files.newOutputStream(file))) {
      for (ZipEntry entry : Collections.list(source.entries())) {
        String text = new String(source.getInputStream(entry).readAllBytes(), UTF_8);
        target.putNextEntry(new ZipEntry(entry.getName()));
        target.write(text.replace(old, replacement).getBytes(UTF_8));
      }
    }
    return file;
  }

  @Test
  void formulasGiveDatesAndUnitsDoNot() {
    assertThat(table(SHIFTS).column("due").text(0)).isEqualTo("2026-01-15T00:00");
    assertThat(inputs(SHIFTS)).containsExactly("hours", "weight");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          0.0\\ \\h                  | false
          0.0 h                      | false
          0\\ &quot;days&quot;       | false
          General\\ \\d              | false
          '#,##0_h;[Red]-#,##0\\ \\y' | false
          [h]:mm                     | false
          D.M.Y                      | true
          hh:mm:ss.000               | true
          h\\h\\ mm                  | true
          [$-409]d\\-mmm\\-yy;@      | true
          """)
  void onlyTheCodesOfAFormatMakeADate(String format, boolean isDate) throws IOException {
    assertThat(table(shiftsWith("0.0\\ \\h", format)).column("hours").text(0))
        .isEqualTo(isDate ? "1900-01-07T12:00" : "7.5");
  }

  @ParameterizedTest
  @ValueSource(strings = {"keep: [due]", "schema: {due: {kind: number, range: [46000, 47000]}}"})
  void aFormulasDateStaysANumberOnRequest(String option) throws IOException {
    Files.copy(SHIFTS, directory.resolve("a.xlsx"));
    Files.writeString(directory.resolve("data.yaml"), option);
    Table table = TableSamples.of(Datasets.open(directory, Split.TRAIN)).orElseThrow().table();
    assertThat(table.column("due").number(0)).isEqualTo(46_037);
    assertThat(inputs(directory)).contains("due");
  }

  @Test
  void binaryIdentifiersStayApartAndNestedNumbersUnsigned() {
    Table table = table(TABLES.resolve("binary/table.parquet"));
    assertThat(table.column("patient").different()).isEqualTo(32);
    assertThat(table.column("counts 1").text(0)).isEqualTo("4294967295");
    assertThat(table.column("meter.totals 1").text(0)).isEqualTo("9223372036854775808");
    assertThat(table(TABLES.resolve("types/table.parquet")).column("ward").text(0))
        .isEqualTo("S\u00fcd 0");
  }

  @ParameterizedTest
  @CsvSource({"excel, due", "serial, visit_date", "binary, smoker"})
  void anEarlierModelGetsTheCellsThatItWasTrainedOn(String name, String column) {
    Path path = TABLES.resolve(name);
    Dataset trained = Datasets.openAs(path, Optional.empty(), Reading.FIRST);
    DataSpec all = trained.spec();
    Feature feature =
        name.equals("binary") // its merged people are too few to propose a category
            ? new Feature.Category(column, List.of("\0", "\1"), List.of(), false)
            : all.columns().stream().filter(c -> c.name().equals(column)).findAny().orElseThrow();
    DataSpec model = all.withColumns(List.of(feature));
    Dataset rows = Datasets.openToPredict(path, 1, Optional.empty(), Optional.empty());

    for (int i = 0; i < 2; i++) {
      assertThat(sample(new Preprocessing(model).apply(rows), i))
          .isEqualTo(sample(new Preprocessing(model).apply(trained), i));
      assertThat(new NewRows(TableSamples.of(rows).orElseThrow(), model).review(i).warnings())
          .isEmpty();
    }
    assertThat(new Preprocessing(model).apply(rows).notes()).noneMatch(Diagnostic::isWarning);
  }

  private static float[] sample(Dataset data, int index) {
    float[] values = new float[data.sampleSize()];
    data.copySample(index, values, 0);
    return values;
  }

  private static void assertRefused(Path file, String limit) {
    assertThatThrownBy(() -> Datasets.open(file, Split.TRAIN))
        .isInstanceOf(DataFormatException.class)
        .hasMessageStartingWith(file.toString())
        .hasMessageContaining(limit);
  }

  @Test
  void aSpreadsheetPastALimitIsRefusedBeforeItIsParsed() throws IOException {
    assertRefused(shiftsWith("weight", "x".repeat(2_000_000)), "a cell of more than 1 MB");
    assertRefused(
        shiftsWith("weight", "<r><t>xxxxxxxx</t></r>".repeat(600_000)), "100 times its size");
    assertRefused(shiftsWith("r=\"E3\"", "r=\"ZZZZZZ3\""), "than Excel allows, 16,384");
    assertRefused(shiftsWith("r=\"E3\"", "r=\"ZZZ3\""), "than Excel allows, 16,384");
    assertThat(table(shiftsWith("r=\"E3\"", "r=\"XFD3\"")).rows()).isEqualTo(63);
  }

  private Path parquet(int columns, int rows, String firstLabel) throws IOException {
    Path file = directory.resolve(columns + "-" + rows + ".parquet");
    List<String> genes = IntStream.range(0, columns).mapToObj(c -> "gene." + c).toList();
    FileSchema.Builder schema = FileSchema.builder("genes");
    genes.forEach(gene -> schema.primitive(gene, PhysicalType.DOUBLE, RepetitionType.REQUIRED));
    schema.primitive("label", LogicalType.string(), RepetitionType.REQUIRED);
    try (ParquetFileWriter writer = ParquetFileWriter.create(OutputFile.of(file), schema.build())) {
      RowWriter out = writer.rowWriter();
      for (int i = 0; i < rows; i++) {
        int row = i;
        out.writeRow(
            cells -> {
              genes.forEach(gene -> cells.setDouble(gene, row + 0.5));
              cells.setString("label", row == 0 ? firstLabel : "normal");
            });
      }
    }
    return file;
  }

  @Test
  void aParquetFilePastALimitIsRefused() throws IOException {
    assertRefused(parquet(1, 2, "x".repeat(3_000_000)), "a cell of more than 1 MB");
    assertRefused(parquet(1, 50, "x".repeat(3_000_000)), "a cell of more than 1 MB");
    assertRefused(parquet(1, 60, "x".repeat(11_000_000)), "100 times its size");
  }

  @Test
  void pagesThatExceedTheLibrarysShareOfTheHeapAreNotCalledDamaged() throws IOException {
    Path file = parquet(1, 100, "tumour");
    assertThat(table(file).rows()).isEqualTo(100);
    String limit = System.setProperty(ParquetReader.MEMORY_LIMIT, "500");
    try {
      assertRefused(file, "more than the available memory");
    } finally {
      System.setProperty(ParquetReader.MEMORY_LIMIT, limit);
    }
  }

  @Test
  @Tag("slow")
  void aParquetFileMayHaveTwentyThousandColumns() throws IOException {
    Table table = table(parquet(20_000, 3, "tumour"));
    assertThat(table.columns()).hasSize(20_001);
    assertThat(table.column("gene.19999").number(2)).isEqualTo(2.5f);
  }
}
