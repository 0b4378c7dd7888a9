package io.coppice.data.table.prediction;

import io.coppice.common.Diagnostic;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.data.MissingValues;
import io.coppice.data.Vocabulary;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * One record to predict, from {@link RowReader}.
 *
 * @param cells the feature values, by the model's column names
 * @param others the fields that the model does not read, as they came
 * @param absent the model's columns that the record lacks; they count as missing values
 * @param warnings why the record may have been misread
 */
public record Row(
    Map<String, Cell> cells,
    Map<String, Object> others,
    List<String> absent,
    List<Diagnostic> warnings) {

  /**
   * One value of a record.
   *
   * @param text the value as text; empty if it is missing
   * @param number the numeric value; NaN if the text is not a number
   */
  record Cell(String text, float number) {
    static final Cell MISSING = new Cell("", Float.NaN);

    Cell withoutGaps(Feature column) {
      boolean isGap =
          switch (column) {
            case Feature.Number own -> !Float.isNaN(number) && Float.isNaN(own.value(number));
            case Feature.Category category ->
                !category.gaps().isEmpty()
                    && MissingValues.with(category.gaps()).contain(text)
                    && !new Vocabulary(category.values()).contains(text);
          };
      return isGap ? MISSING : this;
    }
  }

  /** The warnings, and one about the absent columns. */
  List<Diagnostic> allWarnings() {
    if (absent.isEmpty()) {
      return warnings;
    }
    Diagnostic lacking =
        Diagnostic.warning("missing-fields", "has no field " + DataSpec.listed(absent));
    return Stream.concat(warnings.stream(), Stream.of(lacking)).toList();
  }

  void warn(String code, String message) {
    warnings.add(Diagnostic.warning(code, message));
  }

  /** The cell of a column. The model's missing-value codes are returned as a missing cell. */
  Cell cell(Feature column) {
    return cells.getOrDefault(column.name(), Cell.MISSING).withoutGaps(column);
  }
}
