package io.coppice.partner.models;

import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.Figures;
import io.coppice.common.WholeFile;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.partner.card.ModelCard;
import io.coppice.protocol.relay.Invitation;
import io.coppice.run.Footprint;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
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
 * Stores a partner's models on disk. Each model has its own directory, so changing one symbolic
 * link switches the model and its model card together: {@code current -> series/FIRST-RUN ->
 * models/RUN}.
 *
 * <p>A <em>series</em> is a run and its retrainings, named after the first run. Its <em>base</em>
 * is the federated ("common") model that the partner has selected from these runs. A
 * <em>personal</em> ("adapted") model is a base that was personalised with the partner's data. It
 * is rebuilt when the data change, so {@code models/RUN.adapted} is itself a link, into {@code
 * personal}.
 */
public record ModelStore(PartnerHome home) {

  private static final Set<PosixFilePermission> READABLE =
      PosixFilePermissions.fromString("rw-r--r--");

  /**
   * The second line of the file {@link PartnerFiles#SHARE_PATH}, if the owner has agreed to share
   * personalised models.
   */
  private static final String WITH_ADAPTED = "with adapted models";

  /**
   * Finds the store in {@code directory} if that is a partner's directory, or else in a direct
   * subdirectory.
   *
   * @throws UserError if several subdirectories belong to partners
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

  /** Finds the store of the partner whose directory contains this file, at any depth. */
  public static Optional<ModelStore> around(Path file) {
    return Stream.iterate(file.toAbsolutePath().normalize(), Objects::nonNull, Path::getParent)
        .filter(ModelStore::isHome)
        .findFirst()
        .map(ModelStore::in);
  }

  private static boolean isHome(Path directory) {
    return Files.exists(directory.resolve(PartnerFiles.INVITATION))
        && Files.exists(directory.resolve(PartnerFiles.PROPERTIES));
  }

  private static ModelStore in(Path home) {
    return new ModelStore(
        new PartnerHome(Invitation.read(home.resolve(PartnerFiles.INVITATION)).partner(), home));
  }

  /**
   * The name of the current model.
   *
   * @throws UserError if there is none
   */
  public String current() {
    checkNotCopied(home.file(PartnerFiles.CURRENT));
    return target(home.file(PartnerFiles.CURRENT))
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
    return home.file(PartnerFiles.CURRENT).resolve(PartnerFiles.MODEL);
  }

  public boolean hasCurrent() {
    return Files.exists(home.file(PartnerFiles.CURRENT));
  }

