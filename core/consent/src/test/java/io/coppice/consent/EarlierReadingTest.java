package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import io.coppice.data.Dataset;
import io.coppice.data.partition.ValidationSplit;
import io.coppice.data.table.Reading;
import io.coppice.data.table.TableSamples;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.IntToLongFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * The schemas in {@code earlier-reading} and the hashes below come from the first reading's code.
 */
class EarlierReadingTest {

  private static final Path TABLES = Repository.file("core/data/src/test/resources/data/readings");

  @TempDir private Path directory;
  private PartnerHome home;

  @BeforeEach
  void agree() {
    home = new PartnerHome("partner-a", directory);
    home.remember(PartnerFiles.CONSENT, true);
  }

  private void storeEarlierFiles(String table) throws IOException {
    Files.copy(
        Path.of("src/test/resources/earlier-reading", table + ".json"),
        home.file(PartnerFiles.SCHEMA));
    home.write(PartnerFiles.SAMPLES, "columns label\n");
  }

  private Dataset read(String table) {
    return new SchemaStore(home).read(TABLES.resolve(table));
  }

  /** Hashes all that budgets, histories and the held-out split see of a table. */
  private static int recognised(Dataset data) {
    TableSamples samples = TableSamples.of(data).orElseThrow();
    IntToLongFunction cells = samples.hashes(data.features(), false);
    return List.of(
            IntStream.range(0, data.size()).mapToLong(data::person).boxed().toList(),
            IntStream.range(0, data.size()).mapToLong(cells).boxed().toList(),
            samples.featureTitles(),
            data.grouping().timeline().map(line -> line.times().applyAsDouble(1)),
            ValidationSplit.of(7, data).heldOut(data))
        .hashCode();
  }

  @ParameterizedTest
  @CsvSource({
    "excel, -1529664243, true",
    "binary, -1967249553, true",
    "serial, 283091174, true",
    "shuffled, -1760879169, true",
    "declared, 797822926, true",
    "sorted, 1862394038, false",
    "types, 891304655, false"
  })
  void anUpgradedPartnerRecognisesItsRows(String table, int hash, boolean isCorrected)
      throws IOException {
    storeEarlierFiles(table);
    assertThat(recognised(read(table))).as("at the upgrade").isEqualTo(hash);
    assertThat(recognised(read(table))).as("after a restart").isEqualTo(hash);
    assertThat(read(table).notes().stream().map(Diagnostic::code).anyMatch(Reading.KEPT::equals))
        .isEqualTo(isCorrected);

    home.remember(PartnerFiles.CONSENT, false);
    assertThat(recognised(read(table))).as("without consent").isEqualTo(hash);
    Files.delete(home.file(PartnerFiles.SCHEMA));
    assertThat(recognised(read(table))).as("without the schema").isEqualTo(hash);

    home = new PartnerHome("partner-b", directory.resolve("new"));
    assertThat(recognised(read(table)) != hash).as("a new partner differs").isEqualTo(isCorrected);
  }

  @Test
  void aNewPartnerKeepsTheSecondReadingOnceItHasAHistory() {
    int first = recognised(read("binary"));
    home.write(PartnerFiles.SAMPLES, "columns label\n");
    assertThat(recognised(read("binary"))).isEqualTo(first);
    assertThat(read("binary").people()).isEqualTo(32);
  }

  @Test
  void anUnaffectedPartnerGetsTheCorrectionsForLaterExports() throws IOException {
    storeEarlierFiles("sorted");
    Dataset sorted = read("sorted");
    Dataset shuffled = read("shuffled");
    assertThat(windows(shuffled)).containsExactlyInAnyOrder(windows(sorted));
  }

  private static long[] windows(Dataset data) {
    return IntStream.range(0, data.size())
        .mapToLong(i -> data.content(i, List.of("x", "label")))
        .toArray();
  }
}
