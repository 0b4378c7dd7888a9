package io.coppice.data.source;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.Figures;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSource;
import io.coppice.data.Dataset;
import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.image.ImageFile;
import io.coppice.data.image.Images;
import io.coppice.data.source.BoxFormats.Sheet;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilder;

/**
 * Matches photos with their bounding-box files, and finds the training and test split. Files are
 * matched by path suffix, because each labelling tool has its own layout, and writes paths of
 * another machine.
 */
final class BoxFolders {

  private enum Part {
    TRAIN(Formats.TRAIN),
    TEST(Formats.TEST.getFirst()),
    VALIDATION(Formats.TEST.getLast()),
    NONE("trainval");

    private final String words;

    Part(String words) {
      this.words = words;
    }

    /** The split that the innermost matching name in a path indicates, such as {@code train}. */
    static Part of(Path path) {
      for (Path rest = path; rest != null; rest = rest.getParent()) {
        for (Part part : values()) {
          if (!Formats.named(List.of(rest), part.words).isEmpty()) {
            return part;
          }
        }
      }
      return NONE;
    }
  }

  private static final String CLASS_LISTS = "(?i)(classes|labels)\\.txt|.*\\.(names|labels)";

  /** The suffixes of a path take memory in the square of its length. */
  private static final int MAX_PATH_CHARS = 1000;

  private final Path root;
  private final ImageFolders folders;

  /** The photos by each suffix of their path, without the file extension. */
  private final Map<String, List<Path>> photos = new HashMap<>();

  private final Map<Path, List<Sheet>> sheets = new TreeMap<>();

  /** The split to which list files or YOLO's settings assign a photo or folder. */
  private final Map<Path, Part> named = new HashMap<>();

  private final Map<Path, Part> byName = new HashMap<>();
  private final Set<Part> partsOfFolders = EnumSet.noneOf(Part.class);
  private final Tally tally = new Tally();
  private String formatName = "";

  private BoxFolders(Path root, ImageFolders folders) {
    this.root = root;
    this.folders = folders;
  }

  /**
   * Reads the bounding boxes in a folder; empty if it has no label files with boxes.
   *
   * @throws DataFormatException if it has some, but they cannot be used
   */
  static Optional<BoxFolders> in(Path root, ImageFolders folders) {
    BoxFolders boxes = new BoxFolders(root, folders);
    return folders.haveImages() && boxes.read() ? Optional.of(boxes) : Optional.empty();
  }

  private boolean read() {
    List<Path> files = folders.otherFiles();
    if (files.isEmpty()) {
      return false;
    }
    for (Path photo : folders.images()) {
      partsOfFolders.add(part(photo.getParent()));
      ends(name(photo))
          .forEach(end -> photos.computeIfAbsent(end, _ -> new ArrayList<>()).add(photo));
    }
    readAs(
        "COCO",
        files.stream().flatMap(file -> BoxFormats.coco(file, name(file)).stream()).toList());
    if (sheets.isEmpty()) {
      readAs("Pascal VOC", voc(files));
    }
    if (sheets.isEmpty()) {
      readAs("YOLO", yolo(files));
    }
    if (formatName.isEmpty()) {
      return false;
    }
    if (sheets.isEmpty()) {
      throw new DataFormatException(
          "%s has labels in %s format, but none can be used. %s",
          root, formatName, Notes.paragraph(tally.notes()));
    }
    for (Part part : List.of(Part.TRAIN, Part.TEST, Part.VALIDATION)) {
      files.stream()
          .filter(file -> file.getFileName().toString().matches("(?i)(" + part.words + ")\\.txt"))
          .filter(file -> !name(file).matches("(?is).*ImageSets/(Layout|Segmentation|Action)/.*"))
          .forEach(list -> readList(list, part));
    }
    return true;
  }

  private void readAs(String format, List<Sheet> found) {
    formatName = found.isEmpty() ? formatName : format;
    for (Sheet sheet : found) {
      photo(sheet.photos(), sheet.file())
          .ifPresentOrElse(
              photo -> sheets.computeIfAbsent(photo, _ -> new ArrayList<>()).add(sheet),
              () ->
                  tally.add(
                      "photos-not-found",
                      "Skipped the labels of %s that cannot be found, or whose name is ambiguous",
                      "photo",
                      sheet.photos().getFirst()));
    }
  }

  private List<Sheet> voc(List<Path> files) {
    List<Sheet> found = new ArrayList<>();
    DocumentBuilder parser = BoxFormats.xml();
    for (Path file : files.stream().filter(BoxFormats::isVoc).toList()) {
      formatName = "Pascal VOC";
      Optional<Sheet> sheet = BoxFormats.voc(file, name(file), parser);
      sheet.ifPresent(found::add);
      if (sheet.isEmpty()) {
        tally.add(
            "malformed-xml",
            "Skipped %s with malformed XML, over "
                + BoxFormats.MAX_XML_DEPTH
                + " nested levels, or a DOCTYPE",
            "file",
            name(file));
      }
    }
    return found;
  }

