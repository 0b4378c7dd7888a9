package io.coppice.aggregator.simulation;

import static io.coppice.aggregator.simulation.SimulatedLog.SERDES;
import static io.coppice.aggregator.simulation.SimulatedRun.HOSTILE;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.aggregator.AggregatorDriver;
import io.coppice.aggregator.task.RawRecord;
import io.coppice.protocol.log.UpdateRecords;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RecordMutator;
import io.coppice.schemas.RecordMutator.Kind;
import io.coppice.schemas.RecordMutator.Mutant;
import io.coppice.schemas.RecordMutator.Raw;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Submissions;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;

/**
 * A stranger who can write to every topic, together with a hostile agent and a hostile keeper,
 * whose keys the runs trust. Each attack returns what it did, for the report of a failure.
 */
final class Attacker {

  private static final List<Topic> PARTNERS_TOPICS =
      List.of(Topic.AGENTS, Topic.UPDATES, Topic.SUBMISSIONS, Topic.SUBMISSIONS, Topic.RUNS);

  private static final List<Topic> EVIDENCE =
      List.of(Topic.ROUNDS, Topic.ROSTERS, Topic.AGGREGATES, Topic.SUMMANDS, Topic.MASKS);

  /** Nothing shows who wrote to these, so a well-formed change would be a valid statement. */
  private static final List<Topic> TRUSTED_TOPICS =
      List.of(Topic.COMMANDS, Topic.CHECKS, Topic.CLOSES, Topic.DIGESTS, Topic.TICKS);

  private static final String KEY_WITHOUT_BITS = "300a300506032b6570030100";

  private final SimulatedLog log;
  private final Random random;
  private final RecordMutator mutator;

  /** The positions of its mutants, which cannot be mutated again. */
  private final Set<String> mutants = new HashSet<>();

  /** Records that it holds back, to send them late or again. */
  private final List<UpdateRecords> kept = new ArrayList<>();

  Attacker(SimulatedLog log, Random random) {
    this.log = log;
    this.random = random;
    this.mutator =
        new RecordMutator(
            SERDES,
            1,
            List.of("a", "b", HOSTILE, "north", "run-0", "run-1", "Not_a_name"),
            Map.of(HOSTILE, SimulatedRun.key(HOSTILE)),
            random.nextLong());
  }

