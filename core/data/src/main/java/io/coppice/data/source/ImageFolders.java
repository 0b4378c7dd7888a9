package io.coppice.data.source;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.DataSource;
import io.coppice.data.Dataset;
import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.image.ImageFile;
import io.coppice.data.image.ImageInput;
import io.coppice.data.image.Images;
import io.coppice.data.table.NamedPeople;
import io.coppice.data.table.Table;
import io.coppice.data.table.reading.ImageMetadata;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Finds images that have a folder for each class. It skips wrapping folders, and files that
 * operating systems add.
 */
final class ImageFolders {

  /** Files and folders that operating systems create. */
  private static final String CLUTTER =
      "\\..*|__MACOSX|(?i:thumbs\\.db|desktop\\.ini|@eadir|lost\\+found|\\$recycle\\.bin)";

  /** A lone folder with such a generic name is not a class. */
  private static final String NO_CLASS =
      "(?i)images?|imgs?|pictures?|photos?|data|dataset|all|files|jpe?gs?|pngs?";

  /** Folders such as {@code images_001}, which are pieces of a large archive, and not classes. */
  private static final String PIECE =
      "(?i)(.*[-_ ])?(images?|imgs?|pictures?|photos?|part|batch|chunk)[-_ ]?\\d+";

  /** Names of folders with segmentation masks. */
  private static final String MASKS =
      "(?i)(.*[-_ ])?(masks?|annotations?|segmentations?|ground.?truth)";

  /** The prefix or suffix that a segmentation mask adds to its image's name. */
  private static final Pattern MASK =
      Pattern.compile(
          "(?i)^(mask|seg|gt)[-_ ]|[-_ .]?(masks?|seg|segmentation|annotation|label|gt)(_?\\d)?$");