  /** The names of all series. */
  List<String> series() {
    return entries(PartnerFiles.SERIES)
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

  /**
   * The name of the common model that is selected for a series, and from which it is personalised.
   */
  Optional<String> baseOf(String series) {
    Optional<String> answering = bestOf(series).map(ModelStore::commonName);
    return home.lines(PartnerFiles.BASES + "/" + series).stream()
        .filter(name -> Files.exists(common(name)))
        .findFirst()
        .or(() -> answering);
  }

  void setBase(String name) {
    home.subdirectory(PartnerFiles.BASES);
    home.write(
        PartnerFiles.BASES + "/" + origin(name).getFirst(),
        "The common model of a series.",
        Stream.of(name));
  }

  /** The model that is to be tested as soon as the partner's data no longer look damaged. */
  Optional<String> waitingIn(String series) {
    return home.lines(PartnerFiles.WAITING + "/" + series).stream()
        .filter(name -> Files.exists(file(name)))
        .findFirst();
  }

  void setWaiting(String series, String name) {
    home.subdirectory(PartnerFiles.WAITING);
    home.write(
        PartnerFiles.WAITING + "/" + series,
        "The model that waits for a sound export.",
        Stream.of(name));
  }

  void stopWaiting(String series) throws IOException {
    WholeFile.delete(home.file(PartnerFiles.WAITING + "/" + series));
  }

  /**
   * The personal model that serves predictions for a series. Until it is rebuilt, it may derive
   * from an earlier base.
   */
  Optional<String> personalOf(String series) {
    return bestOf(series).filter(name -> name.endsWith(PartnerFiles.ADAPTED_SUFFIX));
  }

  private static String commonName(String name) {
    return name.replace(PartnerFiles.ADAPTED_SUFFIX, "");
  }

  /** The model that serves predictions for a series. */
  Optional<String> bestOf(String series) {
    return target(home.directory().resolve(seriesLink(series)));
  }

  /**
   * The path of a series' link. The name is validated, because it comes from untrusted Kafka
   * records.
   */
  private static Path seriesLink(String series) {
    LogKeys.checkGivenName("The series", series);
    return Path.of(PartnerFiles.SERIES, series);
  }

  /** The names of the models that serve predictions, one per series. */
  List<String> best() {
    return entries(PartnerFiles.SERIES).flatMap(link -> target(link).stream()).toList();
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

  /** Messages that tell the user how to switch to each series other than the current one. */
  public List<String> otherSeries() {
    return best().stream()
        .filter(name -> !name.equals(current()))
        .map(
            "You also have models of another series of runs. To switch, run 'coppice model use %s'."
                ::formatted)
        .toList();
  }

  public Path file(String name) {
    return home.file(PartnerFiles.MODELS).resolve(name).resolve(PartnerFiles.MODEL);
  }

  /** Why a stored model is held back, unless its owner has accepted it. */
  public ModelGate.Verdict verdict(String name) {
    return ModelGate.check(home, ModelCard.read(common(name)));
  }

  /** Why the stored model of a round is suspect; empty also if there is no such model. */
  Optional<Diagnostic> doubt(TrainingPlan run, int round) {
    return Optional.of(file(newestOf(run.id())))
        .flatMap(ModelStore::readable)
        .filter(card -> card.model().round() == round)
        .filter(card -> card.definition().equals(Optional.of(run.digest())))
        .flatMap(card -> ModelGate.check(home, card).doubt());
  }

  private static Optional<ModelCard> readable(Path file) {
    try {
      return Optional.of(file).filter(Files::exists).map(ModelCard::read);
    } catch (DataFormatException _) {
      return Optional.empty();
    }
  }

  /** The name of a run's newest common model. Late test scores can give a run a second one. */
  public String newestOf(String run) {
    String name = run;
    for (int i = 2; !origin(run + "." + i).isEmpty(); i++) {
      name = run + "." + i;
    }
    return name;
  }

  /** Whether a run had a stored model already when the owner last chose one of this series. */
  boolean isSettled(String series, String run) {
    return home.lines(PartnerFiles.SETTLED + "/" + series).contains(run);
  }

  /**
   * Makes the predecessor of a series' base the base again, if that base is from this run, and the
   * owner has not chosen it.
   */
  void retract(String series, String run) {
    baseOf(series)
        .filter(base -> base.equals(newestOf(run)) && !isSettled(series, run))
        .flatMap(base -> before(base).findFirst())
        .ifPresent(this::setBase);
  }

  /** Whether a model of another run of a series was offered, whatever became of it. */
  boolean hasOther(String series, String run) {
    Stream<String> offered =
        modelsOf(series)
            .filter(name -> readable(file(name)).flatMap(ModelCard::originGap).isEmpty());
    return Stream.concat(baseOf(series).stream(), offered)
        .anyMatch(name -> !commonName(name).equals(newestOf(run)));
  }

  /** Whether a stored model of a series exceeds the size or compute limit, in use or not. */
  boolean hasBeyond(String series, SizeLimit sizeLimit) {
    return modelsOf(series).anyMatch(name -> exceeds(file(name), sizeLimit));
  }

  private Stream<String> modelsOf(String series) {
    return entries(PartnerFiles.MODELS)
        .map(directory -> directory.getFileName().toString())
        .filter(name -> origin(name).indexOf(series) == 0 && Files.exists(file(name)));
  }

  /**
   * The file of a common model. If the owner has deleted it, this is the copy beside its personal
   * model.
   */
  Path common(String name) {
    Path own = file(commonName(name));
    return Files.exists(own)
        ? own
        : file(commonName(name) + PartnerFiles.ADAPTED_SUFFIX)
            .resolveSibling(PartnerFiles.COMMON_MODEL);
  }

  /**
   * Restores a deleted common model from the copy beside its personal model. Call it before the
   * personal model is replaced, because that deletes the copy.
   */
  private void restore(String base) throws IOException {
    if (Files.notExists(file(base))) {
      write(
          PartnerFiles.MODELS + "/" + base,
          ModelCard.readWithKnown(common(base)),
          origin(base).stream());
    }
  }

  /** The model in use for a series, if it is readable and exceeds the size or compute limit. */
  Optional<String> bestBeyond(String series, SizeLimit sizeLimit) {
    return bestOf(series).filter(name -> exceeds(file(name), sizeLimit));
  }

  /** Whether a model exceeds the device's limits; false if its file cannot be read. */
  static boolean exceeds(Path file, SizeLimit sizeLimit) {
    try {
      return sizeLimit.isSet() && !sizeLimit.holds(Footprint.of(file));
    } catch (IOException | DataFormatException _) {
      return false;
    }
  }

  private List<String> origin(String name) {
    List<String> own =
        home.lines(PartnerFiles.MODELS + "/" + name + "/" + PartnerFiles.MODEL_ORIGIN);
    return own.isEmpty()
        ? home.lines(
            PartnerFiles.MODELS
                + "/"
                + name
                + PartnerFiles.ADAPTED_SUFFIX
                + "/"
                + PartnerFiles.MODEL_ORIGIN)
        : own;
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
   * Stores the common model of a run, unless it is already stored, and returns its name. The name
   * is the run's id. It gets a numeric suffix if taken, because ids can repeat after Kafka is
   * restored from a backup.
   */
  String add(String series, ModelCard common) throws IOException {
    String name = common.model().run();
    LogKeys.checkName("Run id", name);
    for (int i = 2; !origin(name).isEmpty(); i++) {
      if (common.isStoredAs(file(name))) {
        return name; // an interrupted earlier attempt has stored it
      }
      name = common.model().run() + "." + i;
    }
    write(
        PartnerFiles.MODELS + "/" + name,
        common,
        Stream.concat(Stream.of(series), baseOf(series).stream()));
    return name;
  }

  /**
   * Stores the personal model of a base in place of its previous one, and returns its name.
   *
   * @param rows the hashes of the rows that the personal model was built from
   */
  String addPersonal(String base, ModelCard personal, ModelCard common, RowHashes rows)
      throws IOException {
    restore(base);
    String name = base + PartnerFiles.ADAPTED_SUFFIX;
    String directory = PartnerFiles.PERSONAL + "/" + UUID.randomUUID() + "/" + name;
    Path copy = home.subdirectory(directory).resolve(PartnerFiles.COMMON_MODEL);
    WholeFile.write(copy, part -> Files.copy(file(base), part));
    common.writeBeside(copy);
    rows.write(home.file(directory));
    write(directory, personal, origin(base).stream());
    Path link = file(name).getParent();
    // Restoring a backup may have turned the link into a real directory.
    if (Files.isDirectory(link, LinkOption.NOFOLLOW_LINKS)) {
      promote(base);
      WholeFile.deleteAll(link);
    }
    link(link, Path.of("..", directory));
    return name;
  }

  /** The files of all personal models, including the copy made by {@link #shareIn}. */
  public List<Path> personalFiles() {
    boolean isShared =
        sharesAdapted()
            && target(home.file(PartnerFiles.CURRENT))
                .filter(name -> name.endsWith(PartnerFiles.ADAPTED_SUFFIX))
                .isPresent();
    return Stream.concat(
            personalLinks(),
            home.lines(PartnerFiles.SHARE_PATH).stream().limit(isShared ? 1 : 0).map(Path::of))
        .map(directory -> directory.resolve(PartnerFiles.MODEL))
        .toList();
  }

  private Stream<Path> personalLinks() {
    return entries(PartnerFiles.MODELS)
        .filter(path -> path.toString().endsWith(PartnerFiles.ADAPTED_SUFFIX));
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
    for (Path version : entries(PartnerFiles.PERSONAL).toList()) {
      // The owner may keep files here, too. Our directories are named by a UUID.
      boolean isOurs = version.getFileName().toString().matches("[0-9a-f-]{36}");
      if (isOurs && !kept.contains(version.toRealPath())) {
        WholeFile.deleteAll(version);
      }
    }
    Failures.throwIf(updateSharedCopy(), why -> UserError.failed("%s", why));
  }

  /** The file of a common model's adapted model if there is one, or else its own. */
  public Path keptFile(String name) {
    return file(
        origin(name + PartnerFiles.ADAPTED_SUFFIX).isEmpty()
            ? name
            : name + PartnerFiles.ADAPTED_SUFFIX);
  }

  private void write(String directory, ModelCard card, Stream<String> origin) throws IOException {
    card.write(home.subdirectory(directory).resolve(PartnerFiles.MODEL));
    home.write(
        directory + "/" + PartnerFiles.MODEL_ORIGIN, "The series, and the model before.", origin);
  }

  /**
   * Makes a model serve the predictions of its series. Returns a path to it through a link that
   * also follows later promotions. If no series is current yet, this one becomes current.
   */
  Path promote(String name) throws IOException {
    restore(commonName(name));
    Path series = seriesLink(origin(name).getFirst());
    link(
        home.subdirectory(PartnerFiles.SERIES).resolve(series.getFileName()),
        Path.of("..", PartnerFiles.MODELS, name));
    if (!Files.exists(home.file(PartnerFiles.CURRENT))) {
      link(home.file(PartnerFiles.CURRENT), series);
    }
    return home.file(current().equals(name) ? PartnerFiles.CURRENT : series.toString())
        .resolve(PartnerFiles.MODEL);
  }

  /**
   * Makes a model the current one at the owner's request, and its common model the base of its
   * series. The model then counts as verified and no longer as suspect, so its retrainings may
   * replace it. Late test scores of the runs so far do not change that choice.
   *
   * <p>Naming the model that is already the base also confirms that data which {@link ExportCheck}
   * has flagged as damaged are correct.
   *
   * @return whether flagged data were confirmed
   * @throws UserError if there is no such model
   */
  public boolean use(String name) throws IOException {
    if (origin(name).isEmpty() || !Files.exists(file(name))) {
      throw UserError.badInput(
          "You have no model %s; choose a directory in %s.", name, home.file(PartnerFiles.MODELS));
    }
    String series = origin(name).getFirst();
    ModelCard card = UserError.reading(() -> ModelCard.read(file(name)));
    Optional<String> definition = card.definition();
    boolean isBase = baseOf(series).equals(Optional.of(name));
    boolean acceptsRows = isBase && new ExportCheck(home, series).accept();
    if (!isBase) {
      stopWaiting(series);
      home.subdirectory(PartnerFiles.SETTLED);
      home.write(
          PartnerFiles.SETTLED + "/" + series,
          "The models that you chose among by hand.",
          modelsOf(series));
    }
    if (card.suspicion().isPresent()) {
      new SuspectModels(home).accept(definition.orElseThrow(), card.model().round());
    }
    setBase(commonName(name));
    promote(name);
    link(home.file(PartnerFiles.CURRENT), seriesLink(series));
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
   * @param directory the destination; empty to stop copying
   * @param withAdapted whether the owner agrees to share adapted models, which can reveal its data.
   *     Otherwise the copy is the common model, and its card has no scores on these data
   * @throws UserError if the directory is missing or cannot be written
   */
  public void shareIn(Optional<Path> directory, boolean withAdapted) {
    directory.ifPresent(
        path -> UserError.checkWritable("--share", path.resolve(PartnerFiles.MODEL)));
    home.subdirectory(""); // creates the partner's directory if this is the first start
    if (sharesAdapted()
        && Files.exists(
            Path.of(home.lines(PartnerFiles.SHARE_PATH).getFirst(), PartnerFiles.MODEL))) {
      // Replace the personal model in the previous directory with the common one. That copy is no
      // longer updated, so it would retain rows that the owner deletes later.
      Failures.throwIf(updateSharedCopy(false), why -> UserError.failed("%s", why));
    }
    home.write(
        PartnerFiles.SHARE_PATH,
        "Where the current model is copied to.",
        directory.stream()
            .map(path -> path.toAbsolutePath().toString())
            .flatMap(path -> withAdapted ? Stream.of(path, WITH_ADAPTED) : Stream.of(path)));
    Failures.throwIf(updateSharedCopy(), why -> UserError.failed("%s", why));
  }

  private boolean sharesAdapted() {
    return home.lines(PartnerFiles.SHARE_PATH).contains(WITH_ADAPTED);
  }

  /**
   * Whether models are already copied to this directory, so that the owner need not be asked again.
   */
  public boolean isSharedIn(Path directory) {
    return home.lines(PartnerFiles.SHARE_PATH).contains(directory.toAbsolutePath().toString());
  }

  /**
   * Copies the current model to the shared directory, if any. Returns an error message if that
   * fails.
   */
  Optional<String> updateSharedCopy() {
    return updateSharedCopy(sharesAdapted());
  }

  private Optional<String> updateSharedCopy(boolean withAdapted) {
    Optional<Path> directory =
        home.lines(PartnerFiles.SHARE_PATH).stream().findFirst().map(Path::of);
    Optional<Path> model =
        target(home.file(PartnerFiles.CURRENT)).map(withAdapted ? this::file : this::common);
    if (directory.isEmpty() || model.isEmpty()) {
      return Optional.empty();
    }
    try {
      Path copy = directory.get().resolve(PartnerFiles.MODEL);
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
      Files.setPosixFilePermissions(Path.of(copy + PartnerFiles.CARD_SUFFIX), READABLE);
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
