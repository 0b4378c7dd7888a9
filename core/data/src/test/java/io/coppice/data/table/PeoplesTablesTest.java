package io.coppice.data.table;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Preprocessing;
import io.coppice.data.Proposal;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tables with traits that are common in practice. They are read right, or refused with a reason.
 */
class PeoplesTablesTest {

  private static final Path CASES = Path.of("src", "test", "resources", "data", "cases");

  @TempDir private Path directory;

  /** The last column is part of what people are told; empty if there is nothing to say. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          case                       | label    | classes            | columns                       | told
          small-table                |          | 0, 1, 2            | length, width, height, weight |
          header-with-trailing-comma | finding  | B, M               | radius, texture, area, edge   | not used for training: id (unique in every row).
          no-header                  | column 5 | autumn, spring     | column 1, column 2, column 3, column 4 | petals.csv:1 looks like data, so the columns are called 'column 1' to 'column 5'.
          separator-line             |          | leak, ok           | flow, pressure, temperature   | predicted from just flow (in 95 of 96 rows).
          separator-in-quotes        |          | dry, wet           | pressure, hPa, humidity, %    | add 'ignore: ["humidity, %"]' to data.yaml
          windows-1252               |          | auffällig, normal  | druck, temperatur             | site-a.csv. To change that, set
          thousands                  |          | 0, 1               | income, age                   | Other columns with few values: age.
          codes-like-numbers         |          | 0, 1               | length, width, part [10D, 11F, 12E5] | Other columns with few values: part.
          code-for-missing           |          | 0, 1               | wind, rain, sun               | -9999 looks like a code in rain.
          gaps-and-categories        |          | ill, well          | age, work [field, home, office], sex [f, m], pressure | Missing values are replaced by the column's mean: pressure (15 rows).
          row-number                 |          | no, yes            | a, b, c                       | not used for training: Unnamed: 0 (numbers the rows).
          class-is-a-feature         |          | first, second, third | survived, fare, age         | The label is 'class', because of its name. Other columns with few values: survived. To predict another one, add --label survived
          class-is-a-feature         | survived | 0, 1               | fare, age, class [first, second, third] | predicted from just fare (in 118 of 120 rows).
          test-without-labels        |          | 0, 1               | width, height, weight         | test.csv has no usable labels, so it is skipped, and a fifth of the other data is held out
          test-without-labels        |          | 0, 1               | width, height, weight         | Warning: Skipped sample_submission.csv
          rare-class                 |          | 0, 1               | a, b                          | of class 1, so the model may miss it; look at its recall.
          """,
      useHeadersInDisplayName = true)
  void readsOrSaysWhatIsLeftOut(
      String table, String label, String classes, String columns, String told) {
    Datasets.Parts parts = Datasets.parts(CASES.resolve(table), Optional.ofNullable(label));
    Proposal proposal = parts.train().proposal();
    assertAgreedSchemaReadsTheSame(CASES.resolve(table));
    assertThat(String.join(", ", proposal.spec().classes())).isEqualTo(classes);
    assertThat(
            proposal.spec().columns().stream()
                .map(PeoplesTablesTest::described)
                .collect(Collectors.joining(", ")))
        .isEqualTo(columns);
    List<Diagnostic> notes = new ArrayList<>(parts.notes());
    notes.addAll(proposal.notes());
    if (told == null) {
      assertThat(notes).isEmpty();
    } else {
      assertThat(notes).anySatisfy(note -> assertThat(note).asString().contains(told));
    }
    assertThat(new Preprocessing(proposal.spec()).apply(parts.test()).size())
        .isEqualTo(parts.test().size());
  }

  private static void assertAgreedSchemaReadsTheSame(Path table) {
    Dataset first = Datasets.open(table, Split.TRAIN);
    Dataset again = Datasets.openAs(table, AgreedSchema.of(first, true));
    assertThat(AgreedSchema.of(again, true)).isEqualTo(AgreedSchema.of(first, true));
    assertThat(IntStream.range(0, first.size())).allMatch(i -> again.person(i) == first.person(i));
  }

  private static String described(Feature column) {
    return column instanceof Feature.Category category
        ? column.name() + " " + category.values()
        : column.name();
  }

  /**
   * Ways to write the same kind of table. A slash ends a line; the last line repeats. The first row
   * must have these numbers.
   */
  @ParameterizedTest
  @CsvSource(
      delimiter = '~',
      quoteCharacter = '`',
      textBlock =
          """
          what                    ~ encoding     ~ lines                                         ~ numbers     ~ told
          German                  ~ UTF-8        ~ preis;größe;label/1.234,5;0,5;a               ~ 1234.5, 0.5 ~
          Swiss                   ~ UTF-8        ~ price;size;label/1'234.5;0.5;a                ~ 1234.5, 0.5 ~
          French                  ~ UTF-16       ~ prix;taille;label/1 234,5;0,5;a               ~ 1234.5, 0.5 ~
          English                 ~ UTF-8        ~ price,size,label/"1,234.5",0.5,a              ~ 1234.5, 0.5 ~
          with names of money     ~ UTF-8        ~ price;size;label/CHF 1'234.50;5 USD;a         ~ 1234.5, 5   ~
          Indian                  ~ UTF-8        ~ price,size,label/"12,34,567",0.5,a            ~ 1234567, 0.5 ~
          units                   ~ UTF-8        ~ price,size,label/$5.5,-12 %,a                 ~ 5.5, -12    ~
          some per cent           ~ UTF-8        ~ rate,size,label/0.5,1,a/50%,1,a/0.5,1,a/50%,1,a/0.5,1,a/0.6,1,a  ~ 0.5, 1 ~ percent sign, and it is ignored: rate
          limits                  ~ UTF-8        ~ crp;size;label/< 0,5 mg;1;a/2,5 mg;1;a        ~ 0.5, 1      ~ replaced by their limit: crp (1 row).
          other units             ~ UTF-8        ~ height;size;label/1,85 m;-3 °C;a              ~ 1.85, -3    ~
          proof for thousands     ~ UTF-8        ~ price;size;label/950;1;a/1.850;2;a            ~ 950, 1      ~
          proof for decimals      ~ UTF-8        ~ price;size;label/1.850;1;a/1850;2;a           ~ 1.85, 1     ~
          blanks                  ~ UTF-8        ~   price   size label/    1.5    0.5  a        ~ 1.5, 0.5    ~
          bars                    ~ UTF-8        ~ price|size|label/1.5|0.5|a                    ~ 1.5, 0.5    ~
          title above             ~ UTF-8        ~ My table/price,size,label/1.5,0.5,a           ~ 1.5, 0.5    ~ a.csv:2.
          names in a comment      ~ UTF-8        ~ # price,size,label/1.5,0.5,a                 ~ 1.5, 0.5    ~
          units below the names   ~ UTF-8        ~ price,size,label/EUR,cm,/1.5,0.5,a            ~ 1.5, 0.5    ~ units or further names:
          two lines of names      ~ UTF-8        ~ all,all,result/price,size,label/1.5,0.5,a     ~ 1.5, 0.5    ~ a.csv:2.
          joined files            ~ UTF-8        ~ price,size,label/1.5,0.5,a/price,size,label/2,2,a ~ 1.5, 0.5 ~ Skipped lines that repeat the header: 1 from
          years as names          ~ UTF-8        ~ 2019,2020,label/1.5,0.5,a                     ~ 1.5, 0.5    ~
          numbers as names        ~ UTF-8        ~ 0,1,label/1.5,0.5,a                           ~ 1.5, 0.5    ~
          the same name twice     ~ UTF-8        ~ size,size,label/1.5,0.5,a                     ~ 1.5, 0.5    ~ were renamed: size (2).
          commas at the end       ~ UTF-8        ~ price,size,label/1.5,0.5,a,,                  ~ 1.5, 0.5    ~
          accents                 ~ windows-1252 ~ price;größe;label/1,5;0,5;a                   ~ 1.5, 0.5    ~ are not UTF-8, so they are read as Windows-1252
          """,
      useHeadersInDisplayName = true)
  void readsAllNotations(String what, String encoding, String lines, String numbers, String told)
      throws IOException {
    Dataset data = read(lines, Charset.forName(encoding));
    float[] first = new float[data.sampleSize()];
    data.copySample(0, first, 0);
    assertThat(first)
        .containsExactly(
            Arrays.stream(numbers.split(", ")).map(Float::valueOf).toArray(Float[]::new));
    assertThat(data.className(0)).isEqualTo("a");
    assertAgreedSchemaReadsTheSame(directory);
    assertThat(data.notes().toString()).contains(told == null ? "" : told);
    assertThat(data.notes()).hasSize(told == null ? 0 : 1);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '~',
      quoteCharacter = '`',
      textBlock =
          """
          price;label/23.400;a        ~ :2: price is 23.400. Is that 23.4 or 23400? Write 'decimal: "."' or 'decimal: ","' in
          price,label/"2.5,b/1.5,a    ~ :2: a quotation mark is not closed
          <!DOCTYPE html><html/<p>    ~ is a web page, not a table;
          """)
  void refusesWhatItCannotKnow(String lines, String question) {
    assertThatThrownBy(() -> read(lines, StandardCharsets.UTF_8).spec())
        .isInstanceOf(DataFormatException.class)
        .hasMessageContaining(question);
  }

