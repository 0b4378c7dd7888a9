package io.coppice.learning.data;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Samples that belong together stay together, and their names stay out of definitions. */
class PeopleTest {

  @TempDir private Path directory;

  private Path write(String file, String header, int rows, IntFunction<String> row)
      throws IOException {
    return Files.write(
        directory.resolve(file),
        Stream.concat(Stream.of(header), IntStream.range(0, rows).mapToObj(row)).toList());
  }

  private static Dataset open(Path path) {
    return Datasets.open(path, Split.TRAIN);
  }

  @Test
  void aPersonIsTheSameInEveryFileAndForEveryRun() throws IOException {
    Dataset all =
        open(write("a.csv", "patient,x,label", 90, i -> "P" + i / 3 + "," + i + ".5," + i % 2));
    Dataset few =
        open(write("b.csv", "x,label,PatientID", 4, i -> i + ".7,1,p" + (9 - i / 2)))
            .fit(all.spec());
    assertThat(all.people()).isEqualTo(30);
    assertThat(few.people()).isEqualTo(2);
    assertThat(few.subset(new int[] {3}).person(0)).isEqualTo(all.person(24));
  }

  @Test
  void withoutNamesAPersonIsTheContent() throws IOException {
    Dataset all = open(write("a.csv", "id,site,x,label", 90, i -> i + ",north," + i / 2 + ".5,a"));
    Dataset few = open(write("b.csv", "label,x", 2, i -> "a," + (7 - i) + ".50"));
    assertThat(all.people()).isEqualTo(45);
    assertThat(few.person(0)).isEqualTo(all.person(14));
    byte[] pixels = {1, 2, 2, 1, 1, 2};
    assertThat(Dataset.ofBytes(new Dataset.Shape(1, 1, 2, 1), pixels, new int[3]).people())
        .isEqualTo(2);
  }
}
