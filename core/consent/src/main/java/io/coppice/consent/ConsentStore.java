package io.coppice.consent;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonProcessingException;
import io.coppice.common.Caches;
import io.coppice.common.WholeFile;
import io.coppice.common.user.UserError;
import io.coppice.protocol.RefusedException;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Digests;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.charset.CharacterCodingException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Stores a {@link ConsentState} in files. They are read on every access, because the data owner may
 * answer from another process while the service runs.
 *
 * @param home the directory for the owner's answers and the spent privacy budget; empty if they are
 *     not stored
 */
record ConsentStore(Supplier<Terms> terms, Optional<PartnerHome> home) {

  /** Caches parsed answers by their JSON, because a partner reads them twice a second. */
  private static final Map<String, Agreement> PARSED = Caches.lru(16);

  /**
   * The state without the privacy budget, so that a damaged budget stops only the runs that need
   * it.
   */
  ConsentState read() {
    return home.map(this::read).orElseGet(() -> ConsentState.of(terms.get()));
  }

  private ConsentState read(PartnerHome own) {
    PreprocessingConsent preprocessing = preprocessing(own);
    return new ConsentState(
        terms.get(),
        sets(own),
        RollbackDetector.lostRuns(own),
        preprocessing,
        runs(own),
        PrivacyBudget.UNUSED,
        own.hasWithdrawn() || preprocessing.hasWithdrawal());
  }

  static PartnerSets sets(PartnerHome home) {
    return readAnswers(home, PartnerFiles.SETS, PartnerSets.class, "partners")
        .orElseGet(
            () ->
                UserError.reading(
                    home.file(PartnerFiles.EARLIER_SETS) + " is damaged",
                    () -> EarlierRefusals.sets(home)));
  }

  private static RunConsent runs(PartnerHome home) {
    return readAnswers(home, PartnerFiles.RUNS, RunConsent.class, "runs")
        .orElseGet(() -> EarlierRefusals.runs(home));
  }

  private static <T> Optional<T> readAnswers(
      PartnerHome home, String file, Class<T> type, String subject) {
    String ifDeleted = "your answers about " + subject + ", also refusals, are forgotten";
    return UserError.reading(() -> home.readJson(file, type, ifDeleted));
  }

  static PreprocessingConsent preprocessing(PartnerHome home) {
    Map<String, Agreement> entries = new TreeMap<>();
    String[] names =
        home.file(PartnerFiles.READINGS)
            .toFile()
            .list((_, name) -> name.matches("[0-9a-f]+(-[\\w-]+)?\\.json"));
    for (String name : Objects.requireNonNullElse(names, new String[0])) {
      String id = name.replace(".json", "");
      entries.put(id, agreement(home, PartnerFiles.reading(id)));
    }
    return new PreprocessingConsent(entries).withRefusalsOfOtherFormats();
  }

  /**
   * Reads the answer about one preprocessing. A damaged file counts as a refusal, so that the owner
   * is asked again.
   *
   * @throws UserError if it needs a newer Coppice
   */
  private static Agreement agreement(PartnerHome home, String name) {
    try {
      return parse(home.file(name), String.join("\n", home.lines(name)));
    } catch (JsonProcessingException | IllegalArgumentException e) {
      return Agreement.recover(Agreement.Answer.NO);
    }
  }

  private static Agreement parse(Path file, String json) throws JsonProcessingException {
    Agreement agreement = PARSED.get(json);
    if (agreement == null) {
      agreement = StoredJson.parse(file, json, Agreement.class);
      PARSED.put(json, agreement);
    }
    return agreement;
  }

  private Optional<Path> budgetFile() {
    return home.map(own -> own.file(PartnerFiles.BUDGET));
  }

  /**
   * Reads the spent and reserved privacy budget.
   *
   * @throws RefusedException if the file is damaged
   * @throws UserError if it cannot be read
   */
  PrivacyBudget budget() {
    checkBudgetExists(this::hasPeople);
    return budgetFile().map(file -> read(file, PrivacyBudget::parse)).orElse(PrivacyBudget.UNUSED);
  }

  /**
   * Refuses to count a lost budget as a fresh one.
   *
   * @param hasSpent is asked only if the file is missing
   */
  void checkBudgetExists(BooleanSupplier hasSpent) {
    if (budgetFile().filter(Files::notExists).isPresent() && hasSpent.getAsBoolean()) {
      throw lostBudget(budgetFile().get(), "is missing");
    }
  }

