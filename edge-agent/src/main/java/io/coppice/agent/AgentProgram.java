package io.coppice.agent;

import io.coppice.consent.Agreements;
import io.coppice.consent.Budget;
import io.coppice.consent.ConsentPolicy;
import io.coppice.learning.data.table.ExpectedSchema;
import io.coppice.run.AgentData;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.Log;
import io.coppice.run.settings.Consent;
import io.coppice.run.user.UserError;
import io.coppice.schemas.keys.TrustedKeysFile;
import io.coppice.service.ClusterOptions;
import io.coppice.service.ConsentOption;
import io.coppice.service.Program;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice agent}. */
@Command(name = "agent", mixinStandardHelpOptions = true, sortOptions = false)
public final class AgentProgram extends Program {

  private static final Logger LOG = LoggerFactory.getLogger(AgentProgram.class);

  @Mixin private DeviceData data;

  @Option(names = "--id", paramLabel = "NAME", defaultValue = "agent-0")
  private String id;

  @Option(names = "--run", paramLabel = "RUN[,RUN ...]", split = " *, *", hideParamSyntax = true)
  private List<String> runs = List.of();

  @Option(names = "--link", paramLabel = "SPEED", defaultValue = "100mbit")
  private String link;

  @Mixin private KeyOptions key;

  @Mixin private ConsentOption consent;

  @Option(names = "--samples", paramLabel = "N", defaultValue = "" + Consent.LEAST_SAMPLES)
  private int samples;

  /** What an agent can demand of runs. */
  private enum Demand {
    any,
    required
  }

  @Option(names = "--privacy", paramLabel = "any|required", defaultValue = "any")
  private Demand privacy;

  @Option(names = "--partners", paramLabel = "FILE")
  private Path partners;

  @Option(
      names = "--keepers",
      paramLabel = "NAME[,NAME ...]",
      split = " *, *",
      hideParamSyntax = true)
  private List<String> keepers = List.of();

  @Option(names = "--max-epsilon", paramLabel = "LIMIT")
  private String maxEpsilon;

  @Option(names = "--budget", paramLabel = "FILE")
  private Path budget;

  @Option(names = "--slots", paramLabel = "DIR")
  private Path slots;

  private Optional<AgentSlot> slot = Optional.empty();
  private AgentIdentity identity;
  private AgentData own;
  private boolean onlyNamedStatistics;

  /** Empty if the owner has named the definition, or even accepts open runs. */
  private Optional<ExpectedSchema> outline = Optional.empty();

  private DeviceLink speed;

  @Override
  protected void prepare(ClusterOptions cluster) {
    UserError.checkName("--id", id);
    slot = Optional.ofNullable(slots).map(this::takeSlot);
    String name = slot.map(taken -> id + "-" + taken.name()).orElse(id);
    cluster.forAgent(name);
    Consent given = consent.read().withSamples(Math.max(samples, Consent.LEAST_SAMPLES));
    AgentKey signing = key.read(name, slot.map(taken -> taken.directory().resolve("key.pem")));
    Budget.Limit limit =
        UserError.reading(
            "--max-epsilon", () -> Budget.Limit.parse(maxEpsilon == null ? "8" : maxEpsilon));
    boolean limitsEpsilon = maxEpsilon != null && Double.isFinite(limit.epsilon());
    onlyNamedStatistics =
        (privacy == Demand.required || limitsEpsilon) && given.definition().isEmpty();
    Path spent =
        budget != null ? budget : Path.of(signing.file().orElse(Path.of(name)) + ".budget");
    identity =
        new AgentIdentity(
            name,
            signing,
            given,
            demand(given),
            Optional.of(new Budget(spent, () -> Optional.of(limit))));
    runs.forEach(run -> UserError.checkName("--run", run));
    speed = UserError.reading("--link", () -> DeviceLink.ofSpeed(link));
    own = data.read(slot.map(AgentSlot::number));
    if (privacy == Demand.required && given.definition().isEmpty()) {
      outline = Optional.of(new ExpectedSchema(own.train()));
    }
  }

  private AgentData dataFor(RunDefinition run) {
    if (onlyNamedStatistics) {
      PrivacyDemand.checkStatistics(run, runs);
    }
    outline.ifPresent(usual -> PrivacyDemand.checkReading(run, usual));
    return own;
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

  private Optional<PrivacyDemand> demand(Consent given) {
    if (privacy == Demand.any) {
      return Optional.empty();
    }
    if (runs.isEmpty() || partners == null) {
      throw UserError.badInput(
          "--privacy required needs --run and --partners: otherwise the operator would choose the"
              + " run and its partners.");
    }
    Map<String, ByteBuffer> known =
        UserError.reading("--partners", () -> TrustedKeysFile.readKeys(partners));
    return Optional.of(new PrivacyDemand(new ConsentPolicy(given, Agreements.to(known)), keepers));
  }

  @Override
  protected AgentService start(Log log, MeterRegistry meters) {
    SharedDevice device = SharedDevice.forOneAgent();
    AgentService agent =
        new AgentService(log, identity, runs, this::dataFor, device, speed, meters);
    agent.start();
    return agent;
  }
}
