package io.coppice.data.table;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.coppice.common.NearMiss;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Finds a table's options file, {@value TableOptions#FILE}, and files that seem to be misnamed
 * versions of it.
 */
public final class OptionFiles {

  /** Variants of the YAML extension, including the hidden {@code .txt} that Windows editors add. */
  private static final Pattern ENDING =
      Pattern.compile("(?i)[._,-](ya?ml|yam|ymal|yalm)(\\.txt|\\.ya?ml)?\\s*$");

  /**
   * Names such as {@code data.json}. They could be tables, so they count as misnamed options only
   * if they contain {@code ignore} or {@code together}.
   */
  private static final Pattern OTHER_FORMAT =
      Pattern.compile("(?i)data(\\.(txt|json|toml|ini|conf|cfg))?");

  private static final Pattern PROTECTION =
      Pattern.compile(
          "(?m)(^|[{,]) *\"?(ignore\"? *[:=]\\s*[-\\[]|together\"? *[:=] *\"?\\p{Alpha})");

  private static final int MAX_OTHER_BYTES = 4096;

  private static final Pattern KEY = Pattern.compile("(?m)^[^\\w\\s#]{0,3}([\\w-]+)\"? *:");
  private static final int MAX_BYTES = 1 << 20;
  private static final int MAX_DEPTH = 4;
  private static final String UNREADABLE = "?";

  private static final Set<String> KEYS =
      Stream.concat(
              Stream.of(TableOptions.class.getRecordComponents()).map(RecordComponent::getName),
              Stream.of("columns", "words", "classes", "missing", "interval"))
          .collect(Collectors.toSet());

  private static final Set<String> KEYS_OF_RUNS = Set.of("data", "model", "privacy", "training");

  private OptionFiles() {}

  /**
   * The contents of all options files for the data at a path. Callers compare them to detect edits.
   */
  public static List<String> contents(Path data) {
    return Files.isDirectory(data)
        ? contents(data, MAX_DEPTH)
        : contents(data.toAbsolutePath().getParent(), 0);
  }

  /**
   * Collects the options files down to {@code depth} levels, because the table may be in a
   * subfolder.
   */
  private static List<String> contents(Path directory, int depth) {
    Path right = directory.resolve(TableOptions.FILE);
    File[] folders =
        depth == 0 || Files.exists(right)
            ? null
            : directory.toFile().listFiles(file -> !file.isHidden() && file.isDirectory());
    Stream<String> inner =
        Stream.of(Objects.requireNonNullElse(folders, new File[0]))
            .sorted()
            .flatMap(folder -> contents(folder.toPath(), depth - 1).stream())
            .filter(text -> !text.isEmpty()) // so a folder without options is no change
            .distinct();
    Stream<Path> own = Stream.concat(Stream.of(right), misnamed(directory).stream());
    return Stream.concat(own.map(OptionFiles::text), inner).toList();
  }

  /** Whether a file is a schema for tables, and not the settings of a run. */
  public static boolean isSchema(Path file) {
    return keys(file).contains("schema");
  }

  static List<Path> misnamed(Path directory) {
    List<String> names =
        List.of(
            Objects.requireNonNullElse(directory.toAbsolutePath().toFile().list(), new String[0]));
    Path right = directory.resolve(TableOptions.FILE);
    boolean hasRight = Files.exists(right);
    // Case-insensitive file systems open Data.yaml as data.yaml.
    boolean ignoresCase = hasRight && !names.contains(TableOptions.FILE);
    return names.stream()
        .filter(name -> ENDING.matcher(name).find() || OTHER_FORMAT.matcher(name).matches())
        .filter(name -> !name.equals(TableOptions.FILE))
        .filter(name -> !(ignoresCase && name.equalsIgnoreCase(TableOptions.FILE)))
        .sorted()
        .map(directory::resolve)
        .filter(file -> isMeant(file, hasRight))
        .toList();
  }

  /**
   * Whether a file seems to be misnamed options, and not a schema, an old copy or another tool's
   * file.
   */
  private static boolean isMeant(Path file, boolean hasRight) {
    if (OTHER_FORMAT.matcher(file.getFileName().toString()).matches()) {
      return file.toFile().length() <= MAX_OTHER_BYTES && PROTECTION.matcher(text(file)).find();
    }
    String stem = ENDING.matcher(file.getFileName().toString()).replaceFirst("");
    Set<String> keys = keys(file);
    if (keys.contains("names")) { // YOLO's settings are also called data.yaml
      return false;
    }
    if (Collections.disjoint(keys, KEYS)) { // no known key, but they may be misspelt
      return stem.equalsIgnoreCase("data")
          && Collections.disjoint(keys, KEYS_OF_RUNS)
          && text(file).lines().anyMatch(line -> !line.isBlank() && !line.startsWith("#"));
    }
    return stem.equalsIgnoreCase("data")
        || (!hasRight
            && (NearMiss.of(stem, List.of("data")).isPresent()
                || (KEYS.containsAll(keys) && !keys.contains("schema"))));
  }

  /** The keys at the start of a line. A parser would find none in a malformed file. */
  private static Set<String> keys(Path file) {
    String ascii = text(file).replace("\0", ""); // drops the zero bytes of UTF-16
    return KEY.matcher(ascii).results().map(key -> key.group(1)).collect(Collectors.toSet());
  }

  private static String text(Path file) {
    try (InputStream in = Files.newInputStream(file)) {
      return new String(in.readNBytes(MAX_BYTES), ISO_8859_1);
    } catch (IOException _) { // the reader of the options says what is wrong
      return Files.exists(file, LinkOption.NOFOLLOW_LINKS) ? UNREADABLE : "";
    }
  }
}
