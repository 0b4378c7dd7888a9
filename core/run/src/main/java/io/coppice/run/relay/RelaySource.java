package io.coppice.run.relay;

import io.coppice.run.log.Place;
import io.coppice.run.log.RecordSource;
import io.coppice.run.relay.RelayClient.Request;
import io.coppice.schemas.Topic;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import org.apache.kafka.common.errors.InterruptException;

/**
 * Reads through a relay by long polls. A poll outlasts its callers: agents ask five times a second,
 * but the relay sees a request every {@value Wire#LONGEST_WAIT_SECONDS} s, or one for each batch of
 * records.
 */
final class RelaySource implements RecordSource {

  /** Followers wait for a relay as long as it takes. */
  private static final Duration PATIENCE = Duration.ofDays(365);

  private final RelayTransport relay;

  /** What the open request asks for. */
  private Map<Place, Long> asked = Map.of();

  /** The open request; null if there is none. */
  private FutureTask<Fetched> open;

  private long lag;

  RelaySource(RelayTransport relay) {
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
    String at = places.stream().map(Place::toString).collect(Collectors.joining(","));
    return Wire.offsets(relay.text(Request.get("/v1/offsets?at=" + at + "&since=" + since)));
  }

  @Override
  public Fetched fetch(Map<Place, Long> from, Duration atMost) {
    if (open == null || !from.equals(asked)) {
      cancel();
      asked = from;
      open = new FutureTask<>(() -> poll(from));
      Thread.ofVirtual().name("relay-poll").start(open);
    }
    try {
      Fetched fetched = open.get(atMost.toMillis(), TimeUnit.MILLISECONDS);
      open = null;
      lag = fetched.lag();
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

  private Fetched poll(Map<Place, Long> from) {
    String path = "/v1/records?from=" + Wire.text(from) + "&wait=" + Wire.LONGEST_WAIT_SECONDS;
    Duration wait = Duration.ofSeconds(Wire.LONGEST_WAIT_SECONDS);
    return Wire.fetched(
        relay.client().ask(new Request("GET", path, new byte[0], wait, false), PATIENCE));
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
