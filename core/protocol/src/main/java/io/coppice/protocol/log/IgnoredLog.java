package io.coppice.protocol.log;

import java.util.HashSet;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs ignored records: each one once, even if it is read again. After the first few, only a sample
 * is logged as a warning. Used by one thread.
 */
public final class IgnoredLog implements IgnoredRecord.Listener {

  private static final Logger LOG = LoggerFactory.getLogger(IgnoredLog.class);

  /** This many ignored records are logged as warnings before sampling starts. */
  private static final int ALL_OF_FIRST = 20;

  /** Sampling logs one warning per this many records. */
  private static final int ONE_OF = 1000;

  /**
   * The most positions that are kept to recognise repeats, so that invalid records cannot fill the
   * memory.
   */
  private static final int REMEMBERED = 10_000;

  private final IgnoredRecord.Listener next;
  private final Set<LogPosition> told = new HashSet<>();
  private long count;

  public IgnoredLog() {
    this(record -> {});
  }

  /**
   * @param next also gets every ignored record, once
   */
  public IgnoredLog(IgnoredRecord.Listener next) {
    this.next = next;
  }

  @Override
  public void ignored(IgnoredRecord record) {
    if (told.size() < REMEMBERED && !told.add(record.at())) {
      return;
    }
    count++;
    if (count <= ALL_OF_FIRST) {
      LOG.warn("{} is ignored: {}: {}", record.at(), record.reason(), record.detail());
    } else if (count % ONE_OF == 0) {
      LOG.warn(
          "{} is the {}th ignored record: {}: {}",
          record.at(),
          count,
          record.reason(),
          record.detail());
    } else {
      LOG.debug("{} is ignored: {}: {}", record.at(), record.reason(), record.detail());
    }
    next.ignored(record);
  }
}
