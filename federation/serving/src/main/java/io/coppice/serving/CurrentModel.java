package io.coppice.serving;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.data.DataSpec;
import io.coppice.inference.Model;
import io.coppice.learning.solve.NoveltyDetector;
import io.coppice.partner.card.ModelCard;
import io.coppice.schemas.Digests;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;

/** Holds the model that {@code predict} uses, and reloads it when its file changes. */
public final class CurrentModel implements AutoCloseable {

  private static final Duration CHECK = Duration.ofSeconds(1);

  private record Loaded(ModelCard card, Model model, String name) {}

  private final Optional<Path> file;
  private final Consumer<ModelCard> prepare;
  private final PrintWriter err;
  private volatile Loaded current;
  private List<Object> stamp = List.of();
  private long checkedAt = System.nanoTime();

  /** A model that never changes, such as one from a log. */
  public CurrentModel(ModelCard card) {
    file = Optional.empty();
    prepare = _ -> {};
    err = new PrintWriter(PrintWriter.nullWriter());
    current = new Loaded(card, card.open(), card.model().run() + "@" + card.model().round());
  }

  /**
   * Loads a model from a file.
   *
   * @param prepare applies the user's options to each model that is read
   * @param err gets a message for each new or refused model
   * @throws DataFormatException if the file holds no model
   */
  public CurrentModel(Path file, Consumer<ModelCard> prepare, PrintWriter err) {
    this.file = Optional.of(file);
    this.prepare = prepare;
    this.err = err;
    stamp = stamp(file);
    current = load(file);
  }

  public ModelCard card() {
    return current.card;
  }

  public Model model() {
    return current.model;
  }

  DataSpec data() {
    return current.card.model().data();
  }

  /**
   * Identifies the model in the output: its run and the start of its file's SHA-256. A model from a
   * log has run and round instead.
   */
  String name() {
    return current.name;
  }

  private Loaded load(Path path) {
    ModelCard card = ModelCard.readWithKnown(path);
    prepare.accept(card);
    try {
      String digest = Digests.sha256(Files.readAllBytes(path));
      return new Loaded(card, card.open(), card.model().run() + "@" + digest.substring(0, 8));
    } catch (IOException e) {
      throw DataFormatException.unreadable(path.toString(), e);
    }
  }

  /**
   * A fingerprint that changes whenever the model or one of its companion files does. It follows
   * symbolic links.
   */
  private static List<Object> stamp(Path path) {
    List<Object> stamp = new ArrayList<>();
    for (Path part : List.of(path, Path.of(path + ".card.json"), NoveltyDetector.beside(path))) {
      try {
        stamp.add(Files.readAttributes(part, "fileKey,size,lastModifiedTime"));
      } catch (IOException e) {
        stamp.add("missing");
      }
    }
    return stamp;
  }

  /**
   * Reloads the model if its file has changed, checking at most once per second. Returns whether
   * the model was replaced.
   */
  boolean refresh() {
    if (file.isEmpty() || System.nanoTime() - checkedAt < CHECK.toNanos()) {
      return false;
    }
    checkedAt = System.nanoTime();
    List<Object> found = stamp(file.get());
    if (found.equals(stamp)) {
      return false;
    }
    stamp = found;
    try {
      return takeOver(load(file.get()));
    } catch (RuntimeException e) {
      return keep("The new file cannot be used: " + UserError.sentence(e));
    }
  }

  private boolean takeOver(Loaded next) {
    Optional<String> difference = difference(next);
    if (difference.isPresent() || !stamp(file.orElseThrow()).equals(stamp)) {
      next.model.close(); // if the file changed while it was read, the next refresh reloads it
      return difference.isPresent()
          && keep("%s %s. Restart to use it.".formatted(next.name, difference.get()));
    }
    Loaded old = current;
    current = next;
    old.model.close();
    if (!next.name.equals(old.name)) {
      err.printf("Switched to the new model %s.%n", next.name);
      next.card.notes(Instant.now()).forEach(err::println);
    }
    return true;
  }

  private boolean keep(String why) {
    err.println(
        Diagnostic.warning("model-not-reloaded", "Still using the model %s. %s", name(), why));
    return false;
  }

  /**
   * Why a new model cannot replace the current one; empty if it can. Inputs and classes must stay
   * the same, because producers of records and readers of predictions rely on them.
   */
  private Optional<String> difference(Loaded next) {
    DataSpec other = next.card.model().data();
    if (!Set.copyOf(next.model.columns()).equals(Set.copyOf(model().columns()))
        || next.model.window() != model().window()) {
      return Optional.of("reads other columns");
    }
    if (model().window() == 0 && !input(next).equals(input(current))) {
      return Optional.of("takes images of another size");
    }
    boolean isSameTask =
        other.classes().equals(data().classes()) && other.label().equals(data().label());
    return isSameTask ? Optional.empty() : Optional.of("predicts another label or other classes");
  }

  private static List<Object> input(Loaded loaded) {
    return List.of(
        loaded.card.model().architecture().stack().input(), loaded.card.model().data().imageFit());
  }

  @Override
  public void close() {
    current.model.close();
  }
}