  /**
   * A scanned folder tree.
   *
   * @param images the image files directly in this folder
   * @param folders the subfolders that hold images at any depth
   * @param empty folders without images, and links to folders that were found before
   * @param others files that are not images
   */
  private record Folder(
      Path path, List<Path> images, List<Folder> folders, List<Path> empty, List<Path> others) {

    /**
     * Scans a folder recursively.
     *
     * @param seen the folders visited so far, which are skipped because symbolic links can form
     *     loops
     * @param files collects all files except images and system files, also from folders without
     *     images
     */
    static Folder scan(Path path, Set<Path> seen, List<Path> files) {
      Folder folder =
          new Folder(
              path, new ArrayList<>(), new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
      for (Path entry : DataFiles.entries(path)) {
        boolean isFolder = Files.isDirectory(entry);
        boolean isOther = !isFolder && !Files.isRegularFile(entry); // a pipe would never end
        if (isOther || entry.getFileName().toString().matches(CLUTTER)) {
          folder.others.add(entry);
        } else if (!isFolder) {
          if (ImageFile.at(entry, entry.toString()).isImage()) {
            folder.images.add(entry);
          } else {
            folder.others.add(entry);
            files.add(entry);
          }
        } else {
          Optional<Folder> inner =
              seen.add(real(entry)) ? Optional.of(scan(entry, seen, files)) : Optional.empty();
          inner
              .filter(Folder::hasImages)
              .ifPresentOrElse(folder.folders::add, () -> folder.empty.add(entry));
        }
      }
      return folder;
    }

    private static Path real(Path path) {
      try {
        return path.toRealPath();
      } catch (IOException e) {
        throw DataFormatException.unreadable(path.toString(), e);
      }
    }

    boolean hasImages() {
      return !images.isEmpty() || !folders.isEmpty();
    }

    /** The folder's name, safe to print on one line. */
    String name() {
      return Notation.composed(path.getFileName().toString()).strip().replaceAll("\\R", " ");
    }

    /**
     * Descends through folders that only wrap one other folder, and stops above the class folders.
     */
    Folder inmost() {
      boolean isWrapper =
          images.isEmpty() && folders.size() == 1 && !folders.getFirst().folders.isEmpty();
      return isWrapper ? folders.getFirst().inmost() : this;
    }

    /** One folder for each class; none if all images are in one folder. */
    List<Folder> classes() {
      boolean isOther =
          folders.size() == 1
              && (folders.getFirst().name().matches(NO_CLASS)
                  || folders.getFirst().name().equals(name()));
      return isOther
              || folders.stream().allMatch(Folder::isPart)
              || folders.stream().allMatch(folder -> folder.name().matches(PIECE))
          ? List.of()
          : folders;
    }

    boolean isPart() {
      return isNamed(Formats.TRAIN) || Formats.TEST.stream().anyMatch(this::isNamed);
    }

    boolean isNamed(String words) {
      return !Formats.named(List.of(path), words).isEmpty();
    }

    /** The images in it, and in all folders in it. */
    Stream<Path> allImages() {
      return all(Folder::images);
    }

    /**
     * The segmentation masks in this folder: images with another image's name, marked as a mask.
     */
    Set<Path> masks() {
      Map<Boolean, List<Path>> marked =
          allImages().collect(Collectors.partitioningBy(this::isMarked));
      Set<String> stems = marked.get(false).stream().map(Folder::stem).collect(Collectors.toSet());
      return marked.get(true).stream()
          .filter(mask -> stems.contains(MASK.matcher(stem(mask)).replaceFirst("")))
          .collect(Collectors.toSet());
    }

    private boolean isMarked(Path image) {
      return MASK.matcher(stem(image)).find()
          || path.relativize(image.getParent()).toString().matches(MASKS);
    }

    static String stem(Path file) {
      return file.getFileName().toString().replaceFirst("\\.[^.]+$", "");
    }

    /** Files and folders of a kind, at any depth. */
    Stream<Path> all(Function<Folder, List<Path>> kind) {
      return Stream.concat(
          kind.apply(this).stream(), folders.stream().flatMap(folder -> folder.all(kind)));
    }
  }

  private final Folder root;

  /** The folder that holds the class folders, or the training and test folders. */
  private final Folder inmost;

  /** Folders for training and tests; none if the data is not divided. */
  private final List<Folder> parts;

  private final List<ImageMetadata> tables = new ArrayList<>();

  private final List<Path> otherFiles = new ArrayList<>();

  ImageFolders(Path directory) {
    this.root = Folder.scan(directory, new HashSet<>(Set.of(Folder.real(directory))), otherFiles);
    this.inmost = root.inmost();
    this.parts =
        inmost.folders.stream()
            .filter(Folder::isPart)
            .filter(folder -> !folder.inmost().classes().isEmpty())
            .toList();
  }

  List<Path> images() {
    return root.allImages().toList();
  }

  /** The files at any depth that are not images. */
  List<Path> otherFiles() {
    return otherFiles;
  }

  /** Uses a table as metadata about sites and people, if it lists the images. */
  void consider(Table table) {
    ImageMetadata.of(table, byName(table.file()), this::relative).ifPresent(tables::add);
  }

  boolean haveImages() {
    return root.hasImages();
  }

  /** Whether there are several classes, not just some images beside other data. */
  boolean haveClasses() {
    return !parts.isEmpty() || inmost.classes().size() > 1;
  }

  /** The images with their classes. If all are in one folder, they can only be predicted. */
  DataSource source() {
    if (parts.isEmpty() && inmost.classes().isEmpty()) {
      List<Images.Sample> all = inmost.allImages().map(path -> sample(path, "", 0)).toList();
      return DataSource.unlabelled(layout(inmost), () -> Images.read(all));
    }
    List<Folder> train = parts.stream().filter(part -> part.isNamed(Formats.TRAIN)).toList();
    List<Path> named = Formats.forTests(parts.stream().map(Folder::path).toList());
    List<Folder> test = parts.stream().filter(part -> named.contains(part.path)).toList();
    if (train.isEmpty() || test.isEmpty()) {
      List<Folder> used = parts.isEmpty() ? List.of(inmost) : train.isEmpty() ? test : train;
      return new DataSource(() -> read(used).noting(notes(used)), Optional.empty());
    }
    List<Diagnostic> notes = notes(Stream.concat(train.stream(), test.stream()).toList());
    return new DataSource(() -> read(train).noting(notes), Optional.of(() -> read(test)));
  }

  /**
   * Reads all images at any depth for prediction, with their top folder as their class. Empty if
   * there are none, or they are split into training and test folders.
   */
  Optional<Dataset> toPredict(Optional<ImageInput> model) {
    if (!haveImages() || inmost.folders.stream().anyMatch(Folder::isPart)) {
      return Optional.empty();
    }
    List<Images.Sample> all = new ArrayList<>();
    inmost.images.forEach(path -> all.add(sample(path, "", 0)));
    inmost.folders.forEach(
        folder -> folder.allImages().forEach(path -> all.add(sample(path, folder.name(), 0))));
    Notes notes = new Notes();
    leftOut("non-image-files", "non-image file%s", root.all(Folder::others).toList(), notes);
    return Optional.of(Images.readFor(all, model).noting(notes.list()));
  }

  /** Reads splits that have a folder for each class. */
  private Dataset read(List<Folder> parts) {
    List<Images.Sample> samples = new ArrayList<>();
    Set<Path> masks = new TreeSet<>();
    List<Path> unsorted = new ArrayList<>();
    for (Folder part : parts) {
      List<Folder> classes = part.inmost().classes();
      checkAreClasses(part, classes);
      checkLevels(classes);
      for (Folder folder : classes) {
        if (folder.name().equals(Images.UNSORTED)
            && folder.allImages().anyMatch(path -> Images.TRACK.matcher(path.toString()).find())) {
          folder.allImages().forEach(unsorted::add);
          continue;
        }
        masks.addAll(folder.masks());
        folder
            .allImages()
            .filter(path -> !masks.contains(path))
            .forEach(path -> samples.add(sample(path, folder.name(), samples.size())));
      }
    }
    Notes notes = new Notes();
    leftOut("skipped-masks", "mask%s", List.copyOf(masks), notes);
    leftOut(
        "unsorted-crops",
        "crop%s in " + Images.UNSORTED + ", until you sort them into classes",
        unsorted,
        notes);
    if (!unsorted.isEmpty()
        && samples.stream().allMatch(sample -> sample.className().equals(Images.BACKGROUND))) {
      throw new DataFormatException(
          "The crops in %s have no class yet; move them into a folder for each class, beside that one.",
          unsorted.getFirst().getParent());
    }
    return decode(samples, "folders", notes).noting(notes.list());
  }

  /**
   * Reads images, with sites and people if a table names them.
   *
   * @param labels the source of the labels as a note names it, such as "boxes"
   */
  Dataset decode(List<Images.Sample> samples, String labels, Notes notes) {
    for (ImageMetadata table : tables) {
      if (table.covers(samples)) {
        notes.add(
            "The classes come from the %s; %s may add sites and people.",
            labels, relative(table.file()));
        return table.read(samples);
      }
    }
    notes.warnIf(
        !tables.isEmpty(),
        "images-not-listed",
        "No table lists all %,d images, so their sites and people are unknown; give each image a"
            + " row with its path, such as %s.",
        samples.stream().map(sample -> sample.file().name()).distinct().count(),
        samples.getFirst().file().name());
    return Images.read(samples, (rows, content) -> NamedPeople.ofImages(samples, rows, content));
  }

  private Images.Sample sample(Path path, String className, int row) {
    return new Images.Sample(
        ImageFile.at(path, relative(path)), className, path.getParent() + ": ", row);
  }

  String relative(Path path) {
    return root.path.relativize(path).toString();
  }

  /** The error message for images without class folders, with an example of the right layout. */
  private static String layout(Folder folder) {
    if (folder.images.isEmpty()) {
      return layout(
          folder.folders.stream()
              .filter(part -> part.isNamed(Formats.TRAIN))
              .findFirst()
              .orElse(folder.folders.getFirst()));
    }
    return format(
        "%s has all its %,d images in one folder; make a folder for each class, as in %s.",
        folder.path,
        folder.images.size(),
        folder.path.resolve("CLASS").resolve(folder.images.getFirst().getFileName()));
  }

  private static void checkAreClasses(Folder part, List<Folder> classes) {
    if (classes.stream().anyMatch(folder -> folder.name().matches(NO_CLASS))
        && classes.stream().anyMatch(folder -> folder.name().matches(MASKS))) {
      throw new DataFormatException(
          "%s has images with segmentation masks, but Coppice classifies whole images; make a"
              + " folder for each class.",
          part.path);
    }
  }

  /**
   * Refuses class folders that have subfolders of the same name, because either level could be the
   * classes.
   */
  private void checkLevels(List<Folder> classes) {
    Map<String, Folder> seen = new HashMap<>();
    for (Folder folder : classes) {
      boolean hasMasks = folder.folders.stream().anyMatch(inner -> inner.name().matches(MASKS));
      if ((folder.folders.size() > 1 || !folder.images.isEmpty())
          && (!hasMasks || folder.masks().isEmpty())) {
        for (Folder inner : folder.folders) {
          Folder other = seen.putIfAbsent(inner.name(), folder);
          if (other != null) {
            throw new DataFormatException(
                "%s and %s both have a folder %s, so the classes could be either; put all"
                    + " images of a class into one folder.",
                other.path, folder.path, inner.name());
          }
        }
      }
    }
  }

  /** Warnings about skipped files and folders, apart from broken images. */
  private List<Diagnostic> notes(List<Folder> used) {
    Notes notes = new Notes();
    for (Folder folder : used.equals(List.of(inmost)) ? List.<Folder>of() : inmost.folders) {
      if (!used.contains(folder)) {
        notes.warn(
            "neither-train-nor-test",
            "Skipped %s, which is named neither train nor test.",
            folder.name());
      }
    }
    List<Path> homeless =
        Stream.concat(Stream.of(inmost), used.stream().map(Folder::inmost))
            .distinct()
            .flatMap(folder -> folder.images.stream())
            .toList();
    leftOut("images-outside-classes", "image%s outside the class folders", homeless, notes);
    List<Path> others = new ArrayList<>(root.all(Folder::others).toList());
    tables.forEach(table -> others.remove(table.file()));
    leftOut("non-image-files", "non-image file%s", others, notes);
    // The folder of unsorted crops is meant to become empty.
    Stream<Path> empty = root.all(Folder::empty).filter(path -> !path.endsWith(Images.UNSORTED));
    leftOut("empty-folders", "folder%s without further images", empty.toList(), notes);
    return notes.list();
  }

  /** What file managers leave in folders. */
  private static boolean isClutter(Path path) {
    return path.getFileName().toString().matches("(?i)\\..*|__MACOSX|thumbs\\.db|desktop\\.ini");
  }

  private static void leftOut(String code, String things, List<Path> paths, Notes notes) {
    if (!paths.isEmpty()) {
      notes.add(
          Diagnostic.warningOrInfo(
              !paths.stream().allMatch(ImageFolders::isClutter),
              code,
              "Skipped %,d %s (%s).",
              paths.size(),
              format(things, paths.size() == 1 ? "" : "s"),
              Formats.names(paths)));
    }
  }

  /**
   * All images by the names that a table may use: also without their first folders or their
   * extension. Training and test images may have the same names, so those of the table's own split
   * come first.
   */
  Map<String, Path> byName(Path table) {
    boolean isTest = isForTests(table.getFileName());
    Comparator<Path> ownFirst =
        Comparator.comparing(image -> isForTests(root.path.relativize(image)) != isTest);
    Map<String, Path> images = new HashMap<>();
    for (Path image : root.allImages().sorted(ownFirst).toList()) {
      String name = Notation.composed(relative(image)).replace('\\', '/');
      images.put(name, image);
      while (name.contains("/")) {
        name = name.substring(name.indexOf('/') + 1);
        images.putIfAbsent(name, image);
      }
      images.putIfAbsent(Notation.composed(Folder.stem(image)), image);
    }
    return images;
  }

  private static boolean isForTests(Path relative) {
    List<Path> names =
        IntStream.range(0, relative.getNameCount()).mapToObj(relative::getName).toList();
    return !Formats.forTests(names).isEmpty();
  }
}
