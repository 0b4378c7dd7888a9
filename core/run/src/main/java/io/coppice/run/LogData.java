package io.coppice.run;

import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.data.ImageFit;
import io.coppice.data.ImageFormat;
import io.coppice.data.PiecewiseLinearEncoding;
import io.coppice.data.PixelScaling;
import io.coppice.data.Target;
import io.coppice.schemas.Architecture;
import io.coppice.schemas.ColumnKind;
import io.coppice.schemas.ColumnRamps;
import io.coppice.schemas.DataColumn;
import io.coppice.schemas.DataDefinition;
import io.coppice.schemas.PictureColours;
import io.coppice.schemas.PictureFitting;
import io.coppice.schemas.TrainingRun;
import java.util.Optional;
import java.util.OptionalDouble;

/** Converts the data settings of a run's definition to a {@link DataSpec}, and back. */
public final class LogData {

  private LogData() {}

  /** How the agents of a run prepare their data. */
  public static DataSpec read(TrainingRun run) {
    Architecture network = run.getArchitecture();
    DataSpec numbered = DataSpec.numbered(network.getClasses());
    DataSpec spec = run.getData() == null ? numbered : read(run.getData(), numbered);
    return spec.means().isEmpty() && spec.columns().isEmpty()
        ? spec.scaledBy(PixelScaling.none(network.getInputShape().getFirst()))
        : spec;
  }

  /**
   * Reads the data settings alone, for a definition that has no network yet. Null gives a
   * specification without columns.
   */
  public static DataSpec read(DataDefinition data) {
    DataSpec none = DataSpec.numbered(0);
    return data == null ? none : read(data, none);
  }

  private static DataSpec read(DataDefinition data, DataSpec numbered) {
    boolean isNumbered = data.getClasses().isEmpty() && data.getTargetMean() == null;
    ImageFormat images =
        new ImageFormat(
            data.getPictureSize(),
            ImageFormat.Colours.valueOf(data.getPictureColours().name()),
            ImageFit.valueOf(data.getPictureFit().name()));
    return new DataSpec(
        Optional.of(data.getLabel()).filter(label -> !label.isEmpty()),
        isNumbered ? numbered.classes() : data.getClasses(),
        data.getShares(),
        data.getColumns().stream().map(LogData::read).toList(),
        data.getIgnored(),
        data.getMeans(),
        data.getDeviations(),
        data.getLeftOut(),
        Optional.of(images).filter(format -> !format.equals(ImageFormat.DEFAULT)),
        Optional.ofNullable(data.getTargetMean())
            .map(mean -> new Target(mean, data.getTargetDeviation(), data.getTargetUnit())),
        data.getLabelGaps(),
        Optional.ofNullable(data.getInterval()));
  }

  /** Converts a column of a definition to the feature that encodes it. */
  public static Feature read(DataColumn column) {
    return switch (column.getKind()) {
      case NUMBER ->
          new Feature.Number(
              column.getName(),
              column.getMean(),
              column.getDeviation(),
              column.getFill() == null
                  ? OptionalDouble.empty()
                  : OptionalDouble.of(column.getFill()),
              Optional.ofNullable(column.getRamps()).map(LogData::read),
              column.getGaps(),
              column.getDeclared(),
              column.getRange(),
              column.getUnit());
      case CATEGORY ->
          new Feature.Category(
              column.getName(), column.getValues(), column.getGapWords(), column.getDeclared());
    };
  }

  private static PiecewiseLinearEncoding read(ColumnRamps r) {
    return new PiecewiseLinearEncoding(
        r.getKnots(), r.getMeans(), r.getDeviation(), r.getMarksMissing(), r.getLinear());
  }

  /** Converts a specification to the data settings of a definition. */
  public static DataDefinition write(DataSpec spec) {
    ImageFormat images = spec.pictures().orElse(ImageFormat.DEFAULT);
    return DataDefinition.newBuilder()
        .setLabel(spec.label().orElse(""))
        .setLabelGaps(spec.labelGaps())
        .setInterval(spec.interval().orElse(null))
        .setClasses(spec.classes())
        .setShares(spec.shares())
        .setColumns(spec.columns().stream().map(LogData::write).toList())
        .setIgnored(spec.ignored())
        .setMeans(spec.means())
        .setDeviations(spec.deviations())
        .setLeftOut(spec.leftOut())
        .setPictureSize(images.size())
        .setPictureColours(PictureColours.valueOf(images.colours().name()))
        .setPictureFit(PictureFitting.valueOf(images.fit().name()))
        .setTargetMean(spec.target().map(Target::mean).orElse(null))
        .setTargetDeviation(spec.target().map(Target::deviation).orElse(null))
        .setTargetUnit(spec.target().map(Target::unit).orElse(""))
        .build();
  }

  private static DataColumn write(Feature column) {
    DataColumn.Builder log = DataColumn.newBuilder().setName(column.name());
    return switch (column) {
      case Feature.Number number ->
          log.setKind(ColumnKind.NUMBER)
              .setGaps(number.gaps())
              .setDeclared(number.declared())
              .setRange(number.range())
              .setUnit(number.unit())
              .setMean(number.mean())
              .setDeviation(number.deviation())
              .setFill(number.fill().isPresent() ? number.filling() : null)
              .setRamps(number.ramps().map(LogData::write).orElse(null))
              .build();
      case Feature.Category category ->
          log.setKind(ColumnKind.CATEGORY)
              .setValues(category.values())
              .setGapWords(category.gaps())
              .setDeclared(category.declared())
              .build();
    };
  }

  private static ColumnRamps write(PiecewiseLinearEncoding r) {
    return new ColumnRamps(r.knots(), r.means(), r.deviation(), r.marksMissing(), r.linear());
  }
}
