package io.coppice.data.table.reading;

import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Labels;
import io.coppice.data.image.ImageFile;
import io.coppice.data.image.Images;
import io.coppice.data.table.Column;
import io.coppice.data.table.LabelColumn;
import io.coppice.data.table.NamedPeople;
import io.coppice.data.table.Table;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Images that a table holds, or whose files it names. Another column has their classes. */
public final class ImageTable {

  private ImageTable() {}

  /** Finds the images of a table in folders beside it, if one of its columns names them. */
  public static Table find(Table table, Map<String, Path> known) {
    return fileNames(table, known).map(column -> attach(table, column, known)).orElse(table);
  }

  static Optional<Column> fileNames(Table table, Map<String, Path> known) {
    return table.columns().stream()
        .filter(c -> 2 * c.dictionary().stream().filter(known::containsKey).count() > c.size())
        .findFirst();
  }

  private static Table attach(Table table, Column names, Map<String, Path> known) {
    List<String> missing = new ArrayList<>();
    List<ImageFile> images = new ArrayList<>();
    for (int row = 0; row < table.rows(); row++) {
      String name = names.text(row);
      Path file = known.get(name);
      images.add(file == null ? null : ImageFile.at(file, name));
      if (file == null) {
        missing.add(name);
      }
    }
    String note = "Skipped %,d of %,d rows, because their images were not found: %s.";
    table
        .notes()
        .warnIf(
            !missing.isEmpty(),
            "images-not-found",
            note,
            missing.size(),
            table.rows(),
            DataSpec.listed(missing));
    return table.withImages(names, images);
  }

  /** The images with their classes, as far as these are known. */
  static Dataset read(Table table) {
    int[] rows =
        Arrays.stream(table.allRows()).filter(r -> table.images().get(r) != null).toArray();
    LabelColumn label = LabelColumn.of(table, Optional.empty());
    Labels labels = label.labels(table, rows, Optional.of(false));
    List<Images.Sample> samples = new ArrayList<>();
    for (int i = 0; i < rows.length; i++) {
      int row = rows[i];
      samples.add(
          new Images.Sample(table.images().get(row), labels.name(i), table.place(row), row));
    }
    Dataset images =
        Images.read(
                samples,
                (kept, content) ->
                    new NamedPeople(kept, content, Optional.of(table), table.names(label)))
            .noting(table.notes().list());
    return labels.problem().isEmpty() ? images : images.withoutClasses(labels.problem());
  }
}
