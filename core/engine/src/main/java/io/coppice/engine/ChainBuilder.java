package io.coppice.engine;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.ParameterTensor.Role;
import io.coppice.engine.kernels.Kernels;
import io.coppice.engine.nn.ActivationFunction;
import io.coppice.engine.nn.Axis;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Shape;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Builds the {@link Layer} objects for a list of layer specifications. It chooses the memory layout
 * of the feature maps between them, and inserts a copy where two layers need different layouts.
 */
record ChainBuilder(
    Supplier<Kernels> kernels,
    KernelPolicy policy,
    ParameterLayout layout,
    int samples,
    boolean training) {

  private static final LayerSpec.MaxPool TWO_BY_TWO = new LayerSpec.MaxPool(2);

  /** Builds all layers of a network, and allocates the maps for its input. */
  LayerChain build(LayerStack stack) {
    FeatureMaps in = inputForm(stack.layers(), 0).create(stack.input(), samples);
    return build(stack, in);
  }

  /**
   * The memory layout for the input of the layer at this index. It is {@link Form#ROUNDED} if the
   * layer accepts any layout, or if the index is past the last layer.
   */
  private Form inputForm(List<LayerSpec> layers, int index) {
    return index == layers.size()
        ? Form.ROUNDED
        : wantedForm(layers.get(index)).orElse(Form.ROUNDED);
  }

  /** The memory layout that a layer needs for its input. Empty if it accepts any. */
  private Optional<Form> wantedForm(LayerSpec layer) {
    return switch (layer) {
      case LayerSpec.Convolution spec when takesWholeMaps(spec) -> Optional.of(Form.TIGHT);
      case LayerSpec.Convolution spec -> Optional.of(inputForm(spec.rows(), spec.columns()));
      case LayerSpec.DepthwiseConvolution spec ->
          Optional.of(inputForm(spec.rows(), spec.columns()));
      case LayerSpec.GroupedConvolution spec -> Optional.of(inputForm(spec.rows(), spec.columns()));
      case LayerSpec.Linear _, LayerSpec.Flatten _ -> Optional.of(Form.TIGHT);
      case LayerSpec.Branching spec ->
          spec.branches().stream().map(branch -> inputForm(branch, 0)).reduce(Form::with);
      default -> Optional.empty();
    };
  }

  /**
   * Whether a layer is a 1 x 1 convolution that processes each map as one contiguous run. That is
   * faster, because the rows of a single sample may be shorter than a SIMD vector. Only inference
   * can do so, because gradients need slack after every row.
   */
  private boolean takesWholeMaps(LayerSpec layer) {
    return !training && layer instanceof LayerSpec.Convolution spec && spec.isPointwise();
  }

  private static Form inputForm(Axis rows, Axis columns) {
    return Form.padded(new Window(1, 1, rows, columns, 1).margin());
  }

  private LayerChain build(LayerStack stack, FeatureMaps in) {
    List<Layer> chain = new ArrayList<>();
    FeatureMaps current = in;
    List<LayerSpec> specs = stack.layers();
    for (int i = 0; i < specs.size(); i++) {
      LayerSpec spec = specs.get(i);
      Optional<Form> wanted = wantedForm(spec);
      // A convolution's input gradient overwrites the slack after each row, but a convolution
      // directly before it needs zeros there. So training puts a copy between the two.
      boolean joinsConvolutions =
          training && i > 0 && isConvolution(specs.get(i - 1)) && isConvolution(spec);
      if (wanted.isPresent() && (joinsConvolutions || !wanted.get().isServedBy(current))) {
        chain.add(new CopyLayer(current, wanted.get().create(current.shape(), samples)));
        current = chain.getLast().out;
      }
      if (spec instanceof LayerSpec.Flatten) {
        current = current.flattened();
        continue;
      }
      boolean rectified =
          spec instanceof LayerSpec.Relu
              && i + 1 < specs.size()
              && specs.get(i + 1).equals(TWO_BY_TWO);
      if (rectified) {
        i++;
      }
      Form form =
          switch (spec) {
            case LayerSpec.Linear _ -> Form.TIGHT;
            case LayerSpec.Weighted _ -> Form.ROUNDED.inStepWith(current);
            default -> inputForm(specs, i + 1);
          };
      FeatureMaps out =
          takesWholeMaps(spec)
              ? FeatureMaps.oneRunEach(stack.output(i), samples)
              : form.create(stack.output(i), samples);
      chain.add(
          rectified
              ? new MaxPool2Layer(kernels, current, out, true)
              : layer(spec, current, out, specs.subList(i + 1, specs.size())));
      current = out;
    }
    return new LayerChain(in, chain, current);
  }

  private static boolean isConvolution(LayerSpec layer) {
    return layer instanceof LayerSpec.Weighted && !(layer instanceof LayerSpec.Linear);
  }

  private Layer layer(LayerSpec spec, FeatureMaps in, FeatureMaps out, List<LayerSpec> following) {
    return switch (spec) {
      case LayerSpec.Convolution own ->
          convolution(own, in, out, own.rows(), own.columns(), following);
      case LayerSpec.DepthwiseConvolution own ->
          convolution(own, in, out, own.rows(), own.columns(), following);
      case LayerSpec.GroupedConvolution own ->
          convolution(own, in, out, own.rows(), own.columns(), following);
      case LayerSpec.Linear own -> new LinearLayer(this, own, in, out);
      case LayerSpec.BatchNorm own ->
          new BatchNormLayer(kernels, own, in, out, tensor(own.name(), Role.WEIGHT).offset());
      case LayerSpec.LayerNorm own ->
          new SampleNormLayer(in, out, tensor(own.name(), Role.WEIGHT), 1, own.epsilon());
      case LayerSpec.GroupNorm own ->
          new SampleNormLayer(
              in, out, tensor(own.name(), Role.WEIGHT), own.groups(), own.epsilon());
      case LayerSpec.Scaling own -> new ScalingLayer(own, in, out);
      case LayerSpec.Activation own when own.curve() == ActivationFunction.CLIP ->
          new ClipLayer(kernels, in, out, (float) own.a(), (float) own.b());
      case LayerSpec.Activation own -> new ActivationLayer(own, in, out);
      case LayerSpec.Relu _ -> new ClipLayer(kernels, in, out, 0, Float.POSITIVE_INFINITY);
      case LayerSpec.MaxPool own when own.equals(TWO_BY_TWO) ->
          new MaxPool2Layer(kernels, in, out, false);
      case LayerSpec.MaxPool own -> new MaxPoolLayer(own, in, out);
      case LayerSpec.AveragePool own -> new AveragePoolLayer(own, in, out);
      case LayerSpec.GlobalAveragePool _ -> new AveragePoolLayer(wholeMaps(in.shape()), in, out);
      case LayerSpec.Rearrangement own -> new RearrangementLayer(own, in, out);
      case LayerSpec.Residual own -> new ResidualLayer(in, out, branches(own, in));
      case LayerSpec.Gated own -> new GatedLayer(in, out, branches(own, in));
      case LayerSpec.Concatenation own -> new ConcatenationLayer(in, out, branches(own, in));
      case LayerSpec.Flatten _ ->
          throw new IllegalArgumentException("Flattening needs no computation.");
    };
  }

  private List<LayerChain> branches(LayerSpec.Branching block, FeatureMaps in) {
    return block.stacks(in.shape()).stream().map(branch -> build(branch, in)).toList();
  }

  private static LayerSpec.AveragePool wholeMaps(Shape in) {
    return new LayerSpec.AveragePool(
        new Axis(in.height(), 1, 0), new Axis(in.width(), 1, 0), false);
  }

  private Layer convolution(
      LayerSpec.Weighted spec,
      FeatureMaps in,
      FeatureMaps out,
      Axis rows,
      Axis columns,
      List<LayerSpec> following) {
    int inputs = in.shape().channels();
    int groups = inputs / spec.weightShape(in.shape()).get(1);
    Window window = new Window(inputs, out.shape().channels(), rows, columns, groups);
    return new ConvolutionLayer(this, spec, in, out, window, gradientDensity(following));
  }

  /**
   * Estimates the share of non-zero values in the gradient that these layers pass back. A ReLU
   * zeroes about half of them, and max-pooling all but one per window. Other layers, such as batch
   * normalisation, make the gradient dense again.
   */
  private static double gradientDensity(List<LayerSpec> layers) {
    if (layers.isEmpty()) {
      return 1;
    }
    List<LayerSpec> rest = layers.subList(1, layers.size());
    return switch (layers.getFirst()) {
      case LayerSpec.Relu _ -> gradientDensity(rest) / 2;
      case LayerSpec.MaxPool own ->
          gradientDensity(rest) / own.rows().stride() / own.columns().stride();
      case LayerSpec.Activation _ -> gradientDensity(rest);
      default -> 1;
    };
  }

  ParameterTensor tensor(String layer, Role role) {
    return layout.find(layer, role).orElseThrow();
  }
}
