package io.coppice.agent;

import io.coppice.common.user.UserError;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.LocalDataSource;
import io.coppice.consent.PartnerData;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.RollbackDetector;
import io.coppice.consent.Terms;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.run.AgentData;
import io.coppice.schemas.LogKeys;
import io.coppice.service.ClusterOptions;
import io.coppice.service.HealthOptions;
import io.coppice.service.PeriodicTasks;
import io.coppice.service.Program;
import io.coppice.service.Service;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice agent}: trains in open runs, on a cluster or through a host. */
@Command(name = "agent", mixinStandardHelpOptions = true, sortOptions = false)
public final class AgentProgram extends Program {

  private static final Logger LOG = LoggerFactory.getLogger(AgentProgram.class);

  @Parameters(index = "0", arity = "0..1", paramLabel = "INVITATION")
  private Path invitationFile;

  @Mixin private DeviceData data;

  @Option(names = "--id", paramLabel = "NAME")
  private String id;

  @Option(names = "--run", paramLabel = "RUN[,RUN ...]", split = " *, *", hideParamSyntax = true)
  private List<String> runs = List.of();

  @Mixin private KeyOptions key;

  @Option(names = "--directory", paramLabel = "DIR")
  private Path directory;

  @Option(names = "--slots", paramLabel = "DIR")
  private Path slots;

  @Mixin private ThreadsOption threads;

  private final Terms terms;
  private final PeriodicTasks tasks = new PeriodicTasks(LOG::warn);
  private Optional<AgentSlot> slot = Optional.empty();
  private Optional<InvitedAgent> invited = Optional.empty();
  private Optional<LocalDataSource> watched = Optional.empty();
  private AgentIdentity identity;
  private PartnerData own;
  private long consideredVersion;

  public AgentProgram() {
    this(Terms.OPEN);
  }

  /** Creates the command with other terms, for tests and benchmarks of private runs. */
  public AgentProgram(Terms terms) {
    this.terms = terms;
  }

  @Override
  protected void prepare(ClusterOptions cluster) {
    threads.apply();
    runs.forEach(run -> LogKeys.checkGivenName("--run", run));
    String name;
    AgentKey signing;
    Optional<PartnerHome> home;
    if (invitationFile != null) {
      if (id != null || slots != null || key.isGiven() || !cluster.given().isEmpty()) {
        throw UserError.badInput(
            "An invitation gives the agent its name, key and cluster: leave out --id, --key-file, --slots and the cluster's options.");
      }
      invited = Optional.of(new InvitedAgent(invitationFile, Optional.ofNullable(directory)));
      home = invited.map(InvitedAgent::home);
      name = Voucher.agentOf(home.get().partner());
      signing = AgentKey.in(home.get().keyFile());
      cluster.useRelay(invited.get().cluster());
    } else {
      String given = Objects.requireNonNullElse(id, "agent-0");
      LogKeys.checkGivenName("--id", given);
      slot = Optional.ofNullable(slots).map(this::takeSlot);
      name = slot.map(taken -> given + "-" + taken.name()).orElse(given);
      cluster.forAgent(name);
      if (cluster.isRelayed()) {
        throw UserError.badInput(
            "%s is a relay: name your invitation instead, as in 'coppice agent lab.invitation'.",
            cluster.brokers());
      }
      signing = key.read(name, slot.map(taken -> taken.directory().resolve("key.pem")));
      home = signing.file().flatMap(file -> home(name, file));
    }
    LOG.warn(
        "This agent takes part in open runs. The operator and all partners can read its updates, which can reveal your samples, rare values included.");
    identity = new AgentIdentity(name, signing, ConsentPolicy.of(terms, home));
    Supplier<AgentData> reader = () -> data.read(slot.map(AgentSlot::number));
    if (home.isPresent()) {
      var files =
          new LocalDataSource(home.get(), data.path(), reader, note -> LOG.warn("{}", note));
      watched = Optional.of(files);
      own = files.chooser();
    } else {
      AgentData unchanging = reader.get();
      own = _ -> unchanging;
    }
  }

  /**
   * Creates the directory in which the agent remembers the runs that it has seen. Returns empty if
   * the default directory is not writable. Any other unwritable directory is an error.
   */
  private Optional<PartnerHome> home(String name, Path keyFile) {
    Path defaultDirectory =
        slot.map(taken -> taken.directory().resolve("memory"))
            .orElse(keyFile.resolveSibling(name + ".memory"));
    PartnerHome home =
        new PartnerHome(name, directory != null ? directory : defaultDirectory, keyFile);
    InvitedAgent.refuseDirectoryOfJoin(home.directory());
    InvitedAgent.refuseDirectoryOfJoin(keyFile.toAbsolutePath().getParent());
    if (home.directory().toFile().mkdirs() || Files.isWritable(home.directory())) {
      return Optional.of(home);
    }
    String problem =
        home.directory()
            + " cannot be written, so this agent cannot notice changed data or a rolled back log.";
    if (directory != null) {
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
      LOG.info("this agent has slot {} in {}", taken.number(), directory);
      return taken;
    } catch (IOException e) {
      throw UserError.failed(
          e, "--slots: " + directory + " cannot be used: " + e.getMessage() + ".");
    }
  }

  @Override
  protected void checkTopics(ClusterOptions at) throws InterruptedException {
    invited.ifPresent(InvitedAgent::redeem);
    super.checkTopics(at);
  }

  /** An invited organisation expects to open no port. */
  @Override
  protected HealthOptions.Defaults healthDefaults() {
    return invited.isPresent() ? HealthOptions.Defaults.LOCAL : super.healthDefaults();
  }

  @Override
  protected Service start(EventLog given, MeterRegistry meters) {
    EventLog log = given.sharingLedger();
    SharedDevice device = SharedDevice.forOneAgent();
    device.warmUp(true);
    AgentService agent = new AgentService(log, identity, runs, Workload.of(own), device, meters);
    if (watched.isPresent()) {
      LocalDataSource files = watched.get();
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
    invited.ifPresent(InvitedAgent::close);
  }
}
