package io.coppice.agent;

import io.coppice.common.user.UserError;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.DefinitionOption;
import io.coppice.consent.LocalDataSource;
import io.coppice.consent.PartnerData;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PrivacyBudget;
import io.coppice.consent.QuorumConsent;
import io.coppice.consent.RollbackDetector;
import io.coppice.consent.SchemaStore;
import io.coppice.consent.Terms;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.AgentData;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.keys.TrustedKeysFile;
import io.coppice.service.ClusterOptions;
import io.coppice.service.PeriodicTasks;
import io.coppice.service.Program;
import io.coppice.service.Service;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice agent}. */
@Command(name = "agent", mixinStandardHelpOptions = true, sortOptions = false)
public final class AgentProgram extends Program {

  private static final Logger LOG = LoggerFactory.getLogger(AgentProgram.class);

  private static final String PROTECTIONS = "--partners, --keepers and --max-epsilon always";

  @Mixin private DeviceData data;

  @Option(names = "--id", paramLabel = "NAME", defaultValue = "agent-0")
  private String id;

  @Option(names = "--run", paramLabel = "RUN[,RUN ...]", split = " *, *", hideParamSyntax = true)
  private List<String> runs = List.of();

  @Mixin private KeyOptions key;

  @Mixin private DefinitionOption consent;

  @Option(names = "--samples", paramLabel = "N", defaultValue = "" + DisclosureLimits.MIN_SAMPLES)
  private int samples;

  /** What an agent can demand of runs. */
  private enum Demand {
    any,
    required
  }

  @Option(names = "--privacy", paramLabel = "any|required")
  private Demand privacy;

  @Option(names = "--partners", paramLabel = "FILE")
  private Path partners;

  @Option(
      names = "--keepers",
      paramLabel = "NAME[,NAME ...]",
      split = " *, *",
      hideParamSyntax = true)
  private List<String> keepers = List.of();

  @Option(names = "--quorum", paramLabel = "N")
  private int quorum = QuorumConsent.ALL;

  @Option(names = "--max-epsilon", paramLabel = "LIMIT")
  private String maxEpsilon;

  @Option(names = "--any-settings")
  private boolean allowsAnySettings;

  @Option(names = "--budget", paramLabel = "FILE")
  private Path budget;

  @Option(names = "--directory", paramLabel = "DIR")
  private Path directory;

  @Option(names = "--slots", paramLabel = "DIR")
  private Path slots;

  @Mixin private ThreadsOption threads;

  private Optional<AgentSlot> slot = Optional.empty();
  private AgentIdentity identity;
  private PartnerData own;
  private long consideredVersion;
  private final PeriodicTasks tasks = new PeriodicTasks(LOG::warn);

  @Override
  protected void prepare(ClusterOptions cluster) {
    threads.apply();
    LogKeys.checkGivenName("--id", id);
    slot = Optional.ofNullable(slots).map(this::takeSlot);
    String name = slot.map(taken -> id + "-" + taken.name()).orElse(id);
    cluster.forAgent(name);
    Terms terms = terms();
    AgentKey signing = key.read(name, slot.map(taken -> taken.directory().resolve("key.pem")));
    runs.forEach(run -> LogKeys.checkGivenName("--run", run));
    Path spent =
        budget != null ? budget : Path.of(signing.file().orElse(Path.of(name)) + ".budget");
    // No private run can name a key that ends with the process, so there is nothing to remember.
    Optional<PartnerHome> home = signing.file().flatMap(file -> home(name, file, spent, terms));
    identity = new AgentIdentity(name, signing, ConsentPolicy.of(terms, home, Optional.of(spent)));
    Optional<SchemaStore> schema =
        terms.allowsOpenRuns() ? Optional.empty() : home.map(SchemaStore::new);
    Supplier<AgentData> reader = () -> data.read(slot.map(AgentSlot::number), schema);
    if (home.isPresent()) {
      own = new LocalDataSource(home.get(), data.path(), reader, note -> LOG.warn("{}", note));
    } else {
      AgentData unchanging = reader.get();
      own = _ -> unchanging;
    }
  }