  private List<Sheet> yolo(List<Path> files) {
    Map<Path, Map<String, Map<String, String>>> settings = new LinkedHashMap<>();
    Predicate<Path> hasPhoto = file -> photos.containsKey(ends(name(file)).getLast());
    List<Path> texts =
        files.stream()
            .filter(file -> file.toString().endsWith(".txt"))
            .filter(file -> !file.getFileName().toString().matches(CLASS_LISTS))
            .filter(hasPhoto.or(BoxFormats::isYolo))
            .toList();
    if (texts.stream().noneMatch(hasPhoto.and(BoxFormats::isYolo))) {
      return List.of();
    }
    files.stream()
        .filter(file -> file.toString().matches(".*\\.ya?ml"))
        .forEach(file -> settings.put(file, BoxFormats.yaml(file)));
    settings.values().removeIf(keys -> !keys.containsKey("names"));
    settings.forEach(this::readParts);
    if (settings.isEmpty()) {
      files.stream()
          .filter(file -> file.getFileName().toString().matches(CLASS_LISTS))
          .forEach(file -> settings.put(file, Map.of("names", numbered(file))));
    }
    List<Sheet> found = new ArrayList<>();
    for (Path file : texts) {
      List<Map<String, Map<String, String>>> nearest =
          best(List.copyOf(settings.keySet()), list -> nearness(list, file)).stream()
              .map(settings::get)
              .toList();
      if (nearest.stream().map(keys -> keys.get("names")).distinct().count() != 1) {
        throw new DataFormatException(
            "%s numbers its classes, so it needs exactly one list of their names: 'names' in data.yaml, or classes.txt with one name per line.",
            file);
      }
      Map<String, Map<String, String>> keys = nearest.getFirst();
      found.add(
          BoxFormats.yolo(file, name(file), keys.get("names"), keys.containsKey("kpt_shape")));
    }
    return found;
  }

  private static Map<String, String> numbered(Path list) {
    List<String> lines = BoxFormats.text(list).lines().toList();
    return IntStream.range(0, lines.size())
        .boxed()
        .collect(Collectors.toMap(String::valueOf, i -> lines.get(i).strip()));
  }

  /** Reads the splits from YOLO's settings, which name a folder or a list file for each. */
  private void readParts(Path file, Map<String, Map<String, String>> keys) {
    for (String key : List.of("train", "test", "val")) {
      for (String value : keys.getOrDefault(key, Map.of()).values()) {
        Path path = file.resolveSibling(value.replaceFirst("^(\\.++/)++", "")).normalize();
        if (folders.otherFiles().stream().anyMatch(other -> other.normalize().equals(path))) {
          readList(path, Part.of(Path.of(key)));
        } else if (!value.isEmpty()) {
          named.putIfAbsent(path, Part.of(Path.of(key)));
        }
      }
    }
  }

  private void readList(Path list, Part part) {
    for (String line : BoxFormats.text(list).lines().filter(text -> !text.isBlank()).toList()) {
      // Pascal VOC's lists have no file extensions, and a name may have a dot.
      photo(List.of(line.strip(), line.strip() + ".jpg"), list)
          .ifPresent(photo -> named.putIfAbsent(photo.normalize(), part));
    }
  }

  private String name(Path file) {
    return folders.relative(file).replace('\\', '/');
  }

  /**
   * The suffixes of a path without its extension. For {@code a/b.jpg}, they are {@code a/b} and
   * {@code b}.
   */
  private static List<String> ends(String path) {
    String plain = Notation.composed(path).replace('\\', '/').replaceFirst("\\.[^./]+$", "");
    return Stream.iterate(
            plain.substring(Math.max(0, plain.length() - MAX_PATH_CHARS)),
            end -> end != null,
            end -> end.contains("/") ? end.substring(end.indexOf('/') + 1) : null)
        .toList();
  }

  /** The photo that a label file refers to by one of these names; empty if missing or ambiguous. */
  private Optional<Path> photo(List<String> names, Path file) {
    Part part = partOfLabels(file);
    // Splits may reuse file names, so search within the labels' split, if the photos are split too.
    boolean hasOwnPhotos = part != Part.NONE && partsOfFolders.contains(part);
    Stream<String> whole = names.stream().map(name -> ends(name).getFirst());
    for (String end :
        Stream.concat(whole, names.stream().flatMap(name -> ends(name).stream())).toList()) {
      List<Path> possible =
          photos.getOrDefault(end, List.of()).stream()
              .filter(
                  photo ->
                      !hasOwnPhotos || List.of(part, Part.NONE).contains(part(photo.getParent())))
              .filter(photo -> !name(photo).matches("(?is)(.*/)?(masks?|segmentation\\w*)/.*"))
              .toList();
      if (!possible.isEmpty()) {
        List<Path> nearest = best(possible, photo -> nearness(photo, file));
        return nearest.size() == 1 ? Optional.of(nearest.getFirst()) : Optional.empty();
      }
    }
    return Optional.empty();
  }

