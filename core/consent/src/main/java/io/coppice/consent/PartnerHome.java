package io.coppice.consent;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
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
import java.time.LocalDate;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The local state directory of a participating organisation ("partner"). It holds the partner's
 * private key, the other partners' public keys, and the data owner's consent to the runs that the
 * federation's operator starts.
 */
public record PartnerHome(String partner, Path directory, Path keyFile) {

  public static final String PROPERTIES = "relay.properties";
  private static final String KEY = "partner.pem";
  private static final String PROXY = "relay.proxy=";
  private static final String DATA = "data-path";

  public static final String INVITATION = "invitation";
  public static final String BUDGET = "budget.txt";

  /** The file with the latest messages, for owners whose partner runs in the background. */
  public static final String NEWS = "news.txt";

  /**
   * The file with the rows pulled from a Kafka topic. Rows from a changed source go to {@link
   * #TRIAL_SNAPSHOT} first.
   */
  public static final String SNAPSHOT = "snapshot/rows.jsonl";

  public static final String TRIAL_SNAPSHOT = "snapshot/trial.jsonl";

  /** The file with the owner's general consent to take part in training. */
  public static final String CONSENT = "consent.json";

  /**
   * A marker file that exists while consent is withdrawn. It is empty, so that it can be created on
   * a full disk.
   */
  private static final String WITHDRAWN = "withdrawn";

  /** The file with the answer on whether the operator may supply networks and initial weights. */
  public static final String ANY_NETWORK = "any-network.json";

  /** The file with the answer on whether the operator may choose any training settings. */
  public static final String ANY_RECIPE = "any-recipe.json";

  /** The file with the owner's consent to training with its own loop. */
  public static final String OWN_LOOP = "own-loop.json";

  /** The file with the names of the network's buffers that the owner has agreed to send. */
  public static final String BUFFERS = "buffers.txt";

  /** The file with the {@link NoPeopleClaim} of the data, as they were last read. */
  private static final String CLAIM = "no-people-claim.json";

  /** The file with the claim that the owner has confirmed. */
  private static final String CONFIRMED = "no-people-confirmed.json";

  /** The file with the kind of the data, as they were last read. */
  private static final String DATA_KIND = "data-kind.json";

  /** The file with the kind of data for which the owner has given its general consent. */
  private static final String AGREED_KIND = "agreed-kind.json";

  /** The file with the answer on whether runs need differential privacy. */
  private static final String NOISE = "noise.json";

  /**
   * The file with the privacy budget's limit. Its format must never change, so that the limit
   * survives every upgrade.
   */
  private static final String MAX_EPSILON = "max-epsilon";

  /** The file that says whether the owner runs a keeper in new runs. Without it, the owner does. */
  public static final String KEEPER = "runs-keeper.json";

  /** The file with the {@link QuorumConsent}. */
  static final String QUORUMS = "quorums.json";

  /** The file with the lowest quorum that the owner's option accepts. */
  private static final String LEAST_QUORUM = "least-quorum";

  /** The file with the path of the {@link PartnerList} that answers for the owner. */
  private static final String LIST_PATH = "partners-path";

  /** The file that marks that the owner has answered about {@code people: none}. */
  private static final String PEOPLE_ANSWERED = "no-people-answered";

  private static final String THREADS = "threads";

  private static final String HEAD =
      """
      # How this partner reaches the log. All commands that read it take this file:
      #   coppice run list --command-config %s
      """;

  static final ObjectMapper JSON =
      new ObjectMapper()
          .registerModule(new Jdk8Module())
          .registerModule(asText(LocalDate.class, LocalDate::toString, LocalDate::parse))
          .registerModule(asText(Partner.class, PartnerSets::line, PartnerSets::partner))
          .enable(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES);

  private record Answer(boolean yes) {}

  private record Noise(Need need) {
    Noise {
      Objects.requireNonNull(need);
    }
  }

