package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.aggregator.AggregatorConfig;
import io.coppice.audit.RunVerifier;
import io.coppice.audit.Verification;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PartnerSets;
import io.coppice.console.CommandRun;
import io.coppice.keeper.KeeperIdentity;
import io.coppice.keeper.KeeperService;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Await;
import io.coppice.testing.Partners;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ConsumerGroupDescription;
import org.apache.kafka.common.GroupState;

/**
 * Brokers, aggregators, pruning services and agents, with the runs that tests give them. In a
 * {@link LocalCluster}, they are threads of the test, in a {@link ProcessCluster} processes that
 * can be killed.
 */
abstract class TestCluster implements AutoCloseable {

  // They differ, so that a mix-up shows.
  static final int SHARD_PARTITIONS = 3;
  static final int RUN_PARTITIONS = 2;
  static final Sizing SIZING = new Sizing(SHARD_PARTITIONS, RUN_PARTITIONS, Optional.empty());

  private final Map<String, RunLog> logs = new HashMap<>();
  private final Map<String, KeeperService> keepers = new HashMap<>();

  /** How agents and keepers reach the log, by their names. */
  private Function<String, EventLog> ways = name -> kafka();

  /** The log. */
  abstract EventLog kafka();

  /** From now on, new agents and keepers reach the log in another way. */
  void setWays(Function<String, EventLog> others) {
    ways = others;
  }

  EventLog wayOf(String name) {
    return ways.apply(name);
  }

  ClusterConfig config() {
    return kafka().cluster();
  }

  LogSerdes serdes() {
    return kafka().serdes();
  }

  /** The key pair of an agent. */
  abstract KeyPair keys(String agentId);

  /** Starts the keepers of partners, each with its own memory file. */
  void startKeepers(Partners partners, Path directory) {
    partners.names().forEach(partner -> startKeeper(partners, partner, directory));
  }

