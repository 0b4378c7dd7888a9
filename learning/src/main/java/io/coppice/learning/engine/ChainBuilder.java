package io.coppice.learning.engine;

import io.coppice.learning.kernels.Kernels;
import io.coppice.learning.model.ParameterLayout;
import io.coppice.learning.model.ParameterTensor;
import io.coppice.learning.model.ParameterTensor.Role;
import io.coppice.learning.nn.Axis;
import io.coppice.learning.nn.LayerSpec;
import io.coppice.learning.nn.LayerStack;
import io.coppice.learning.nn.Shape;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Turns specified layers into layers that compute, and converts the maps between them where needed.
 */
final class ChainBuilder {

  private static final LayerSpec.MaxPool TWO_BY_TWO = new LayerSpec.MaxPool(2);

  private final Supplier<Kernels> kernels;
  private final KernelPolicy policy;
  private final ParameterLayout layout;
  private final int samples;
  private final boolean training;

  ChainBuilder(
      Supplier<Kernels> kernels,
      KernelPolicy policy,
      ParameterLayout layout,
      int samples,
      boolean training) {
    this.kernels = kernels;
    this.policy = policy;
    this.layout = layout;
    this.samples = samples;
    this.training = training;
  }

  /** The whole network with its input. */
  LayerChain build(LayerStack stack) {
    FeatureMaps in = inputForm(stack.layers(), 0).create(stack.input(), samples);
    return build(stack, in);
  }

  /**
   * The form in which a layer gets its input. {@link Form#ROUNDED} if any will do, or after the
   * last layer.
   */
  private static Form inputForm(List<LayerSpec> layers, int index) {
    return index == layers.size()
        ? Form.ROUNDED
        : wantedForm(layers.get(index)).orElse(Form.ROUNDED);
  }

  /** The form in which a layer needs its input. Empty if any will do. */
  private static Optional<Form> wantedForm(LayerSpec layer) {
    return switch (layer) {
      case LayerSpec.Convolution spec -> Optional.of(inputForm(spec.rows(), spec.columns()));
      case LayerSpec.DepthwiseConvolution spec ->
          Optional.of(inputForm(spec.rows(), spec.columns()));
      case LayerSpec.Linear _, LayerSpec.Flatten _ -> Optional.of(Form.TIGHT);
      case LayerSpec.Branching spec ->
          spec.branches().stream().map(branch -> inputForm(branch, 0)).reduce(Form::with);
      default -> Optional.empty();
    };
  }

  private static Form inputForm(Axis rows, Axis columns) {
    return Form.padded(new Window(1, 1, rows, columns, false).margin());
  }

  private LayerChain build(LayerStack stack, FeatureMaps in) {
    List<Layer> chain = new ArrayList<>();
    FeatureMaps current = in;
    List<LayerSpec> specs = stack.layers();
    for (int i = 0; i < specs.size(); i++) {
      LayerSpec spec = specs.get(i);
      Optional<Form> wanted = wantedForm(spec);
      if (wanted.isPresent() && !wanted.get().isServedBy(current)) {
        chain.add(new CopyLayer(current, wanted.get().create(current.shape(), samples)));
        current = chain.getLast().out();
      }
      if (spec instanceof LayerSpec.Flatten) {
        current = current.flattened();
        continue;
      }
      boolean rectified =
          spec instanceof LayerSpec.Relu
              && i + 1 < specs.size()
              && specs.get(i + 1) instanceof LayerSpec.MaxPool pool
              && isTwoByTwo(pool);
      if (rectified) {
        i++;
      }
      Form form = inputForm(specs, i + 1);
      Layer layer =
          rectified
              ? new MaxPool2Layer(kernels, current, form.create(stack.output(i), samples), true)
              : layer(spec, current, stack.output(i), form);
      chain.add(layer);
      current = layer.out();
    }
    return new LayerChain(in, chain, current);
  }