  private static List<Path> best(List<Path> paths, ToIntFunction<Path> score) {
    int most = paths.stream().mapToInt(score).max().orElse(0);
    return paths.stream().filter(path -> score.applyAsInt(path) == most).toList();
  }

  /**
   * How many of a file's folders occur in the other's path, as train2017 in instances_train2017.
   */
  private int nearness(Path file, Path other) {
    List<String> names = List.of(name(file).split("/"));
    String path = name(other);
    return (int) names.stream().limit(names.size() - 1).filter(path::contains).count();
  }

  private Part part(Path path) {
    return path == null || !path.startsWith(root)
        ? Part.NONE
        : byName.computeIfAbsent(path, _ -> Part.of(root.relativize(path)));
  }

  /**
   * The split of a label file. COCO's files are named after it; for the others, the folder tells.
   */
  private Part partOfLabels(Path file) {
    return part(file.toString().endsWith(".json") ? file : file.getParent());
  }

  private Part partOfPhoto(Path photo) {
    Stream<Part> told =
        Stream.iterate(photo.normalize(), path -> path != null, Path::getParent)
            .filter(named::containsKey)
            .map(named::get);
    Stream<Part> guessed =
        Stream.concat(
            sheets.getOrDefault(photo, List.of()).stream().map(sheet -> partOfLabels(sheet.file())),
            Stream.of(part(photo.getParent())));
    return Stream.concat(told, guessed)
        .filter(part -> part != Part.NONE)
        .findFirst()
        .orElse(Part.NONE);
  }

  /** Warns that a metadata table beside the photos is unreadable, and was skipped. */
  void leaveOut(String problem) {
    tally.add("unreadable-box-tables", "Skipped %s", "table", problem.replaceFirst("\\.$", ""));
  }

  /** The crops of the boxes, and of background. */
  DataSource source() {
    Map<Part, List<Path>> parts = new EnumMap<>(Part.class);
    Set<Path> labelled = sheets.keySet().stream().map(Path::getParent).collect(Collectors.toSet());
    for (Path photo : folders.images()) {
      // In YOLO, a photo without objects needs no file.
      if (sheets.containsKey(photo)
          || (formatName.equals("YOLO") && labelled.contains(photo.getParent()))) {
        parts.computeIfAbsent(partOfPhoto(photo), _ -> new ArrayList<>()).add(photo);
      } else {
        tally.add("unlabelled-images", "Skipped %s without labels", "image", name(photo));
      }
    }
    // Competitions publish their test photos without boxes.
    Optional<Part> tested =
        Stream.of(Part.TEST, Part.VALIDATION)
            .filter(part -> parts.getOrDefault(part, List.of()).stream().anyMatch(this::hasBoxes))
            .findFirst();
    Part trained =
        Stream.concat(Stream.of(Part.TRAIN, Part.NONE), tested.stream())
            .filter(parts::containsKey)
            .findFirst()
            .orElse(parts.keySet().iterator().next());
    List<Path> train = parts.remove(trained);
    Optional<List<Path>> test = tested.map(parts::remove);
    for (Path photo : parts.values().stream().flatMap(List::stream).toList()) {
      tally.add(
          "photos-outside-split",
          "Skipped %s outside the training and test data",
          "photo",
          name(photo));
    }
    return new DataSource(
        () -> crops(train, true).noting(tally.notes()),
        test.map(photos -> () -> crops(photos, false)));
  }

  private boolean hasBoxes(Path photo) {
    return sheets.getOrDefault(photo, List.of()).stream()
        .anyMatch(sheet -> !sheet.marks().isEmpty());
  }

  private Dataset crops(List<Path> files, boolean isTraining) {
    BoxCrops crops = new BoxCrops();
    files.forEach(
        file -> crops.add(ImageFile.at(file, name(file)), sheets.getOrDefault(file, List.of())));
    String what =
        format(
            "%s %s in %s format",
            Figures.count(files.size(), "photo"),
            isTraining ? "for training" : "for tests",
            formatName);
    if (crops.boxes() == 0) {
      throw new DataFormatException(
          "%s has %s, but no usable box. %s", root, what, Notes.paragraph(crops.notes()));
    }
    List<Images.Sample> samples = crops.samples();
    Notes notes = new Notes();
    notes.add(
        "The samples of %s are %,d boxes, and %,d crops without a box as the class %s.",
        what, crops.boxes(), samples.size() - crops.boxes(), Images.BACKGROUND);
    notes.warnIf(
        samples.size() == crops.boxes() && isTraining,
        "no-background",
        "The boxes leave no room for background, so add photos without objects.");
    crops.notes().forEach(notes::add);
    // No warning for test photos, because a metadata table need not list them.
    Dataset data = folders.decode(samples, "boxes", isTraining ? notes : new Notes());
    return data.noting(notes.list());
  }
}
