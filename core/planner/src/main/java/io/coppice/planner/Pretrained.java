package io.coppice.planner;

import static io.coppice.run.settings.DataSettings.CLASS_NAMES;
import static io.coppice.run.settings.DataSettings.PICTURE_SIZE;
import static io.coppice.run.settings.Settings.ALGORITHM;
import static io.coppice.run.settings.Settings.CLASSES;
import static io.coppice.run.settings.Settings.FILE;
import static io.coppice.run.settings.Settings.INPUT;
import static io.coppice.run.settings.Settings.NETWORK;
import static io.coppice.run.settings.Settings.POLICY;

import io.coppice.common.Diagnostic;
import io.coppice.common.model.Weights;
import io.coppice.common.user.UserError;
import io.coppice.data.DataSpec;
import io.coppice.data.ImageFit;
import io.coppice.data.PixelScaling;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.onnx.Backbone;
import io.coppice.learning.onnx.MobileNet;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.learning.solve.CuttableChannels;
import io.coppice.learning.solve.CuttableChannels.Scope;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.relay.CachedFile;
import io.coppice.run.algorithm.solve.Solve;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.MaskPolicy.Removal;
import io.coppice.run.policy.Shrink;
import io.coppice.run.settings.ModelFile;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Plans transfer learning for images: a new classification head on MobileNet, or on the user's
 * network.
 */
final class Pretrained {

  /**
   * A network that has got a new head.
   *
   * @param isPretrained false if its weights are still random, so that all must be trained
   * @param shortening what it has lost to fit a size limit, as a sentence
   */
  record NewHead(OnnxNetwork network, boolean isPretrained, Optional<String> shortening) {}

  private Pretrained() {}

  /**
   * Reads the user's network, or gives a pretrained one a new head, which is fitted in closed form.
   */
  static void choose(RunDraft draft) {
    if (isIn(draft) || isSolved(draft)) {
      draft.choose(ALGORITHM, Solve.NAME, "the network is pretrained");
    }
    checkPolicy(draft);
    // Keep the model in the draft, so that later planning steps need not read a large file again.
    draft.startFrom(
        hasNewHead(draft)
            ? UserError.reading("--model", () -> ModelFile.toLog(network(draft)))
            : new DefinitionBuilder(draft).before(NETWORK).getModel());
    note(draft).map(Diagnostic::info).ifPresent(draft::tell);
    if (hasNewHead(draft) && !isIn(draft)) {
      draft.tell(
          Diagnostic.warning(
              "untrained-network",
              "The weights of %s look random, so the run trains all layers from scratch. If they are trained, add --set algorithm=solve.",
              draft.get(FILE).orElseThrow().getFileName()));
    }
  }

  /** Refuses a policy that needs gradient steps, before its own checks lead the user astray. */
  private static void checkPolicy(RunDraft draft) {
    Optional<MaskPolicy> other =
        draft
            .given()
            .get(POLICY)
            .filter(name -> !name.equals(RunDefinition.NO_PRUNING))
            .flatMap(MaskPolicy::find)
            .filter(policy -> policy.removes() != Removal.SOLVED_CHANNELS);
    if (draft.solves() && other.isPresent()) {
      throw UserError.badInput(
          "Policy %s needs gradient steps, which a pretrained network does not take. Leave --pruning out, because --max-macs or --max-size makes it smaller. %s",
          other.get().name(),
          unfitFile(draft).isPresent()
              ? "--set algorithm=fedavg fine-tunes all its weights instead, with far more traffic."
              : draft.continues() ? "" : Solve.OTHERWISE);
    }
  }

  /** Whether the run starts from a pretrained network with a new head. */
  static boolean isIn(RunDraft draft) {
    return isMobileNet(draft) || (hasNewHead(draft) && draft.newHead().isPretrained);
  }

  /** Returns the initial weights of an imported network. */
  static Optional<Weights> weights(RunDraft draft) {
    return hasNewHead(draft)
        ? Optional.of(ModelFile.weights(network(draft)))
        : draft.get(FILE).map(ModelFile::weights);
  }

  /** Whether the network gets a new head. Downloads nothing. */
  static boolean hasNewHead(RunDraft draft) {
    return isMobileNet(draft) || unfitFile(draft).isPresent();
  }

  /**
   * Whether a run starts from Google's pretrained weights. Retraining starts from the earlier
   * model.
   */
  private static boolean isMobileNet(RunDraft draft) {
    return !draft.continues() && isMobileNet(draft.given(), draft.get(NETWORK));
  }

  static boolean isMobileNet(Overrides given, Optional<String> network) {
    return given
        .get(FILE)
        .map(file -> file.toString().matches("(?i).*\\.tflite"))
        .orElse(network.equals(Optional.of(MobileNet.NAME)));
  }

  /**
   * Returns the user's image network if it needs a new head, because its outputs do not match the
   * run's classes.
   */
  static Optional<Backbone> unfitFile(RunDraft draft) {
    return NetworkFile.backbone(draft.given()).filter(network -> isUnfit(network, draft));
  }

  /**
   * Whether the user's network has a head that an earlier Coppice run added. Such a head counts as
   * fitted in closed form ("solved").
   */
  static boolean isSolved(RunDraft draft) {
    return NetworkFile.backbone(draft.given()).filter(Backbone::hasAddedHead).isPresent();
  }

  /**
   * Whether the user's network is left unpruned: it has no wide layers, or an earlier run has
   * produced it.
   */
  static boolean staysWhole(RunDraft draft) {
    return isSolved(draft)
        || NetworkFile.layers(draft.given())
            .filter(stack -> !new CuttableChannels(stack, Scope.POINTWISE).hasWideLayers())
            .isPresent();
  }

