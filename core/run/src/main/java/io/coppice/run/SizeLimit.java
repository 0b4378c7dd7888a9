package io.coppice.run;

import io.coppice.engine.nn.NetworkSize;
import io.coppice.learning.export.RoundedModel;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.onnx.Precision;
import io.coppice.schemas.TrainingRun;
import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.util.Objects;

/**
 * The largest model that a device allows. The result of a run must fit this limit.
 *
 * @param maxBytes the size of the exported ONNX file; {@link #UNLIMITED} if any size fits
 * @param maxMacs multiplications per prediction; {@link #UNLIMITED} if any number fits
 */
public record SizeLimit(long maxBytes, long maxMacs) {
  public static final long UNLIMITED = Long.MAX_VALUE;

  /** The size limit of a definition, which may be incomplete. */
  public static SizeLimit of(TrainingRun run) {
    return new SizeLimit(
        Objects.requireNonNullElse(run.getMaxSize(), UNLIMITED),
        Objects.requireNonNullElse(run.getMaxMacs(), UNLIMITED));
  }

  /**
   * The size limit that pruning decisions use. It counts only the bytes of parameters, not of the
   * file, so that a change of the export format cannot break the audit of an older run.
   */
  public static NetworkSize ofNetwork(TrainingRun run) {
    return new NetworkSize(
        Objects.requireNonNullElse(run.getPruning().getMaxParameterBytes(), UNLIMITED),
        of(run).maxMacs);
  }

  /** Whether there is any limit. */
  public boolean isSet() {
    return maxBytes != UNLIMITED || maxMacs != UNLIMITED;
  }

  public boolean holds(Footprint model) {
    return model.bytes() <= maxBytes && model.macs() <= maxMacs;
  }

  /** Whether a model fits at its current precision. */
  public boolean holds(TrainedModel model) {
    return !isSet() || holds(Footprint.of(model));
  }

  /**
   * Quantises a model for its default export. It keeps the precision that its kind of network
   * needs, or gets 8 bits if that exceeds the limit. A model that is quantised already is returned
   * unchanged.
   */
  public TrainedModel rounded(TrainedModel model) {
    if (model.precision() != Precision.FLOAT32) {
      return model;
    }
    TrainedModel harmless = RoundedModel.of(model, RoundedModel.harmlessPrecision(model));
    // Leaves room for the longer metadata of a partner's personalised model, which must fit, too.
    return maxBytes == UNLIMITED
            || harmless.precision() == Precision.INT8
            || Footprint.of(harmless).bytes() + Footprint.TEXT_BYTES <= maxBytes
        ? harmless
        : RoundedModel.of(model, Precision.INT8);
  }

  /**
   * Returns a size limit that the model fits. Each exceeded figure is raised to the model's need,
   * rounded up to three digits.
   */
  public SizeLimit raisedTo(Footprint model) {
    return new SizeLimit(raised(maxBytes, model.bytes()), raised(maxMacs, model.macs()));
  }

  private static long raised(long limit, long needed) {
    MathContext up = new MathContext(3, RoundingMode.CEILING);
    return needed <= limit ? limit : new BigDecimal(needed, up).longValue();
  }

  /** The limit as command-line options, such as {@code --max-size 50kB --max-macs 4M}. */
  public String options() {
    String size = maxBytes == UNLIMITED ? "" : "--max-size " + SettingType.amount(maxBytes) + "B";
    String macs = maxMacs == UNLIMITED ? "" : " --max-macs " + SettingType.amount(maxMacs);
    return (size + macs).strip();
  }
}
