package io.coppice.consent;

import static io.coppice.learning.Preconditions.checkArgument;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import io.coppice.run.RefusedException;
import io.coppice.run.RunDefinition;
import io.coppice.run.privacy.GaussianAccountant;
import io.coppice.run.settings.Consent;
import io.coppice.run.user.Digests;
import io.coppice.run.user.Figures;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.WholeFile;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * What all runs with differential privacy together may reveal about one record of an agent. The
 * agent counts that itself, in a file, and believes nobody. The Python package shares the file.
 */
/*
 *  A line has the rounds of a run that are spent, or those that are still reserved. Spent rounds
 *  are counted by the keepers' keys: with the same keys, an honest keeper publishes one sum per
 *  round, however often a restarted agent sends its update. An operator who plays a definition
 *  again gets new keys, and pays again.
 */
public final class Budget {

  private static final String RESERVED = "reserved";
  private static final String HEAD =
      "# Run, definition, keepers' keys, mu squared per round, rounds. Never delete a line.\n";

  /**
   * What an owner allows.
   *
   * @param epsilon of all runs with differential privacy together; infinite for no limit
   * @param always whether the agent stays away from runs without differential privacy
   */
  public record Limit(double epsilon, boolean always) {

    /**
     * Reads a number or {@code none}, which {@code always} may follow. Without both, it is 8.
     *
     * @throws IllegalArgumentException for any other text
     */
    public static Limit parse(String text) {
      String number = text.replaceFirst("always\\s*$", "").strip();
      checkArgument(
          number.matches("|none|(?=.*[1-9])\\d{1,3}(\\.\\d+)?"),
          "'%s' is no limit for epsilon; write a number such as 8, or none, or '8 always'.",
          text);
      return new Limit(
          number.equals("none")
              ? Double.POSITIVE_INFINITY
              : number.isEmpty() ? 8 : Double.parseDouble(number),
          text.contains("always"));
    }
  }

  private record Key(String run, String definition, String keepers) {
    Key(RunDefinition run, String keepers) {
      this(run.id(), Consent.digest(run.definition()), keepers);
    }
  }

  private record Rounds(double muSquared, long count) {}

  private final Path file;
  private final Supplier<Optional<Limit>> limit;

  /**
   * @param limit empty until the owner has answered
   */
  public Budget(Path file, Supplier<Optional<Limit>> limit) {
    this.file = file;
    this.limit = limit;
  }

  /**
   * Reserves a whole run, so that it cannot get stuck half-way.
   *
   * @param isOver by run id; such runs give back the rounds that they have not used
   * @throws RefusedException if the owner does not allow the run
   */
  public void reserve(RunDefinition run, Predicate<String> isOver) {
    checkDifferentialPrivacy(run);
    if (run.hasDifferentialPrivacy()) {
      Key own = new Key(run, RESERVED);
      change(
          run,
          lines -> {
            lines.keySet().removeIf(key -> key.keepers.equals(RESERVED) && isOver.test(key.run));
            lines.putIfAbsent(
                own, new Rounds(GaussianAccountant.muSquaredPerRound(run), run.lastRound() + 1));
          });
    }
  }

  /**
   * @throws RefusedException if a run has no differential privacy, and the owner wants it in every
   *     run
   */
  public void checkDifferentialPrivacy(RunDefinition run) {
    if (!run.hasDifferentialPrivacy() && limit.get().filter(Limit::always).isPresent()) {
      throw refusal("Run %s has no privacy.epsilon, and you want noise in every run.", run.id());
    }
  }

  /**
   * Counts a round and all before it. Returns when that is on the disk.
   *
   * @throws RefusedException if the agent must not send its update
   */
  public void spend(RunDefinition run, Map<String, KeeperKeys> keepers, int round) {
    List<?> keys = run.keepers().stream().map(name -> keepers.get(name).getX25519()).toList();
    Key own = new Key(run, Digests.hex(ContentDigest.ofValues("Keepers", keys)));
    double muSquared = GaussianAccountant.muSquaredPerRound(run);
    change(
        run,
        lines -> {
          long spent = Math.max(round + 1, lines.getOrDefault(own, new Rounds(muSquared, 0)).count);
          lines.put(own, new Rounds(muSquared, spent));
          lines.put(
              new Key(run, RESERVED),
              new Rounds(muSquared, Math.max(0, run.lastRound() + 1 - spent)));
        });
  }

  private synchronized void change(RunDefinition run, Consumer<Map<Key, Rounds>> change) {
    try (FileChannel channel = FileChannel.open(Path.of(file + ".lock"), CREATE, WRITE);
        FileLock _ = channel.lock()) {
      Map<Key, Rounds> lines = read();
      change.accept(lines);
      check(run, lines);
      StringBuilder text = new StringBuilder(HEAD);
      lines.forEach(
          (key, rounds) ->
              text.append(
                  "%s %s %s %s %s\n"
                      .formatted(
                          key.run, key.definition, key.keepers, rounds.muSquared, rounds.count)));
      WholeFile.writeSecret(file, text.toString().getBytes(UTF_8));
    } catch (IOException e) {
      throw refusal(
          "Run %s needs the budget in %s, which cannot be read or written.", run.id(), file);
    }
  }

  private Map<Key, Rounds> read() throws IOException {
    Map<Key, Rounds> lines = new LinkedHashMap<>();
    for (String line : Files.notExists(file) ? List.<String>of() : Files.readAllLines(file)) {
      String[] words = line.split(" ");
      if (line.matches("(\\S+ ){3}\\d+(\\.\\d+)?([eE]-\\d+)? \\d{1,10}")) {
        lines.put(
            new Key(words[0], words[1], words[2]),
            new Rounds(Double.parseDouble(words[3]), Long.parseLong(words[4])));
      } else if (!line.isBlank() && !line.startsWith("#")) {
        throw refusal(
            "%s is damaged, so nobody knows what is spent; repair the line '%s'.", file, line);
      }
    }
    return lines;
  }

  private void check(RunDefinition run, Map<Key, Rounds> lines) {
    double allowed =
        limit
            .get()
            .orElseThrow(
                () ->
                    new RefusedException(
                        AbsenceReason.UNANSWERED,
                        "Run %s waits: you have not set a limit for epsilon.",
                        run.id()))
            .epsilon();
    double all =
        lines.values().stream().mapToDouble(rounds -> rounds.muSquared * rounds.count).sum();
    if (GaussianAccountant.epsilon(all, GaussianAccountant.DELTA) > allowed * (1 + 1e-9)) {
      List<String> others =
          lines.keySet().stream()
              .filter(key -> !key.equals(new Key(run, RESERVED)))
              .map(Key::run)
              .distinct()
              .toList();
      throw refusal(
          "Run %s needs epsilon %s%s, and you allow %s (--max-epsilon).",
          run.id(),
          GaussianAccountant.epsilonText(
              GaussianAccountant.muSquared(run.definition().getPrivacy().getEpsilon())),
          others.isEmpty()
              ? ""
              : ". Together with "
                  + Figures.list(others, 5)
                  + " that is "
                  + GaussianAccountant.epsilonText(all),
          String.valueOf(allowed).replaceFirst("\\.0$", ""));
    }
  }

  private static RefusedException refusal(String sentence, Object... values) {
    return new RefusedException(AbsenceReason.BUDGET, sentence, values);
  }
}
