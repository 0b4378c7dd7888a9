package io.coppice.engine.nn;

import io.coppice.common.model.ParameterTensor.Role;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Networks in plain loops and double precision, slow but easy to compare with the definitions. The
 * fast kernels are tested against them, and they against finite differences.
 */
public final class ReferenceNetwork {

  private final LayerStack stack;
  private final double[] parameters;
  private final Layer root;
  private double[] gradient;
  private int samples;
  private boolean training;

  /**
   * @param parameters one value per parameter, in layout order; copied
   */
  public ReferenceNetwork(LayerStack stack, double[] parameters) {
    this.stack = stack;
    this.parameters = parameters.clone();
    this.root = new Chain(stack);
  }

  /**
   * @param parameters one value per parameter, in layout order; copied
   */
  public ReferenceNetwork(LayerStack stack, float[] parameters) {
    this(stack, widen(parameters));
  }

  private static double[] widen(float[] values) {
    double[] wide = new double[values.length];
    Arrays.setAll(wide, i -> values[i]);
    return wide;
  }

  /**
   * Logits {@code [samples, outputs]} as in inference: batch normalisation uses its running
   * statistics.
   *
   * @param images {@code [samples, channels, height, width]}
   */
  public double[] infer(double[] images) {
    return run(images, false);
  }

  /**
   * Logits {@code [samples, outputs]} as in training: batch normalisation uses the batch's
   * statistics, and its running statistics move on.
   *
   * @param images {@code [samples, channels, height, width]}
   */
  public double[] forward(double[] images) {
    return run(images, true);
  }

  private double[] run(double[] images, boolean inTraining) {
    samples = images.length / stack.input().size();
    training = inTraining;
    return root.forward(images);
  }

  /**
   * The gradient of all parameters for the batch of the last {@link #forward}, in layout order; 0
   * for running statistics.
   *
   * @param logitGradient {@code [samples, outputs]}
   */
  public double[] backward(double[] logitGradient) {
    gradient = new double[parameters.length];
    root.backward(logitGradient);
    return gradient;
  }

  /** The parameters, with the current running statistics. */
  public double[] parameters() {
    return parameters.clone();
  }

  /**
   * A layer. It remembers what its backward pass needs. Vectors are {@code [samples, channels,
   * height, width]}.
   */
  private interface Layer {

    double[] forward(double[] x);

    /** Adds to the parameters' gradients, and returns the input gradient. */
    double[] backward(double[] gy);
  }

  private Layer layer(LayerSpec spec, Shape in, Shape out) {
    return switch (spec) {
      case LayerSpec.Convolution s -> new Convolution(s, in, out, s.rows(), s.columns(), 1);
      case LayerSpec.DepthwiseConvolution s ->
          new Convolution(s, in, out, s.rows(), s.columns(), in.channels());
      case LayerSpec.GroupedConvolution s ->
          new Convolution(s, in, out, s.rows(), s.columns(), s.groups());
      case LayerSpec.Linear s -> new Linear(s, in, out);
      case LayerSpec.BatchNorm s -> new BatchNorm(s, in);
      case LayerSpec.LayerNorm s -> new SampleNorm(s, s.epsilon(), in.size(), 1);
      case LayerSpec.GroupNorm s ->
          new SampleNorm(s, s.epsilon(), in.size() / s.groups(), in.positions());
      case LayerSpec.Scaling s -> new Scaling(s, in);
      case LayerSpec.Relu s -> new Relu();
      case LayerSpec.Activation s -> new Activation(s);
      case LayerSpec.MaxPool s -> new MaxPool(s, in, out);
      case LayerSpec.AveragePool s -> new AveragePool(s, in, out);
      case LayerSpec.GlobalAveragePool s -> new GlobalAveragePool(in);
      case LayerSpec.Flatten s -> new Flatten();
      case LayerSpec.Rearrangement s -> new Rearrangement(s, in, out);
      case LayerSpec.Residual s -> new Residual(s, in);
      case LayerSpec.Gated s -> new Gated(s, in);
      case LayerSpec.Concatenation s -> new Concatenation(s, in);
    };
  }

  private int offset(LayerSpec.Parameterised layer, Role role) {
    return stack.layout().find(layer.name(), role).orElseThrow().offset();
  }

