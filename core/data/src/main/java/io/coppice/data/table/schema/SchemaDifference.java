package io.coppice.data.table.schema;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import io.coppice.data.DataSpec;
import io.coppice.data.table.ColumnRole;
import java.util.List;

/**
 * One way in which a run departs from an {@link ExpectedSchema}. Partners store these as JSON,
 * under the names of the records.
 */
@JsonTypeInfo(use = JsonTypeInfo.Id.SIMPLE_NAME, property = "kind")
public sealed interface SchemaDifference {

  record OtherLabel(String column, String expected) implements SchemaDifference {}

  record MissingClasses(List<String> classes) implements SchemaDifference {}

  record UnreadColumn(String column, ColumnRole role) implements SchemaDifference {}

  record NumbersAsCategories(String column) implements SchemaDifference {}

  record CategoriesAsNumbers(String column) implements SchemaDifference {}

  record LabelGaps(List<String> codes) implements SchemaDifference {}

  record NewColumn(String column) implements SchemaDifference {}

  record FewColumns(int count) implements SchemaDifference {}

  /** Whether the run reads a column that needs the owner's explicit consent. */
  default boolean opensColumn() {
    return this instanceof UnreadColumn || this instanceof NewColumn;
  }

  /** Describes the difference to the data's owner, in a sentence that calls the run "it". */
  default String sentence() {
    return switch (this) {
      case OtherLabel(var column, var expected) ->
          "Its label is %s, not %s.".formatted(column, expected);
      case MissingClasses(var classes) ->
          "It leaves out your class %s.".formatted(DataSpec.listed(classes));
      case UnreadColumn(var column, var role) -> "It reads %s (%s).".formatted(column, role.reason);
      case NumbersAsCategories(var column) ->
          "It reads the numbers of %s as categories.".formatted(column);
      case CategoriesAsNumbers(var column) ->
          "It reads the categories of %s as numbers.".formatted(column);
      case LabelGaps(var codes) ->
          "It skips rows whose label is %s, as codes for a missing value."
              .formatted(DataSpec.listed(codes));
      case NewColumn(var column) ->
          "It reads %s, which your table lacked when you agreed.".formatted(column);
      case FewColumns(int count) ->
          "It reads only %d of your columns. The fewer they are, the easier a sum shows who has a known combination."
              .formatted(count);
    };
  }
}