  /** Creates a home whose private key is {@code partner.pem} in the same directory. */
  public PartnerHome(String partner, Path directory) {
    this(partner, directory, directory.toAbsolutePath().resolve(KEY));
  }

  /** Whether {@code coppice join} has connected to a relay from this directory. */
  public static boolean isOfJoin(Path directory) {
    return Files.exists(directory.resolve(KEY)) && Files.exists(directory.resolve(PROPERTIES));
  }

  /** Returns a Jackson module that serialises a type as a single string. */
  private static <T> SimpleModule asText(
      Class<T> type, Function<T, String> write, Function<String, T> read) {
    return new SimpleModule(type.getName())
        .addSerializer(
            type,
            new JsonSerializer<T>() {
              @Override
              public void serialize(T value, JsonGenerator json, SerializerProvider provider)
                  throws IOException {
                json.writeString(write.apply(value));
              }
            })
        .addDeserializer(
            type,
            new JsonDeserializer<T>() {
              @Override
              public T deserialize(JsonParser json, DeserializationContext context)
                  throws IOException {
                return read.apply(json.getText());
              }
            });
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
          Files.writeString(directory.resolve(".gitignore"), "*\n", StandardOpenOption.CREATE_NEW));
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
      return LockFile.take(directory.resolve("lock"));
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
        lines(PROPERTIES).stream()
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
    write(PROPERTIES, HEAD.formatted(file(PROPERTIES)) + member.lines());
    write(INVITATION, invitation.text()); // a copy, in case the owner deletes the download
    return EventLog.of(member.cluster());
  }

  /** Returns the data path that the partner last used. */
  public Optional<Path> data() {
    return lines(DATA).stream().findFirst().map(Path::of);
  }

  public void remember(Path data) {
    write(DATA, data.toAbsolutePath().normalize() + "\n");
  }

  /** The most threads that the owner has allowed for training; empty if there is no limit. */
  public Optional<Integer> threads() {
    return UserError.reading(() -> readJson(THREADS, Integer.class, "training uses all cores"))
        .filter(threads -> threads > 0);
  }

  public void rememberThreads(int threads) {
    subdirectory(""); // creates the partner's directory if this is the first start
    writeJson(THREADS, threads);
  }

  /** Forgets the data's path, because the owner's own code reads the data from now on. */
  public void forgetData() {
    write(DATA, "");
  }

  /**
   * Returns the owner's answer from a file such as {@link #CONSENT}; empty if the owner was never
   * asked.
   */
  public Optional<Boolean> answer(String question) {
    return read(question, Answer.class).map(Answer::yes);
  }

  public boolean hasConsented() {
    return answer(CONSENT).orElse(false);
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
      WholeFile.flush(Files.write(file(WITHDRAWN), new byte[0]));
    } catch (IOException e) {
      throw cannotWrite(e);
    }
    deletePulledRows();
  }

  /** Deletes all rows that were pulled from a topic. The owner's files beside them stay. */
  public void deletePulledRows() {
    for (String name : List.of(SNAPSHOT, TRIAL_SNAPSHOT)) {
      delete(name);
      delete(name + ".part");
    }
  }

  /** Whether the owner has taken back its consent. */
  public boolean hasWithdrawn() {
    return Files.exists(file(WITHDRAWN)) || !answer(CONSENT).orElse(true);
  }

  void endWithdrawal() {
    delete(WITHDRAWN);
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
    return answer(ANY_NETWORK).orElse(false);
  }

  /** Whether the owner is willing to run a keeper in new runs. */
  public boolean runsKeeper() {
    return answer(KEEPER).orElse(true);
  }

  /** The lowest quorum that the owner accepts in advance, or else {@link QuorumConsent#ALL}. */
  public int leastQuorum() {
    return read(LEAST_QUORUM, Integer.class).orElse(QuorumConsent.ALL);
  }

  void rememberLeastQuorum(int least) {
    writeJson(LEAST_QUORUM, least);
  }

  /** The file with the {@link PartnerList} that answers for the owner. It need not exist yet. */
  public Optional<Path> partnerList() {
    return lines(LIST_PATH).stream().findFirst().map(Path::of);
  }

  public void rememberPartnerList(Optional<Path> file) {
    write(LIST_PATH, file.map(path -> path.toAbsolutePath().normalize() + "\n").orElse(""));
  }

  Terms terms(boolean allowsOpenRuns) {
    Terms.Weights weights = trustsOperatorWeights() ? Terms.Weights.ANY : Terms.Weights.VERIFIED;
    boolean trustsRecipes = answer(ANY_RECIPE).orElse(false);
    QuorumConsent quorums = read(QUORUMS, QuorumConsent.class).orElse(QuorumConsent.NONE);
    return new Terms(
        Optional.of(new Terms.Owner(partner, runsKeeper(), quorums, partnerList().isPresent())),
        allowsOpenRuns ? Terms.Runs.ALL : Terms.Runs.PRIVATE,
        weights,
        trustsRecipes,
        limit());
  }

  /**
   * Stores whether the operator may supply initial weights and choose training settings without
   * asking the owner.
   */
  public void rememberTrust(boolean trustsOperator) {
    remember(ANY_NETWORK, trustsOperator);
    remember(ANY_RECIPE, trustsOperator);
  }

  /**
   * Returns whether the owner requires differential privacy. Only owners of tabular data are asked
   * that. An owner who has confirmed {@code people: none} need not answer, while that confirmation
   * lasts.
   */
  public Need noise() {
    return storedNoise()
        .map(need -> need == Need.UNANSWERED && waivesNoise() ? Need.OPTIONAL : need)
        .orElseGet(
            () ->
                storedLimit().filter(PrivacyBudget.Limit::always).isPresent()
                    ? Need.REQUIRED
                    : Need.OPTIONAL);
  }

  private Optional<Need> storedNoise() {
    return read(NOISE, Noise.class).map(Noise::need).or(() -> EarlierRefusals.noise(this));
  }

  private <T> Optional<T> read(String question, Class<T> type) {
    return UserError.reading(() -> readJson(question, type, "you are asked again"));
  }

  public void rememberNoise(boolean isRequired) {
    writeJson(NOISE, new Noise(isRequired ? Need.REQUIRED : Need.OPTIONAL));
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
    writeJson(CONFIRMED, new Confirmation(claim, waivesNoise));
    notePeopleAnswered();
  }

  /** Records that the owner has said yes or no to {@code people: none}, for whichever columns. */
  public void notePeopleAnswered() {
    write(PEOPLE_ANSWERED, "");
  }

  public boolean hasAnsweredAboutPeople() {
    return Files.exists(file(PEOPLE_ANSWERED)) || Files.exists(file(CONFIRMED));
  }

  /** Whether data.yaml says {@code people: none}, and the owner has confirmed it for these data. */
  public boolean describesNoPeople() {
    return claim().filter(this::hasConfirmed).isPresent();
  }

  /** The claim of the data as they were last read, whether or not it is confirmed. */
  public Optional<NoPeopleClaim> claim() {
    return read(CLAIM, NoPeopleClaim.class);
  }

  public boolean hasConfirmed(NoPeopleClaim claim) {
    return confirmation(claim).isPresent();
  }

  private Optional<Confirmation> confirmation(NoPeopleClaim claim) {
    return read(CONFIRMED, Confirmation.class).filter(yes -> claim.equals(yes.claim()));
  }

  private record Confirmation(NoPeopleClaim claim, boolean waivesNoise) {}

  /**
   * Opens the questions that newly read data raise. Call it before any run can use them. The
   * questions are stored, so that the owner can answer from a process that reads no data.
   */
  void noteData(Dataset data) {
    noteClaim(data.grouping().noPeopleClaim());
    if (data.kind().getsNoiseByDefault()) {
      openNoiseQuestion();
    }
    if (!dataKind().equals(Optional.of(data.kind()))) {
      writeJson(DATA_KIND, new Kind(Optional.of(data.kind())));
    }
  }

  /** Like {@link #noteData}, for a partner that reads no data itself. */
  public void noteNoData() {
    noteClaim(Optional.empty());
    delete(DATA_KIND);
  }

  /** The kind of the data as they were last read; empty if the owner's own code reads them. */
  public Optional<DataKind> dataKind() {
    return read(DATA_KIND, Kind.class).flatMap(Kind::kind);
  }

  /**
   * Whether the owner's consent covers what runs publish about such data. Columns add histograms
   * and validation, and tables also their default settings. A consent without a stored kind has
   * named all of these.
   */
  public boolean covers(DataKind kind) {
    return !kind.hasColumnNames()
        || read(AGREED_KIND, Kind.class)
            .map(agreed -> agreed.kind.filter(k -> k == kind || k == DataKind.TABLE).isPresent())
            .orElse(true);
  }

  /** Stores the kind of data that the owner's consent is about; empty for its own code's data. */
  public void cover(Optional<DataKind> kind) {
    writeJson(AGREED_KIND, new Kind(kind));
  }

  private record Kind(Optional<DataKind> kind) {}

  /**
   * Marks the question about differential privacy as pending, unless it is answered. Until the
   * owner answers, differential privacy is required.
   */
  void openNoiseQuestion() {
    if (storedNoise().isEmpty()) {
      writeJson(NOISE, new Noise(noise() == Need.REQUIRED ? Need.REQUIRED : Need.UNANSWERED));
    }
  }

  /** Stores the data's claim. Removing {@code people: none} also takes back the owner's yes. */
  private void noteClaim(Optional<NoPeopleClaim> claim) {
    if (claim.isEmpty()) {
      delete(CLAIM);
      delete(CONFIRMED);
    } else if (!claim.equals(claim())) {
      writeJson(CLAIM, claim.get());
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
        .map(epsilon -> new PrivacyBudget.Limit(epsilon, noise() != Need.OPTIONAL));
  }

  private Optional<PrivacyBudget.Limit> storedLimit() {
    return lines(MAX_EPSILON).stream()
        .findFirst()
        .map(
            line ->
                UserError.reading(
                    file(MAX_EPSILON).toString(), () -> PrivacyBudget.Limit.parse(line)));
  }

  /**
   * Stores the limit for epsilon. {@code always} also makes differential privacy required. {@code
   * none} alone makes it optional, because it guarantees nothing without a limit.
   *
   * @throws IllegalArgumentException if this is not a valid limit
   */
  public void rememberLimit(String text) {
    PrivacyBudget.Limit limit = PrivacyBudget.Limit.parse(text);
    if (limit.always() || !limit.isFinite()) {
      rememberNoise(limit.always());
    } else if (noise() == Need.REQUIRED) {
      // store it separately, because the old limit's "always" is overwritten below
      rememberNoise(true);
    }
    write(MAX_EPSILON, (text.isBlank() ? NoiseTerms.DEFAULT_LIMIT : text) + "\n");
  }

  /**
   * Returns the directory in which the keeper, the partner's service for secure aggregation, stores
   * the secret keys of unfinished runs.
   */
  public Path keeperDirectory() {
    return subdirectory("keeper");
  }

  /** The cache of the models that this partner has verified. */
  public VerifiedModels verifiedModels() {
    return new VerifiedModels(file("verified-cache"));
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
   */
  public <T> Optional<T> readJson(String name, Class<T> type, String ifDeleted) {
    String json = String.join("\n", lines(name));
    try {
      return json.isEmpty() ? Optional.empty() : Optional.ofNullable(JSON.readValue(json, type));
    } catch (JsonProcessingException e) {
      throw new DataFormatException(
          e, "%s is damaged. Restore it, or delete it; then %s.", file(name), ifDeleted);
    }
  }

  public void writeJson(String name, Object record) {
    write(name, JSON.valueToTree(record).toPrettyString() + "\n");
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
