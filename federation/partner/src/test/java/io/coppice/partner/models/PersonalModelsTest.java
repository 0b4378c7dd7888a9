package io.coppice.partner.models;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.WholeFile;
import io.coppice.common.model.Weights;
import io.coppice.consent.LocalDataSource;
import io.coppice.consent.Notifier;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.TrainedModel;
import io.coppice.partner.card.ModelCard;
import io.coppice.schemas.Digests;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CancellationException;
import java.util.stream.Stream;
import org.assertj.core.api.Assertions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Patients are ill if a + b is high. The common model sees only a, so a blend is better. */
@Tag("slow")
class PersonalModelsTest {

  @TempDir private Path directory;
  @TempDir private Path shared;

  private final List<String> warnings = new ArrayList<>();
  private final Notifier say = note -> warnings.add(note.code());
  private Instant now = Instant.EPOCH;
  private Runnable duringTraining = () -> {};
  private PartnerHome home;
  private ModelStore store;
  private Path file;
  private LocalDataSource data;
  private PersonalModels personal;

  /** How an export is written. */
  private enum Export {
    SOUND,
    SWAPPED_LABELS,
    RESET_LABELS,
    OTHER_UNIT,
    BROKEN
  }

  @BeforeEach
  void finishTheFirstRun() throws IOException {
    home = new PartnerHome("a", directory.resolve("home"));
    store = new ModelStore(home);
    store.shareIn(Optional.of(shared), true);
    home.remember(PartnerFiles.CONSENT, true);
    file = directory.resolve("rows.csv");
    restart();
    export(0, 200, Export.SOUND);
    offer("s1");
    renew();
    assertThat(store.current()).isEqualTo("s1.adapted");
  }

  private void restart() {
    data = LocalDataSource.unread(home, file, say);
    data.readNow();
    Runnable step =
        () -> {
          now = now.plusMillis(100);
          duringTraining.run();
        };
    personal = new PersonalModels(home, data, step, () -> now, say);
  }

  private void renew() {
    now = now.plus(Duration.ofHours(2));
    personal.renew();
  }

  /** Exports these patients. Of the erased ones before them, every second is only marked. */
  private void export(int from, int to, Export how) throws IOException {
    List<String> lines =
        new ArrayList<>(List.of(how == Export.BROKEN ? "oops" : "a,b,_deleted,label"));
    for (int patient = 0; patient < to; patient++) {
      var random = new SplittableRandom(patient);
      float a = (float) random.nextGaussian();
      float b = (float) random.nextGaussian();
      boolean isIll = (a + b > 0) != (how == Export.SWAPPED_LABELS);
      isIll &= how != Export.RESET_LABELS || patient % 5 == 0;
      if (patient >= from || patient % 2 == 0) {
        lines.add(
            "%s,%s,%s,%s"
                .formatted(
                    a,
                    how == Export.OTHER_UNIT ? 1000 * b : b,
                    patient < from,
                    isIll ? "ill" : "well"));
      }
    }
    WholeFile.write(file, part -> Files.write(part, lines));
    data.readNow();
  }

  private static TrainedModel common(String run) {
    return common(run, 1);
  }

  private static TrainedModel common(String run, float weight) {
    Architecture network = new Architecture("logistic", 2, 1, 1, 2);
    List<Feature> columns =
        Stream.of("a", "b")
            .<Feature>map(name -> new Feature.Number(name, 0.1, 1.1, OptionalDouble.empty()))
            .toList();
    return new TrainedModel(
        run,
        0,
        0,
        network,
        Loss.SOFTMAX_CROSS_ENTROPY,
        DataSpec.ofTable(Optional.of("label"), List.of("ill", "well"), columns),
        Weights.full(network.layout(), new float[] {weight, 0, -weight, 0, 0, 0}),
        "",
        List.of());
  }

  private void offer(String run) throws IOException {
    new ModelChoice(store, "s", data.newest(), data.newest(), false, say)
        .offer(ModelCard.of(common(run)));
  }

  private String answering() throws IOException {
    return Digests.sha256(Files.readAllBytes(store.currentFile()));
  }