  private final class Chain implements Layer {

    private final List<Layer> layers = new ArrayList<>();

    Chain(LayerStack stack) {
      for (int i = 0; i < stack.layers().size(); i++) {
        layers.add(layer(stack.layers().get(i), stack.input(i), stack.output(i)));
      }
    }

    @Override
    public double[] forward(double[] x) {
      double[] current = x;
      for (Layer layer : layers) {
        current = layer.forward(current);
      }
      return current;
    }

    @Override
    public double[] backward(double[] gy) {
      double[] current = gy;
      for (Layer layer : layers.reversed()) {
        current = layer.backward(current);
      }
      return current;
    }
  }

  private final class Residual implements Layer {

    private final Layer body;
    private final Layer shortcut;

    Residual(LayerSpec.Residual spec, Shape in) {
      body = new Chain(spec.stacks(in).getFirst());
      shortcut = new Chain(spec.stacks(in).getLast());
    }

    @Override
    public double[] forward(double[] x) {
      return sum(body.forward(x), shortcut.forward(x));
    }

    @Override
    public double[] backward(double[] gy) {
      return sum(body.backward(gy), shortcut.backward(gy));
    }
  }

  private static double[] sum(double[] a, double[] b) {
    double[] sum = new double[a.length];
    Arrays.setAll(sum, i -> a[i] + b[i]);
    return sum;
  }

  private final class Gated implements Layer {

    private final Layer body;
    private final Layer gate;
    private double[] values;
    private double[] factors;

    Gated(LayerSpec.Gated spec, Shape in) {
      body = new Chain(spec.stacks(in).getFirst());
      gate = new Chain(spec.stacks(in).getLast());
    }

    @Override
    public double[] forward(double[] x) {
      values = body.forward(x);
      factors = gate.forward(x);
      double[] y = new double[values.length];
      Arrays.setAll(y, i -> values[i] * factors[i / sharing()]);
      return y;
    }

    private int sharing() {
      return values.length / factors.length;
    }

    @Override
    public double[] backward(double[] gy) {
      double[] byValues = new double[values.length];
      double[] byFactors = new double[factors.length];
      for (int i = 0; i < gy.length; i++) {
        byValues[i] = gy[i] * factors[i / sharing()];
        byFactors[i / sharing()] += gy[i] * values[i];
      }
      return sum(body.backward(byValues), gate.backward(byFactors));
    }
  }

  private final class Concatenation implements Layer {

    private final List<Layer> branches = new ArrayList<>();

    /** Values of a sample that each branch makes. */
    private final List<Integer> sizes = new ArrayList<>();

    Concatenation(LayerSpec.Concatenation spec, Shape in) {
      for (LayerStack branch : spec.stacks(in)) {
        branches.add(new Chain(branch));
        sizes.add(branch.output().size());
      }
    }

    private int size() {
      return sizes.stream().mapToInt(size -> size).sum();
    }

    @Override
    public double[] forward(double[] x) {
      double[] y = new double[samples * size()];
      int start = 0;
      for (int b = 0; b < branches.size(); b++) {
        double[] result = branches.get(b).forward(x);
        for (int n = 0; n < samples; n++) {
          System.arraycopy(result, n * sizes.get(b), y, n * size() + start, sizes.get(b));
        }
        start += sizes.get(b);
      }
      return y;
    }

    @Override
    public double[] backward(double[] gy) {
      double[] gx = null;
      int start = 0;
      for (int b = 0; b < branches.size(); b++) {
        double[] own = new double[samples * sizes.get(b)];
        for (int n = 0; n < samples; n++) {
          System.arraycopy(gy, n * size() + start, own, n * sizes.get(b), sizes.get(b));
        }
        double[] byInput = branches.get(b).backward(own);
        gx = gx == null ? byInput : sum(gx, byInput);
        start += sizes.get(b);
      }
      return gx;
    }
  }

  private record Scaling(LayerSpec.Scaling spec, Shape in) implements Layer {

    @Override
    public double[] forward(double[] x) {
      double[] y = new double[x.length];
      Arrays.setAll(
          y, i -> spec.factors().get(channel(in, i)) * x[i] + spec.shifts().get(channel(in, i)));
      return y;
    }

