package io.coppice.learning.data;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Pictures that a table holds, or whose files it names. Another column has their classes. */
final class PictureTable {

  private PictureTable() {}

  /** Finds the pictures of a table in folders beside it, if one of its columns names them. */
  static void find(Table table, PictureFolders folders) {
    Map<String, Path> known = byName(folders);
    for (Column column : table.columns()) {
      if (2 * column.dictionary().stream().filter(known::containsKey).count() > column.size()) {
        attach(table, column, known);
        return;
      }
    }
  }

  private static void attach(Table table, Column names, Map<String, Path> known) {
    List<String> missing = new ArrayList<>();
    for (int row = 0; row < table.rows(); row++) {
      String name = names.text(row);
      Path file = known.get(name);
      table.pictures().add(file == null ? null : PictureFolders.file(file, name));
      if (file == null) {
        missing.add(name);
      }
    }
    String note = "Left out: %,d of %,d rows, because there are no pictures %s.";
    table
        .notes()
        .addIf(!missing.isEmpty(), note, missing.size(), table.rows(), DataSpec.listed(missing));
    table.remove(names);
  }

  /** By name, also without its folder or its ending. */
  private static Map<String, Path> byName(PictureFolders folders) {
    Map<String, Path> pictures = new HashMap<>();
    for (Path picture : folders.pictures()) {
      String name = Notation.composed(picture.getFileName().toString());
      pictures.put(Notation.composed(folders.relative(picture)).replace('\\', '/'), picture);
      pictures.putIfAbsent(name, picture);
      pictures.putIfAbsent(name.replaceFirst("\\.[^.]+$", ""), picture);
    }
    return pictures;
  }

  /** The pictures with their classes, as far as these are known. */
  static Dataset read(Table table) {
    int[] rows =
        Arrays.stream(table.allRows()).filter(r -> table.pictures().get(r) != null).toArray();
    ClassColumn label = ClassColumn.of(table, Optional.empty());
    Labels labels = label.labels(table, rows, Optional.of(false));
    List<Pictures.Sample> samples = new ArrayList<>();
    for (int i = 0; i < rows.length; i++) {
      int row = rows[i];
      samples.add(
          new Pictures.Sample(table.pictures().get(row), labels.name(i), table.place(row), row));
    }
    Dataset pictures =
        Pictures.read(samples, Optional.of(table), table.names(label)).noting(table.notes().list());
    return labels.problem().isEmpty() ? pictures : pictures.withoutClasses(labels.problem());
  }
}
