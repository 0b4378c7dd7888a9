package io.coppice.partner.models;

import io.coppice.common.Failures;
import io.coppice.common.Figures;
import io.coppice.common.WholeFile;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.consent.PartnerHome;
import io.coppice.partner.card.ModelCard;
import io.coppice.protocol.relay.Invitation;
import io.coppice.run.DeviceBudget;
import io.coppice.run.Footprint;
import io.coppice.schemas.LogKeys;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * The models of a partner. Each has a directory that never changes, so one link replaces a model
 * together with its card: {@code current -> series/FIRST-RUN -> models/RUN}.
 *
 * <p>A series is a run and its retrainings. It has one federated ("common") model as its base, and
 * at most one personalised model. That is rebuilt when the data change, so {@code
 * models/RUN.adapted} is itself a link, into {@code personal}.
 */
public record ModelStore(PartnerHome home) {

  private static final String MODEL = "model.onnx";
  private static final String COMMON = "common.onnx";
  static final String ADAPTED = ".adapted";
  private static final String PERSONAL = "personal";
  private static final String SHARED = "share-path";

  private static final Set<PosixFilePermission> READABLE =
      PosixFilePermissions.fromString("rw-r--r--");

  /**
   * The second line of the file {@link #SHARED}, if the owner has agreed to share personalised
   * models.
   */
  private static final String WITH_ADAPTED = "with adapted models";

  /** The file that names a model's series, and in a second line its predecessor. */
  private static final String ORIGIN = "origin.txt";

  /**
   * The store of the partner in a directory, or of the only one directly below it.
   *
   * @throws UserError if there are several
   */
  public static Optional<ModelStore> near(Path directory) throws IOException {

    try (Stream<Path> paths = isHome(directory) ? Stream.of(directory) : Files.list(directory)) {
      List<Path> found = paths.filter(ModelStore::isHome).sorted().toList();
      if (found.size() > 1) {
        throw UserError.badInput(
            "This directory has several partners: %s. Change into the directory of one.",
            Figures.list(found, 5));
      }
      return found.stream().findFirst().map(ModelStore::in);
    }
  }

  /** The store of the partner whose directory holds a file. */
  public static Optional<ModelStore> around(Path file) {
    return Stream.iterate(file.toAbsolutePath().normalize(), Objects::nonNull, Path::getParent)
        .filter(ModelStore::isHome)
        .findFirst()
        .map(ModelStore::in);
  }

  private static boolean isHome(Path directory) {
    return Files.exists(directory.resolve(PartnerHome.INVITATION))
        && Files.exists(directory.resolve(PartnerHome.PROPERTIES));
  }

  private static ModelStore in(Path home) {
    return new ModelStore(
        new PartnerHome(Invitation.read(home.resolve(PartnerHome.INVITATION)).partner(), home));
  }

  /**
   * The name of the current model.
   *
   * @throws UserError if there is none
   */
  public String current() {
    checkNotCopied(home.file("current"));
    return target(home.file("current"))
        .orElseThrow(
            () ->
                UserError.failed(
                    "You have no current model yet; 'coppice join' stores one after the first successful run."));
  }

  /**
   * The path that always leads to the current model.
   *
   * @throws UserError if there is none yet
   */
  public Path currentFile() {
    var _ = current();
    return home.file("current").resolve(MODEL);
  }

  public boolean hasCurrent() {
    return Files.exists(home.file("current"));
  }

  /** The names of all series. */
  List<String> series() {
    return entries("series")
        .map(link -> link.getFileName().toString())
        .filter(name -> !name.endsWith(".part"))
        .toList();
  }

  private Stream<Path> entries(String directory) {
    return Stream.ofNullable(home.file(directory).toFile().listFiles())
        .flatMap(Stream::of)
        .map(File::toPath)
        .sorted();
  }

  /** The common model that a series has chosen. Its personal model is made from it. */
  Optional<String> baseOf(String series) {
    Optional<String> answering = bestOf(series).map(ModelStore::commonName);
    return home.lines("bases/" + series).stream()
        .filter(name -> Files.exists(common(name)))
        .findFirst()
        .or(() -> answering);
  }