    @Override
    public double[] backward(double[] gy) {
      double[] gx = new double[gy.length];
      Arrays.setAll(gx, i -> spec.factors().get(channel(in, i)) * gy[i]);
      return gx;
    }
  }

  private interface Product {
    void visit(int inputIndex, int outputIndex, int weightIndex);
  }

  private final class Convolution implements Layer {

    private final Shape in;
    private final Shape out;
    private final Axis rows;
    private final Axis columns;
    private final int groups;
    private final int weight;
    private final boolean biased;
    private final int bias;
    private double[] x;

    Convolution(LayerSpec.Weighted spec, Shape in, Shape out, Axis rows, Axis columns, int groups) {
      this.in = in;
      this.out = out;
      this.rows = rows;
      this.columns = columns;
      this.groups = groups;
      this.weight = offset(spec, Role.WEIGHT);
      this.biased = spec.bias();
      this.bias = biased ? offset(spec, Role.BIAS) : -1;
    }

    @Override
    public double[] forward(double[] input) {
      x = input;
      double[] y = new double[samples * out.size()];
      products((xi, yi, wi) -> y[yi] += x[xi] * parameters[wi]);
      if (biased) {
        for (int yi = 0; yi < y.length; yi++) {
          y[yi] += parameters[bias + channel(out, yi)];
        }
      }
      return y;
    }

    @Override
    public double[] backward(double[] gy) {
      double[] gx = new double[x.length];
      products(
          (xi, yi, wi) -> {
            gradient[wi] += gy[yi] * x[xi];
            gx[xi] += gy[yi] * parameters[wi];
          });
      if (biased) {
        for (int yi = 0; yi < gy.length; yi++) {
          gradient[bias + channel(out, yi)] += gy[yi];
        }
      }
      return gx;
    }

    /** Visits every product of an input and a weight. */
    private void products(Product product) {
      int kernelChannels = in.channels() / groups;
      for (int n = 0; n < samples; n++) {
        for (int o = 0; o < out.channels(); o++) {
          for (int c = 0; c < kernelChannels; c++) {
            for (int ky = 0; ky < rows.size(); ky++) {
              for (int kx = 0; kx < columns.size(); kx++) {
                int kernel = (o * kernelChannels + c) * rows.size() + ky;
                int wi = weight + kernel * columns.size() + kx;
                for (int yy = 0; yy < out.height(); yy++) {
                  for (int yx = 0; yx < out.width(); yx++) {
                    int xy = place(rows, yy, ky);
                    int xx = place(columns, yx, kx);
                    if (contains(in, xy, xx)) {
                      int xi =
                          index(in, n, o / (out.channels() / groups) * kernelChannels + c, xy, xx);
                      product.visit(xi, index(out, n, o, yy, yx), wi);
                    }
                  }
                }
              }
            }
          }
        }
      }
    }
  }

  private final class Linear implements Layer {

    private final int inputs;
    private final int outputs;
    private final int weight;
    private final boolean biased;
    private final int bias;
    private double[] x;

    Linear(LayerSpec.Linear spec, Shape in, Shape out) {
      inputs = in.size();
      outputs = out.size();
      weight = offset(spec, Role.WEIGHT);
      biased = spec.bias();
      bias = biased ? offset(spec, Role.BIAS) : -1;
    }

    @Override
    public double[] forward(double[] input) {
      x = input;
      double[] y = new double[samples * outputs];
      for (int n = 0; n < samples; n++) {
        for (int o = 0; o < outputs; o++) {
          double sum = biased ? parameters[bias + o] : 0;
          for (int i = 0; i < inputs; i++) {
            sum += x[n * inputs + i] * parameters[weight + o * inputs + i];
          }
          y[n * outputs + o] = sum;
        }
      }
      return y;
    }

    @Override
    public double[] backward(double[] gy) {
      double[] gx = new double[x.length];
      for (int n = 0; n < samples; n++) {
        for (int o = 0; o < outputs; o++) {
          double g = gy[n * outputs + o];
          if (biased) {
            gradient[bias + o] += g;
          }
          for (int i = 0; i < inputs; i++) {
            gradient[weight + o * inputs + i] += g * x[n * inputs + i];
            gx[n * inputs + i] += g * parameters[weight + o * inputs + i];
          }
        }
      }
      return gx;
    }
  }

  private final class BatchNorm implements Layer {

