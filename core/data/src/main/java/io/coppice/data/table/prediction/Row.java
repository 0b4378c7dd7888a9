package io.coppice.data.table.prediction;

import io.coppice.common.Diagnostic;
import io.coppice.data.Feature;
import io.coppice.data.MissingValues;
import io.coppice.data.Vocabulary;
import java.util.List;
import java.util.Map;

/**
 * One record to predict, from {@link RowReader}.
 *
 * @param cells by the model's name of their column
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
   * @param text empty for a missing value
   * @param number NaN if the text is not a number
   */
  record Cell(String text, float number) {
    static final Cell MISSING = new Cell("", Float.NaN);
  }

  void warn(String code, String message) {
    warnings.add(Diagnostic.warning(code, message));
  }

  /** The cell of a column; missing if it has one of the model's codes for that. */
  Cell cell(Feature column) {
    Cell cell = cells.getOrDefault(column.name(), Cell.MISSING);
    boolean isGap =
        switch (column) {
          case Feature.Number number ->
              !Float.isNaN(cell.number()) && Float.isNaN(number.value(cell.number()));
          case Feature.Category category ->
              !category.gaps().isEmpty()
                  && MissingValues.with(category.gaps()).contain(cell.text())
                  && !new Vocabulary(category.values()).contains(cell.text());
        };
    return isGap ? Cell.MISSING : cell;
  }
}
