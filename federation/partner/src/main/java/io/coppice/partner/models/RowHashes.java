package io.coppice.partner.models;

import io.coppice.common.WholeFile;
import io.coppice.common.user.UserError;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.StoredJson;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.table.TableSamples;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Hashes of the rows from which a personalised model was built. They show whether a row has since
 * been deleted from the data, in which case the model must be replaced.
 *
 * @param rows a hash of each row's features; without its label, so that swapped labels do not look
 *     like erasures
 * @param people a hash of each person's id, if the data have an id column
 * @param trained how many of the rows are training data; they come first
 */
record RowHashes(List<Long> rows, Set<Long> people, int trained) {

  /**
   * Hashes the raw rows, using only the columns that are inputs of the model. Test rows are
   * included, because a row may move between training and test data when the data are exported
   * again.
   */
  static RowHashes of(Dataset train, Optional<Dataset> test, DataSpec model) {
    List<Long> rows = new ArrayList<>();
    Set<Long> people = new HashSet<>();
    for (Dataset data : Stream.concat(Stream.of(train), test.stream()).toList()) {
      Optional<TableSamples> table = TableSamples.of(data);
      List<String> columns =
          model.columns().stream()
              .map(Feature::name)
              .filter(name -> table.isPresent() && table.get().has(name))
              .toList();
      for (int i = 0; i < data.size(); i++) {
        rows.add(table.isPresent() ? data.content(i, columns) : data.subject(i));
        if (data.isNamed(i)) {
          people.add(data.subject(i));
        }
      }
    }
    return new RowHashes(rows, people, train.size());
  }

  /**
   * Whether newer data lack one of these training rows or people.
   *
   * @param mayBeConverted whether a column may have been converted, for example to another unit. If
   *     so, and most hashes differ, only a missing person or a lower row count counts as a deletion
   */
  boolean areErasedIn(RowHashes newer, boolean mayBeConverted) {
    Map<Long, Integer> left = new HashMap<>();
    rows.subList(0, trained).forEach(row -> left.merge(row, 1, Integer::sum));
    newer.rows.forEach(row -> left.merge(row, -1, Integer::sum));
    int missing = left.values().stream().mapToInt(count -> Math.max(0, count)).sum();
    boolean isConverted = mayBeConverted && missing > trained / 2;
    return !newer.people.containsAll(people)
        || (isConverted ? newer.rows.size() < rows.size() : missing > 0);
  }

  /**
   * Reads the hashes in a model's directory; empty if this version cannot. The model is then
   * replaced, because it may hold an erased row.
   */
  static Optional<RowHashes> read(Path directory) {
    try {
      Path file = directory.resolve(PartnerFiles.ROWS);
      return Optional.of(StoredJson.parse(file, Files.readString(file), RowHashes.class));
    } catch (IOException | UserError _) {
      return Optional.empty();
    }
  }

  void write(Path directory) throws IOException {
    WholeFile.writeSecret(
        directory.resolve(PartnerFiles.ROWS), StoredJson.JSON.writeValueAsBytes(this));
  }
}