  private static boolean isTwoByTwo(LayerSpec.MaxPool pool) {
    return pool.equals(TWO_BY_TWO);
  }

  private Layer layer(LayerSpec spec, FeatureMaps in, Shape outShape, Form form) {
    return switch (spec) {
      case LayerSpec.Convolution own ->
          convolution(own, in, outShape, own.rows(), own.columns(), false);
      case LayerSpec.DepthwiseConvolution own ->
          convolution(own, in, outShape, own.rows(), own.columns(), true);
      case LayerSpec.Linear own ->
          new LinearLayer(
              kernels,
              in,
              Form.TIGHT.create(outShape, samples),
              tensor(own.name(), Role.WEIGHT),
              bias(own),
              policy,
              training);
      case LayerSpec.BatchNorm own ->
          new BatchNormLayer(
              own, in, form.create(outShape, samples), tensor(own.name(), Role.WEIGHT).offset());
      case LayerSpec.LayerNorm own ->
          new SampleNormLayer(
              in,
              form.create(outShape, samples),
              tensor(own.name(), Role.WEIGHT),
              1,
              own.epsilon());
      case LayerSpec.GroupNorm own ->
          new SampleNormLayer(
              in,
              form.create(outShape, samples),
              tensor(own.name(), Role.WEIGHT),
              own.groups(),
              own.epsilon());
      case LayerSpec.Scaling own -> new ScalingLayer(own, in, form.create(outShape, samples));
      case LayerSpec.Activation own -> new ActivationLayer(own, in, form.create(outShape, samples));
      case LayerSpec.Relu _ -> new ReluLayer(kernels, in, form.create(outShape, samples));
      case LayerSpec.MaxPool own ->
          isTwoByTwo(own)
              ? new MaxPool2Layer(kernels, in, form.create(outShape, samples), false)
              : new MaxPoolLayer(own, in, form.create(outShape, samples));
      case LayerSpec.AveragePool own ->
          new AveragePoolLayer(own, in, form.create(outShape, samples));
      case LayerSpec.GlobalAveragePool _ ->
          new AveragePoolLayer(wholeMaps(in.shape()), in, form.create(outShape, samples));
      case LayerSpec.Rearrangement own ->
          new RearrangementLayer(own, in, form.create(outShape, samples));
      case LayerSpec.Branching own -> {
        List<LayerChain> branches =
            own.stacks(in.shape()).stream().map(branch -> build(branch, in)).toList();
        FeatureMaps out = form.create(outShape, samples);
        yield switch (own) {
          case LayerSpec.Residual _ -> new ResidualLayer(in, out, branches);
          case LayerSpec.Gated _ -> new GatedLayer(in, out, branches);
          case LayerSpec.Concatenation _ -> new ConcatenationLayer(in, out, branches);
        };
      }
      case LayerSpec.Flatten _ ->
          throw new IllegalArgumentException("Flattening needs no computation.");
    };
  }

  private static LayerSpec.AveragePool wholeMaps(Shape in) {
    return new LayerSpec.AveragePool(
        new Axis(in.height(), 1, 0), new Axis(in.width(), 1, 0), false);
  }

  private Layer convolution(
      LayerSpec.Weighted spec,
      FeatureMaps in,
      Shape out,
      Axis rows,
      Axis columns,
      boolean depthwise) {
    Window window = new Window(in.shape().channels(), out.channels(), rows, columns, depthwise);
    return new ConvolutionLayer(
        kernels,
        in,
        Form.ROUNDED.inStepWith(in).create(out, samples),
        tensor(spec.name(), Role.WEIGHT),
        bias(spec),
        window,
        policy);
  }

  /** Null for a layer without a bias. */
  private ParameterTensor bias(LayerSpec.Weighted spec) {
    return spec.bias() ? tensor(spec.name(), Role.BIAS) : null;
  }

  private ParameterTensor tensor(String layer, Role role) {
    return layout.find(layer, role).orElseThrow();
  }
}