  String attack(SimulatedRun run) {
    return switch (random.nextInt(14)) {
      case 0, 1, 2 -> mutate(pick(PARTNERS_TOPICS));
      case 3 -> copy(pick(PARTNERS_TOPICS));
      case 4 -> mutate(pick(EVIDENCE));
      case 5 -> random.nextBoolean() ? copy(pick(TRUSTED_TOPICS)) : truncate(pick(TRUSTED_TOPICS));
      case 6 -> join(run);
      case 7, 8 -> misbehave(run, HOSTILE);
      case 9 -> misbehave(run, run.run.isPrivate() ? pick(SimulatedRun.PARTNERS) : HOSTILE);
      case 10 -> sendKept();
      case 11 -> defineOddRun();
      case 12 -> askForImportance();
      default -> anticipate("run-" + random.nextInt(3));
    };
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  /** A genuine record, more likely a recent one. */
  private Optional<RawRecord> original(Topic topic) {
    List<RawRecord> all =
        log.all(topic).stream()
            .filter(r -> r.value() != null && !mutants.contains(r.position()))
            .toList();
    int from = random.nextBoolean() ? Math.max(0, all.size() - 3) : 0;
    return all.isEmpty() ? Optional.empty() : Optional.of(pick(all.subList(from, all.size())));
  }

  private String mutate(Topic topic) {
    return original(topic)
        .map(
            r -> {
              Raw raw = new Raw(topic, r.partition(), r.key(), r.value());
              // Only the audit can tell that a mask with a matching digest is false.
              Mutant mutant =
                  topic == Topic.MASKS ? mutator.mutate(raw, Kind.FIELD) : mutator.mutate(raw);
              return write(mutant.raw()) + ", a mutant of " + r.position() + ": " + mutant.change();
            })
        .orElse("nothing");
  }

  private String copy(Topic topic) {
    return original(topic)
        .map(
            r ->
                write(new Raw(topic, r.partition(), r.key(), r.value()))
                    + ", a copy of "
                    + r.position())
        .orElse("nothing");
  }

  private String truncate(Topic topic) {
    return original(topic)
        .map(
            r ->
                new Raw(
                    topic,
                    r.partition(),
                    r.key(),
                    Arrays.copyOf(r.value(), random.nextInt(r.value().length))))
        .map(raw -> write(raw) + ", truncated")
        .orElse("nothing");
  }

  private String write(Raw raw) {
    RawRecord record = log.write(raw.topic(), raw.partition(), raw.key(), raw.value());
    mutants.add(record.position());
    if (EVIDENCE.contains(raw.topic())) {
      log.markForged(record);
    }
    return record.position();
  }

  private String join(SimulatedRun run) {
    AgentJoined joined = run.joined(HOSTILE);
    String key = LogKeys.agent(run.run.id(), HOSTILE);
    int kind = random.nextInt(20);
    if (kind < 3) {
      joined.setPublicKey(ByteBuffer.wrap(HexFormat.of().parseHex(KEY_WITHOUT_BITS)));
    } else if (kind == 3) {
      joined.setPublicKey(huge());
    } else if (kind == 4) {
      key += "/" + "x".repeat(huge().remaining());
    }
    log.write(Topic.AGENTS, key, joined);
    return "join " + kind + " of " + HOSTILE;
  }

  /** Nearly as large as a record may be, or larger, which compression allows. */
  private ByteBuffer huge() {
    return ByteBuffer.allocate(log.sizing.recordBytes() - random.nextInt(-1000, 20_000));
  }

  /** Sends an update that is wrong, incomplete, unsigned, repeated or not asked for. */
  private String misbehave(SimulatedRun run, String id) {
    int lie = random.nextInt(40);
    Optional<UpdateRecords> made = run.update(id, lie(run, lie));
    if (made.isEmpty()) {
      return "nothing";
    }
    UpdateRecords update = made.get();
    kept.add(update);
    int way = random.nextInt(8);
    switch (way) {
      case 0 -> update.shards().forEach(shard -> log.write(run.run, shard));
      case 1 -> {
        // A keeper can always block its run, by staying silent.
        if (id.equals(HOSTILE)) {
          log.write(Topic.SUBMISSIONS, run.run.id(), update.submission());
        }
      }
      case 2 -> {
        ByteBuffer signature = random.nextInt(10) == 0 ? huge() : ByteBuffer.allocate(64);
        log.write(
            Topic.SUBMISSIONS,
            run.run.id(),
            UpdateSubmitted.newBuilder(update.submission()).setSignature(signature).build());
      }
      case 3 -> {}
      default -> log.write(update);
    }
    return "update of %s with lie %d, sent in way %d".formatted(id, lie, way);
  }

  private Consumer<UpdateSubmitted> lie(SimulatedRun run, int lie) {
    return submission -> {
      switch (lie) {
        case 0, 1, 2 -> submission.setWeight(submission.getWeight() + 1000);
        case 3, 4, 5 -> submission.setRound(submission.getRound() + random.nextInt(-2, 3));
        case 6, 7 -> submission.setMaskVersion(submission.getMaskVersion() + 1);
        case 8, 9, 10 -> submission.setUnblinds(ByteBuffer.allocate(32));
        case 11 -> submission.setUnblinds(huge());
        case 12 -> submission.setRound(-1);
        case 16, 17, 18 ->
            submission.setCostProfile(run.costProfile(pick(List.of(1.0, 1e15, 0.0, Double.NaN))));
        case 19 -> submission.setCostProfile(null);
        case 13, 14, 15 -> {
          if (submission.getBlinding() != null) {
            submission.getBlinding().setStart(ByteBuffer.allocate(32));
          } else if (submission.getBasis() != null) {
            submission.getBasis().setDeltas(ByteBuffer.allocate(32));
          }
        }
        default -> {}
      }
    };
  }

  private String sendKept() {
    if (kept.isEmpty()) {
      return "nothing";
    }
    log.write(random.nextBoolean() ? kept.getLast() : pick(kept));
    return "an earlier update";
  }

  /** Defines a run with one hostile value, and sends what lets its first round open. */
  private String defineOddRun() {
    String id = "odd-" + mutants.size();
    TrainingRun sound = SimulatedRun.definition(id, random);
    byte[] value = SimulatedLog.encode(Topic.RUNS, sound);
    Raw raw = new Raw(Topic.RUNS, log.runPartition(id), id.getBytes(UTF_8), value);
    Mutant mutant = mutator.mutate(raw, Kind.FIELD);
    write(mutant.raw());
    MaskPublished mask = AggregatorDriver.mask(id, 0, 0, 8);
    log.write(Topic.MASKS, id, mask);
    for (String agent : SimulatedRun.HONEST) {
      ByteBuffer key = SimulatedRun.publicKey(agent);
      log.write(
          Topic.AGENTS,
          LogKeys.agent(id, agent),
          new AgentJoined(id, agent, Instant.EPOCH, 100, 50L, key, null));
    }
    return "defined " + id + " with " + mutant.change();
  }

  /** Skips the planner, and defines a private run that uploads importance. */
  private String askForImportance() {
    String id = "hostile-" + mutants.size();
    byte[] value = SimulatedLog.encode(Topic.RUNS, SimulatedRun.withImportance(id, random));
    write(new Raw(Topic.RUNS, log.runPartition(id), id.getBytes(UTF_8), value));
    return "defined " + id;
  }

  /** Submits to a run that may not be defined yet. */
  private String anticipate(String runId) {
    byte[] value = SimulatedLog.encode(Topic.SUBMISSIONS, Submissions.of(runId, 0, HOSTILE));
    log.write(Topic.SUBMISSIONS, log.runPartition(runId), runId.getBytes(UTF_8), value);
    return "an empty submission for " + runId;
  }
}
