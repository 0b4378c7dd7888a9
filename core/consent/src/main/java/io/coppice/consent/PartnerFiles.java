package io.coppice.consent;

import io.coppice.data.table.AgreedSchema;

/**
 * The names of all files in a partner's directory. Never change one: a file that is not found
 * counts as an answer never given, or as a budget never spent.
 */
public final class PartnerFiles {

  // Keys and the connection

  public static final String KEY = "partner.pem";

  /** The key of {@code coppice agent}, which takes part only in open runs. */
  public static final String AGENT_KEY = "key.pem";

  public static final String INVITATION = "invitation";
  public static final String PROPERTIES = "relay.properties";
  public static final String LOCK = "lock";
  public static final String GIT_IGNORE = ".gitignore";
  public static final String LOG = "coppice.log";

  /** The latest messages, for owners whose partner runs in the background. */
  public static final String NEWS = "news.txt";

  public static final String THREADS = "threads";

  // The owner's answers

  /** The general consent to take part in training. */
  public static final String CONSENT = "consent.json";

  /** Exists while consent is withdrawn. It is empty, so that it can be created on a full disk. */
  public static final String WITHDRAWN = "withdrawn";

  /** Whether the operator may supply networks and initial weights, whatever reads the data. */
  public static final String ANY_NETWORK = "any-network.json";

  /** Whether the operator may choose any training settings. */
  public static final String ANY_RECIPE = "any-recipe.json";

  /** Whether the operator may supply the initial weights of the owner's own network. */
  public static final String TRAINER_WEIGHTS = "trainer-weights.json";

  /** Whether {@link EarlierConsent} has ended the owner's trust, and no answer has come since. */
  public static final String TRUST_ENDED = "trust-ended.json";

  /** Marks that {@link EarlierConsent} has nothing left to migrate. */
  public static final String MIGRATED = "consent-migrated";

  /** The consent to the owner's own loop, from before {@link #DATA_ANSWERS}. */
  public static final String OWN_LOOP = "own-loop.json";

  /** The names of the network's buffers that the owner has agreed to send. */
  public static final String BUFFERS = "buffers.txt";

  /** The claim {@code people: none} of the data, as they were last read. */
  public static final String CLAIM = "no-people-claim.json";

  /** The claim that the owner has confirmed. */
  public static final String CONFIRMED = "no-people-confirmed.json";

  /** Marks that the owner has answered about {@code people: none}. */
  public static final String PEOPLE_ANSWERED = "no-people-answered";

  /** The kind of the data, as they were last read. */
  public static final String DATA_KIND = "data-kind.json";

  /** The kind of data for which the owner has given its general consent. */
  public static final String AGREED_KIND = "agreed-kind.json";

  /** The {@link DataUse} of the data, as they were last read. */
  public static final String DATA_USE = "data-use.json";

  /** The titles by which a table is recognised in its later exports. */
  public static final String TABLE_TITLES = "table-titles.json";

  /** The answers that hold only for one {@link DataUse}. */
  public static final String DATA_ANSWERS = "data-answers.json";

  /** Whether runs need differential privacy. A no counts only with {@link #DATA_ANSWERS}. */
  public static final String NOISE = "noise.json";

  /** Whether the owner runs a keeper in new runs. Without this file, the owner does. */
  public static final String KEEPER = "runs-keeper.json";

  public static final String SETS = "sets.json";
  public static final String RUNS = "recipes.json";
  public static final String QUORUMS = "quorums.json";

  /** The lowest quorum that the owner's option accepts. */
  public static final String LEAST_QUORUM = "least-quorum";

  /** The path of the {@link PartnerList} that answers for the owner. */
  public static final String LIST_PATH = "partners-path";

  /** The copy of the list that has answered last. */
  public static final String TAKEN_LIST = "partners-taken.json";

  /** The directory with one answer for each preprocessing. */
  public static final String READINGS = "readings";

  // Refusals in an older layout, which are still read