  Terms terms() {
    UserError.checkAtLeast("--quorum", quorum, DefinitionRules.MIN_PARTNERS);
    Optional<String> definition = consent.read();
    PrivacyBudget.Limit limit =
        UserError.reading(
            "--max-epsilon",
            () -> PrivacyBudget.Limit.parse(maxEpsilon == null ? "8" : maxEpsilon));
    boolean isImplied = partners != null || !keepers.isEmpty() || limit.always();
    if (isImplied && privacy == Demand.any) {
      throw UserError.badInput(
          "%s cannot protect you in open runs: leave out --privacy any.", PROTECTIONS);
    }
    boolean isRequired = isImplied || privacy == Demand.required;
    boolean isCareful = isRequired || (maxEpsilon != null && limit.isFinite());
    return new Terms(
        isRequired ? peers() : new Terms.Anybody(quorum),
        !isRequired,
        Terms.Weights.VERIFIED,
        allowsAnySettings,
        definition,
        Math.max(samples, DisclosureLimits.MIN_SAMPLES),
        Optional.of(limit),
        isCareful && definition.isEmpty() ? Optional.of(runs) : Optional.empty());
  }

  /**
   * Creates the directory in which the agent remembers consent and data. Returns empty if the
   * default directory is not writable and the agent accepts open runs. Any other unwritable
   * directory is an error.
   */
  private Optional<PartnerHome> home(String name, Path keyFile, Path spent, Terms terms) {
    Path defaultDirectory =
        slot.map(taken -> taken.directory().resolve("memory"))
            .orElse(spent.resolveSibling(name + ".memory"));
    PartnerHome home =
        new PartnerHome(name, directory != null ? directory : defaultDirectory, keyFile);
    if (home.directory().toFile().mkdirs() || Files.isWritable(home.directory())) {
      return Optional.of(home);
    }
    String problem =
        home.directory()
            + " cannot be written, so this agent cannot notice changed data or a rolled back log; make it writable, because it remembers your answers.";
    if (!terms.allowsOpenRuns() || directory != null) {
      throw UserError.badInput("%s", problem);
    }
    LOG.warn(problem);
    return Optional.empty();
  }

  private AgentSlot takeSlot(Path directory) {
    try {
      AgentSlot taken =
          AgentSlot.takeLowest(directory, data.partitionCount())
              .orElseThrow(
                  () ->
                      UserError.failed(
                          "--slots: All %d slots in %s are taken; stop an agent, or set a"
                              + " higher --partition-count.",
                          data.partitionCount(), directory));
      LOG.info("agent {}-{} has slot {} in {}", id, taken.name(), taken.number(), directory);
      return taken;
    } catch (IOException e) {
      throw UserError.failed(
          e, "--slots: " + directory + " cannot be used: " + e.getMessage() + ".");
    }
  }

  private Terms.Peers peers() {

    if (runs.isEmpty() || partners == null) {
      throw UserError.badInput(
          "%s needs --run and --partners: otherwise the operator would choose the run and its partners.",
          privacy == null
              ? PROTECTIONS + " imply --privacy required, which"
              : "--privacy required");
    }
    Map<String, ByteBuffer> known =
        UserError.reading("--partners", () -> TrustedKeysFile.readKeys(partners));
    for (String keeper : keepers) {
      if (!known.containsKey(keeper)) {
        throw UserError.badInput("--keepers names %s, who is not in %s.", keeper, partners);
      }
    }
    return Terms.Listed.of(known, quorum, keepers);
  }

  @Override
  protected Service start(EventLog given, MeterRegistry meters) {
    EventLog log = given.sharingLedger();
    SharedDevice device = SharedDevice.forOneAgent();
    device.warmUp(true);
    AgentService agent = new AgentService(log, identity, runs, Workload.of(own), device, meters);
    if (own instanceof LocalDataSource files) {
      consideredVersion = files.version();
      tasks.every(files.interval(), () -> awaitUsable(files, agent));
    }
    return RollbackDetector.guard(agent, identity.consent(), log);
  }

  /**
   * Reads the data files again while they are unusable. Once they have changed, the agent
   * reconsiders its refused and waiting runs.
   */
  private void awaitUsable(LocalDataSource files, AgentService agent) {
    if (files.usable().isEmpty()) {
      files.refresh();
    }
    if (files.version() != consideredVersion) {
      consideredVersion = files.version();
      agent.reconsider();
    }
  }

  @Override
  protected void release() {
    tasks.close();
  }
}
