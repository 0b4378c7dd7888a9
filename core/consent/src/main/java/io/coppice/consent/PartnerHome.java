package io.coppice.consent;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import com.fasterxml.jackson.core.JsonProcessingException;
import io.coppice.audit.VerifiedModels;
import io.coppice.common.LockFile;
import io.coppice.common.WholeFile;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.data.DataKind;
import io.coppice.data.Dataset;
import io.coppice.data.NoPeopleClaim;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.protocol.relay.Invitation;
import io.coppice.protocol.relay.Membership;
import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.protocol.relay.NoiseTerms.Need;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.keys.KeyFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.KeyPair;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The local state directory of a participating organisation ("partner"). It holds the partner's
 * private key, the other partners' public keys, and the data owner's consent to the runs that the
 * federation's operator starts.
 */
public record PartnerHome(String partner, Path directory, Path keyFile) {

  private static final String PROXY = "relay.proxy=";

  private static final String HEAD =
      """
      # How this partner reaches the log. All commands that read it take this file:
      #   coppice run list --command-config %s
      """;

  private record Answer(boolean yes) {}

  private record Noise(Need need) {
    Noise {
      Objects.requireNonNull(need);
    }
  }

  /** Creates a home whose private key is {@code partner.pem} in the same directory. */
  public PartnerHome(String partner, Path directory) {
    this(partner, directory, directory.toAbsolutePath().resolve(PartnerFiles.KEY));
  }

  /** Whether {@code coppice join} has connected to a relay from this directory. */
  public static boolean isOfJoin(Path directory) {
    return Files.exists(directory.resolve(PartnerFiles.KEY))
        && Files.exists(directory.resolve(PartnerFiles.PROPERTIES));
  }

  /**
   * Creates the directory and makes it private to this user, because its models and cached sums can
   * reveal training data.
   *
   * @return whether a key already existed while the permissions were not owner-only
   * @throws UserError if it cannot be written
   */
  public boolean prepare() {
    Set<PosixFilePermission> ownerOnly = PosixFilePermissions.fromString("rwx------");
    subdirectory("");
    hideFromGit();
    try {
      if (Files.getPosixFilePermissions(directory).equals(ownerOnly)) {
        return false;
      }
      Files.setPosixFilePermissions(directory, ownerOnly);
      return Files.exists(keyFile);
    } catch (IOException e) {
      throw UserError.badInput(
          e, "%s cannot be closed to other users; make yourself its owner.", directory);
    }
  }

  /**
   * Adds a {@code .gitignore}, so that the private key is not committed to a surrounding
   * repository.
   */
  private void hideFromGit() {
    if (Files.exists(directory.resolve(".git"))) {
      return; // the owner has chosen to keep this directory in git
    }
    try {
      WholeFile.flush(
          Files.writeString(
              directory.resolve(PartnerFiles.GIT_IGNORE), "*\n", StandardOpenOption.CREATE_NEW));
    } catch (IOException _) {
      // It exists already, or the disk is full, which must not prevent a start.
    }
  }

  /**
   * Locks the directory for this process.
   *
   * @return the lock; empty if another process holds it
   */
  public Optional<LockFile> lock() {
    try {
      return LockFile.take(directory.resolve(PartnerFiles.LOCK));
    } catch (IOException e) {
      throw cannotWrite(e);
    }
  }

  /** Whether a partner is running in this directory. */
  public boolean isInUse() {
    try (LockFile free = lock().orElse(null)) {
      return free == null;
    } catch (IOException e) {
      throw cannotWrite(e);
    }
  }

  private UserError cannotWrite(IOException e) {
    return UserError.badInput(e, directory + " cannot be written: " + e.getMessage() + ".");
  }

  /** The partner's key; created with the first call. */
  public KeyPair key() {
    return KeyFile.readOrCreate(keyFile());
  }

  /** Whether the set contains this partner, with the right name and public key. */
  public boolean isAmong(Set<Partner> partners) {
    return partners.contains(self());
  }

  /** This partner's name and public key. */
  public Partner self() {
    return new Partner(partner, Signatures.encode(key().getPublic()));
  }

  /**
   * Returns the settings for connecting to the relay, the operator's gateway to Kafka.
   *
   * @param proxy the proxy's URL; empty to reuse the last one, or {@code none} to use the
   *     environment's settings
   */
  public Membership member(Invitation invitation, Optional<String> proxy) {
    Optional<String> last =
        lines(PartnerFiles.PROPERTIES).stream()
            .filter(line -> line.startsWith(PROXY))
            .map(line -> line.substring(PROXY.length()))
            .findAny();
    return new Membership(
        invitation.address(),
        partner,
        keyFile(),
        invitation.certificate(),
        proxy.or(() -> last).filter(url -> !url.equals("none")));
  }