    private final LayerSpec.BatchNorm spec;
    private final Shape shape;
    private final int scale;
    private final int bias;
    private final int runningMean;
    private final int runningVariance;

    /** The normalised input, and the divisor of each channel. */
    private double[] normalised;

    private double[] deviations;

    BatchNorm(LayerSpec.BatchNorm spec, Shape shape) {
      this.spec = spec;
      this.shape = shape;
      scale = offset(spec, Role.WEIGHT);
      bias = offset(spec, Role.BIAS);
      runningMean = offset(spec, Role.RUNNING_MEAN);
      runningVariance = offset(spec, Role.RUNNING_VARIANCE);
    }

    /** Number of values per channel. */
    private int count() {
      return samples * shape.positions();
    }

    @Override
    public double[] forward(double[] x) {
      double[] means = Arrays.copyOfRange(parameters, runningMean, runningMean + shape.channels());
      double[] variances =
          Arrays.copyOfRange(parameters, runningVariance, runningVariance + shape.channels());
      if (training) {
        observe(x, means, variances);
      }
      deviations = new double[shape.channels()];
      Arrays.setAll(deviations, c -> Math.sqrt(variances[c] + spec.epsilon()));
      normalised = new double[x.length];
      double[] y = new double[x.length];
      for (int i = 0; i < x.length; i++) {
        int c = channel(shape, i);
        normalised[i] = (x[i] - means[c]) / deviations[c];
        y[i] = parameters[scale + c] * normalised[i] + parameters[bias + c];
      }
      return y;
    }

    /**
     * Puts the batch's statistics into {@code means} and {@code variances}, and moves the running
     * ones on.
     */
    private void observe(double[] x, double[] means, double[] variances) {
      if (count() < 2) {
        throw new IllegalStateException(
            "Batch normalisation cannot be trained with 1 value a channel.");
      }
      Arrays.fill(means, 0);
      for (int i = 0; i < x.length; i++) {
        means[channel(shape, i)] += x[i] / count();
      }
      Arrays.fill(variances, 0);
      for (int i = 0; i < x.length; i++) {
        int c = channel(shape, i);
        variances[c] += (x[i] - means[c]) * (x[i] - means[c]) / count();
      }
      for (int c = 0; c < shape.channels(); c++) {
        double unbiased = variances[c] * count() / (count() - 1);
        parameters[runningMean + c] = moved(parameters[runningMean + c], means[c]);
        parameters[runningVariance + c] = moved(parameters[runningVariance + c], unbiased);
      }
    }

    private double moved(double running, double batch) {
      return (1 - spec.momentum()) * running + spec.momentum() * batch;
    }

    /**
     * In training, each normalised input z depends on all inputs of its channel, through mean and
     * deviation.
     */
    @Override
    public double[] backward(double[] gy) {
      double[] sum = new double[shape.channels()];
      double[] sumWithNormalised = new double[shape.channels()];
      for (int i = 0; i < gy.length; i++) {
        int c = channel(shape, i);
        sum[c] += gy[i];
        sumWithNormalised[c] += gy[i] * normalised[i];
      }
      for (int c = 0; c < shape.channels(); c++) {
        gradient[bias + c] += sum[c];
        gradient[scale + c] += sumWithNormalised[c];
      }
      double[] gx = new double[gy.length];
      for (int i = 0; i < gy.length; i++) {
        int c = channel(shape, i);
        double throughStatistics = (sum[c] + normalised[i] * sumWithNormalised[c]) / count();
        gx[i] = parameters[scale + c] / deviations[c] * (gy[i] - throughStatistics);
      }
      return gx;
    }
  }

  /** Normalises every group of neighbouring values by itself. */
  private final class SampleNorm implements Layer {

    private final double epsilon;

    /** Values of a group. */
    private final int size;

    /** Neighbouring values with the same scale and bias. */
    private final int sharing;

    private final int scale;
    private final int bias;
    private final int parametersPerSample;
    private double[] normalised;
    private double[] deviations;

    SampleNorm(LayerSpec.Parameterised spec, double epsilon, int size, int sharing) {
      this.epsilon = epsilon;
      this.size = size;
      this.sharing = sharing;
      scale = offset(spec, Role.WEIGHT);
      bias = offset(spec, Role.BIAS);
      parametersPerSample = bias - scale;
    }