  private Dataset read(String lines, Charset encoding) throws IOException {
    int last = lines.lastIndexOf('/');
    String text = lines.substring(0, last) + lines.substring(last).repeat(30);
    Path file = directory.resolve("a.csv");
    Files.writeString(file, text.replace('/', '\n'), encoding);
    return Datasets.open(file, Split.TRAIN);
  }

  /** What is seen, and what becomes of it. Each column has 30 rows. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '~',
      textBlock =
          """
          1, 2, 3.5, 4            ~ number
          1, -, 3.5, -            ~ number
          1, unknown, 3, 4        ~ number
          "(5)", "(7)", 3         ~ number
          True, False             ~ number
          home, sea, home         ~ category
          x, , x                  ~ category
          01067, 10115            ~ category
          <50, >=50               ~ category
          agree, -, 1             ~ category
          7, 7                    ~ constant
          , ?                     ~ empty
          2024-01-31, 2024-02-01  ~ dates
          3 Jan 2024, 4 Feb 2024  ~ dates
          20240131, 20240201      ~ dates
          1700000000, 1700000060  ~ dates
          1700000000123, 1700000060456 ~ dates
          4917612345678, 4430123456789 ~ looks like an identifier
          """)
  void knowsTheKindOfAColumn(String cells, String kind) throws IOException {
    String[] values = cells.split(", ", -1);
    StringBuilder text = new StringBuilder("it,size,label\n");
    for (int i = 0; i < 30; i++) {
      text.append(
          "%s,%d.5,%s\n".formatted(values[i % values.length].strip(), i, "ab".charAt(i % 2)));
    }
    Files.writeString(directory.resolve("a.csv"), text);
    Proposal proposal = Datasets.open(directory.resolve("a.csv"), Split.TRAIN).proposal();
    String found =
        switch (proposal.spec().columns().getFirst()) {
          case Feature.Number number when number.name().equals("it") -> "number";
          case Feature.Category _ -> "category";
          case Feature.Number _ -> proposal.notes().toString();
        };
    assertThat(found).contains(kind);
  }

  /** A guess about a whole column may be wrong at one partner only. */
  @Test
  void comparesAPartnersTableWithTheRun() throws IOException {
    Files.writeString(
        directory.resolve("a.csv"), "income,work,label\n" + "1.6,sea,a\n1.7,home,b\n".repeat(20));
    DataSpec run =
        DataSpec.ofTable(
            Optional.empty(),
            List.of("a", "b"),
            List.of(
                new Feature.Number("income", 1610, 500, OptionalDouble.empty()),
                new Feature.Category("work", List.of("home", "office"))));
    assertThat(
            new Preprocessing(run)
                .apply(Datasets.open(directory.resolve("a.csv"), Split.TRAIN))
                .notes())
        .map(Diagnostic::toString)
        .containsExactly(
            "Warning: These means are far from the run's, so check for another unit or"
                + " decimal mark: income (1.65 here, 1610 in the run).",
            "Warning: Many values are categories that the run does not know: work (20 of 40; it knows home, office).");
  }