  /**
   * Connects to the relay. The first call redeems the invitation; later ones renew the voucher,
   * which certifies the agent's key.
   */
  public EventLog connect(Invitation invitation, Membership member) {
    invitation.redeem(member, Voucher.agentOf(partner, key()));
    write(PartnerFiles.PROPERTIES, HEAD.formatted(file(PartnerFiles.PROPERTIES)) + member.lines());
    write(
        PartnerFiles.INVITATION,
        invitation.text()); // a copy, in case the owner deletes the download
    return EventLog.of(member.cluster());
  }

  /** Returns the data path that the partner last used. */
  public Optional<Path> data() {
    return lines(PartnerFiles.DATA).stream().findFirst().map(Path::of);
  }

  public void remember(Path data) {
    write(PartnerFiles.DATA, data.toAbsolutePath().normalize() + "\n");
  }

  /** The most threads that the owner has allowed for training; empty if there is no limit. */
  public Optional<Integer> threads() {
    return UserError.reading(
            () -> readJson(PartnerFiles.THREADS, Integer.class, "training uses all cores"))
        .filter(threads -> threads > 0);
  }

  public void rememberThreads(int threads) {
    subdirectory(""); // creates the partner's directory if this is the first start
    writeJson(PartnerFiles.THREADS, threads);
  }

  /** Forgets the data's path, because the owner's own code reads the data from now on. */
  public void forgetData() {
    write(PartnerFiles.DATA, "");
  }

  /**
   * Returns the owner's answer from a file such as {@link PartnerFiles#CONSENT}; empty if the owner
   * was never asked.
   */
  public Optional<Boolean> answer(String question) {
    return read(question, Answer.class).map(Answer::yes);
  }

  public boolean hasConsented() {
    return answer(PartnerFiles.CONSENT).orElse(false);
  }

  /**
   * Takes back the consent, until the owner agrees again, and deletes pulled rows. A running
   * partner sends no further update.
   *
   * @throws UserError if no partner has used this directory, or it cannot be written
   */
  public void withdraw() {
    if (Files.notExists(keyFile)) {
      throw UserError.badInput(
          "%s is no partner's directory, so nothing is withdrawn; name yours with --dir.",
          directory);
    }
    try {
      WholeFile.flush(Files.write(file(PartnerFiles.WITHDRAWN), new byte[0]));
    } catch (IOException e) {
      throw cannotWrite(e);
    }
    deletePulledRows();
  }

  /** Deletes all rows that were pulled from a topic. The owner's files beside them stay. */
  public void deletePulledRows() {
    for (String name : List.of(PartnerFiles.SNAPSHOT, PartnerFiles.TRIAL_SNAPSHOT)) {
      delete(name);
      delete(name + ".part");
    }
  }

  /** Whether the owner has taken back its consent. */
  public boolean hasWithdrawn() {
    return Files.exists(file(PartnerFiles.WITHDRAWN)) || !answer(PartnerFiles.CONSENT).orElse(true);
  }

  void endWithdrawal() {
    delete(PartnerFiles.WITHDRAWN);
  }

  private void delete(String name) {
    try {
      WholeFile.delete(file(name));
    } catch (IOException e) {
      throw cannotWrite(e);
    }
  }

  /** Whether runs may start from unverified weights that the operator supplies. */
  public boolean trustsOperatorWeights() {
    return answer(PartnerFiles.ANY_NETWORK).orElse(false)
        || (answer(PartnerFiles.TRAINER_WEIGHTS).orElse(false)
            && new DataAnswers(this).use().filter(use -> use.files().isEmpty()).isPresent());
  }

  /** Whether the owner is willing to run a keeper in new runs. */
  public boolean runsKeeper() {
    return answer(PartnerFiles.KEEPER).orElse(true);
  }

  /** The lowest quorum that the owner accepts in advance, or else {@link QuorumConsent#ALL}. */
  public int leastQuorum() {
    return read(PartnerFiles.LEAST_QUORUM, Integer.class).orElse(QuorumConsent.ALL);
  }

  void rememberLeastQuorum(int least) {
    writeJson(PartnerFiles.LEAST_QUORUM, least);
  }

  /** The file with the {@link PartnerList} that answers for the owner. It need not exist yet. */
  public Optional<Path> partnerList() {
    return lines(PartnerFiles.LIST_PATH).stream().findFirst().map(Path::of);
  }

