package io.coppice.audit.bundle;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.audit.RunVerifier;
import io.coppice.audit.Verification;
import io.coppice.common.user.UserError;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.Digests;
import io.coppice.schemas.Topic;
import io.coppice.testing.LaterVersion;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.apache.avro.Schema;
import org.apache.avro.file.DataFileReader;
import org.apache.avro.file.DataFileWriter;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.generic.GenericRecord;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Bundles as a later version would export them. */
class NewerBundleTest {

  private static final Path STORED =
      Repository.file("core/audit/src/test/resources/bundles/magnitude");

  @TempDir private Path bundle;

  /** Writes the stored run with the later schemas, and changes the last record of a topic. */
  private void export(Topic topic, Consumer<GenericRecord> change) throws IOException {
    BundleManifest old = BundleManifest.read(STORED);
    List<BundleFile> files = new ArrayList<>();
    for (BundleFile file : old.files()) {
      Path path = bundle.resolve(file.name());
      Schema later = LaterVersion.grown(EntrySchema.of(file.topic()));
      try (var in =
              new DataFileReader<GenericRecord>(
                  STORED.resolve(file.name()).toFile(), new GenericDatumReader<>(later));
          var out = new DataFileWriter<>(new GenericDatumWriter<>()).create(later, path.toFile())) {
        for (GenericRecord entry : in) {
          if (file.topic() == topic && !in.hasNext()) {
            change.accept((GenericRecord) entry.get("value"));
          }
          out.append(entry);
        }
      }
      files.add(
          new BundleFile(
              file.name(),
              file.topic(),
              file.partition(),
              file.records(),
              file.firstOffset(),
              file.lastOffset(),
              Files.size(path),
              Digests.sha256(Files.readAllBytes(path))));
    }
    BundleManifest.of("9.0", old.runId(), Instant.EPOCH, "", old.partitions(), old.head(), files)
        .write(bundle);
  }

  private Verification verify() throws Exception {
    try (BundleEvidence evidence = BundleEvidence.open(bundle)) {
      assertThat(evidence.checkFiles(_ -> {})).isEmpty();
      var run = evidence.find(Optional.empty()).map(TrainingPlans::require).orElseThrow();
      return new RunVerifier(evidence, run, RunVerifier.Options.all(), _ -> {}).verify();
    }
  }

  @Test
  void aRunThatUsesNothingNewKeepsItsSeal() throws Exception {
    export(Topic.RUNS, _ -> {});
    Verification result = verify();
    assertThat(result.violation()).isEmpty();
    assertThat(result.head()).isEqualTo(BundleManifest.read(STORED).head().digest());
  }

  @Test
  void anyOtherRunGetsNoVerdict() throws Exception {
    export(Topic.RUNS, LaterVersion::useSetting);
    assertNeedsNewer("training.mixup");
    export(Topic.RUNS, LaterVersion::useLoss);
    assertNeedsNewer("loss FOCAL");
    export(Topic.ROUNDS, LaterVersion::useEvent);
    assertNeedsNewer("event RunPaused");
  }

  private void assertNeedsNewer(String unknown) {
    assertThatThrownBy(this::verify)
        .isInstanceOf(UserError.class)
        .hasMessageStartingWith("Run magnitude needs a newer Coppice")
        .hasMessageEndingWith(" its " + unknown + ".");
  }

  @Test
  void anUnknownTopicIsNoDamage() throws Exception {
    export(Topic.RUNS, _ -> {});
    Path manifest = bundle.resolve(BundleManifest.FILE);
    Files.writeString(
        manifest, Files.readString(manifest).replace("\"masks\" :", "\"votes\" : 1, \"masks\" :"));
    assertThatThrownBy(() -> BundleEvidence.open(bundle))
        .hasMessageContainingAll("needs a newer Coppice", "topic votes");
  }
}