    private int parameter(int index) {
      return index / sharing % parametersPerSample;
    }

    @Override
    public double[] forward(double[] x) {
      normalised = new double[x.length];
      deviations = new double[x.length / size];
      double[] y = new double[x.length];
      for (int g = 0; g < deviations.length; g++) {
        double[] group = Arrays.copyOfRange(x, g * size, (g + 1) * size);
        double mean = Arrays.stream(group).average().orElseThrow();
        double variance = Arrays.stream(group).map(v -> v * v).average().orElseThrow();
        deviations[g] = Math.sqrt(variance - mean * mean + epsilon);
        for (int i = g * size; i < (g + 1) * size; i++) {
          normalised[i] = (x[i] - mean) / deviations[g];
          y[i] = parameters[scale + parameter(i)] * normalised[i] + parameters[bias + parameter(i)];
        }
      }
      return y;
    }

    @Override
    public double[] backward(double[] gy) {
      double[] gx = new double[gy.length];
      for (int g = 0; g < deviations.length; g++) {
        double sum = 0;
        double sumWithNormalised = 0;
        for (int i = g * size; i < (g + 1) * size; i++) {
          gradient[scale + parameter(i)] += gy[i] * normalised[i];
          gradient[bias + parameter(i)] += gy[i];
          sum += gy[i] * parameters[scale + parameter(i)];
          sumWithNormalised += gy[i] * parameters[scale + parameter(i)] * normalised[i];
        }
        for (int i = g * size; i < (g + 1) * size; i++) {
          double throughStatistics = (sum + normalised[i] * sumWithNormalised) / size;
          gx[i] = (gy[i] * parameters[scale + parameter(i)] - throughStatistics) / deviations[g];
        }
      }
      return gx;
    }
  }

  private static final class Activation implements Layer {

    private final LayerSpec.Activation spec;
    private double[] x;

    Activation(LayerSpec.Activation spec) {
      this.spec = spec;
    }

    @Override
    public double[] forward(double[] input) {
      x = input;
      return Arrays.stream(x).map(v -> spec.curve().value(v, spec.a(), spec.b())).toArray();
    }

    @Override
    public double[] backward(double[] gy) {
      double[] gx = new double[x.length];
      Arrays.setAll(gx, i -> gy[i] * spec.curve().slope(x[i], spec.a(), spec.b()));
      return gx;
    }
  }

  private static final class Relu implements Layer {

    private double[] x;

    @Override
    public double[] forward(double[] input) {
      x = input;
      double[] y = new double[x.length];
      Arrays.setAll(y, i -> Math.max(x[i], 0));
      return y;
    }

    @Override
    public double[] backward(double[] gy) {
      double[] gx = new double[x.length];
      Arrays.setAll(gx, i -> x[i] > 0 ? gy[i] : 0);
      return gx;
    }
  }

  private final class MaxPool implements Layer {

    private final LayerSpec.MaxPool spec;
    private final Shape in;
    private final Shape out;

    /** For every output, the index of the input that it takes; the first of equal ones. */
    private int[] chosen;

    MaxPool(LayerSpec.MaxPool spec, Shape in, Shape out) {
      this.spec = spec;
      this.in = in;
      this.out = out;
    }

    @Override
    public double[] forward(double[] x) {
      chosen = new int[samples * out.size()];
      for (int n = 0; n < samples; n++) {
        for (int c = 0; c < out.channels(); c++) {
          for (int yy = 0; yy < out.height(); yy++) {
            for (int yx = 0; yx < out.width(); yx++) {
              chosen[index(out, n, c, yy, yx)] = highest(x, n, c, yy, yx);
            }
          }
        }
      }
      return Arrays.stream(chosen).mapToDouble(xi -> x[xi]).toArray();
    }

    private int highest(double[] x, int n, int c, int yy, int yx) {
      int best = -1;
      for (int ky = 0; ky < spec.rows().size(); ky++) {
        for (int kx = 0; kx < spec.columns().size(); kx++) {
          int xy = place(spec.rows(), yy, ky);
          int xx = place(spec.columns(), yx, kx);
          if (contains(in, xy, xx)) {
            int xi = index(in, n, c, xy, xx);
            best = best < 0 || x[xi] > x[best] ? xi : best;
          }
        }
      }
      return best;
    }

