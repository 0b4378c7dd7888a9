package io.coppice.aggregator.shards;

import io.coppice.aggregator.observe.ShardMeters;
import io.coppice.aggregator.observe.ShardMeters.Cause;
import io.coppice.aggregator.task.History;
import io.coppice.aggregator.task.RawRecord;
import io.coppice.aggregator.task.TaskProcessor.OutdatedStoreException;
import io.coppice.aggregator.task.TaskSetup;
import io.coppice.protocol.ledger.ShardValues;
import io.coppice.protocol.log.LogRecord;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateShard;
import java.util.HashMap;
import java.util.Iterator;
import java.util.Map;
import java.util.NavigableMap;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.function.BiConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads the records of summands again. That may take minutes, so no stream thread should do it. */
record Rereader(TaskSetup setup, int partition, ShardMeters meters) {

  private static final Logger log = LoggerFactory.getLogger(Rereader.class);

  /** Longer gaps of unwanted records are skipped instead of read. */
  private static final long WORTH_A_SEEK = 64;

  /** Starts to sum these summands by shard. */
  Future<Map<ShardId, Accumulator>> sumInBackground(
      RoundId id, NavigableMap<Long, Summand> wanted) {
    log.info(
        "{}: reading {} records again, because the heap has no sum of exactly these",
        id,
        wanted.size());
    Map<ShardId, Accumulator> sums = new HashMap<>();
    BiConsumer<Summand, ShardValues> add =
        (summand, values) ->
            sums.computeIfAbsent(summand.shard(), _ -> new Accumulator(summand, values.encoding()))
                .add(summand, values);
    var work = new FutureTask<>(() -> read(Cause.CLOSE, wanted, add), sums);
    setup.pacing().reread(work);
    return work;
  }

  /**
   * Reads records in the order of their offsets.
   *
   * @throws OutdatedStoreException if one is gone or has changed
   */
  void read(
      Cause cause, NavigableMap<Long, Summand> wanted, BiConsumer<Summand, ShardValues> action) {
    long start = System.nanoTime();
    ShardValues values = new ShardValues();
    try (History history = setup.histories().get()) {
      for (Long from = wanted.firstKey(); from != null; ) {
        long last = from;
        while (wanted.floorKey(last + WORTH_A_SEEK) > last) {
          last = wanted.floorKey(last + WORTH_A_SEEK);
        }
        Iterator<Summand> due = wanted.subMap(from, last + 1).values().iterator();
        history
            .read(Topic.UPDATES, partition, from, last + 1)
            .filter(record -> wanted.containsKey(record.offset()))
            .forEach(
                record -> {
                  Summand summand = due.next();
                  action.accept(summand, values.read(decode(summand, record)));
                });
        if (due.hasNext()) {
          throw gone(due.next());
        }
        from = wanted.higherKey(last);
      }
    }
    meters.reread(cause, wanted.size(), System.nanoTime() - start);
  }

  private UpdateShard decode(Summand summand, RawRecord record) {
    UpdateShard shard = setup.serdes().updates.deserialize("", record.value());
    if (record.offset() != summand.offset()
        || !ContentDigest.ofBytes(shard.getValues()).equals(summand.reference().getSha256())) {
      throw gone(summand);
    }
    return shard;
  }

  private OutdatedStoreException gone(Summand summand) {
    return new OutdatedStoreException(
        LogRecord.position(Topic.UPDATES, partition, summand.offset()) + " is gone or has changed");
  }
}
