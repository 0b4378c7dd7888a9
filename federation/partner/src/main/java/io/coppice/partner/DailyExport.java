package io.coppice.partner;

import io.coppice.common.Failures;
import io.coppice.common.WholeFile;
import io.coppice.consent.LocalDataSource;
import io.coppice.consent.Notifier;
import io.coppice.partner.Export.Outcome;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;

/**
 * Refreshes the partner's {@link Export} at start-up and once a day. A run never triggers it,
 * because the operator could then put load on the partner's systems, and measure their response
 * time.
 */
final class DailyExport {

  private static final Duration MAX_AGE = Duration.ofDays(1);
  private static final Duration AFTER_FAILURE = Duration.ofHours(1);

  private final Export export;
  private final Notifier say;
  private Instant due = Instant.MIN;

  /**
   * The export file's modification time after the last attempt. If the time changes, somebody has
   * deleted or replaced the file, so it is exported again.
   */
  private long modified;

  DailyExport(Export export, Notifier say) {
    this.export = export;
    this.say = say;
  }

  /** Renews the export if that is due, and reloads the data. Returns whether they changed. */
  boolean renewIfDue(LocalDataSource data) throws InterruptedException {
    if (Instant.now().isBefore(due) && modified == export.file().toFile().lastModified()) {
      return false;
    }
    Outcome outcome = renew();
    if (outcome.failure().isPresent()) {
      String why = outcome.failure().get().getMessage();
      if (outcome.isOutdated() || Files.notExists(export.file())) {
        return data.discard(why + " The next attempt is in an hour.");
      }
      say.warning(
          "export-failed", "%s The previous snapshot stays; the next attempt is in an hour.", why);
    }
    return data.readNow();
  }

  Outcome renew() throws InterruptedException {
    // Set first, so that an exception also delays the retry.
    due = Instant.now().plus(AFTER_FAILURE);
    try {
      Outcome outcome = export.renew(say);
      if (outcome.failure().isEmpty()) {
        due = Instant.now().plus(MAX_AGE);
      } else if (outcome.isOutdated()) {
        Failures.closeQuietly(() -> WholeFile.delete(export.file()), "the outdated export");
      }
      return outcome;
    } finally {
      modified = export.file().toFile().lastModified();
    }
  }
}
