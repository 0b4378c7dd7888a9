package io.coppice.partner.models;

import io.coppice.common.Failures;
import io.coppice.common.Figures;
import io.coppice.common.WholeFile;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.consent.PartnerHome;
import io.coppice.partner.card.ModelCard;
import io.coppice.run.DeviceBudget;
import io.coppice.run.Footprint;
import io.coppice.run.relay.Invitation;
import io.coppice.schemas.LogKeys;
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
import java.util.stream.Stream;

/**
 * The models of a partner. Each has a directory that never changes, so one link replaces a model
 * together with its card: {@code current -> series/FIRST-RUN -> models/RUN}.
 */
public record ModelStore(PartnerHome home) {

  private static final String MODEL = "model.onnx";
  private static final String COMMON = "common.onnx";
  static final String ADAPTED = ".adapted";
  private static final String SHARED = "share-path";

  private static final Set<PosixFilePermission> READABLE =
      PosixFilePermissions.fromString("rw-r--r--");

  /** A second line of that file, if the owner has agreed to share adapted models. */
  private static final String WITH_ADAPTED = "with adapted models";

  /** Has the series of a model, and in a second line the model that was current when it came. */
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

  Optional<String> bestOf(String series) {
    return target(home.directory().resolve(seriesLink(series)));
  }

  /** The name comes from the log. */
  private static Path seriesLink(String series) {
    LogKeys.checkGivenName("The series", series);
    return Path.of("series", series);
  }

  /** The best model of each series. */
  List<String> best() {
    return Stream.ofNullable(home.file("series").toFile().listFiles())
        .flatMap(Stream::of)
        .sorted()
        .flatMap(link -> target(link.toPath()).stream())
        .toList();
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

  /** A model as it was before any adaptation. */
  Path common(String name) {
    Path common = file(name).resolveSibling(COMMON);
    return Files.exists(common) ? common : file(name);
  }

  /** The best model of a series, if its file can be read and does not fit a budget. */
  Optional<String> bestBeyond(String series, DeviceBudget budget) {
    try {
      Optional<String> best = budget.isSet() ? bestOf(series) : Optional.empty();
      return best.isPresent() && !budget.holds(Footprint.of(file(best.get())))
          ? best
          : Optional.empty();
    } catch (IOException | DataFormatException _) {
      return Optional.empty();
    }
  }

  boolean isAdapted(String name) {
    return !common(name).equals(file(name));
  }

  private List<String> origin(String name) {
    return home.lines("models/" + name + "/" + ORIGIN);
  }

  /** The models that came before this one, newest first, unless the owner has deleted them. */
  public Stream<String> before(String name) {
    return Stream.iterate(
            name,
            one -> one != null && Files.exists(file(one)),
            one -> origin(one).stream().skip(1).findFirst().orElse(null))
        .takeWhile(new HashSet<String>()::add) // a deleted model's name may return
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
    write(name, common, Stream.concat(Stream.of(series), bestOf(series).stream()));
    return name;
  }

  /** Stores an adapted model beside the common one with this name, and returns its own name. */
  String addAdapted(String name, ModelCard adapted, ModelCard common) throws IOException {
    if (origin(name + ADAPTED).isEmpty()) {
      common.write(home.subdirectory("models/" + name + ADAPTED).resolve(COMMON));
      write(name + ADAPTED, adapted, origin(name).stream());
    }
    return name + ADAPTED;
  }

  /** The file of a run's adapted model if there is one, or else that of its common model. */
  public Path keptFile(String run) {
    return file(origin(run + ADAPTED).isEmpty() ? run : run + ADAPTED);
  }

  private void write(String name, ModelCard card, Stream<String> origin) throws IOException {
    home.subdirectory("models/" + name);
    card.write(file(name));
    home.write("models/" + name + "/" + ORIGIN, "The series, and the model before.", origin);
  }

  /**
   * Makes a model the best of its series, and returns the lasting path to it. The first series
   * becomes the current one.
   */
  Path promote(String name) throws IOException {
    Path series = seriesLink(origin(name).getFirst());
    link(home.subdirectory("series").resolve(series.getFileName()), Path.of("..", "models", name));
    if (!Files.exists(home.file("current"))) {
      link(home.file("current"), series);
    }
    return home.file(current().equals(name) ? "current" : series.toString()).resolve(MODEL);
  }

  /**
   * Makes a model the current one. The owner thereby accepts its origin, so runs that continue it
   * may replace it.
   *
   * @throws UserError if there is no such model
   */
  public void use(String name) throws IOException {
    if (origin(name).isEmpty() || !Files.exists(file(name))) {
      throw UserError.badInput(
          "You have no model %s; choose a directory in %s.", name, home.file("models"));
    }
    String series = origin(name).getFirst();
    Optional<String> definition = UserError.reading(() -> ModelCard.read(file(name))).definition();
    promote(name);
    link(home.file("current"), seriesLink(series));
    definition
        .filter(digest -> Origin.read(home, digest).isEmpty())
        .ifPresent(digest -> new Origin(series, Origin.Trust.OWNER).write(home, digest));
    Failures.throwIf(updateSharedCopy(), why -> UserError.failed("%s", why));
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

  /** Returns what went wrong, in one sentence. */
  Optional<String> updateSharedCopy() {
    Optional<Path> directory = home.lines(SHARED).stream().findFirst().map(Path::of);
    Optional<Path> model =
        target(home.file("current")).map(sharesAdapted() ? this::file : this::common);
    if (directory.isEmpty() || model.isEmpty()) {
      return Optional.empty();
    }
    try {
      Path copy = directory.get().resolve(MODEL);
      ModelCard card = ModelCard.read(model.get()).with(Optional.empty());
      if (!sharesAdapted()) {
        card.json().remove(List.of("own", "joining"));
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

  /** Tools such as scp copy the directory that a link points at. */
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
