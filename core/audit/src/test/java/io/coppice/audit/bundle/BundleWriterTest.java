package io.coppice.audit.bundle;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.audit.records.SmallRun;
import io.coppice.protocol.log.LogRecord;
import io.coppice.protocol.log.RecordCursor;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.LogFormat;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.Topic;
import io.coppice.testing.Definitions;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BundleWriterTest {

  @TempDir private Path directory;

  private final MemoryEvidence log = new MemoryEvidence();
  private SmallRun run;
  private Path bundle;

  @BeforeEach
  void writeLog() {
    bundle = directory.resolve("bundle");
    run = SmallRun.define(log, Definitions.run("run").build());
    run.mask(0, 0, run.full());
    run.round(0, 0, run.full(), new float[run.full().activeParameters()], "a", "b");
  }

  private BundleManifest write(TrainingPlan definition) throws IOException {
    return new BundleWriter(log, "somewhere", "1.0").write(definition, bundle, f -> {});
  }

  @Test
  void headIsTheLastClosedRoundOrTheSeal() throws IOException {
    LedgerHead going = write(run.run()).ledger().orElseThrow();
    assertThat(going.finished()).isFalse();
    assertThat(going.round()).isZero();
    assertThat(going.digest()).hasSize(64);

    RunFinished seal = run.finish(1);
    bundle = directory.resolve("finished");
    assertThat(write(run.run()).ledger())
        .contains(new LedgerHead(0, HexFormat.of().formatHex(seal.getDigest().array()), true));
  }

  @ParameterizedTest
  @CsvSource({"false", "true"})
  void onlyItsOwnerCanReadABundle(boolean exists) throws IOException {
    if (exists) {
      Files.setPosixFilePermissions(
          Files.createDirectory(bundle), PosixFilePermissions.fromString("rwxrwxrwx"));
    }
    write(run.run());
    assertThat(Files.getPosixFilePermissions(bundle))
        .isEqualTo(PosixFilePermissions.fromString("rwx------"));
  }

  @Test
  void newRunHasNoHead() throws IOException {
    SmallRun fresh = SmallRun.define(log, Definitions.run("fresh").build());
    assertThat(write(fresh.run()).ledger()).isEmpty();
    assertThat(BundleManifest.read(bundle).isIntact()).isTrue();
  }

  @Test
  void omitsRoundsThatCloseDuringTheExport() throws IOException {
    float[] values = new float[run.full().activeParameters()];
    List<Integer> closed = new ArrayList<>();
    new BundleWriter(log, "somewhere", "1.0")
        .write(
            run.run(),
            bundle,
            done -> {
              if (closed.isEmpty()) {
                closed.add(1);
                run.round(1, 0, run.full(), values, "a", "b");
              }
            });
    assertThat(roundsOfAggregates()).containsExactly(0);
  }

  @Test
  void keepsAggregatesAfterACutLedger() throws IOException {
    run.aggregate(1, 0, new float[run.full().activeParameters()]);
    write(run.run());
    assertThat(roundsOfAggregates()).containsExactly(0, 1);
  }

  private SortedSet<Integer> roundsOfAggregates() {
    SortedSet<Integer> rounds = new TreeSet<>();
    try (BundleEvidence evidence = BundleEvidence.open(bundle)) {
      for (int p = 0; p < MemoryEvidence.PARTITIONS; p++) {
        try (RecordCursor cursor = evidence.read(run.run(), Topic.AGGREGATES, p)) {
          for (var next = cursor.next(); next.isPresent(); next = cursor.next()) {
            rounds.add(((AggregateShard) next.get().value()).getRound());
          }
        }
      }
    }
    return rounds;
  }

  @Test
  void refusesDirectoriesThatAreNotEmpty() throws IOException {
    Files.createDirectory(bundle);
    write(run.run());
    assertThatThrownBy(() -> write(run.run()))
        .isInstanceOf(BundleFormatException.class)
        .hasMessage(bundle + " is not empty; a bundle needs a new or empty directory.");
    bundle = Files.createFile(directory.resolve("file"));
    assertThatThrownBy(() -> write(run.run()))
        .isInstanceOf(BundleFormatException.class)
        .hasMessageContaining("is a file");
  }

  @Test
  void leavesNothingAfterAFailure() throws IOException {
    log.add(Topic.REJECTS, 2, "run/delta/0", null);
    LogRecord tooLarge =
        new LogRecord(
            Topic.REJECTS, 2, 99, 0, "run/x", null, null, ContainerReader.MAX_BLOCK_BYTES, null);
    log.put(tooLarge);
    assertThatThrownBy(() -> write(run.run()))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("rejects-2@99 has 67108864 bytes");
    assertThat(directory).isEmptyDirectory();
  }

  @Test
  void replacesTheRestOfAKilledExport() throws IOException {
    Files.createDirectory(bundle);
    Files.writeString(bundle.resolve("updates-7.avro"), "half");
    assertThatThrownBy(() -> BundleEvidence.open(bundle)).isInstanceOf(BundleFormatException.class);
    write(run.run());
    assertThat(BundleEvidence.open(bundle).checkFiles(f -> {})).isEmpty();
  }

  @Test
  void leavesOtherAvroFilesAlone() throws IOException {
    Path data = Files.writeString(Files.createDirectory(bundle).resolve("part-0.avro"), "rows");
    assertThatThrownBy(() -> write(run.run())).hasMessageContaining("is not empty");
    assertThat(data).hasContent("rows");
  }

  @Test
  void namesFilesThatDifferFromTheManifest() throws IOException {
    write(run.run());
    Path masks = bundle.resolve("masks-0.avro");
    byte[] bytes = Files.readAllBytes(masks);
    bytes[bytes.length / 2] ^= 1;
    Files.write(masks, bytes);
    Files.delete(bundle.resolve("runs-0.avro"));
    Files.writeString(bundle.resolve("aggregates-1.avro"), "short");
    Files.createFile(bundle.resolve("notes.txt"));
    Path manifest = bundle.resolve("manifest.json");
    Files.writeString(manifest, Files.readString(manifest).replace("somewhere", "elsewhere"));

    assertThat(BundleEvidence.open(bundle).checkFiles(f -> {}))
        .extracting(FileFault::file)
        .containsExactlyInAnyOrder(
            "manifest.json", "runs-0.avro", "aggregates-1.avro", "masks-0.avro", "notes.txt");
  }

  /** Each manifest has the right digest, as its forger can compute that. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          /ledger   | round       | 7        | ledger ends with round 7, unfinished
          /ledger   | finished    | true     | ledger ends with round 0, finished
          /ledger   | digest      | "00ff"   | digest 00ff, but it ends with round 0
          ''        | ledger      | null     | ledger ends with no closed round, but
          /files/1  | records     | 99       | the file ends after
          /files/1  | firstOffset | 999      | names other offsets than
          /files/1  | lastOffset  | 999      | names other offsets than
          /files/1  | lastOffset  | -1       | names other offsets than
          """)
  void namesWhatTheRecordsContradict(String place, String field, String value, String complaint)
      throws IOException {
    write(run.run());
    ObjectMapper mapper = new ObjectMapper();
    File manifest = bundle.resolve("manifest.json").toFile();
    ObjectNode json = (ObjectNode) mapper.readTree(manifest);
    ((ObjectNode) json.at(place)).set(field, mapper.readTree(value));
    mapper.writeValue(manifest, json);
    byte[] content = BundleManifest.read(bundle).content().getBytes(StandardCharsets.UTF_8);
    mapper.writeValue(
        manifest,
        json.put("digest", HexFormat.of().formatHex(ContentDigest.newSha256().digest(content))));

    assertThat(BundleEvidence.open(bundle).checkFiles(f -> {}))
        .singleElement()
        .asString()
        .startsWith("manifest.json")
        .contains(complaint);
  }

  @Test
  void digestCoversTheDocumentedText() throws IOException {
    BundleManifest manifest = write(run.run());
    assertThat(manifest.content().lines())
        .startsWith("coppice-evidence-bundle " + LogFormat.CURRENT, "coppice 1.0", "run run")
        .contains("log somewhere", "topic updates 3", "topic rounds 1")
        .anyMatch(line -> line.matches("ledger 0 unfinished [0-9a-f]{64}"))
        .anyMatch(line -> line.matches("file masks-0.avro 1 7 7 \\d+ [0-9a-f]{64}"));
    assertThat(manifest.isIntact()).isTrue();
    assertThat(manifest.bytes())
        .isEqualTo(
            manifest.files().stream()
                .mapToLong(f -> bundle.resolve(f.name()).toFile().length())
                .sum());
  }

  @ParameterizedTest
  @CsvSource({"-1, has format 21", "1, needs a newer Coppice"})
  void refusesAnotherFormatWithoutCallingItChanged(int step, String format) throws IOException {
    write(run.run());
    Path manifest = bundle.resolve("manifest.json");
    String version = "\"version\" : ";
    Files.writeString(
        manifest,
        Files.readString(manifest)
            .replace(version + LogFormat.CURRENT, version + (LogFormat.CURRENT + step)));
    assertThatThrownBy(() -> BundleEvidence.open(bundle))
        .isInstanceOf(BundleFormatException.class)
        .hasMessageStartingWith("The bundle " + bundle + " " + format);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          "version" :       | "versions" :       | this program reads coppice-evidence-bundle, version
          coppice-evidence  | chopped-evidence   | has format "chopped-evidence-bundle", version
          "run" : "run"     | "run" : "Run!"     | 'Run!' is not a run id
          masks-0.avro      | ../secret          | ../secret should be masks-0.avro
          "masks" : 1       | "masques" : 1      | 'topics' is missing, unknown or of the wrong type
          "masks" : 1,      |                    | topic masks has no partitions
          "aggregates" : 3  | "aggregates" : 1   | the log has no partition for aggregates-1.avro
          "records" : 1     | "records" : -1     | has -1 records
          "files" :         | "x" : 1, "files" :         | 'x' is missing, unknown or of the wrong type
          "somewhere"       | "else\\nelsewhere" | elsewhere' is not one line of text
          {                 | [                  | is not a manifest:
          """)
  void rejectsInvalidManifests(String there, String instead, String complaint) throws IOException {
    write(run.run());
    Path manifest = bundle.resolve("manifest.json");
    String text = Files.readString(manifest);
    Files.writeString(
        manifest,
        text.replaceFirst(
            java.util.regex.Pattern.quote(there),
            instead == null ? "" : java.util.regex.Matcher.quoteReplacement(instead)));
    assertThatThrownBy(() -> BundleEvidence.open(bundle))
        .isInstanceOf(BundleFormatException.class)
        .hasMessageContaining(complaint);
  }
}
