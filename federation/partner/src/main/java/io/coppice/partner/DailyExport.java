package io.coppice.partner;

import io.coppice.common.Diagnostic;
import io.coppice.consent.LocalDataSource;
import io.coppice.partner.Export.Erasure;
import io.coppice.partner.Export.Outcome;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.function.Consumer;

/**
 * Renews an export at the start and once a day. A run never triggers it, because the operator could
 * then load the partner's systems, and time them.
 */
final class DailyExport {

  private static final Duration MAX_AGE = Duration.ofDays(1);
  private static final Duration AFTER_FAILURE = Duration.ofHours(1);

  private final Export export;
  private final Consumer<Diagnostic> say;
  private Instant triedAt = Instant.now();
  private Erasure erasure = Erasure.NONE;
  private boolean hasFailed;

  /** Renews it now. A failure ends the start only if there is no previous file. */
  DailyExport(Export export, Consumer<Diagnostic> say) throws InterruptedException {
    this.export = export;
    this.say = say;
    Outcome first = export.renew(say);
    if (first.failure().isPresent() && Files.notExists(export.file())) {
      throw first.failure().get();
    }
    take(first);
  }

  /** Returns whether it was due. */
  boolean renewIfDue() throws InterruptedException {
    Instant due =
        hasFailed
            ? triedAt.plus(AFTER_FAILURE)
            : Instant.ofEpochMilli(export.file().toFile().lastModified()).plus(MAX_AGE);
    if (Instant.now().isBefore(due)) {
      return false;
    }
    triedAt = Instant.now();
    hasFailed = true; // also if it throws
    take(export.renew(say));
    return true;
  }

  private void take(Outcome outcome) {
    hasFailed = outcome.failure().isPresent();
    if (erasure != Erasure.STILL_IN_FILE || outcome.erasure() != Erasure.NONE) {
      erasure = outcome.erasure();
    } else if (!hasFailed) {
      erasure = Erasure.REMOVED;
    }
    outcome
        .failure()
        .map(
            why ->
                Diagnostic.warning(
                    "export-failed",
                    "%s %s next attempt is in an hour.",
                    why.getMessage(),
                    Files.exists(export.file()) ? "The previous snapshot stays; the" : "The"))
        .ifPresent(say);
  }

  /** Keeps erased rows from all runs. Returns whether the last renewal has found any. */
  boolean protect(LocalDataSource data) {
    if (erasure != Erasure.NONE) {
      data.onErasure(erasure == Erasure.REMOVED);
    }
    return erasure != Erasure.NONE;
  }
}
