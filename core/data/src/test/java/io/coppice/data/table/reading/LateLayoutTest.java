package io.coppice.data.table.reading;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.WorkStep;
import io.coppice.data.Notation;
import io.coppice.data.table.Table;
import io.coppice.data.table.TableOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Lines far below the first thousand decide how all lines are read. */
class LateLayoutTest {

  private static final int ROWS = 5000;

  @TempDir private Path directory;

  private Path write(String name, IntFunction<String> row) throws IOException {
    Stream<String> rows = IntStream.range(0, ROWS).mapToObj(row);
    return Files.write(
        directory.resolve(name), Stream.concat(Stream.of("kind;weight"), rows).toList());
  }

  private static Table read(Path... files) {
    return TableReader.read(List.of(files), TableOptions.DEFAULTS, false);
  }

  @Test
  void oneLateCellSettlesTheDecimalMarkOfOneFile() throws IOException {
    Path clear = write("clear.csv", _ -> "a;1.25");
    Path late = write("late.csv", i -> i == ROWS - 1 ? "b;0,5" : "b;1.250");

    Table table = read(clear, late, write("last.csv", _ -> "c;2.5"));

    assertThat(table.rows()).isEqualTo(3 * ROWS);
    assertThat(table.column("weight").cells(new int[] {0, ROWS, 2 * ROWS - 1, 2 * ROWS}))
        .containsExactly(1.25f, 1250, 0.5f, 2.5f);
    assertThat(table.formats().get("late.csv").notation()).isEqualTo(Notation.COMMA);
  }

  @Test
  void unitThatOnlyTheFirstRowsHaveIsNoUnit() throws IOException {
    Table table = read(write("a.csv", i -> i < 1500 ? "a;7 kg" : "a;8"));

    assertThat(table.column("weight").cells(new int[] {0, ROWS - 1})).containsExactly(Float.NaN, 8);
  }

  @Test
  void lateBrokenLinesAreSkippedAndToldOnce() throws IOException {
    Table table =
        read(write("a.csv", i -> i == 2000 ? "kind;weight" : i == 4000 ? "a;1;2" : "a;" + i));

    assertThat(table.rows()).isEqualTo(ROWS - 2);
    assertThat(table.column("weight").number(4000)).isEqualTo(4002);
    assertThat(table.line(4000)).isEqualTo("a.csv:4004");
    assertThat(table.notes().list())
        .extracting(Diagnostic::text)
        .satisfiesExactly(
            text -> assertThat(text).contains("Skipped 1 of 5,000 rows", "a.csv:4002"),
            text -> assertThat(text).contains("repeat the header: 1 from", "a.csv:2002"));
  }

  @Test
  void usualFileIsReadOnceAndShowsItsProgress() throws Exception {
    Path file = write("a.csv", i -> "a;" + i);
    List<String> steps = new ArrayList<>();
    List<Double> shown = new ArrayList<>();
    Runnable watched =
        () -> {
          WorkStep.watch(
              what ->
                  new WorkStep.Display() {
                    @Override
                    public void show(double fraction) {
                      shown.add(fraction);
                    }

                    @Override
                    public void close() {
                      steps.add(what);
                    }
                  });
          read(file);
        };

    Thread.ofPlatform().start(watched).join();

    assertThat(steps).containsExactly("reading a.csv");
    assertThat(shown).isSorted();
    assertThat(shown.getLast()).isBetween(0.99, 1.0);
  }
}
