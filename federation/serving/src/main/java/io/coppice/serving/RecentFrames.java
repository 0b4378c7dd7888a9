package io.coppice.serving;

import io.coppice.data.image.Frame;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.zip.CRC32C;

/**
 * Recognises repeated frames. After a reconnection, an HLS or DASH playlist starts again at
 * segments that were already seen.
 */
final class RecentFrames {

  /** Remembers several minutes of frames, which is longer than a live playlist. */
  private static final int MAX = 10_000;

  private final SequencedSet<Long> checksums = new LinkedHashSet<>();

  /** Remembers a frame, and returns whether it is new. */
  boolean add(Frame frame) {
    CRC32C checksum = new CRC32C();
    checksum.update(frame.rgb());
    boolean isNew = !checksums.contains(checksum.getValue());
    checksums.addLast(checksum.getValue());
    if (checksums.size() > MAX) {
      checksums.removeFirst();
    }
    return isNew;
  }
}