  /** Files, separated by semicolons; the lines after their first one repeat. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '~',
      quoteCharacter = '`',
      textBlock =
          """
          train.csv: size,kind,ill/1.5,a,no/2.5,b,yes/3.5,a,yes                            ~ Which column should the model predict? It can be any numeric column, or one of these, which may hold classes: ill (no, yes), size (1.5, 2.5, 3.5), kind (a, b). Choose with --label ill
          train.csv: ill,size/no,1.51/yes,2.73/no,9.81                                      ~ Which column should the model predict? It can be any numeric column
          train.csv: size,kind,ill/1.5,a,no/2.5,b,yes; test.csv: kind,size/a,1/b,2          ~ The label is 'ill', because test.csv lacks it.
          train.csv: size,class,ill/1.5,a,no/2.5,b,yes; test.csv: class,size/a,1/b,2        ~ The label is 'ill', because test.csv lacks it.
          one.csv: size/1.5/2.5; two.csv: size/3.5/4.5                                      ~ has only the column size;
          x_train.csv: size,age/1.5,1/2.5,2; y_train.csv: ill/yes/no                        ~ have no column in common; put all columns into one file.
          data.txt: size,label/1,a/2,b; README.txt: About/these data                        ~ predicted from just size
          one.txt: size,label/1,a/2,b; two.json: size,label/1,a/2,b                         ~ has several files that may be tables: one.txt, two.json; name one of them.
          """)
  void findsTheClassesOrAsks(String files, String told) throws IOException {
    for (String file : files.split("; ")) {
      String[] lines = file.split(": ")[1].split("/", 2);
      Files.writeString(
          directory.resolve(file.split(": ")[0]),
          lines[0] + "\n" + (lines[1].replace('/', '\n') + "\n").repeat(20));
    }
    assertThat(told(directory)).contains(told);
  }

  @Test
  void testDataMayLackTheNamesOfRows() throws IOException {
    StringBuilder train = new StringBuilder("id,size,kind\n");
    for (int i = 0; i < 40; i++) {
      train.append("p%d,%d.5,%s%n".formatted(i, i, i % 2 == 0 ? "b" : "c"));
    }
    Files.writeString(directory.resolve("train.csv"), train);
    Files.writeString(directory.resolve("test.csv"), "size,kind\n2.5,b\n1.5,c\n");
    assertThat(told(directory)).contains("The label is 'kind', because only this");
  }

  private static String told(Path data) {
    try {
      Datasets.Parts parts = Datasets.parts(data, Optional.empty());
      return parts.train().proposal().notes() + " " + parts.notes();
    } catch (DataFormatException e) {
      return e.getMessage();
    }
  }

  @Test
  void theOnlyColumnWithFewValuesHasTheClasses() {
    Path table = CASES.resolve("header-with-trailing-comma");
    assertThat(told(table))
        .contains(
            "Warning: The label is 'finding', because only this column has few values. To predict another one, add"
                + " --label COLUMN");
  }

  @Test
  void learnsNumbersUnlessThereAreRanges() throws IOException {
    StringBuilder houses = new StringBuilder("rooms,price\n");
    for (int i = 0; i < 200; i++) {
      houses.append(i % 7).append(',').append(100_000 + 2001 * i).append('\n');
    }
    Path file = Files.writeString(directory.resolve("houses.csv"), houses);
    assertThat(Datasets.parts(file, Optional.of("price")).train().spec().target()).isPresent();
    Files.writeString(directory.resolve("data.yaml"), "label: price\nranges: [230000, 370000]\n");
    assertThat(Datasets.parts(file, Optional.empty()).train().spec().classes())
        .containsExactly("230000 to 370000", "below 230000", "from 370000");
  }

  @Test
  void accentsFitARunInEitherForm() throws IOException {
    List<String> forms = List.of("caf\u00e9", "cafe\u0301");
    for (int i = 0; i < 2; i++) {
      String word = forms.get(i);
      Path file =
          Files.writeString(
              directory.resolve("a.csv"), "@ 1,label\n@,@\n".replace("@", forms.get(1 - i)));
      DataSpec run =
          DataSpec.ofTable(
              Optional.empty(),
              List.of("tea", word),
              List.of(new Feature.Category(word + " 1", List.of(word))));
      Dataset data = new Preprocessing(run).apply(Datasets.open(file, Split.TRAIN));
      float[] inputs = new float[2];
      data.copySample(0, inputs, 0);
      assertThat(inputs).containsExactly(1, 0);
      assertThat(data.label(0)).isEqualTo(1);
    }
  }
}
