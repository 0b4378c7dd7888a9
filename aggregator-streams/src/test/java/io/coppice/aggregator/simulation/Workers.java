package io.coppice.aggregator.simulation;

import io.coppice.agent.AgentIdentity;
import io.coppice.agent.AgentKey;
import io.coppice.agent.AgentMetrics;
import io.coppice.agent.DeviceLink;
import io.coppice.agent.EdgeAgent;
import io.coppice.agent.SharedDevice;
import io.coppice.agent.Workload;
import io.coppice.audit.VerifiedModels;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.Terms;
import io.coppice.data.Dataset;
import io.coppice.keeper.KeeperIdentity;
import io.coppice.keeper.KeeperWork;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EventLog;
import io.coppice.pruning.service.PruningWork;
import io.coppice.run.AgentData;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.FoldedRound;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.schemas.Architecture;
import io.coppice.schemas.CostCoefficients;
import io.coppice.schemas.Evaluation;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.LongSums;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TrainingRun;
import io.coppice.service.RestartingWorker.Work;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Defines a small random run, and creates its real agents, keepers and pruning service. */
final class Workers {

  /** Milliseconds. Real training takes far less, so only the simulated clock makes agents late. */
  static final long DEADLINE = 600_000;

  static final List<String> AGENTS = SimulatedRun.HONEST;

  private static final String PRUNING = "pruning";

  /** Its name sorts last, so that it gets no agent. */
  private static final String SERVER = "z-keeper";

  private static final int SAMPLES = 60;
  private static final Dataset.Shape SHAPE = new Dataset.Shape(1, 3, 3, 3);

  /** Secrets and stopwatches change PruneFL's masks, but must not change the number of records. */
  private static final int ONE_SHARD = 4096;

  /** The kinds of runs. Those before {@link #PRIVATE} are open. */
  enum Kind {
    PLAIN,
    SAMPLED,
    MEASURED_COST,
    POLICY_WITH_MEMORY,
    LARGE,
    PRIVATE,
    MAGNITUDE,
    PROBE,
    /** No noise, one spare partner, and a keeper without data. */
    QUORUM,
    NOISY
  }

  final TrainingPlan run;
  final MeterRegistry meters = new SimpleMeterRegistry();

  private final SimulatedLog log;
  private final Path disk;
  private final Partners partners;

  /**
   * @param disk where keepers store their memory
   */
  Workers(Kind kind, SimulatedLog log, Random random, Path disk) {
    this.log = log;
    this.disk = disk;
    List<String> members =
        new ArrayList<>(
            SimulatedRun.PARTNERS.subList(0, kind == Kind.NOISY || kind == Kind.QUORUM ? 4 : 3));
    if (kind == Kind.QUORUM) {
      members.add(SERVER);
    }
    this.partners = new Partners(SimulatedRun::key, members);
    this.run =
        TrainingPlans.require(
            TrainingPlan.of(TrainingPlan.withUpdateRules(definition(kind, random)), log.now));
  }

  private TrainingRun definition(Kind kind, Random random) {
    TrainingRun.Builder run =
        Definitions.run("run")
            .setRounds(random.nextInt(4, 8))
            .setCheckpointEvery(random.nextInt(1, 4))
            .setShardValues(150)
            .setTraining(Definitions.training(2, 10, 0.1, 1))
            .setParticipation(new Participation(random.nextInt(3, 5), 3, DEADLINE, null))
            .setArchitecture(
                new Architecture("shallow", List.of(1, 3, 3), 3, null, null, null, false))
            .setCost(new CostCoefficients("test", 1.0, 2.0, List.of(3.0, 4.0), null));
    run.getPruning().setReconfigureEvery(2);
    ServerOptimiser[] optimisers = ServerOptimiser.values();
    run.getTraining().setServerOptimiser(optimisers[random.nextInt(optimisers.length)]);
    if (run.getTraining().getServerOptimiser() == ServerOptimiser.ADAM) {
      run.getTraining().setServerLearningRate(0.03);
    } else if (run.getTraining().getServerOptimiser() == ServerOptimiser.MOMENTUM) {
      run.getTraining().setServerMomentum(0.8);
    }
    switch (kind) {
      case PLAIN -> run.setEvaluation(new Evaluation(2, EvaluationMode.FEDERATED, 0));
      case SAMPLED -> run.setParticipation(new Participation(4, random.nextInt(1, 3), DEADLINE, 2));
      case MEASURED_COST -> run.setShardValues(ONE_SHARD).getCost().setFleetQuantile(0.5);
      case POLICY_WITH_MEMORY -> {
        run.setRounds(12).getPruning().setPolicy("units");
        run.getPruning().setTargetCost(0.3);
        run.getPruning().setDecisions(MaskPolicy.named("units").schedule(run.build()));
      }
      case LARGE -> run.getParticipation().setExpectedAgents(RunDefinition.LARGE_AGENTS);
      case PRIVATE -> makePrivate(run).setShardValues(ONE_SHARD);
      case MAGNITUDE, PROBE -> {
        makePrivate(run).setShardValues(ONE_SHARD).setRounds(6);
        run.getTraining().setLongSums(LongSums.SKIP_LATER);
        run.getPruning().setPolicy(kind == Kind.PROBE ? "probe" : "magnitude");
        run.getPruning().setStartDensity(kind == Kind.PROBE ? 0.1 : null);
        run.getTraining().setMaxGradientNorm(2);
        run.getPruning().setTargetDensity(0.3);
        run.getPruning().setDecisions(MaskPolicy.of(run.build()).schedule(run.build()));
      }
      case QUORUM -> {
        makePrivate(run).setRounds(10).getPruning().setPolicy("none");
        run.getPrivacy().setKeepers(List.of(partners.names().getFirst(), SERVER));
        run.getPrivacy().setPatienceMillis(DEADLINE / 10);
      }
      case NOISY -> {
        TrainingRun noisy = Partners.withNoise(makePrivate(run).build(), 3);
        noisy.getPrivacy().setPatienceMillis(2 * DEADLINE);
        return noisy;
      }
    }
    return run.build();
  }

