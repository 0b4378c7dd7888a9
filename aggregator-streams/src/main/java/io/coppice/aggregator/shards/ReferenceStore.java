package io.coppice.aggregator.shards;

import io.coppice.aggregator.records.StateCodec;
import io.coppice.aggregator.state.Reference;
import io.coppice.schemas.ShardKind;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.OptionalInt;
import java.util.function.Consumer;
import org.apache.avro.message.BinaryMessageDecoder;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.KeyValueStore;

/**
 * The state of a shard aggregator: references to the update records of open rounds, and the last
 * closed round of every run. There is one entry per record, so each record adds only a few bytes to
 * the changelog.
 *
 * <p>Keys are text. {@code reference/RUN/ROUND/KIND/SHARD/OFFSET}, with hexadecimal numbers, sorts
 * in that order. The other key is {@code closed/RUN}.
 */
record ReferenceStore(KeyValueStore<String, byte[]> store) {

  static final String NAME = "shard-references";

  private static final String REFERENCES = "reference/";
  private static final String CLOSED = "closed/";
  private static final HexFormat HEX = HexFormat.of();

  /** Makes rounds, which start at -1, sort as text. */
  private static final int ROUND_SHIFT = 1;

  private static final BinaryMessageDecoder<Reference> DECODER =
      StateCodec.decoder(Reference.class);

  void put(Summand summand) {
    store.put(key(summand), StateCodec.encode(Reference.getEncoder(), summand.reference()));
  }

  /** Visits all references in the order of their keys. */
  void forEach(Consumer<Summand> action) {
    try (KeyValueIterator<String, byte[]> entries =
        store.prefixScan(REFERENCES, new StringSerializer())) {
      entries.forEachRemaining(entry -> action.accept(summand(entry.key, entry.value)));
    }
  }

  void deleteRound(RoundId round) {
    List<String> keys = new ArrayList<>();
    try (KeyValueIterator<String, byte[]> entries =
        store.prefixScan(prefix(round), new StringSerializer())) {
      entries.forEachRemaining(entry -> keys.add(entry.key));
    }
    keys.forEach(key -> store.put(key, null)); // delete() would first read the old value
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

  private static String prefix(RoundId round) {
    return REFERENCES + round.runId() + "/" + HEX.toHexDigits(round.round() + ROUND_SHIFT) + "/";
  }

  private static String key(Summand s) {
    return prefix(s.round())
        + s.shard().kind().ordinal()
        + "/"
        + HEX.toHexDigits(s.shard().shard())
        + "/"
        + HEX.toHexDigits(s.offset());
  }

  static Summand summand(String key, byte[] value) {
    String[] parts = key.split("/");
    return new Summand(
        new RoundId(parts[1], Integer.parseInt(parts[2], 16) - ROUND_SHIFT),
        new ShardId(
            ShardKind.values()[Integer.parseInt(parts[3], 16)], Integer.parseInt(parts[4], 16)),
        Long.parseLong(parts[5], 16),
        StateCodec.decode(DECODER, value));
  }
}
