package io.coppice.data.source;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.Dataset;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Good files with one changed byte, or without their end. */
@Tag("slow")
class DamagedFilesTest {

  private static final String WORDS_OF_LIBRARIES =
      "(?s).*(Exception|null|Unexpected|[Ii]nvalid|Unknown|Corrupt|Cannot invoke|FAILED|Index).*";

  @TempDir private Path directory;

  @ParameterizedTest
  @CsvSource({
    "parquet/pandas.parquet, false",
    "parquet/zstd.parquet, false",
    "csv/records.json, false",
    "csv/excel.xlsx, true",
    "csv/packed.csv.gz, true",
    "numpy/doubles.npz, true"
  })
  @Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void endInASentenceOfOurOwn(Path name, boolean hasChecksums) throws IOException {
    Path original = Path.of("src/test/resources/data").resolve(name);
    byte[] good = Files.readAllBytes(original);
    float[] values = values(original);
    Random random = new Random(1);
    int refused = 0;
    for (int i = 0; i < 40; i++) {
      byte[] bytes = Arrays.copyOf(good, i % 10 == 0 ? good.length * (i + 5) / 50 : good.length);
      bytes[random.nextInt(bytes.length)] ^= (byte) (1 + random.nextInt(255));
      Path file = Files.write(directory.resolve(i + "-" + name.getFileName()), bytes);
      try {
        float[] read = values(file);
        assertThat(!hasChecksums || Arrays.equals(read, values))
            .as("%s is as it was", file)
            .isTrue();
      } catch (DataFormatException e) {
        refused++;
        assertThat(e.getMessage()).startsWith(file.toString()).doesNotMatch(WORDS_OF_LIBRARIES);
      }
    }
    assertThat(refused).isGreaterThan(4);
  }

  private static float[] values(Path file) {
    Dataset data = Datasets.open(file, Split.TRAIN);
    float[] values = new float[data.size() * data.sampleSize()];
    for (int i = 0; i < data.size(); i++) {
      data.copySample(i, values, i * data.sampleSize());
    }
    return values;
  }
}
