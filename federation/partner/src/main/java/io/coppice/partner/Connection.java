package io.coppice.partner;

import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.privacy.Voucher;
import java.util.function.Supplier;

/**
 * The services that are available once the relay has accepted the invitation.
 *
 * @param reconnect presents the invitation again. That renews the {@link Voucher}, the partner's
 *     signature on its agent's key
 */
record Connection(
    EventLog log,
    Supplier<EventLog> reconnect,
    NoiseTermsReporter terms,
    Questions questions,
    DataQuestions aboutData,
    PartnerListWatcher list) {}