  private boolean hasPeople() {
    return Stream.ofNullable(home.orElseThrow().directory().toFile().list())
        .flatMap(Stream::of)
        .anyMatch(name -> name.startsWith(PartnerFiles.PEOPLE_PREFIX));
  }

  private static RefusedException lostBudget(Path file, String fault) {
    return new RefusedException(
        AbsenceReason.BUDGET,
        "%s %s, so nobody knows what is spent; restore it from your newest backup.",
        file,
        fault);
  }

  /**
   * Reads, changes and stores the per-person privacy budgets. Call it inside {@link #exclusively}.
   *
   * @param identifier the name of the column that identifies people. Each such column has its own
   *     file, because ids from different columns cannot be matched
   * @throws RefusedException if the file is damaged
   * @throws UserError if it cannot be read or written
   */
  <T> T changePeople(String identifier, Function<PersonBudgets, T> change) {
    String column = Digests.hex(ContentDigest.ofValues("Identifier", identifier)).substring(0, 8);
    Path file = home.orElseThrow().file(PartnerFiles.PEOPLE_PREFIX + column);
    PersonBudgets people = read(file, PersonBudgets::new);
    if (!people.areChargedIn(budget())) {
      throw lostBudget(budgetFile().orElseThrow(), "lacks a run that people were in");
    }
    T result = change.apply(people);
    writeBudget(file, people.text());
    return result;
  }

  private void writeBudget(Path file, byte[] text) {
    try {
      WholeFile.writeSecret(file, text);
    } catch (IOException e) {
      throw diskFault(e);
    }
  }

  private <T> T read(Path file, Function<List<String>, T> parser) {
    try {
      if (Files.notExists(file)) {
        return parser.apply(List.of());
      }
      List<String> lines = Files.readAllLines(file);
      if (lines.stream().allMatch(String::isBlank)) { // even an unused budget has a comment
        throw lostBudget(file, "is damaged");
      }
      return parser.apply(lines);
    } catch (IllegalArgumentException e) {
      throw new RefusedException(
          AbsenceReason.BUDGET,
          "%s is damaged, or needs a newer Coppice, so nobody knows what is spent. Upgrade, or repair the line '%s', but never delete it.",
          file,
          e.getMessage());
    } catch (CharacterCodingException e) {
      throw lostBudget(file, "is damaged");
    } catch (IOException e) {
      throw diskFault(e);
    }
  }

  /** Writes the changed parts of the state to disk. Call it inside {@link #exclusively}. */
  void write(ConsentState before, ConsentState after) {
    home.ifPresent(folder -> writeAnswers(folder, before, after));
    if (budgetFile().isPresent() && !after.budget().equals(before.budget())) {
      writeBudget(budgetFile().get(), after.budget().text().getBytes(UTF_8));
    }
  }

  private static void writeAnswers(PartnerHome home, ConsentState before, ConsentState after) {
    if (!after.sets().equals(before.sets())) {
      home.writeJson(PartnerFiles.SETS, after.sets());
    }
    if (!after.terms().quorums().equals(before.terms().quorums())) {
      home.writeJson(PartnerFiles.QUORUMS, after.terms().quorums());
    }
    if (!after.runs().equals(before.runs())) {
      home.writeJson(PartnerFiles.RUNS, after.runs());
    }
    for (var entry : after.preprocessing().entries().entrySet()) {
      if (!entry.getValue().equals(before.preprocessing().entries().get(entry.getKey()))) {
        home.subdirectory(PartnerFiles.READINGS);
        home.write(
            PartnerFiles.reading(entry.getKey()),
            StoredJson.READINGS.valueToTree(entry.getValue()).toPrettyString() + "\n");
      }
    }
  }

  /** Runs an action under a lock, so that other threads and processes cannot change the state. */
  <T> T exclusively(Supplier<T> action) {
    synchronized (ConsentStore.class) { // a file lock excludes other processes, but not threads
      if (budgetFile().isEmpty()) {
        return action.get();
      }
      Path lock = home.orElseThrow().file(PartnerFiles.BUDGET_LOCK);
      try (FileChannel channel =
              FileChannel.open(lock, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
          FileLock _ = channel.lock()) {
        return action.get();
      } catch (IOException e) {
        throw diskFault(e);
      }
    }
  }

  /**
   * Wraps an I/O error. It is not a {@link RefusedException}, so that the agent retries until the
   * disk works again.
   */
  private UserError diskFault(IOException cause) {
    return UserError.failed(
        cause,
        "The privacy budget in %s cannot be read or written (%s). No update is sent until that works again.",
        budgetFile().orElseThrow(),
        cause.getMessage());
  }
}
