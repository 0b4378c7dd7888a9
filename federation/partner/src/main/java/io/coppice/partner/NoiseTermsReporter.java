package io.coppice.partner;

import io.coppice.common.user.UserError;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.LocalDataSource;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PrivacyBudget;
import io.coppice.protocol.RefusedException;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.protocol.relay.RelayException;
import io.coppice.protocol.relay.RelayTransport;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Reports whether a partner requires differential privacy, and how much privacy budget it has.
 * These terms go to the operator's server (the relay), so that {@code run start} can choose an
 * epsilon that the partner accepts.
 */
final class NoiseTermsReporter {

  /**
   * The values that the terms depend on. While they are unchanged, the growing file that tracks the
   * privacy budget need not be read again.
   */
  private record Inputs(
      NoiseTerms.Need need,
      Optional<PrivacyBudget.Limit> limit,
      Set<String> openRuns,
      boolean isPerPerson,
      boolean runsKeeper,
      Set<NoiseTerms.Remark> remarks,
      long budgetModified) {}

  private record Report(Inputs inputs, NoiseTerms terms) {}

  private final PartnerHome home;
  private final ConsentPolicy consent;
  private final EventLog log;
  private final Optional<LocalDataSource> data;

  /** The last report; null if the terms must be sent again, because the relay may lack them. */
  private volatile @Nullable Report last;

  NoiseTermsReporter(
      PartnerHome home, ConsentPolicy consent, EventLog log, Optional<LocalDataSource> data) {
    this.home = home;
    this.consent = consent;
    this.log = log;
    this.data = data;
  }

  void reportIfChanged(Set<String> openRuns) {
    boolean isPerPerson = data.filter(LocalDataSource::hasIdentifier).isPresent();
    long budgetModified = home.file(PartnerFiles.BUDGET).toFile().lastModified();
    Inputs inputs =
        new Inputs(
            home.noise(),
            home.limit(),
            openRuns,
            isPerPerson,
            home.runsKeeper(),
            consent.remarks(),
            budgetModified);
    Report before = last;
    if (before != null && before.inputs.equals(inputs)) {
      return;
    }
    try {
      NoiseTerms terms = consent.noiseTerms(openRuns, isPerPerson);
      synchronized (this) {
        before = last; // another thread may have called reportAgain meanwhile
        last = new Report(inputs, terms);
      }
      if (before == null || !before.terms.equals(terms)) {
        RelayTransport.of(log.cluster()).tell(terms);
      }
    } catch (RelayException e) {
      reportAgain();
    } catch (RefusedException | UserError e) {
      // The privacy budget file is damaged or unreadable. That is reported when a run needs it.
    }
  }

  /** Makes the next {@link #reportIfChanged} send the terms, even if they are unchanged. */
  synchronized void reportAgain() {
    last = null;
  }
}
