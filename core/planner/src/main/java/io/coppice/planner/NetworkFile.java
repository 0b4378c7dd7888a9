package io.coppice.planner;

import static io.coppice.run.settings.Settings.FILE;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.common.user.UserError;
import io.coppice.data.DataSpec;
import io.coppice.engine.nn.ActivationFunction;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.onnx.Backbone;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.learning.onnx.VanishingSignal;
import io.coppice.pruning.Growth;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.MaskPolicy.Removal;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.TrainingRun;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/** Inspects the user's ONNX file while a run is still being planned. */
final class NetworkFile {

  private NetworkFile() {}

  private static Optional<Path> path(Overrides given) {
    return given.get(FILE).filter(file -> file.toString().matches("(?i).*\\.onnx"));
  }

  private static Architecture read(Path file) {
    return UserError.reading("--model", () -> OnnxNetwork.read(file).architecture());
  }

  /**
   * Returns the user's network as a backbone for transfer learning; empty unless it takes images. A
   * warm start has learned too little to be one.
   */
  static Optional<Backbone> backbone(Overrides given) {
    return graph(given).filter(network -> network.takesImages() && !network.isWarmStart());
  }

  /** Whether the user's file marks itself as a warm start. */
  static boolean isWarmStart(Overrides given) {
    return graph(given).filter(Backbone::isWarmStart).isPresent();
  }

  private static Optional<Backbone> graph(Overrides given) {
    try {
      return path(given).map(given::backbone);
    } catch (IllegalArgumentException e) {
      return Optional.empty(); // a later planning step reports the invalid file
    }
  }

  /**
   * Returns the layers of the user's network, so that callers can inspect its input. An image
   * network gets a placeholder classification head, because its file may have none.
   */
  static Optional<LayerStack> layers(Overrides given) {
    return backbone(given)
        .map(base -> UserError.reading("--model", () -> base.withHead(2).architecture()))
        .or(() -> path(given).map(NetworkFile::read))
        .map(Architecture::stack);
  }

  /** The preprocessing that is stored in a model exported by Coppice; empty for other files. */
  static Optional<DataSpec> preparation(Overrides given) {
    try {
      return path(given).flatMap(OnnxNetwork::preparation);
    } catch (IllegalArgumentException e) {
      return Optional.empty(); // a later planning step reports the invalid file
    }
  }

  /** Whether the user's network scales its input itself, as pipelines of scikit-learn do. */
  static boolean scalesInput(Overrides given) {
    return layers(given).filter(stack -> stack.scalesInput() || scalesPixels(stack)).isPresent();
  }

  /**
   * Whether the first layer scales pixels. It looks for an activation, because the ONNX importer
   * represents scaling by a single factor as a linear activation.
   */
  private static boolean scalesPixels(LayerStack stack) {
    return stack.input().height() > 1 && stack.layers().getFirst() instanceof LayerSpec.Activation;
  }

  /**
   * Whether the user's network expects pixels from 0 to 255. That is assumed if its first layers
   * divide the input by more than ten, as Keras' {@code Rescaling} does.
   */
  static boolean expectsBytes(Overrides given) {
    double factor = 1;
    for (LayerSpec layer : layers(given).map(LayerStack::layers).orElse(List.of())) {
      if (layer instanceof LayerSpec.Scaling scaling) {
        factor *= scaling.factors().getFirst();
      } else if (layer instanceof LayerSpec.Activation line
          && line.curve() == ActivationFunction.LINE) {
        factor *= line.a();
      } else if (!(layer instanceof LayerSpec.Transpose)) {
        break;
      }
    }
    return Math.abs(factor) < 0.1;
  }

  /** Warns if the initial weights of the user's network are too small for its depth. */
  static void checkInitialisation(RunDraft draft) {
    path(draft.given())
        .map(_ -> new DefinitionBuilder(draft).before(Settings.NETWORK).getModel())
        .flatMap(ImportedNetwork::layers)
        .flatMap(network -> VanishingSignal.in(network.stack(), draft.weights().orElseThrow()))
        .ifPresent(draft::tell);
  }

  /** Says whether the zeros in the user's initial weights count as pruned; empty without any. */
  static Optional<Diagnostic> aboutZeros(RunDraft draft, TrainingRun run) {
    Optional<Path> file = draft.given().get(FILE);
    if (file.isEmpty() || run.getModel() == null) {
      return Optional.empty();
    }
    if (isWarmStart(draft.given())) {
      return Optional.of(
          Diagnostic.warningOrInfo(
              draft.isPrivate(),
              "warm-start-exposes-data",
              "%s is a warm start, so the run starts from its mask. Every reader of the log gets this file. It can reveal the data of the site that made it, and no noise or privacy budget covers that.",
              file.get().getFileName()));
    }
    if (run.getPruning().getStartDensity() != null) {
      return Optional.empty();
    }
    double density = ImportedNetwork.density(run);
    if (density < 1 && (draft.cutsUnits() || MaskPolicy.removes(run, Removal.SOLVED_CHANNELS))) {
      return Optional.of(
          Diagnostic.info(
              "Your network is pruned to density %s, but the policy %s removes only whole neurons and channels, so its single pruned weights become active again. To keep them at zero, use --pruning none without a size limit.",
              Figures.decimals(density, 4), run.getPruning().getPolicy()));
    }
    if (density < 1) {
      return Optional.of(
          Diagnostic.info(
              "Your network counts as pruned, so the run starts at density %s. Its zeros stay zero, unless the pruning policy regrows them. If they are to learn, replace them by 1e-12.",
              Figures.decimals(density, 4)));
    }
    Weights initial = draft.weights().orElseThrow();
    List<String> withZeros = new ArrayList<>();
    long zeros = 0;
    for (ParameterTensor weight : ImportedNetwork.layout(run.getModel()).prunable()) {
      Mask.Span span = initial.mask().span(weight);
      long found =
          IntStream.range(span.from(), span.to())
              .filter(i -> initial.values()[i] == Growth.ACTIVE_ZERO)
              .count();
      zeros += found;
      if (found > 0) {
        withZeros.add(weight.name());
      }
    }
    return zeros == 0
        ? Optional.empty()
        : Optional.of(
            Diagnostic.info(
                "Your network has %s, in %s. They learn like all other weights, because most of its layers are not pruned.",
                Figures.count(zeros, "zero weight"), Figures.list(withZeros, 3)));
  }

  static void checkFits(Shape found, int classes, boolean isNumbered, Path file) {
    Architecture network = read(file);
    Shape taken = network.stack().input();
    if (!found.isLike(taken) || classes > network.classes()) {
      throw UserError.badInput(
          "--data has samples of %s in %d classes; %s takes %s and knows %d classes.",
          found, classes, file.getFileName(), taken, network.classes());
    }
    if (classes < network.classes() && !isNumbered) {
      throw UserError.badInput(
          "--data has %d classes; %s knows %d; name all of them, in its order: --set"
              + " data.classes=[a, b, ...].",
          classes, file.getFileName(), network.classes());
    }
  }
}
