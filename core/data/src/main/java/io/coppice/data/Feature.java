package io.coppice.data;

import static io.coppice.common.Preconditions.checkArgument;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.function.Predicate;

/**
 * A table column that the network uses, and how its cells are encoded as inputs. It is the same for
 * all agents.
 */
@JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "kind")
@JsonSubTypes({
  @JsonSubTypes.Type(name = "number", value = Feature.Number.class),
  @JsonSubTypes.Type(name = "category", value = Feature.Category.class)
})
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public sealed interface Feature {

  /** The column's name in all tables. */
  String name();

  /** Number of inputs that it becomes. */
  int inputs();

  /**
   * Whether its encoding comes from a declaration, such as a schema, and not from its statistics.
   */
  boolean declared();

  /** Returns this column without scaling of its numbers. */
  default Feature unscaled() {
    return this;
  }

  /**
   * One input for a number: {@code (clamp(value, low, high) - origin) / divisor - offset}. Agents,
   * ONNX files and C files all compute this, in float32.
   *
   * @param missing the input for a missing value
   */
  record Input(float low, float high, float origin, float divisor, float offset, float missing) {

    /** The input for a cell; NaN is a missing value. */
    public float of(float value) {
      return Float.isNaN(value)
          ? missing
          : (Math.min(Math.max(value, low), high) - origin) / divisor - offset;
    }
  }

  /**
   * A numeric column. By default it is one input, {@code (value - mean) / deviation}. With a {@link
   * PiecewiseLinearEncoding}, each bin ("ramp") is an input, and the standardised value is an
   * optional further one.
   *
   * @param deviation the standard deviation, above 0
   * @param fill the value imputed for a missing one; empty for the mean of each input
   * @param gaps numbers that mean a missing value
   * @param declared whether the encoding comes from a declared range instead of statistics. The
   *     outer bin edges then give that range
   * @param range the lowest and highest value that the schema expects, for warnings; may be empty
   * @param unit the unit of measurement, for display only; may be empty
   */
  record Number(
      String name,
      double mean,
      double deviation,
      OptionalDouble fill,
      Optional<PiecewiseLinearEncoding> ramps,
      List<Double> gaps,
      @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean declared,
      List<Double> range,
      String unit)
      implements Feature {

    private static final int MAX_GAPS = 1000;

    /**
     * Validates the components.
     *
     * @throws IllegalArgumentException if a number is not finite, or the deviation is not above 0
     */
    public Number {
      gaps = gaps == null ? List.of() : List.copyOf(gaps);
      range = range == null ? List.of() : List.copyOf(range);
      unit = unit == null ? "" : unit;
      checkArgument(
          range.isEmpty()
              || (range.size() == 2
                  && range.getFirst() < range.getLast()
                  && range.stream().allMatch(Double::isFinite)),
          "The range of %s must be two ascending numbers.",
          name);
      checkArgument(
          unit.length() <= DataSpec.MAX_NAME_CHARS
              && unit.chars().noneMatch(Character::isISOControl),
          "The unit of %s must be a short line of text.",
          name);
      checkArgument(
          gaps.size() <= MAX_GAPS && gaps.stream().allMatch(Double::isFinite),
          "The gaps of %s must be at most %d numbers.",
          name,
          MAX_GAPS);
      checkArgument(
          deviation > 0 && deviation < Double.POSITIVE_INFINITY,
          "%s has deviation %s; it must be above 0.",
          name,
          deviation);
      checkArgument(
          Double.isFinite(mean) && Double.isFinite(fill.orElse(0)),
          "Mean and fill of %s must be finite.",
          name);
    }

    /** A column without codes for missing values. */
    public Number(
        String name,
        double mean,
        double deviation,
        OptionalDouble fill,
        Optional<PiecewiseLinearEncoding> ramps) {
      this(name, mean, deviation, fill, ramps, List.of(), false, List.of(), "");
    }

    /** A column that is one input. */
    public Number(String name, double mean, double deviation, OptionalDouble fill) {
      this(name, mean, deviation, fill, Optional.empty());
    }

    /** Reads JSON, where the standard deviation defaults to 1. */
    @JsonCreator
    static Number read(
        @JsonProperty("name") String name,
        @JsonProperty("mean") double mean,
        @JsonProperty("deviation") Double deviation,
        @JsonProperty("fill") OptionalDouble fill,
        @JsonProperty("ramps") PiecewiseLinearEncoding ramps,
        @JsonProperty("gaps") List<Double> gaps,
        @JsonProperty("declared") boolean declared,
        @JsonProperty("range") List<Double> range,
        @JsonProperty("unit") String unit) {
      return new Number(
          name,
          mean,
          deviation == null ? 1 : deviation,
          fill,
          Optional.ofNullable(ramps),
          gaps,
          declared,
          range,
          unit);
    }

    /**
     * Returns a copy with another piecewise-linear encoding; without one, the column is one input.
     */
    public Number with(Optional<PiecewiseLinearEncoding> other) {
      return new Number(name, mean, deviation, fill, other, gaps, declared, range, unit);
    }

    /**
     * A column of which only the range is known.
     *
     * @throws IllegalArgumentException if float32 cannot resolve that range
     */
    public static Number ofRange(String name, double low, double high) {
      return new Number(
          name,
          (low + high) / 2,
          (high - low) / 4,
          OptionalDouble.empty(),
          Optional.of(PiecewiseLinearEncoding.even(low, high)),
          List.of(),
          true,
          List.of(low, high),
          "");
    }

    /** Returns a copy with another unit. */
    public Number in(String other) {
      return new Number(name, mean, deviation, fill, ramps, gaps, declared, range, other);
    }

    /**
     * Returns a copy with the missing-value codes, the range and the unit that a schema has stated.
     */
    public Number describedAs(Number stated) {
      return new Number(
          name, mean, deviation, fill, ramps, stated.gaps, declared, stated.range, stated.unit);
    }

    /** Whether its bin edges are quantiles of the data, and not evenly spaced over its range. */
    public boolean hasQuantiles() {
      return ramps.isPresent()
          && (range.isEmpty()
              || !ramps
                  .get()
                  .knots()
                  .equals(PiecewiseLinearEncoding.even(range.getFirst(), range.getLast()).knots()));
    }

    /** Returns a copy with other codes for missing values. */
    public Number withGaps(List<Double> codes) {
      return new Number(name, mean, deviation, fill, ramps, codes, declared, range, unit);
    }

    /** Returns the cell's value, or NaN if it is a code for a missing value. */
    public float value(float cell) {
      for (int i = 0; i < gaps.size(); i++) {
        if (cell == gaps.get(i).floatValue()) {
          return Float.NaN;
        }
      }
      return cell;
    }

    @Override
    public int inputs() {
      return encoding().size();
    }

    @Override
    public Feature unscaled() {
      return new Number(name, 0, 1, OptionalDouble.of(filling())).describedAs(this);
    }

    /** Whether mean and standard deviation differ from the neutral 0 and 1. */
    @JsonIgnore
    public boolean isScaled() {
      return mean != 0 || deviation != 1;
    }

    /** The value that is imputed for a missing one. */
    public double filling() {
      return fill.orElse(mean);
    }

    /** How a cell becomes each of the inputs. */
    public List<Input> encoding() {
      float most = Float.MAX_VALUE;
      List<Input> inputs =
          new ArrayList<>(
              ramps
                  .map(PiecewiseLinearEncoding::encoding)
                  .orElse(List.of(new Input(-most, most, (float) mean, (float) deviation, 0, 0))));
      int ofValue = ramps.map(encoding -> encoding.means().size()).orElse(1);
      if (ramps.filter(PiecewiseLinearEncoding::linear).isPresent()) {
        inputs.add(ofValue++, linearInput());
      }
      int filled = fill.isEmpty() ? 0 : ofValue;
      inputs
          .subList(0, filled)
          .replaceAll(
              i ->
                  new Input(i.low, i.high, i.origin, i.divisor, i.offset, i.of((float) filling())));
      return inputs;
    }

    /**
     * Twice the standardised value, so that its weights learn faster than those of the bins. It is
     * clipped at 15 standard deviations.
     */
    private Input linearInput() {
      return new Input(
          (float) (mean - 15 * deviation),
          (float) (mean + 15 * deviation),
          (float) mean,
          (float) (deviation / 2),
          0,
          0);
    }
  }

  /**
   * A categorical column, one-hot encoded. One further input stands for missing values and all
   * unlisted categories.
   *
   * @param gaps the texts that mean a missing value, unless they are listed in {@code values}
   * @param declared whether a schema declares the column categorical, or its numbers were
   *     recognised as category codes
   */
  record Category(
      String name,
      List<String> values,
      List<String> gaps,
      @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean declared)
      implements Feature {

    /**
     * Validates the components.
     *
     * @throws IllegalArgumentException if there is no value, or one occurs twice
     */
    public Category {
      gaps = gaps == null ? List.of() : List.copyOf(gaps);
      values = values == null ? List.of() : List.copyOf(values);
      checkArgument(
          !values.isEmpty() && new HashSet<>(values).size() >= values.size(),
          "Category %s needs values, each only once.",
          name);
    }

    public Category(String name, List<String> values) {
      this(name, values, List.of(), false);
    }

    /** Tests whether a cell's text is neither a listed category nor a missing value. */
    public Predicate<String> unknownWords() {
      Vocabulary known = new Vocabulary(values);
      MissingValues missing = MissingValues.with(gaps);
      return word -> !known.contains(word) && !missing.contain(word);
    }

    @Override
    public int inputs() {
      return values.size() + 1;
    }
  }
}
