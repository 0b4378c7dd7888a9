package io.coppice.data.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.BitSet;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ValidationSplitTest {

  @TempDir private Path directory;

  private Dataset table(String head, int rows, IntFunction<String> row) throws IOException {
    List<String> lines =
        Stream.concat(Stream.of(head), IntStream.range(0, rows).mapToObj(row)).toList();
    return Datasets.open(Files.write(directory.resolve("table.csv"), lines), Split.TRAIN);
  }

  private static String cells(int i) {
    return i * 37 % 10_007 + ".5," + (i % 3 == 0 ? "ill" : "well");
  }

  private static String day(int i) {
    return LocalDate.of(2020, 1, 1).plusDays(i) + ",";
  }

  @Test
  void allRowsOfAMachineStayTogether() throws IOException {
    Dataset table = table("machine,load,label", 3000, i -> "M" + i / 3 + "," + cells(i));
    BitSet heldOut = ValidationSplit.of(1, table).fittedTo(table, true).heldOut(table);
    assertThat(heldOut.stream())
        .hasSizeBetween(200, 400)
        .allMatch(i -> heldOut.get(i / 3 * 3, i / 3 * 3 + 3).cardinality() == 3);
  }

  @Test
  void aFurtherColumnMovesNoRow() throws IOException {
    Dataset first = table("load,label", 1000, ValidationSplitTest::cells);
    ValidationSplit rule = ValidationSplit.of(1, first).fittedTo(first, true);
    assertThat(rule.heldOut(table("speed,load,label", 1000, i -> i % 7 + "," + cells(i))))
        .isEqualTo(rule.heldOut(first));
  }

  @Test
  void theLatestRowsAreHeldOutAndATenthOfNewOnes() throws IOException {
    Dataset first = table("date,load,label", 1000, i -> day(i) + cells(i));
    ValidationSplit rule = ValidationSplit.of(1, first).fittedTo(first, true);
    assertThat(rule.heldOut(first).stream()).hasSize(110).allMatch(i -> i >= 890);
    Dataset grown = table("date,load,label", 1500, i -> day(i) + cells(i));
    BitSet later = rule.fittedTo(grown, true).heldOut(grown);
    assertThat(later.get(0, 1000)).isEqualTo(rule.heldOut(first));
    assertThat(later.get(1000, 1500).cardinality()).isBetween(20, 100);
  }

  @Test
  void fivePeopleOfARareClassAreHeldOut() throws IOException {
    Dataset table = table("load,label", 600, i -> i + ".5," + (i < 25 ? "ill" : "well"));
    assertThat(
            ValidationSplit.of(2, table)
                .fittedTo(table, true)
                .heldOut(table)
                .get(0, 25)
                .cardinality())
        .isGreaterThanOrEqualTo(5);
  }

  @Test
  void rowsThatCannotBeRecognisedDoNotValidate() throws IOException {
    ValidationSplit rule =
        ValidationSplit.of(1, table("speed,load,label", 1000, i -> i % 7 + "," + cells(i)));
    assertThat(rule.heldOut(table("load,label", 1000, ValidationSplitTest::cells)).stream())
        .isEmpty();
  }

  @Test
  void aClassThatCameLastIsStillTrained() throws IOException {
    Dataset table =
        table("date,load,label", 1000, i -> day(i) + (i < 900 ? cells(i) : i + ".25,new"));
    assertThat(
            ValidationSplit.of(1, table)
                .fittedTo(table, true)
                .heldOut(table)
                .get(900, 1000)
                .cardinality())
        .isLessThan(30);
  }
}