  private static boolean isUnfit(Backbone network, RunDraft draft) {
    List<String> classes = classes(draft);
    // Class names that the user gave only rename an exported model's classes, so they need no new
    // head.
    boolean hasOthers =
        !draft.given().has(CLASS_NAMES)
            && !(draft.given().has(CLASSES) && draft.data().classes().isEmpty())
            && NetworkFile.preparation(draft.given())
                .filter(spec -> !spec.classes().equals(classes))
                .isPresent();
    return classes.size() > 1 && (hasOthers || !network.hasClasses(classes.size()));
  }

  private static List<String> classes(RunDraft draft) {
    List<String> named = draft.data().classes();
    return draft
        .get(CLASSES)
        .filter(count -> named.isEmpty() && count < 100_000)
        .map(count -> DataSpec.numbered(count).classes())
        .orElse(named);
  }

  /**
   * Returns the pretrained network with its new head. Call it only if {@link #hasNewHead} is true.
   *
   * @throws UserError if the weights cannot be downloaded or read, or the network does not fit the
   *     data
   */
  static OnnxNetwork network(RunDraft draft) {
    return draft.newHead().network;
  }

  /** Does the work of {@link #network}. The draft keeps the result. */
  static NewHead newHead(RunDraft draft) {
    int classes = classes(draft).size();
    if (classes < 2 || !draft.data().columns().isEmpty()) {
      throw UserError.badInput(
          "A pretrained network needs images in at least two classes: give such --data, or --set"
              + " \"data.classes=[a, b]\".");
    }
    return UserError.reading(
        "--model",
        () ->
            NetworkFile.backbone(draft.given())
                .map(file -> newHead(draft, file, classes))
                .orElseGet(
                    () -> new NewHead(mobileNet(draft).withHead(classes), true, Optional.empty())));
  }

  private static NewHead newHead(RunDraft draft, Backbone file, int classes) {
    Overrides given = draft.given();
    OnnxNetwork whole = file.withHead(classes);
    boolean isSolved = given.get(ALGORITHM).orElse(Solve.NAME).equals(Solve.NAME);
    if (!(isSolved && given.has(ALGORITHM))
        && !file.hasAddedHead()
        && InitialWeights.areRandom(whole.weights())) {
      return new NewHead(file.withUntrainedHead(classes), false, Optional.empty());
    }
    String policy = given.get(POLICY).orElse(Shrink.NAME);
    boolean mayCut = MaskPolicy.cutsAllChannels(policy);
    if (!isSolved
        || !(mayCut || policy.equals(RunDefinition.NO_PRUNING))
        || SizeLimitDefaults.holdsSolved(draft, whole.architecture())) {
      return new NewHead(whole, true, Optional.empty());
    }
    // The size of arrays is fixed, and so is that of a model whose file states its preprocessing.
    boolean mayResize =
        draft.facts().data().filter(data -> data.own().areResizable()).isPresent()
            && NetworkFile.preparation(given).isEmpty()
            && !given.has(INPUT, PICTURE_SIZE);
    Shortening rule = new Shortening(file, classes, given.sizeLimit(), mayCut);
    Optional<Shortening.Start> start = rule.choose(mayResize);
    return new NewHead(
        start.map(own -> own.network().withHead(classes)).orElse(whole),
        true,
        start.map(rule::describe));
  }

  private static Backbone mobileNet(RunDraft draft) {
    PhotoStart start = PhotoStart.of(draft.given());
    MobileNet network = start.network();
    if (draft.facts().purpose() == Purpose.CHECK) {
      return network.withoutWeights(start.input());
    }
    CachedFile makers = new CachedFile(network.address(), network.sha256(), System.getenv());
    Optional<Path> copy = draft.given().get(FILE);
    byte[] bytes =
        copy.isEmpty()
            ? makers.read("train from scratch with --model lenet5")
            : makers
                .readCopy(copy.get())
                .orElseThrow(
                    () ->
                        UserError.badInput(
                            "%s is missing, or not a copy of %s; other networks must be ONNX files.",
                            copy.get(), network.address()));
    return network.of(bytes, start.input());
  }

  /** A note for the user on which network gets a new head, and how it sees the images. */
  static Optional<String> note(RunDraft draft) {
    String head = "a new head for %d classes.".formatted(classes(draft).size());
    if (isMobileNet(draft)) {
      Shape input = PhotoStart.of(draft.given()).input();
      return Optional.of(
          "The network is Google's MobileNet, pretrained on ImageNet, with %s It sees %s in %d x %d pixels; data.pictures changes that."
              .formatted(
                  head,
                  draft.data().imageFit() == ImageFit.CROP
                      ? "the middle of each image"
                      : "each image",
                  input.width(),
                  input.height()));
    }
    return unfitFile(draft)
        .map(
            network ->
                "%s does not have these classes, so %s %s%s"
                    .formatted(
                        draft.get(FILE).orElseThrow().getFileName(),
                        network.hasHead() ? "its last layer is replaced by" : "it gets",
                        head,
                        aboutPixels(draft.data().scaling())));
  }

  /**
   * Tells the user how pixels are scaled. A model's file does not state that, and a wrong guess
   * would silently lower the accuracy.
   */
  private static String aboutPixels(PixelScaling scaling) {
    String sentence = " Pixels %s; data.means and data.deviations change that.";
    if (scaling.equals(PixelScaling.IMAGENET)) {
      return sentence.formatted("are scaled as for ImageNet");
    }
    if (scaling.isNone()) {
      return sentence.formatted("go from 0 to 1");
    }
    boolean areBytes = scaling.equals(PixelScaling.bytes(scaling.means().size()));
    return areBytes ? sentence.formatted("go from 0 to 255") : "";
  }
}