  void setBase(String name) {
    home.subdirectory("bases");
    home.write(
        "bases/" + origin(name).getFirst(), "The common model of a series.", Stream.of(name));
  }

  /**
   * The personal model that serves predictions for a series. It may still be that of an earlier
   * base.
   */
  Optional<String> personalOf(String series) {
    return bestOf(series).filter(name -> name.endsWith(ADAPTED));
  }

  private static String commonName(String name) {
    return name.replace(ADAPTED, "");
  }

  /** The model that serves predictions for a series. */
  Optional<String> bestOf(String series) {
    return target(home.directory().resolve(seriesLink(series)));
  }

  /** The path of a series' link. The name is validated, because it comes from the untrusted log. */
  private static Path seriesLink(String series) {
    LogKeys.checkGivenName("The series", series);
    return Path.of("series", series);
  }

  /** The best model of each series. */
  List<String> best() {
    return entries("series").flatMap(link -> target(link).stream()).toList();
  }

  private static Optional<String> target(Path link) {
    if (!Files.isSymbolicLink(link)) {
      return Optional.empty();
    }
    try {
      return Optional.of(link.toRealPath().getFileName().toString());
    } catch (NoSuchFileException e) {
      return Optional.empty();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** A sentence for each series but the current one. */
  public List<String> otherSeries() {
    return best().stream()
        .filter(name -> !name.equals(current()))
        .map(
            "You also have models of another series of runs. To switch, run 'coppice model use %s'."
                ::formatted)
        .toList();
  }

  public Path file(String name) {
    return home.file("models").resolve(name).resolve(MODEL);
  }

  /** Whether the origin of a stored model was verified here, or its owner has accepted it. */
  public boolean isVerified(String name) {
    return ModelCard.read(file(name))
        .definition()
        .flatMap(digest -> Origin.read(home, digest))
        .isPresent();
  }

  /** The file of a common model. If the owner has deleted it, its personal model has a copy. */
  Path common(String name) {
    Path own = file(commonName(name));
    return Files.exists(own) ? own : file(commonName(name) + ADAPTED).resolveSibling(COMMON);
  }

  /**
   * Restores a deleted common model from the copy beside its personal model, before that is
   * deleted.
   */
  private void restore(String base) throws IOException {
    if (Files.notExists(file(base))) {
      write("models/" + base, ModelCard.readWithKnown(common(base)), origin(base).stream());
    }
  }

  /** The best model of a series, if its file can be read and does not fit a budget. */
  Optional<String> bestBeyond(String series, DeviceBudget budget) {
    return bestOf(series).filter(name -> exceeds(file(name), budget));
  }

  /** Whether a model exceeds the device's limits; false if its file cannot be read. */
  static boolean exceeds(Path file, DeviceBudget budget) {
    try {
      return budget.isSet() && !budget.holds(Footprint.of(file));
    } catch (IOException | DataFormatException _) {
      return false;
    }
  }

  private List<String> origin(String name) {
    List<String> own = home.lines("models/" + name + "/" + ORIGIN);
    return own.isEmpty() ? home.lines("models/" + name + ADAPTED + "/" + ORIGIN) : own;
  }

  /** The models that came before this one, newest first, unless the owner has deleted them. */
  public Stream<String> before(String name) {
    return Stream.iterate(
            name,
            model -> model != null && Files.exists(common(model)),
            model ->
                origin(model).stream().skip(1).findFirst().map(ModelStore::commonName).orElse(null))
        .takeWhile(new HashSet<String>()::add) // reused names could form a cycle
        .skip(1);
  }

  /**
   * Stores the common model of a run, unless it is there, and returns its name. After a restore,
   * two runs can have the same id.
   */
  String add(String series, ModelCard common) throws IOException {
    String name = common.model().run();
    LogKeys.checkName("Run id", name);
    for (int i = 2; !origin(name).isEmpty(); i++) {
      if (common.isStoredAs(file(name))) {
        return name; // the partner was stopped while it adapted this model
      }
      name = common.model().run() + "." + i;
    }
    write("models/" + name, common, Stream.concat(Stream.of(series), baseOf(series).stream()));
    return name;
  }

  /**
   * Stores the personal model of a base in place of its previous one, and returns its name.
   *
   * @param rows those that it was made from
   */
  String addPersonal(String base, ModelCard personal, ModelCard common, RowHashes rows)
      throws IOException {
    restore(base);
    String name = base + ADAPTED;
    String directory = PERSONAL + "/" + UUID.randomUUID() + "/" + name;
    Path copy = home.subdirectory(directory).resolve(COMMON);
    WholeFile.write(copy, part -> Files.copy(file(base), part));
    common.writeBeside(copy);
    rows.write(home.file(directory));
    write(directory, personal, origin(base).stream());
    Path link = file(name).getParent();
    // A backup has turned the link into a directory.
    if (Files.isDirectory(link, LinkOption.NOFOLLOW_LINKS)) {
      promote(base);
      WholeFile.deleteAll(link);
    }
    link(link, Path.of("..", directory));
    return name;
  }

  /** The files of all personal models, including the shared copy. */
  public List<Path> personalFiles() {
    boolean isShared =
        sharesAdapted()
            && target(home.file("current")).filter(name -> name.endsWith(ADAPTED)).isPresent();
    return Stream.concat(
            personalLinks(), home.lines(SHARED).stream().limit(isShared ? 1 : 0).map(Path::of))
        .map(directory -> directory.resolve(MODEL))
        .toList();
  }

  private Stream<Path> personalLinks() {
    return entries("models").filter(path -> path.toString().endsWith(ADAPTED));
  }

  /**
   * Switches to the common models, and deletes all personal ones.
   *
   * @throws UserError if the shared copy cannot be replaced
   */
  public void deletePersonal() throws IOException {
    for (String series : series()) {
      if (personalOf(series).isPresent()) {
        promote(baseOf(series).orElseThrow());
      }
    }
    deleteReplaced();
  }

  /**
   * Deletes the personal models that are no longer in use, including shared copies.
   *
   * @throws UserError if the shared copy cannot be replaced
   */
  void deleteReplaced() throws IOException {
    List<String> answering = best();
    Set<Path> kept = new HashSet<>();
    for (Path link : personalLinks().toList()) {
      if (answering.contains(link.getFileName().toString())) {
        kept.add(link.toRealPath().getParent());
      } else {
        WholeFile.deleteAll(link);
      }
    }
    for (Path version : entries(PERSONAL).toList()) {
      // The owner may keep files here, too. Our directories are named by a UUID.
      boolean isOurs = version.getFileName().toString().matches("[0-9a-f-]{36}");
      if (isOurs && !kept.contains(version.toRealPath())) {
        WholeFile.deleteAll(version);
      }
    }
    Failures.throwIf(updateSharedCopy(), why -> UserError.failed("%s", why));
  }

  /** The file of a run's adapted model if there is one, or else that of its common model. */
  public Path keptFile(String run) {
    return file(origin(run + ADAPTED).isEmpty() ? run : run + ADAPTED);
  }

  private void write(String directory, ModelCard card, Stream<String> origin) throws IOException {
    card.write(home.subdirectory(directory).resolve(MODEL));
    home.write(directory + "/" + ORIGIN, "The series, and the model before.", origin);
  }

  /**
   * Makes a model the best of its series, and returns the lasting path to it. The first series
   * becomes the current one.
   */
  Path promote(String name) throws IOException {
    restore(commonName(name));
    Path series = seriesLink(origin(name).getFirst());
    link(home.subdirectory("series").resolve(series.getFileName()), Path.of("..", "models", name));
    if (!Files.exists(home.file("current"))) {
      link(home.file("current"), series);
    }
    return home.file(current().equals(name) ? "current" : series.toString()).resolve(MODEL);
  }

  /**
   * Makes a model the current one, and its common model the base of its series. Choosing the same
   * base again accepts rows that looked wrong. The owner thereby accepts its origin, so runs that
   * continue it may replace it.
   *
   * @return whether the present rows were accepted in that way
   * @throws UserError if there is no such model
   */
  public boolean use(String name) throws IOException {
    if (origin(name).isEmpty() || !Files.exists(file(name))) {
      throw UserError.badInput(
          "You have no model %s; choose a directory in %s.", name, home.file("models"));
    }
    String series = origin(name).getFirst();
    Optional<String> definition = UserError.reading(() -> ModelCard.read(file(name))).definition();
    boolean acceptsRows =
        baseOf(series).equals(Optional.of(name)) && new ExportCheck(home, series).accept();
    setBase(commonName(name));
    promote(name);
    link(home.file("current"), seriesLink(series));
    definition
        .filter(digest -> Origin.read(home, digest).isEmpty())
        .ifPresent(digest -> new Origin(series, Origin.Trust.OWNER).write(home, digest));
    Failures.throwIf(updateSharedCopy(), why -> UserError.failed("%s", why));
    return acceptsRows;
  }

  /**
   * From now on, keeps a copy of the current model and its card in a directory. Everybody who may
   * enter that directory can read them.
   *
   * @param directory empty ends the copying
   * @param withAdapted whether the owner agrees to share adapted models, which can reveal its data.
   *     Otherwise the copy is the common model, and its card has no scores on these data
   * @throws UserError if it is missing or cannot be written
   */
  public void shareIn(Optional<Path> directory, boolean withAdapted) {
    directory.ifPresent(path -> UserError.checkWritable("--share", path.resolve(MODEL)));
    home.subdirectory(""); // the first start has not created it yet
    if (sharesAdapted() && Files.exists(Path.of(home.lines(SHARED).getFirst(), MODEL))) {
      // No later erasure would reach a personal model that stayed in the previous directory.
      Failures.throwIf(updateSharedCopy(false), why -> UserError.failed("%s", why));
    }
    home.write(
        SHARED,
        "Where the current model is copied to.",
        directory.stream()
            .map(path -> path.toAbsolutePath().toString())
            .flatMap(path -> withAdapted ? Stream.of(path, WITH_ADAPTED) : Stream.of(path)));
    Failures.throwIf(updateSharedCopy(), why -> UserError.failed("%s", why));
  }

  private boolean sharesAdapted() {
    return home.lines(SHARED).contains(WITH_ADAPTED);
  }

  /** Whether the copy already goes to this directory, so that its owner has answered for it. */
  public boolean isSharedIn(Path directory) {
    return home.lines(SHARED).contains(directory.toAbsolutePath().toString());
  }

  /**
   * Copies the current model to the shared directory, if any. Returns an error message if that
   * fails.
   */
  Optional<String> updateSharedCopy() {
    return updateSharedCopy(sharesAdapted());
  }

  private Optional<String> updateSharedCopy(boolean withAdapted) {
    Optional<Path> directory = home.lines(SHARED).stream().findFirst().map(Path::of);
    Optional<Path> model =
        target(home.file("current")).map(withAdapted ? this::file : this::common);
    if (directory.isEmpty() || model.isEmpty()) {
      return Optional.empty();
    }
    try {
      Path copy = directory.get().resolve(MODEL);
      ModelCard card = ModelCard.read(model.get()).with(Optional.empty());
      if (!withAdapted) {
        card.removeOwnScores();
      }
      WholeFile.write(
          copy,
          part -> {
            Files.copy(model.get(), part, StandardCopyOption.REPLACE_EXISTING);
            Files.setPosixFilePermissions(part, READABLE);
          });
      Files.setPosixFilePermissions(card.writeBeside(copy), READABLE);
      Files.setPosixFilePermissions(Path.of(copy + ".card.json"), READABLE);
      return Optional.empty();
    } catch (IOException | DataFormatException e) {
      return Optional.of(
          "The shared model in %s is out of date: %s"
              .formatted(directory.get(), UserError.sentence(e)));
    }
  }

  /** Fails if a symbolic link has become a directory, as happens with tools such as scp. */
  private static void checkNotCopied(Path link) {
    if (Files.isDirectory(link, LinkOption.NOFOLLOW_LINKS)) {
      throw UserError.failed(
          "%s must be a link, not a copy; remove it, and choose a model with 'coppice model use'.",
          link);
    }
  }

  private static void link(Path link, Path target) throws IOException {
    checkNotCopied(link);
    WholeFile.write(
        link,
        part -> {
          Files.deleteIfExists(part);
          Files.createSymbolicLink(part, target);
        });
  }
}