  public void rememberPartnerList(Optional<Path> file) {
    write(
        PartnerFiles.LIST_PATH,
        file.map(path -> path.toAbsolutePath().normalize() + "\n").orElse(""));
  }

  Terms terms(boolean allowsOpenRuns) {
    Terms.Weights weights = trustsOperatorWeights() ? Terms.Weights.ANY : Terms.Weights.VERIFIED;
    boolean trustsRecipes = answer(PartnerFiles.ANY_RECIPE).orElse(false);
    QuorumConsent quorums =
        read(PartnerFiles.QUORUMS, QuorumConsent.class).orElse(QuorumConsent.NONE);
    return new Terms(
        Optional.of(
            new Terms.Owner(partner, runsKeeper(), quorums, partnerList().isPresent(), gaps())),
        allowsOpenRuns ? Terms.Runs.ALL : Terms.Runs.PRIVATE,
        weights,
        trustsRecipes,
        limit());
  }

  private Set<Terms.Gap> gaps() {
    DataAnswers answers = new DataAnswers(this);
    Set<Terms.Gap> gaps = EnumSet.noneOf(Terms.Gap.class);
    if (isNoiseOverdue()) {
      gaps.add(Terms.Gap.NOISE_SINCE_UPGRADE);
    }
    if (answers.lacksPeople()) {
      gaps.add(answers.predateQuestions() ? Terms.Gap.PEOPLE_SINCE_UPGRADE : Terms.Gap.PEOPLE);
    }
    return gaps;
  }

  /**
   * Stores whether the operator may supply initial weights and choose training settings without
   * asking the owner.
   */
  public void rememberTrust(boolean trustsOperator) {
    remember(PartnerFiles.ANY_NETWORK, trustsOperator);
    remember(PartnerFiles.ANY_RECIPE, trustsOperator);
    noteTrustSettled();
  }

  /** Whether an upgrade has ended the owner's trust in the operator, and no answer came since. */
  public boolean hasLostTrust() {
    return answer(PartnerFiles.TRUST_ENDED).orElse(false);
  }

  public void noteTrustSettled() {
    delete(PartnerFiles.TRUST_ENDED);
  }

  /**
   * Returns whether the owner requires differential privacy for the present data. An owner who has
   * confirmed {@code people: none} need not answer, while that confirmation lasts.
   */
  public Need noise() {
    Need stored =
        storedNoise()
            .or(() -> storedLimit().filter(PrivacyBudget.Limit::always).map(_ -> Need.REQUIRED))
            .orElse(Need.OPTIONAL);
    if (stored == Need.REQUIRED) {
      return stored;
    }
    DataAnswers answers = new DataAnswers(this);
    boolean isWaived =
        waivesNoise() || answers.use().map(answers::waivesNoise).orElse(stored == Need.OPTIONAL);
    return isWaived ? Need.OPTIONAL : Need.UNANSWERED;
  }

  /** Whether an earlier version has let these data train without noise, and has never asked. */
  private boolean isNoiseOverdue() {
    return new DataAnswers(this).predateQuestions()
        && storedNoise().orElse(Need.OPTIONAL) == Need.OPTIONAL
        && noise() == Need.UNANSWERED;
  }

  Optional<Need> storedNoise() {
    return read(PartnerFiles.NOISE, Noise.class)
        .map(Noise::need)
        .or(() -> EarlierRefusals.noise(this));
  }

  <T> Optional<T> read(String question, Class<T> type) {
    String ifDeleted = "this answer is forgotten, even a refusal, and you may not be asked again";
    return UserError.reading(() -> readJson(question, type, ifDeleted));
  }

  /** Stores whether runs need differential privacy. A no holds only for the present data. */
  public void rememberNoise(boolean isRequired) {
    rememberNoise(isRequired, new DataAnswers(this).use());
  }

  /** Stores an answer about a certain use, because the data may change during a question. */
  public void rememberNoise(boolean isRequired, Optional<DataUse> about) {
    DataAnswers answers = new DataAnswers(this);
    if (!isRequired) {
      about.ifPresent(use -> answers.allow(DataAnswers.Permission.NO_NOISE, use));
    }
    writeJson(PartnerFiles.NOISE, new Noise(isRequired ? Need.REQUIRED : Need.OPTIONAL));
    if (isRequired) {
      answers.revoke(DataAnswers.Permission.NO_NOISE);
      answers.revoke(DataAnswers.Permission.OWN_LOOP);
    }
  }

  private boolean waivesNoise() {
    return claim().flatMap(this::confirmation).filter(Confirmation::waivesNoise).isPresent();
  }