  public static final String EARLIER_NOISE = "noise";
  public static final String EARLIER_SETS = "sets.txt";
  public static final String EARLIER_RUNS = "recipes.txt";

  // The privacy budget

  public static final String MAX_EPSILON = "max-epsilon";
  public static final String BUDGET = "budget.txt";
  public static final String BUDGET_LOCK = BUDGET + ".lock";

  /** Precedes the hash of the column that identifies people. */
  public static final String PEOPLE_PREFIX = BUDGET + ".people-";

  // The data, and which samples runs have used

  public static final String DATA = "data-path";
  public static final String SCHEMA = AgreedSchema.FILE;

  /** The {@link io.coppice.data.table.Reading} by which rows and people are recognised. */
  public static final String CELL_RULES = "cell-rules.json";

  public static final String SPLIT = "held-out.json";
  public static final String TOPIC = "topic.txt";
  public static final String SNAPSHOTS = "snapshot";

  /**
   * The rows pulled from a topic. Those of a changed source go to {@link #TRIAL_SNAPSHOT} first.
   */
  public static final String SNAPSHOT = SNAPSHOTS + "/rows.jsonl";

  public static final String TRIAL_SNAPSHOT = SNAPSHOTS + "/trial.jsonl";
  public static final String SAMPLES = "samples.txt";
  public static final String MAPPED_SAMPLES = "samples-mapped.txt";
  public static final String TRAINING_SAMPLES = "training.txt";
  public static final String HELD_OUT_SAMPLES = "held-out.txt";

  /** The held-out rows that runs could use. */
  public static final String VALIDATED_SAMPLES = "validated.txt";

  /** The samples of the owner's own code, also if that is written in Java. */
  public static final String TRAINER_SAMPLES = "samples-python";

  // Runs

  public static final String SEALS = "runs.txt";
  public static final String FINISHED_RUNS = "models.txt";
  public static final String AWAITED_RUN = "awaited-run.txt";
  public static final String AWAITED_SCORES = "awaited-scores.json";
  public static final String VERIFIED_CACHE = "verified-cache";

  /** The directory of the keeper's secret keys. */
  public static final String KEEPER_MEMORY = "keeper";

  /** Follows a run's id in {@link #KEEPER_MEMORY}. */
  public static final String KEYS_SUFFIX = ".keys";

  public static final String ENDED_SUFFIX = ".ended";

  // Directories with one file per run's digest

  public static final String LINKS = "links";
  public static final String ORIGINS = "origins";
  public static final String CHECKS = "checks";
  public static final String ACCEPTED_SUFFIX = ".accepted";
  public static final String SCORED_SUFFIX = ".scored";

  // Models, and the files in the directory of one

  public static final String CURRENT = "current";
  public static final String MODELS = "models";
  public static final String PERSONAL = "personal";
  public static final String ADAPTED_SUFFIX = ".adapted";
  public static final String SHARE_PATH = "share-path";
  public static final String MODEL = "model.onnx";
  public static final String COMMON_MODEL = "common.onnx";
  public static final String CARD_SUFFIX = ".card.json";
  public static final String CARD_PAGE_SUFFIX = ".card.html";
  public static final String ROWS = "rows.json";

  /** Names a model's series, and in a second line its predecessor. */
  public static final String MODEL_ORIGIN = "origin.txt";

  // Directories with one entry per series, and the files in that of a reference

  public static final String SERIES = "series";
  public static final String BASES = "bases";
  public static final String PERSONALISED_SUFFIX = ".personalised";
  public static final String WAITING = "waiting";
  public static final String SETTLED = "settled";
  public static final String REFERENCES = "references";
  public static final String FIGURES = "figures.json";
  public static final String WARNED = "warned";

  private PartnerFiles() {}

  static String reading(String preprocessing) {
    return READINGS + "/" + preprocessing + ".json";
  }

  /** The samples as runs with certain columns see them. */
  static String samplesWith(String columnsHash) {
    return "samples-" + columnsHash + ".txt";
  }

  static String samplesOfClass(String classHash) {
    return "class-" + classHash + ".txt";
  }
}
