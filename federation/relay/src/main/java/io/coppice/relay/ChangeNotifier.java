package io.coppice.relay;

import io.coppice.protocol.log.LogTail;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.relay.Wire;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Digests;
import java.time.Duration;
import java.util.Map;
import java.util.UUID;
import java.util.function.Supplier;

/**
 * Lets an idle partner wait with one long-polling request for any change: new records in the log, a
 * change in the list of partners, or a restart of the relay.
 */
final class ChangeNotifier {

  /** How often to read the partners' files again, because other processes change them. */
  private static final Duration LOOK = Duration.ofSeconds(1);

  private final String instance = UUID.randomUUID().toString();
  private final LogTail tail;
  private final Supplier<String> partners;
  private String partnersMark;
  private long looked = System.nanoTime() - LOOK.toNanos();

  ChangeNotifier(LogTail tail, Supplier<String> partners) {
    this.tail = tail;
    this.partners = partners;
  }

  /**
   * Returns an opaque tag for the current state, as soon as it differs from the tag that the client
   * has seen. After about {@link Wire#MAX_WAIT_SECONDS}, it returns the tag even if it is
   * unchanged.
   */
  String await(String seen) throws InterruptedException {
    for (int looks = 0; ; looks++) {
      Map<Place, Long> ends = tail.next();
      String now = partnersMark() + ends.values().stream().mapToLong(end -> end).sum();
      if (!now.equals(seen) || looks == Wire.MAX_WAIT_SECONDS) {
        return now;
      }
      var _ = tail.read(ends, LOOK);
    }
  }

  private synchronized String partnersMark() {
    if (System.nanoTime() - looked >= LOOK.toNanos()) {
      partnersMark = Digests.brief(ContentDigest.ofValues("RelayNews", instance, partners.get()));
      looked = System.nanoTime();
    }
    return partnersMark;
  }
}