  /**
   * Stores the owner's yes to {@code people: none}. It counts only while the data make this claim.
   *
   * @param waivesNoise whether the question has said that a yes makes differential privacy optional
   */
  public void confirmNoPeople(NoPeopleClaim claim, boolean waivesNoise) {
    openNoiseQuestion();
    writeJson(PartnerFiles.CONFIRMED, new Confirmation(claim, waivesNoise));
    notePeopleAnswered();
  }

  /** Records that the owner has said yes or no to {@code people: none}, for whichever columns. */
  public void notePeopleAnswered() {
    write(PartnerFiles.PEOPLE_ANSWERED, "");
  }

  public boolean hasAnsweredAboutPeople() {
    return Files.exists(file(PartnerFiles.PEOPLE_ANSWERED))
        || Files.exists(file(PartnerFiles.CONFIRMED));
  }

  /** Whether data.yaml says {@code people: none}, and the owner has confirmed it for these data. */
  public boolean describesNoPeople() {
    return claim().filter(this::hasConfirmed).isPresent();
  }

  /** The claim of the data as they were last read, whether or not it is confirmed. */
  public Optional<NoPeopleClaim> claim() {
    return read(PartnerFiles.CLAIM, NoPeopleClaim.class);
  }

  public boolean hasConfirmed(NoPeopleClaim claim) {
    return confirmation(claim).isPresent();
  }

  private Optional<Confirmation> confirmation(NoPeopleClaim claim) {
    return read(PartnerFiles.CONFIRMED, Confirmation.class)
        .filter(yes -> claim.equals(yes.claim()));
  }

  private record Confirmation(NoPeopleClaim claim, boolean waivesNoise) {}

  /**
   * Opens the questions that newly read data raise. Call it before any run can use them. The
   * questions are stored, so that the owner can answer from a process that reads no data.
   */
  void noteData(Dataset data, boolean isExport) {
    noteClaim(data.grouping().noPeopleClaim());
    new DataAnswers(this).note(data, isExport);
    if (!dataKind().equals(Optional.of(data.kind()))) {
      writeJson(PartnerFiles.DATA_KIND, new Kind(Optional.of(data.kind())));
    }
  }

  /** Like {@link #noteData}, for a partner whose owner's code reads the data. */
  public void noteTrainer(DataUse use) {
    noteClaim(Optional.empty());
    new DataAnswers(this).note(use, false, false);
    delete(PartnerFiles.DATA_KIND);
  }

  /** The kind of the data as they were last read; empty if the owner's own code reads them. */
  public Optional<DataKind> dataKind() {
    return read(PartnerFiles.DATA_KIND, Kind.class).flatMap(Kind::kind);
  }

  /**
   * Whether the owner's consent covers what runs publish about such data. Columns add histograms
   * and validation, and tables also their default settings. A consent without a stored kind has
   * named all of these.
   */
  public boolean covers(DataKind kind) {
    return !kind.hasColumnNames()
        || read(PartnerFiles.AGREED_KIND, Kind.class)
            .map(agreed -> agreed.kind.filter(k -> k == kind || k == DataKind.TABLE).isPresent())
            .orElse(true);
  }

  Optional<DataKind> agreedKind() {
    return read(PartnerFiles.AGREED_KIND, Kind.class).flatMap(Kind::kind);
  }

  /** Stores the kind of data that the owner's consent is about; empty for its own code's data. */
  public void cover(Optional<DataKind> kind) {
    writeJson(PartnerFiles.AGREED_KIND, new Kind(kind));
  }

  private record Kind(Optional<DataKind> kind) {}

  /**
   * Marks the question about differential privacy as pending, unless it is answered. Until the
   * owner answers, differential privacy is required.
   */
  public void openNoiseQuestion() {
    if (storedNoise().isEmpty()) {
      writeJson(
          PartnerFiles.NOISE,
          new Noise(noise() == Need.REQUIRED ? Need.REQUIRED : Need.UNANSWERED));
    }
  }

  /** Stores the data's claim. Removing {@code people: none} also takes back the owner's yes. */
  private void noteClaim(Optional<NoPeopleClaim> claim) {
    if (claim.isEmpty()) {
      delete(PartnerFiles.CLAIM);
      delete(PartnerFiles.CONFIRMED);
    } else if (!claim.equals(claim())) {
      writeJson(PartnerFiles.CLAIM, claim.get());
    }
  }

  /** What the owner has answered about other partners so far. */
  public PartnerSets sets() {
    return ConsentStore.sets(this);
  }

  public void remember(String question, boolean answer) {
    writeJson(question, new Answer(answer));
  }

