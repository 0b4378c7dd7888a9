package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.data.table.AgreedSchema;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A failure of the machine is no fault of the data. */
class FullDiskTest {

  private final List<String> said = new ArrayList<>();
  private Clinic clinic;
  private LocalDataSource data;
  private Path schema;

  @BeforeEach
  void agree(@TempDir Path directory) throws IOException {
    clinic = new Clinic(directory, "");
    clinic.home.remember(PartnerFiles.CONSENT, true);
    data = new LocalDataSource(clinic.home, clinic.table, note -> said.add(note.toString()));
    schema = clinic.home.file(AgreedSchema.FILE);
  }

  /** Takes the name of the temporary file, which also stops root. */
  private Path blockWrites() throws IOException {
    return Files.createDirectories(Path.of(schema + ".part", "filler"));
  }

  private void look() {
    data.refresh();
    data.refresh();
  }

  @Test
  void anErasureCountsAtOnceAndIsStoredBeforeTheNextRun() throws Exception {
    Path filler = blockWrites();
    clinic.export(IntStream.range(0, 150), 0);
    look();
    assertThat(data.newest().size()).isEqualTo(150);
    assertThat(said).anyMatch(line -> line.contains("cannot be written"));

    Files.delete(filler);
    assertThat(data.refreshForRun()).as("other runs need not start over").isFalse();
    assertThat(schema).content().contains("\"rows\" : 150");
    assertThat(said).noneMatch(line -> line.contains("No new run"));
  }

  @Test
  void aHiddenColumnCountsAtOnceAndAfterARestart() throws IOException {
    blockWrites();
    List<String> rows = Files.readAllLines(clinic.table);
    rows.replaceAll(row -> row + (row.startsWith("P") ? "," + row.length() % 2 : ",dose"));
    Files.write(clinic.table, rows);
    clinic.options("ignore: [lab]");
    look();
    assertThat(data.newest().features()).containsExactly("patient", "dose");
    assertThat(clinic.data().newest().features()).containsExactly("patient", "dose");
  }

  @Test
  void aFailedReadingIsRetriedAndToldOnce() throws IOException {
    Path aside = Files.move(schema, schema.resolveSibling("aside"));
    Files.createDirectory(schema);
    clinic.export(IntStream.range(0, 150), 0);
    look();
    look();
    assertThat(said).filteredOn(line -> line.contains("cannot be read")).hasSize(1);

    Files.delete(schema);
    Files.move(aside, schema);
    look();
    assertThat(data.newest().size()).isEqualTo(150);
  }
}
