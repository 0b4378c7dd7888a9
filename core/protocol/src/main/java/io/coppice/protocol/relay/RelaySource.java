package io.coppice.protocol.relay;

import io.coppice.protocol.log.Arrivals;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.log.RecordSource;
import io.coppice.protocol.relay.RelayClient.Request;
import io.coppice.schemas.Topic;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import org.apache.kafka.common.errors.InterruptException;

/**
 * Reads through a relay by long polls. A poll stays open across calls of {@link #fetch}, which
 * agents make five times per second. The relay sees only a request every {@value
 * Wire#MAX_WAIT_SECONDS} s, or one for each batch of records.
 */
final class RelaySource implements RecordSource {

  /** Sorts the keys of one run's checkpoints by the number at their end. */
  private static final Comparator<String> BY_SHARD =
      Comparator.comparingInt(String::length).thenComparing(Comparator.naturalOrder());

  /**
   * The longest time that an idle reader pauses its polls while {@link RelayTransport#awaitNews}
   * waits on its behalf.
   */
  private static final int MAX_CALM_MINUTES = 60;

  private final RelayTransport relay;
  private final Optional<String> runId;

  private volatile boolean isReceiving;

  /** The offsets from which the open request reads. */
  private Map<Place, Long> asked = Map.of();

  /** The open request; null if there is none. */
  private FutureTask<Fetched> open;

  private long lag;

  RelaySource(RelayTransport relay, Optional<String> runId) {
    this.runId = runId;
    this.relay = relay;
  }

  @Override
  public int partitions(Topic topic) {
    return relay.partitions(topic);
  }

  @Override
  public Map<Place, Long> offsets(Collection<Place> places, long since) {
    if (places.isEmpty()) {
      return Map.of();
    }
    cancel(); // the open poll would not report offsets that only other runs have advanced
    String at = places.stream().map(Place::toString).collect(Collectors.joining(","));
    return Wire.offsets(relay.text(Request.get("/v1/offsets?at=" + at + "&since=" + since)));
  }

  @Override
  public Map<Place, Long> newest(Collection<Place> places, long since) {
    Map<Place, Long> starts = offsets(places, since);
    Map<Place, Long> ends = offsets(places, END);
    // A checkpoint starts with its lowest shard. The oldest key would be no good start, because the
    // high shards of a larger checkpoint are never replaced.
    Map<Place, Map<String, Long>> byKey = new HashMap<>();
    Map<Place, Long> next = new HashMap<>(starts);
    while (places.stream().anyMatch(place -> next.get(place) < ends.get(place))) {
      Fetched index = index(next, 1, "").fetched();
      for (LogReader.Entry entry : index.entries()) {
        if (entry.key() != null && entry.offset() < ends.get(Place.of(entry))) {
          byKey
              .computeIfAbsent(Place.of(entry), _ -> new HashMap<>())
              .put(entry.key(), entry.offset());
        }
      }
      next.putAll(index.next());
    }
    byKey.forEach(
        (place, offsets) ->
            ends.put(place, offsets.get(Collections.min(offsets.keySet(), BY_SHARD))));
    return ends;
  }

  @Override
  public boolean isReceiving() {
    return isReceiving && relay.client().hearsRelay();
  }

  @Override
  public Fetched fetch(Map<Place, Long> from, Duration atMost) {
    return await(from, () -> poll(from), atMost);
  }

  /** Waits for the whole download, however long it takes. */
  @Override
  public Fetched fetchOnly(Place place, List<Long> offsets, Duration atMost) {
    Map<Place, Long> from = Map.of(place, offsets.getFirst());
    List<Long> some = offsets.subList(0, Math.min(offsets.size(), Wire.MAX_VALUES));
    String only = some.stream().map(String::valueOf).collect(Collectors.joining(",", "&only=", ""));
    cancel();
    try {
      Fetched found =
          await(
              from, () -> complete(index(from, 1, only), from), Duration.ofMillis(Long.MAX_VALUE));
      long next = Math.min(found.next().getOrDefault(place, 0L), some.getLast() + 1);
      return new Fetched(found.entries(), Map.of(place, next), found.lag());
    } finally {
      isReceiving = false;
    }
  }

  private Fetched await(Map<Place, Long> from, Callable<Fetched> request, Duration atMost) {
    if (open == null || !from.equals(asked)) {
      cancel();
      asked = from;
      FutureTask<Fetched> poll = new FutureTask<>(request);
      open = poll;
      Thread.ofVirtual()
          .name("relay-poll")
          .start(
              () -> {
                poll.run();
                relay.arrivals().ifPresent(Arrivals::signal);
              });
    }
    try {
      Fetched fetched = open.get(atMost.toMillis(), TimeUnit.MILLISECONDS);
      open = null;
      lag = fetched.lag();
      if (fetched.next().equals(from)) {
        relay.arrivals().ifPresent(Arrivals::signal); // so that the reader polls again at once
      }
      return fetched;
    } catch (TimeoutException e) {
      return new Fetched(List.of(), from, lag);
    } catch (ExecutionException e) {
      open = null;
      throw e.getCause() instanceof RuntimeException failure
          ? failure
          : new IllegalStateException(e.getCause());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptException(e);
    }
  }

  private Fetched poll(Map<Place, Long> from) throws InterruptedException {
    int wait = Wire.MAX_WAIT_SECONDS;
    long start = System.nanoTime();
    CountDownLatch calm = relay.calm();
    try {
      Wire.Index index = index(from, wait, "");
      isReceiving = !index.named().isEmpty();
      boolean isIdle = index.fetched().lag() == 0 && index.fetched().next().equals(from);
      // Between runs, only the topics runs and rounds are read. Their readers stop polling until
      // the transport's single request for news returns.
      if (isIdle
          && from.keySet().stream()
              .allMatch(at -> at.topic() == Topic.RUNS || at.topic() == Topic.ROUNDS)
          && System.nanoTime() - start > TimeUnit.SECONDS.toNanos(wait - 1)) {
        var _ = calm.await(MAX_CALM_MINUTES, TimeUnit.MINUTES);
      }
      return complete(index, from);
    } finally {
      isReceiving = false;
    }
  }

  private Fetched complete(Wire.Index index, Map<Place, Long> from) throws InterruptedException {
    return relay.downloads().complete(index).orElse(new Fetched(List.of(), from, 1));
  }

  private Wire.Index index(Map<Place, Long> from, int wait, String filter) {
    String run = runId.map(id -> "&run=" + id).orElse("");
    Request request =
        Request.get("/v1/index?from=" + Wire.text(from) + "&wait=" + wait + run + filter);
    var answer =
        relay.client().download(request.waiting(Duration.ofSeconds(wait)), _ -> isReceiving = true);
    return Wire.index(answer.body(), answer.isWhole(), from);
  }

  private void cancel() {
    if (open != null) {
      open.cancel(true);
      open = null;
    }
  }

  @Override
  public void close() {
    cancel();
  }
}