  private TrainingRun.Builder makePrivate(TrainingRun.Builder run) {
    SortedMap<String, ByteBuffer> keys = new TreeMap<>();
    AGENTS.forEach(agent -> keys.put(agent, SimulatedRun.publicKey(agent)));
    return partners.makePrivate(run, keys);
  }

  List<String> names() {
    return Stream.of(List.of(PRUNING), AGENTS, run.keepers()).flatMap(List::stream).toList();
  }

  /** Creates a worker that knows only the log and its disk, as after a restart. */
  Work create(String name, EventLog events) {
    if (name.equals(PRUNING)) {
      return PruningWork.of(events, run, meters);
    }
    return AGENTS.contains(name) ? agent(name, events) : keeper(name, events);
  }

  private Work keeper(String name, EventLog events) {

    var identity = new KeeperIdentity(name, partners.key(name), ConsentPolicy.of(Terms.TRIAL));
    return KeeperWork.of(
        events,
        run,
        identity,
        disk.resolve(name),
        new VerifiedModels(cache(name)),
        meters,
        () -> Instant.ofEpochMilli(log.now));
  }

  /** Where a keeper stores the models that it has verified. */
  Path cache(String keeper) {
    return disk.resolve(keeper + "-cache");
  }

  private Work agent(String name, EventLog events) {
    AgentKey key = AgentKey.inMemory(SimulatedRun.key(name));
    return new EdgeAgent(
        events,
        run,
        new AgentIdentity(name, key, ConsentPolicy.of(Terms.TRIAL)),
        new Unprofiled(Workload.of(_ -> data(name))),
        new SharedDevice(1),
        DeviceLink.UNLIMITED,
        new AgentMetrics(meters, name, run.id()),
        () -> TimeUnit.MILLISECONDS.toNanos(log.now));
  }

  private static AgentData data(String agent) {
    Random random = new Random(agent.hashCode());
    float[][] images = new float[SAMPLES][SHAPE.height() * SHAPE.width()];
    for (float[] image : images) {
      for (int i = 0; i < image.length; i++) {
        image[i] = (float) random.nextGaussian();
      }
    }
    Dataset all =
        Dataset.ofFloats(SHAPE, images, random.ints(SAMPLES, 0, SHAPE.classes()).toArray());
    return new AgentData(all, Optional.of(all));
  }

  /** Skips the profiling of the device, which would take real seconds at each start. */
  private record Unprofiled(Workload real) implements Workload {

    @Override
    public void checkNetwork(TrainingPlan run) {
      real.checkNetwork(run);
    }

    @Override
    public Prepared prepare(EventLog log, TrainingPlan run, AgentIdentity agent, Device device)
        throws InterruptedException {
      Prepared data = real.prepare(log, run, agent, device);
      return new Prepared() {
        @Override
        public boolean isMeasurable() {
          return false;
        }

        @Override
        public int sampleCount() {
          return data.sampleCount();
        }

        @Override
        public ClientWork work() {
          return data.work();
        }

        @Override
        public void evaluate(FoldedRound round, Consumer<RoundEvaluated> publish) {
          data.evaluate(round, publish);
        }

        @Override
        public void close() {
          data.close();
        }
      };
    }
  }
}
