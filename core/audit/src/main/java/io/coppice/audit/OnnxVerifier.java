package io.coppice.audit;

import io.coppice.common.CoppiceVersion;
import io.coppice.common.PlainText;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.learning.export.CompactModel;
import io.coppice.learning.export.ExportedFile;
import io.coppice.learning.export.ExportedFile.Difference;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.RoundedModel;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.onnx.Precision;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.PrivacyGuarantee;
import io.coppice.run.view.TrainedModels;
import java.io.IOException;
import java.lang.module.ModuleDescriptor.Version;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Checks that an ONNX file is a model of a run. It exports the model that {@link RunVerifier} has
 * recomputed, in each form that Coppice writes, and compares what the files compute and claim.
 */
final class OnnxVerifier extends ModelVerifier {

  private final ExportedFile file;
  private final String version = CoppiceVersion.read();

  /** The model of the round that the file names, before and after that round's pruning. */
  private final List<RunModel> models = new ArrayList<>();

  OnnxVerifier(ExportedFile file, TrainingPlan run) {
    super(run);
    this.file = file;
  }

  @Override
  void take(RunModel model) {
    if (file.claim(OnnxFile.ROUND).equals(String.valueOf(model.round()))) {
      models.addFirst(model);
    }
  }

  @Override
  public Verdict verify(Verification result, List<TrainingPlan> all) throws IOException {
    if (!run.hasLayers()) {
      return failed(Status.UNCHECKED, "Coppice exports no ONNX file for a run of this kind");
    }
    if (file.claim(OnnxFile.RUN).isEmpty()) {
      return failed(Status.DIFFERENT, "it lacks the metadata that Coppice writes");
    }
    if (!file.claim(OnnxFile.RUN).equals(run.id())) {
      return failed(
          Status.DIFFERENT, "it names run '%.80s', not '%s'", file.claim(OnnxFile.RUN), run.id());
    }
    if (file.isPersonal()) {
      return failed(
          Status.UNCHECKED,
          "it is marked as a partner's personal model, which depends on data outside the log; check the run's common model instead");
    }
    if (models.isEmpty() || models.getFirst().round() > result.lastRound()) {
      return failed(
          result.finished() ? Status.DIFFERENT : Status.UNCHECKED,
          "it names round '%.11s', but the verified rounds end with %d",
          file.claim(OnnxFile.ROUND),
          result.lastRound());
    }
    return compare(result, all);
  }

  private Verdict compare(Verification result, List<TrainingPlan> all) throws IOException {
    List<String> notProved = new ArrayList<>();
    notProved.add("the files beside the model, such as its card with scores and thresholds");
    String privacy = String.join(" ", PrivacyGuarantee.of(run, () -> all).ofModel());
    if (run.hasDifferentialPrivacy()
        && !all.stream().map(TrainingPlan::id).toList().containsAll(run.lineage(all))) {
      privacy = file.claim(OnnxFile.PRIVACY);
      notProved.add(
          "the privacy guarantee in the file's metadata, because it counts earlier runs that are not here. The file claims: '%.1000s'"
              .formatted(PlainText.line(privacy)));
    }
    if (!run.dataSpec().columns().isEmpty() && !file.preprocesses()) {
      notProved.add("the preprocessing, because this file leaves it to its caller (--bare)");
    }
    if (!file.otherMetadata().isEmpty()) {
      notProved.add(
          "the metadata that this version of Coppice does not use: %.200s"
              .formatted(PlainText.line(String.join(", ", file.otherMetadata()))));
    }
    Difference difference = smallestDifference(privacy);
    if (difference != Difference.NONE && isFromNewerVersion()) {
      return failed(
          Status.UNCHECKED,
          "it needs a newer Coppice, because it names '%.20s' as its exporter, and differs from the export of %s",
          PlainText.line(file.claim(OnnxFile.VERSION)),
          version);
    }
    String model = name(models.getFirst().round());
    return switch (difference) {
      case NONE -> match(models.getFirst(), result, notProved);
      case PREPROCESSING ->
          failed(Status.DIFFERENT, "its class names or preprocessing differ from %s", model);
      case GRAPH -> failed(Status.DIFFERENT, "its graph differs from %s", model);
      case WEIGHTS -> failed(Status.DIFFERENT, "its weights differ from %s", model);
      case CONSTANTS ->
          failed(
              Status.DIFFERENT,
              "its constants for unpacking, calibration or preprocessing differ from %s",
              model);
      case WORDING ->
          failed(
              Status.UNCHECKED,
              "it computes %s, but words its privacy guarantee differently; export that model again",
              model);
      case METADATA -> failed(Status.DIFFERENT, "its metadata differ from %s", model);
      case OTHER_BYTES ->
          failed(Status.DIFFERENT, "its ONNX fields or their encoding differ from %s", model);
    };
  }

  private boolean isFromNewerVersion() {
    try {
      return Version.parse(file.claim(OnnxFile.VERSION)).compareTo(Version.parse(version)) > 0;
    } catch (IllegalArgumentException _) {
      return false;
    }
  }

  private Difference smallestDifference(String privacy) throws IOException {
    // Files state the class shares only after a run of statistics, which a bundle does not show.
    DataSpec data = run.dataSpec();
    List<DataSpec> specs =
        Stream.of(data.with(data.classes(), List.of()), data).distinct().toList();
    Set<Difference> found = EnumSet.noneOf(Difference.class);
    for (RunModel model : models) {
      for (DataSpec spec : specs) {
        TrainedModel exact = TrainedModels.of(run, model, spec, privacy);
        if (matches(exact, found)) {
          return Difference.NONE;
        }
        for (Precision original : Precision.values()) {
          if (matchesCopy(RoundedModel.of(exact, original), found)) {
            return Difference.NONE;
          }
        }
      }
    }
    return Collections.max(found);
  }

  /** Tries the export in the file's precision, compact and in full size. Notes how each differs. */
  private boolean matches(TrainedModel model, Set<Difference> found) {
    Precision claimed =
        Stream.of(Precision.values())
            .filter(precision -> precision.name().equals(file.claim(OnnxFile.PRECISION)))
            .findAny()
            .orElse(Precision.FLOAT32);
    TrainedModel stored = RoundedModel.of(model, claimed);
    found.add(file.compareWith(CompactModel.of(stored)));
    found.add(file.compareWith(stored));
    return found.contains(Difference.NONE);
  }

  /** Tries the exports that 'model export --model' makes from this model's file. */
  private boolean matchesCopy(TrainedModel model, Set<Difference> found) throws IOException {
    Path original = Files.createTempFile("coppice", ".onnx");
    try {
      OnnxFile.write(CompactModel.of(model), version, original);
      return matches(OnnxFile.read(original), found);
    } catch (DataFormatException _) {
      return false; // the file of a diverged model cannot be read, so it has no copies
    } finally {
      Files.delete(original);
    }
  }
}
