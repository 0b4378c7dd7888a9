package io.coppice.common;

import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;

/** Maps of bounded size, for keys that strangers can choose. */
public final class Caches {

  private Caches() {}

  /** Returns a thread-safe map that drops its least recently used entry when it is too large. */
  public static <K, V> Map<K, V> lru(int maxEntries) {
    return Collections.synchronizedMap(
        new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true) {
          @Override
          protected boolean removeEldestEntry(Map.Entry<K, V> eldest) {
            return size() > maxEntries;
          }
        });
  }
}
