package io.coppice.run.model;

import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.IgnoredRecord;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunFollower.Listener;
import io.coppice.schemas.MaskPublished;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Follows a run together with other followers in the same process. One of them reads the log for
 * all, so each record is read, checked and applied only once. What was read stays in memory until
 * all have polled it. Each instance is used by one thread.
 */
public final class SharedFollower implements AutoCloseable {

  /** The followers of a process. */
  public static final class Group {

    /** The newest shared reading of each run, by run id. */
    private final Map<String, Reading> newest = new HashMap<>();

    /** Follows from {@link RunFollower.Start#ofParticipant}. */
    public synchronized SharedFollower follow(EventLog log, TrainingPlan run, Listener listener) {
      Reading reading = newest.get(run.id());
      News first = reading == null ? null : reading.first;
      if (first == null) {
        reading = new Reading(log, run);
        newest.put(run.id(), reading);
        first = reading.first;
      }
      reading.followers++;
      return new SharedFollower(this, reading, first, listener);
    }

    private synchronized void leave(Reading reading) {
      reading.followers--;
      if (reading.followers == 0) {
        newest.values().remove(reading);
        reading.follower.close();
      }
    }
  }

  /** The records of one poll, and the state after it. */
  private static final class News {
    private final List<Consumer<Listener>> events = new ArrayList<>();
    private Optional<RunModel> model = Optional.empty();
    private long bytesRead;
    private boolean caughtUp;
    private volatile News next;
  }

  private static final class Reading implements Listener {
    private final RunFollower follower;
    private final boolean isPrivate;
    private int followers;

    /**
     * The head of the list of news, at which a new follower starts. It becomes null when the first
     * round opens, so that old news can be freed. A later follower then reads the log itself.
     */
    private volatile News first = new News();

    private News last = first;

    /** Whether a follower is reading. */
    private boolean busy;

    /** The failure that ended reading; null if there is none. */
    private Throwable failure;

    /** The news that the current poll is collecting. */
    private News coming = new News();

    private volatile long lag;

    Reading(EventLog log, TrainingPlan run) {
      follower =
          new RunFollower(
              log, run, FoldDetail.MODEL, RunFollower.Start.ofParticipant(log, run), this);
      isPrivate = run.isPrivate();
    }

    /**
     * Waits while another follower is reading. Returns true if there is no news and nobody is
     * reading; the caller must then read the log.
     */
    synchronized boolean mustBeReadBy(SharedFollower caller, Duration atMost)
        throws InterruptedException {
      if (busy && caller.last.next == null) {
        wait(Math.max(1, atMost.toMillis()));
      }
      if (failure != null) {
        throw new IllegalStateException("The run can no longer be read: " + failure, failure);
      }
      if (busy || caller.last.next != null) {
        return false;
      }
      busy = true;
      return true;
    }

    void read(Duration atMost) {
      try {
        readOn(atMost);
        done(null);
      } catch (RuntimeException | Error e) {
        done(e);
        throw e;
      }
    }

    /**
     * Ends a read. After a failure, records may have been missed, so all followers have to start
     * over.
     */
    private synchronized void done(Throwable withFailure) {
      busy = false;
      failure = withFailure;
      if (failure != null) {
        first = null;
      }
      notifyAll();
    }

    private void readOn(Duration atMost) {
      follower.poll(atMost);
      lag = follower.lag();
      coming.bytesRead = follower.bytesRead();
      coming.caughtUp = follower.isCaughtUp();
      coming.model =
          follower.fold().hasModel() ? Optional.of(follower.fold().model()) : Optional.empty();
      News done = coming;
      coming = new News();
      last.next = done;
      last = done;
    }

    @Override
    public void ledger(LedgerEvent event) {
      if (event instanceof LedgerEvent.Opened) {
        first = null;
      }
      coming.events.add(listener -> listener.ledger(event));
    }

    @Override
    public void silent(List<String> agents) {
      coming.events.add(listener -> listener.silent(agents));
    }

    @Override
    public void started(int firstRound, ByteBuffer model) {
      coming.events.add(listener -> listener.started(firstRound, model));
    }

    @Override
    public void maskPublished(MaskPublished published) {
      coming.events.add(listener -> listener.maskPublished(published));
    }

    @Override
    public void folded(FoldedRound round) {
      // After an outage, one poll can fold more models than the heap holds. Only agents of open
      // runs need them, to evaluate.
      FoldedRound kept = isPrivate ? round.withoutVectors() : round;
      coming.events.add(listener -> listener.folded(kept));
    }

    @Override
    public void ignored(IgnoredRecord record) {
      coming.events.add(listener -> listener.ignored(record));
    }
  }

  private final Group group;
  private final Reading reading;
  private final Listener listener;
  private News last;

  private SharedFollower(Group group, Reading reading, News first, Listener listener) {
    this.group = group;
    this.reading = reading;
    this.listener = listener;
    this.last = first;
  }

  /** Passes new records to the listener. Waits if there are none. */
  public void poll(Duration atMost) throws InterruptedException {
    if (reading.mustBeReadBy(this, atMost)) {
      reading.read(atMost);
    }
    while (last.next != null) {
      last = last.next;
      last.events.forEach(event -> event.accept(listener));
    }
  }

  /** The model as of this follower's last poll; empty if the run has none yet. */
  public Optional<RunModel> model() {
    return last.model;
  }

  /**
   * Whether there is a model, and this follower has seen all records that the log held when reading
   * began.
   */
  public boolean isCaughtUp() {
    return last.caughtUp;
  }

  /** Like {@link RunFollower#bytesRead}, as of this follower's last poll. */
  public long bytesRead() {
    return last.bytesRead;
  }

  /** Records that are still to be read. */
  public long lag() {
    return reading.lag;
  }

  @Override
  public void close() {
    group.leave(reading);
  }
}
