package io.coppice.data.table.reading;

import io.coppice.data.Dataset;
import io.coppice.data.image.Images;
import io.coppice.data.table.Column;
import io.coppice.data.table.LabelColumn;
import io.coppice.data.table.NamedPeople;
import io.coppice.data.table.Reading;
import io.coppice.data.table.Table;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * A metadata table for images that are labelled by their folders. It gives further facts about each
 * image, such as its site or patient.
 */
public final class ImageMetadata {

  private final Table table;
  private final Column paths;

  /** The table's row for each image, by the image's name. */
  private final Map<String, Integer> rows = new HashMap<>();

  private ImageMetadata(
      Table table, Column files, Map<String, Path> known, Function<Path, String> name) {
    List<String> names =
        Arrays.stream(table.allRows())
            .mapToObj(files::text)
            .map(cell -> known.containsKey(cell) ? name.apply(known.get(cell)) : "")
            .toList();
    Arrays.stream(table.allRows()).forEach(row -> rows.putIfAbsent(names.get(row), row));
    this.table = table.withImages(files, List.of());
    this.paths = NamedPeople.inPaths(names.stream());
  }

  /**
   * Uses a table as metadata; empty unless one of its columns names image files.
   *
   * @param known the image files, by each name that a cell may use for them
   * @param name gives the sample's name for an image file
   */
  public static Optional<ImageMetadata> of(
      Table table, Map<String, Path> known, Function<Path, String> name) {
    return ImageTable.fileNames(table, known)
        .map(files -> new ImageMetadata(table, files, known, name));
  }

  public Path file() {
    return table.file();
  }

  /** Whether each of these images has a row. */
  public boolean covers(List<Images.Sample> samples) {
    return samples.stream().allMatch(sample -> rows.containsKey(sample.file().name()));
  }

  /** Decodes images that it {@link #covers}. */
  public Dataset read(List<Images.Sample> found) {
    List<Images.Sample> samples =
        found.stream().map(s -> s.inRow(rows.get(s.file().name()))).toList();
    List<Column> names =
        Stream.concat(table.names(LabelColumn.NONE).stream(), Stream.of(paths))
            .filter(column -> differsWithinAClass(column, samples))
            .toList();
    return Images.read(
            samples, (kept, content) -> new NamedPeople(kept, content, Optional.of(table), names))
        .noting(table.notes().list().stream().filter(n -> n.code().equals(Reading.KEPT)).toList());
  }

  /**
   * Whether a column varies within a class. If not, it would keep whole classes together, and leave
   * nothing to test with.
   */
  private static boolean differsWithinAClass(Column column, List<Images.Sample> samples) {
    long pairs =
        samples.stream()
            .map(s -> Map.entry(s.className(), column.word(s.row())))
            .distinct()
            .count();
    return pairs > samples.stream().map(Images.Sample::className).distinct().count();
  }
}