  /** The digests of all blends on the disk, wherever they are. */
  private Set<String> blends() throws IOException {
    Set<String> found = new HashSet<>();
    try (Stream<Path> own = Files.walk(directory);
        Stream<Path> others = Files.walk(shared)) {
      for (Path one : Stream.concat(own, others).toList()) {
        if (one.toString().endsWith(".onnx") && OnnxFile.read(one).blend().isPresent()) {
          found.add(Digests.sha256(Files.readAllBytes(one)));
        }
      }
    }
    return found;
  }

  @Test
  void theOldBlendAnswersUntilTheNewOneReplacesItEverywhere() throws IOException {
    offer("s2");
    duringTraining = () -> assertThat(store.current()).isEqualTo("s1.adapted");
    renew();

    assertThat(store.current()).isEqualTo("s2.adapted");
    assertThat(blends()).containsExactly(answering());
    assertThat(store.before("s2.adapted")).containsExactly("s1");
  }

  @Test
  void aBlendThatHasGivenWayIsMadeAgainWithoutAPause() throws IOException {
    String first = answering();
    export(1, 200, Export.SOUND);
    duringTraining =
        () -> {
          throw new CancellationException();
        };
    Assertions.assertThatThrownBy(this::renew).isInstanceOf(CancellationException.class);

    duringTraining = () -> {};
    personal.renew();
    assertThat(answering()).isNotEqualTo(first);
  }

  @Test
  void aGrowingFileWaitsForAPauseAndARestartComputesNothing() throws IOException {
    export(0, 201, Export.SOUND);
    personal.renew();
    String first = answering();
    export(0, 202, Export.SOUND);
    now = now.plusSeconds(60);
    personal.renew();
    assertThat(answering()).isEqualTo(first);

    renew();
    assertThat(answering()).isNotEqualTo(first);

    restart();
    duringTraining = () -> Assertions.fail("It trains again.");
    renew();
  }

  @ParameterizedTest
  @EnumSource(names = {"SWAPPED_LABELS", "RESET_LABELS", "OTHER_UNIT"})
  void aBadExportSpoilsNothingUnlessItErasesRows(Export bad) throws IOException {
    String sound = answering();
    export(0, 220, bad);
    restart();
    renew();
    assertThat(answering()).isEqualTo(sound);
    assertThat(warnings).containsOnlyOnce("not-personalised");

    export(1, 200, bad);
    renew();
    assertThat(store.current()).isEqualTo("s1");
    assertThat(warnings).contains("personal-model-deleted");
    assertThat(blends()).isEmpty();
  }

  @Test
  void neitherUnchangedTestDataNorANewSplitLookLikeAnErasure() throws IOException {
    DataSpec model = common("s1").data();
    Dataset first = data.newest();
    export(200, 600, Export.SOUND);
    Dataset second = data.newest();
    export(0, 200, Export.OTHER_UNIT);
    RowHashes used = RowHashes.of(first, Optional.of(second), model);

    assertThat(used.areErasedIn(RowHashes.of(data.newest(), Optional.of(second), model), true))
        .isFalse();
    assertThat(used.areErasedIn(RowHashes.of(second, Optional.of(first), model), false)).isFalse();
  }

  @Test
  void aNewCommonModelWaitsUntilASuspectExportIsCorrected() throws IOException {
    String sound = answering();
    export(0, 200, Export.RESET_LABELS);
    offer("s2");
    renew();

    assertThat(answering()).isEqualTo(sound);
    assertThat(ModelCard.read(store.file("s2")).json().has("own")).isFalse();
    assertThat(data.newest().size()).as("rows for runs").isEqualTo(200);

    export(0, 200, Export.SOUND);
    restart();
    renew();
    assertThat(store.current()).isEqualTo("s2.adapted");
    assertThat(ModelCard.read(store.file("s2")).json().has("own")).isTrue();
  }

  @Test
  void aWaitingModelIsOfferedWhenTheOwnerAcceptsTheExport() throws IOException {
    export(0, 200, Export.OTHER_UNIT);
    offer("s2");
    renew();
    assertThat(store.baseOf("s")).contains("s1");

    store.use("s1");
    renew();

    assertThat(store.baseOf("s")).contains("s2");
  }

