package io.coppice.page.web;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.page.live.LiveLog;
import io.micronaut.context.annotation.Requires;
import io.micronaut.context.event.ShutdownEvent;
import io.micronaut.core.annotation.Nullable;
import io.micronaut.http.HttpResponse;
import io.micronaut.http.MediaType;
import io.micronaut.http.annotation.Controller;
import io.micronaut.http.annotation.Get;
import io.micronaut.http.annotation.QueryValue;
import io.micronaut.http.sse.Event;
import io.micronaut.runtime.event.annotation.EventListener;
import io.micronaut.scheduling.TaskExecutors;
import io.micronaut.scheduling.annotation.ExecuteOn;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;

/** Streams the live state of the log's runs as changes. */
@Controller("/api")
@Requires(beans = LiveLog.class)
class LiveController {

  private static final Duration INTERVAL = Duration.ofMillis(500);

  /** After this many intervals without news, a message shows that the server is alive. */
  private static final int MAX_SILENT_INTERVALS = 10;

  private final LiveLog log;
  private final AtomicInteger readers = new AtomicInteger();

  LiveController(LiveLog log) {
    this.log = log;
  }

  /**
   * Sends the changes since a version, and then every change, at most twice per second.
   *
   * @param run runs to describe in detail; none for the status of all runs
   * @param since the version that the browser has; none to get everything first
   */
  @Get(value = "/live", produces = MediaType.TEXT_EVENT_STREAM)
  Publisher<Event<String>> live(
      @QueryValue @Nullable List<String> run, @QueryValue(defaultValue = "") String since) {
    Set<String> wanted = run == null ? Set.of() : Set.copyOf(run);
    return Flux.defer(
        () -> {
          Reader reader = new Reader(wanted, since);
          readers.incrementAndGet();
          return Flux.interval(Duration.ZERO, INTERVAL)
              .onBackpressureDrop() // a slow browser gets fewer and larger differences
              .<Event<String>>handle((_, sink) -> reader.next().ifPresent(sink::next))
              .doFinally(_ -> readers.decrementAndGet());
        });
  }

  /** Sends the last news before the server stops. */
  @EventListener
  void lastNews(ShutdownEvent event) throws InterruptedException {
    if (readers.get() > 0) {
      Thread.sleep(INTERVAL.multipliedBy(2));
    }
  }

  /** One browser's place in the stream. */
  private final class Reader {
    private final Set<String> wanted;
    private String known;
    private int silent = MAX_SILENT_INTERVALS;

    Reader(Set<String> wanted, String known) {
      this.wanted = wanted;
      this.known = known;
    }

    Optional<Event<String>> next() {
      if (log.version().equals(known) && ++silent < MAX_SILENT_INTERVALS) {
        return Optional.empty();
      }
      ObjectNode changes = log.changes(wanted, known);
      known = changes.get("version").asText();
      silent = 0;
      return Optional.of(Event.of(changes.toString()));
    }
  }

  /** A mask: for each layer a length in four bytes, and then its encoded bitmap from the log. */
  @Get(value = "/runs/{run}/masks/{version}", produces = MediaType.APPLICATION_OCTET_STREAM)
  @ExecuteOn(TaskExecutors.BLOCKING)
  HttpResponse<byte[]> mask(String run, int version) {
    return log.mask(run, version)
        .map(bits -> HttpResponse.ok(bits).header("Cache-Control", "max-age=3600"))
        .orElseGet(HttpResponse::notFound);
  }
}