  void startKeeper(Partners partners, String partner, Path directory) {
    try {
      KeeperIdentity owner =
          new KeeperIdentity(partner, partners.key(partner), owner(partners, partner, directory));
      KeeperService keeper =
          new KeeperService(
              wayOf(partner),
              owner,
              Files.createDirectories(directory.resolve(partner)),
              new SimpleMeterRegistry());
      keepers.put(partner, keeper);
      keeper.start();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  /** An owner who has agreed to all these partners together, and trusts the operator. */
  static ConsentPolicy owner(Partners partners, String partner, Path directory) {
    PartnerHome home = new PartnerHome(partner, directory.resolve(partner + "-answers"));
    home.subdirectory("");
    home.rememberTrust(true);
    home.rememberLimit("8");
    ConsentPolicy owner = new ConsentPolicy(home);
    owner.remember(
        PartnerSets.Word.YES,
        partners.known().entrySet().stream()
            .map(key -> new Partner(key.getKey(), key.getValue()))
            .collect(Collectors.toSet()));
    return owner;
  }

  void stopKeeper(String partner) {
    keepers.remove(partner).close();
  }

  /** Stops all keepers side by side, because each waits for its last poll. */
  void stopKeepers() {
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      CompletableFuture.allOf(
              keepers.values().stream()
                  .map(keeper -> CompletableFuture.runAsync(keeper::close, threads))
                  .toArray(CompletableFuture[]::new))
          .join();
    }
    keepers.clear();
  }

  /** The current faults of the keepers. */
  List<String> keeperFaults() {
    return keepers.values().stream().flatMap(keeper -> keeper.faults().stream()).toList();
  }

  /** Makes a run private. Its agents belong to the partners in turn. */
  TrainingRun makePrivate(TrainingRun.Builder run, Partners partners, String... agentIds) {
    TreeMap<String, ByteBuffer> trusted = new TreeMap<>();
    for (String agent : agentIds) {
      trusted.put(agent, Signatures.encode(keys(agent).getPublic()));
    }
    return partners.makePrivate(run, trusted).build();
  }

  /** Waits until every agent has left a complete run. */
  abstract void awaitAgents(TrainingPlan run) throws InterruptedException;

  /** The last output of everybody, for tests that wait in vain. */
  abstract String lastWords();

  TrainingPlan define(TrainingRun run) throws InterruptedException {
    return TrainingPlans.define(kafka(), run);
  }

  /** The committed records of a run, as far as they have been read. */
  RunLog log(TrainingPlan run) {
    return logs.computeIfAbsent(run.id(), id -> new RunLog(kafka(), run, "read_committed"));
  }

  /** A copy of all records of a run, committed or not. The caller closes it. */
  RunLog uncommitted(TrainingPlan run) {
    return new RunLog(kafka(), run, "read_uncommitted");
  }

  /** Waits until a condition holds for the log of a run. */
  RunLog await(TrainingPlan run, String what, Predicate<RunLog> found) {
    RunLog log = log(run);
    Await.until(
        what,
        () -> {
          log.readOn();
          return found.test(log);
        },
        () -> lastWords() + "\nlast event: " + log.lastEvent());
    return log;
  }

  void await(String what, BooleanSupplier condition) {
    Await.until(what, condition, this::lastWords);
  }

  /** Waits until a run is complete, and verifies that its whole log follows from the updates. */
  RunLog finish(TrainingPlan run) throws InterruptedException {
    RunLog log = finishAmidMutants(run);
    audit(run);
    return log;
  }

  /** Audits a finished run, which must have no faults. */
  Verification audit(TrainingPlan run) throws InterruptedException {
    Verification verification = verify(run);
    assertThat(verification.violation()).isEmpty();
    assertThat(verification.pending()).isEmpty();
    assertThat(verification.finished()).isTrue();
    assertThat(verification.lastRound()).isEqualTo(run.lastRound());
    assertThat(verification.withoutVerdict()).isZero();
    return verification;
  }

  /** Like {@link #finish}, but without the audit, which would report forged records. */
  RunLog finishAmidMutants(TrainingPlan run) throws InterruptedException {
    RunLog log = await(run, "the run is complete", RunLog::isComplete);
    awaitAgents(run);
    await(run, "every submission has its verdict", l -> Proof.withoutVerdict(l).isEmpty());
    Proof.holdsFor(log);
    return log;
  }

  /** The result of an audit of a run. */
  Verification verify(TrainingPlan run) throws InterruptedException {
    try (KafkaEvidence evidence = new KafkaEvidence(kafka())) {
      return new RunVerifier(evidence, run, RunVerifier.Options.all(), verdict -> {}).verify();
    }
  }

  /** A copy of a run's records for tampering. */
  MemoryEvidence evidence(TrainingPlan run) {
    try (KafkaEvidence evidence = new KafkaEvidence(kafka())) {
      return new MemoryEvidence(evidence, run);
    }
  }

  /** Waits until so many aggregators share the work. */
  void awaitAggregators(int instances) {
    awaitGroup(AggregatorConfig.applicationId(config().topicPrefix()), instances);
  }

  /** Waits until a consumer group is stable and each of its members has partitions. */
  void awaitGroup(String group, int members) {
    try (Admin admin = Admin.create(config().kafka())) {
      await(
          "group " + group + " is shared by " + members,
          () -> describe(admin, group).filter(g -> isSharedBy(g, members)).isPresent());
    }
  }

  private static boolean isSharedBy(ConsumerGroupDescription group, int members) {
    return group.groupState() == GroupState.STABLE
        && group.members().size() == members
        && group.members().stream().noneMatch(m -> m.assignment().topicPartitions().isEmpty());
  }

  /** Empty if there is no such group yet, or if its broker cannot answer now. */
  static Optional<ConsumerGroupDescription> describe(Admin admin, String group) {
    try {
      return Optional.of(admin.describeConsumerGroups(List.of(group)).all().get().get(group));
    } catch (ExecutionException e) {
      return Optional.empty();
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  /** Closes the logs of all runs. */
  void closeLogs() {
    logs.values().forEach(RunLog::close);
    logs.clear();
  }

  /** Joins a run by hand. */
  void join(
      TransactionalWriter writer,
      TrainingPlan run,
      String id,
      KeyPair keys,
      int samples,
      int maxWeight) {
    writer.begin();
    writer.sendByRun(
        Topic.AGENTS,
        serdes().agents,
        LogKeys.agent(run.id(), id),
        AgentJoined.newBuilder()
            .setRunId(run.id())
            .setAgentId(id)
            .setJoinedAt(Instant.EPOCH)
            .setSampleCount(samples)
            .setMaxWeight(maxWeight)
            .setPublicKey(Signatures.encode(keys.getPublic()))
            .build());
    writer.commit();
  }

  /** Calls a command on this log. Blanks separate its words. */
  CommandRun command(String words) {
    return CommandRun.of(
        "%s --bootstrap %s --registry %s"
            .formatted(words, config().bootstrapServers(), config().registryUrl())
            .split(" +"));
  }
}