    @Override
    public double[] backward(double[] gy) {
      double[] gx = new double[samples * in.size()];
      for (int yi = 0; yi < gy.length; yi++) {
        gx[chosen[yi]] += gy[yi];
      }
      return gx;
    }
  }

  /** A linear function, like a convolution with fixed weights. */
  private final class AveragePool implements Layer {

    private final LayerSpec.AveragePool spec;
    private final Shape in;
    private final Shape out;

    AveragePool(LayerSpec.AveragePool spec, Shape in, Shape out) {
      this.spec = spec;
      this.in = in;
      this.out = out;
    }

    @Override
    public double[] forward(double[] x) {
      double[] y = new double[samples * out.size()];
      shares((xi, yi, share) -> y[yi] += x[xi] * share);
      return y;
    }

    @Override
    public double[] backward(double[] gy) {
      double[] gx = new double[samples * in.size()];
      shares((xi, yi, share) -> gx[xi] += gy[yi] * share);
      return gx;
    }

    private interface Share {
      void visit(int inputIndex, int outputIndex, double share);
    }

    private void shares(Share visitor) {
      for (int yi = 0; yi < samples * out.size(); yi++) {
        List<Integer> seen = new ArrayList<>();
        for (int ky = 0; ky < spec.rows().size(); ky++) {
          for (int kx = 0; kx < spec.columns().size(); kx++) {
            int xy = place(spec.rows(), yi / out.width() % out.height(), ky);
            int xx = place(spec.columns(), yi % out.width(), kx);
            if (contains(in, xy, xx)) {
              seen.add(index(in, yi / out.size(), channel(out, yi), xy, xx));
            }
          }
        }
        int pixels = spec.rows().size() * spec.columns().size();
        for (int xi : seen) {
          visitor.visit(xi, yi, 1.0 / (spec.countPadding() ? pixels : seen.size()));
        }
      }
    }
  }

  private record GlobalAveragePool(Shape in) implements Layer {

    @Override
    public double[] forward(double[] x) {
      double[] y = new double[x.length / in.positions()];
      for (int i = 0; i < x.length; i++) {
        y[i / in.positions()] += x[i] / in.positions();
      }
      return y;
    }

    @Override
    public double[] backward(double[] gy) {
      double[] gx = new double[gy.length * in.positions()];
      Arrays.setAll(gx, i -> gy[i / in.positions()] / in.positions());
      return gx;
    }
  }

  private final class Rearrangement implements Layer {

    private final LayerSpec.Rearrangement spec;
    private final Shape in;
    private final Shape out;

    Rearrangement(LayerSpec.Rearrangement spec, Shape in, Shape out) {
      this.spec = spec;
      this.in = in;
      this.out = out;
    }

    @Override
    public double[] forward(double[] x) {
      double[] y = new double[samples * out.size()];
      for (int i = 0; i < y.length; i++) {
        int source = spec.source(in, i % out.size());
        y[i] = source < 0 ? 0 : x[i / out.size() * in.size() + source];
      }
      return y;
    }

    @Override
    public double[] backward(double[] gy) {
      double[] gx = new double[samples * in.size()];
      for (int i = 0; i < gy.length; i++) {
        int source = spec.source(in, i % out.size());
        if (source >= 0) {
          gx[i / out.size() * in.size() + source] = gy[i];
        }
      }
      return gx;
    }
  }

  private static final class Flatten implements Layer {

    @Override
    public double[] forward(double[] x) {
      return x;
    }

    @Override
    public double[] backward(double[] gy) {
      return gy;
    }
  }

  /** The pixel under an element of a window's kernel. It may be in the padding. */
  private static int place(Axis axis, int window, int inKernel) {
    return window * axis.stride() + inKernel * axis.dilation() - axis.before();
  }

  private static int index(Shape shape, int sample, int channel, int y, int x) {
    return ((sample * shape.channels() + channel) * shape.height() + y) * shape.width() + x;
  }

  private static int channel(Shape shape, int index) {
    return index / shape.positions() % shape.channels();
  }

  private static boolean contains(Shape shape, int y, int x) {
    return y >= 0 && y < shape.height() && x >= 0 && x < shape.width();
  }
}
