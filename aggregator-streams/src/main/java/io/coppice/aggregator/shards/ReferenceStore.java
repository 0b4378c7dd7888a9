package io.coppice.aggregator.shards;

import io.coppice.aggregator.records.StateCodec;
import io.coppice.aggregator.state.Reference;
import io.coppice.aggregator.task.TaskStore;
import io.coppice.schemas.AggregateDigests;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.ShardKind;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.apache.avro.message.BinaryMessageDecoder;

/**
 * The state of a shard aggregator: references to the update records of open rounds, and the last
 * closed round of every run. There is one entry per record, so each record adds only a few bytes to
 * the changelog.
 *
 * <p>Keys are text. {@code reference/RUN/ROUND/KIND/SHARD/OFFSET}, with hexadecimal numbers, sorts
 * in that order. The other keys are {@code closed/RUN} and {@code digests/RUN}, and for a close
 * that takes several transactions, {@code closing/RUN/ROUND/} and {@code written/RUN/ROUND/}.
 */
record ReferenceStore(TaskStore store) {

  static final String NAME = "shard-references";

  private static final String REFERENCES = "reference/";
  private static final String CLOSED = "closed/";
  private static final String DIGESTS = "digests/";
  private static final String CLOSING = "closing/";
  private static final String WRITTEN = "written/";
  private static final HexFormat HEX = HexFormat.of();

  /** Makes rounds, which start at -1, sort as text. */
  private static final int ROUND_SHIFT = 1;

  private static final BinaryMessageDecoder<Reference> DECODER =
      StateCodec.decoder(Reference.class);

  void put(Summand summand) {
    store.put(key(summand), StateCodec.encode(Reference.getEncoder(), summand.reference()));
  }

  void delete(Summand summand) {
    store.put(key(summand), null);
  }

  /** Visits all references in the order of their keys. */
  void forEach(Consumer<Summand> action) {
    store.scan(REFERENCES).forEach((key, value) -> action.accept(summand(key, value)));
  }

  void deleteRound(RoundId round) {
    store.scan(REFERENCES + path(round)).keySet().forEach(key -> store.put(key, null));
    store.put(CLOSING + path(round), null);
    store.put(WRITTEN + path(round), null);
  }

  void putClose(RoundId round, RoundClosed closed) {
    LedgerEntry entry = new LedgerEntry(round.runId(), closed);
    store.put(CLOSING + path(round), StateCodec.encode(LedgerEntry.getEncoder(), entry));
  }

  void putWritten(RoundId round, AggregateDigests digests) {
    store.put(WRITTEN + path(round), StateCodec.encode(AggregateDigests.getEncoder(), digests));
  }

  /** Visits the unfinished closes, each with the digests of its written aggregates. */
  void forEachClose(BiConsumer<RoundClosed, AggregateDigests> action) {
    for (byte[] value : store.scan(WRITTEN).values()) {
      AggregateDigests written = StateCodec.decode(AggregateDigests.getDecoder(), value);
      byte[] close = store.get(CLOSING + path(new RoundId(written.getRunId(), written.getRound())));
      action.accept(
          (RoundClosed) StateCodec.decode(LedgerEntry.getDecoder(), close).getEvent(), written);
    }
  }

  /** The last report of a run's aggregates. The coordinator asks for it after it lost its state. */
  Optional<AggregateDigests> digests(String runId) {
    return Optional.ofNullable(
        StateCodec.decode(AggregateDigests.getDecoder(), store.get(DIGESTS + runId)));
  }

  void putDigests(AggregateDigests digests) {
    store.put(
        DIGESTS + digests.getRunId(), StateCodec.encode(AggregateDigests.getEncoder(), digests));
  }

  void deleteDigests(String runId) {
    store.put(DIGESTS + runId, null);
  }

  /** The last closed round of a run. */
  OptionalInt lastClosed(String runId) {
    byte[] round = store.get(CLOSED + runId);
    return round == null ? OptionalInt.empty() : OptionalInt.of(ByteBuffer.wrap(round).getInt());
  }

  void putLastClosed(RoundId round) {
    store.put(
        CLOSED + round.runId(), ByteBuffer.allocate(Integer.BYTES).putInt(round.round()).array());
  }

  private static String path(RoundId round) {
    return round.runId() + "/" + HEX.toHexDigits(round.round() + ROUND_SHIFT) + "/";
  }

  private static String key(Summand s) {
    return REFERENCES
        + path(s.round())
        + s.shard().kind().ordinal()
        + "/"
        + HEX.toHexDigits(s.shard().shard())
        + "/"
        + HEX.toHexDigits(s.offset());
  }

  private static Summand summand(String key, byte[] value) {
    String[] parts = key.split("/");
    return new Summand(
        new RoundId(parts[1], Integer.parseInt(parts[2], 16) - ROUND_SHIFT),
        new ShardId(
            ShardKind.values()[Integer.parseInt(parts[3], 16)], Integer.parseInt(parts[4], 16)),
        Long.parseLong(parts[5], 16),
        StateCodec.decode(DECODER, value));
  }
}
