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
 * What a device holds. The result of a run must fit it.
 *
 * @param maxBytes of the packed ONNX file; {@link #UNLIMITED} if any size fits
 * @param maxMacs multiplications per answer; {@link #UNLIMITED} if any number fits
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
   * The size limit in the terms of a network. Decisions count only the bytes of parameters, so that
   * a change of the export cannot break the audit of an older run.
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

  /** Whether a model fits in the precision that it has. */
  public boolean holds(TrainedModel model) {
    return !isSet() || holds(Footprint.of(model));
  }

  /**
   * Returns a model as its default file holds it: with as many bits as its kind needs, or with 8 if
   * more do not fit. A rounded model stays as it is.
   */
  public TrainedModel rounded(TrainedModel model) {
    if (model.precision() != Precision.FLOAT32) {
      return model;
    }
    TrainedModel harmless = RoundedModel.of(model, RoundedModel.harmlessPrecision(model));
    // A partner's adapted model has a longer text, and must fit, too.
    return maxBytes == UNLIMITED
            || harmless.precision() == Precision.INT8
            || Footprint.of(harmless).bytes() + Footprint.TEXT_BYTES <= maxBytes
        ? harmless
        : RoundedModel.of(model, Precision.INT8);
  }

  /** This size limit, raised to round figures where it does not hold a model. */
  public SizeLimit raisedTo(Footprint model) {
    return new SizeLimit(raised(maxBytes, model.bytes()), raised(maxMacs, model.macs()));
  }

  private static long raised(long limit, long needed) {
    MathContext up = new MathContext(3, RoundingMode.CEILING);
    return needed <= limit ? limit : new BigDecimal(needed, up).longValue();
  }

  /** As users state it, such as {@code --max-size 50kB --max-macs 4M}. */
  public String options() {
    String size = maxBytes == UNLIMITED ? "" : "--max-size " + SettingType.amount(maxBytes) + "B";
    String macs = maxMacs == UNLIMITED ? "" : " --max-macs " + SettingType.amount(maxMacs);
    return (size + macs).strip();
  }
}