  @Test
  void aWaitingModelThatHasLearntTheDamageIsRejected() throws IOException {
    export(0, 200, Export.SWAPPED_LABELS);
    ModelCard swapped = ModelCard.of(common("s2", -1));
    swapped.json().putObject("public");
    new ModelChoice(store, "s", data.newest(), data.newest(), false, say).offer(swapped);
    export(0, 200, Export.SOUND);
    renew();

    assertThat(store.current()).isEqualTo("s1.adapted");
    assertThat(store.waitingIn("s")).isEmpty();
  }

  @ParameterizedTest
  @EnumSource(names = {"RESET_LABELS", "OTHER_UNIT"})
  void theOwnerCanAcceptRowsThatLookWrong(Export changed) throws IOException {
    export(0, 200, changed);
    renew();
    String before = answering();

    store.use("s1");
    renew();

    assertThat(blends()).containsExactly(answering()).doesNotContain(before);
  }

  @Test
  void aBlendOfDamagedRowsGoesWhenTheyAreCorrected() throws IOException {
    export(0, 600, Export.RESET_LABELS);
    renew();
    store.use("s1");
    renew();
    assertThat(store.current()).isEqualTo("s1.adapted");

    export(0, 600, Export.SOUND);
    renew();
    assertThat(blends()).isEmpty();
  }

  @Test
  void aModelThatTheOwnerChoosesDuringTrainingStaysTheBase() throws IOException {
    offer("s2");
    duringTraining =
        () -> {
          Assertions.assertThatCode(() -> store.use("s1")).doesNotThrowAnyException();
          duringTraining = () -> {};
        };
    renew();
    assertThat(store.current()).isEqualTo("s1");

    export(0, 230, Export.SOUND);
    renew();
    assertThat(store.current()).isEqualTo("s1.adapted");
  }

  @Test
  void deletingPersonalModelsLeavesTheCommonOneEvenIfItsDirectoryIsGone() throws IOException {
    WholeFile.deleteAll(store.file("s1").getParent());
    assertThat(store.personalFiles())
        .containsExactly(store.file("s1.adapted"), shared.resolve("model.onnx"));

    Path notes = Files.writeString(home.file("personal/notes.txt"), "the owner's");
    store.deletePersonal();

    assertThat(notes).exists();
    assertThat(store.current()).isEqualTo("s1");
    assertThat(blends()).isEmpty();
  }

  @Test
  void onlyADirectoryWithConsentHasTheBlend(@TempDir Path other) throws IOException {
    assertThat(shared.resolve("model.onnx")).hasSameBinaryContentAs(store.currentFile());

    store.shareIn(Optional.of(other), false);

    for (Path copy : List.of(shared.resolve("model.onnx"), other.resolve("model.onnx"))) {
      assertThat(copy).hasSameBinaryContentAs(store.file("s1"));
      assertThat(ModelCard.read(copy).json().has("own")).isFalse();
    }
  }

  /** The test notes itself which patients each blend has seen. Patients are erased in order. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void afterAnyHistoryNoErasedRowIsInTheDataOrInABlend(int seed) throws IOException {
    var random = new SplittableRandom(seed);
    Map<String, Integer> firstPatient = new HashMap<>(Map.of(answering(), 0));
    int from = 0;
    int to = 200;
    int knownFrom = 0;
    for (int step = 0; step < 20; step++) {
      switch (random.nextInt(6)) {
        case 0 -> restart();
        case 1 -> {
          if (data.usable().isPresent()) {
            offer("s1-" + step);
          }
        }
        default -> {
          from = Math.min(to, from + List.of(0, 0, 1, 30, 999).get(random.nextInt(5)));
          to += List.of(0, 40, 160).get(random.nextInt(3));
          Export how =
              List.of(Export.SOUND, Export.SOUND, Export.SWAPPED_LABELS, Export.BROKEN)
                  .get(random.nextInt(4));
          export(from, to, how);
          knownFrom = how == Export.BROKEN ? knownFrom : from;
          assertThat(data.usable().map(Dataset::size).orElse(0))
              .isEqualTo(how == Export.BROKEN ? 0 : to - from);
        }
      }
      renew();
      for (String blend : blends()) {
        firstPatient.putIfAbsent(blend, from);
        assertThat(firstPatient.get(blend)).as("step " + step).isGreaterThanOrEqualTo(knownFrom);
      }
    }
    assertThat(firstPatient).hasSizeGreaterThan(1);
  }
}