  /**
   * The limit of the privacy budget; empty if the owner has been asked neither for one, nor about
   * differential privacy.
   */
  public Optional<PrivacyBudget.Limit> limit() {
    return storedLimit()
        .map(PrivacyBudget.Limit::epsilon)
        .or(() -> storedNoise().map(_ -> (double) NoiseTerms.DEFAULT_LIMIT))
        .map(
            epsilon ->
                new PrivacyBudget.Limit(epsilon, noise() != Need.OPTIONAL && !isNoiseOverdue()));
  }

  private Optional<PrivacyBudget.Limit> storedLimit() {
    boolean exists = Files.exists(file(PartnerFiles.MAX_EPSILON));
    List<String> lines = lines(PartnerFiles.MAX_EPSILON);
    if (exists && lines.isEmpty()) {
      throw UserError.badInput(
          "%s is empty; write your limit for epsilon into it.", file(PartnerFiles.MAX_EPSILON));
    }
    return lines.stream()
        .findFirst()
        .map(
            line ->
                UserError.reading(
                    file(PartnerFiles.MAX_EPSILON).toString(),
                    () -> PrivacyBudget.Limit.parse(line)));
  }

  /**
   * Stores the limit for epsilon. {@code always} also makes differential privacy required.
   *
   * @throws IllegalArgumentException if this is not a valid limit
   */
  public void rememberLimit(String text) {
    PrivacyBudget.Limit limit = PrivacyBudget.Limit.parse(text);
    // Store a demand separately, because an old limit's "always" is overwritten below.
    if (limit.always() || noise() == Need.REQUIRED) {
      rememberNoise(true);
    }
    write(PartnerFiles.MAX_EPSILON, (text.isBlank() ? NoiseTerms.DEFAULT_LIMIT : text) + "\n");
  }

  /**
   * Returns the directory in which the keeper, the partner's service for secure aggregation, stores
   * the secret keys of unfinished runs.
   */
  public Path keeperDirectory() {
    return subdirectory(PartnerFiles.KEEPER_MEMORY);
  }

  /** The cache of the models that this partner has verified. */
  public VerifiedModels verifiedModels() {
    return new VerifiedModels(file(PartnerFiles.VERIFIED_CACHE));
  }

  public Path subdirectory(String name) {
    try {
      return Files.createDirectories(file(name));
    } catch (IOException e) {
      throw cannotWrite(e);
    }
  }

  public Path file(String name) {
    return directory.resolve(name);
  }

  /** The lines of a file without comments; none if it is missing. */
  public List<String> lines(String name) {
    try {
      return Files.readAllLines(file(name)).stream()
          .filter(line -> !line.isBlank() && !line.startsWith("#"))
          .toList();
    } catch (NoSuchFileException e) {
      return List.of();
    } catch (IOException e) {
      throw UserError.badInput(e, "%s cannot be read: %s.", file(name), e.getMessage());
    }
  }

  /**
   * Parses a JSON file; returns empty if it is missing.
   *
   * @param ifDeleted the consequence of deleting the file, which the error message explains
   * @throws DataFormatException if it is damaged
   * @throws UserError if it cannot be read, or needs a newer Coppice
   */
  public <T> Optional<T> readJson(String name, Class<T> type, String ifDeleted) {
    try {
      return Files.notExists(file(name)) ? Optional.empty() : Optional.of(parse(name, type));
    } catch (JsonProcessingException e) {
      if (Files.notExists(file(name))) {
        return Optional.empty(); // another thread has just deleted it
      }
      throw new DataFormatException(
          e,
          "%s is damaged. Restore it from a backup. If you delete it instead, %s.",
          file(name),
          ifDeleted);
    }
  }

  private <T> T parse(String name, Class<T> type) throws JsonProcessingException {
    return StoredJson.parse(file(name), String.join("\n", lines(name)), type);
  }

  /**
   * Stores a record as JSON.
   *
   * @throws UserError if that fails, or would overwrite a file that needs a newer Coppice
   */
  public void writeJson(String name, Object record) {
    try {
      var _ = parse(name, record.getClass());
    } catch (JsonProcessingException _) {
      // A missing or damaged file has nothing to keep.
    }
    write(name, StoredJson.JSON.valueToTree(record).toPrettyString() + "\n");
  }

  public void write(String name, String comment, Stream<?> lines) {
    write(name, "# " + comment + "\n" + lines.map(line -> line + "\n").collect(joining()));
  }

  public void write(String name, String text) {
    try {
      WholeFile.writeSecret(file(name), text.getBytes(UTF_8));
    } catch (IOException e) {
      throw cannotWrite(e);
    }
  }
}
