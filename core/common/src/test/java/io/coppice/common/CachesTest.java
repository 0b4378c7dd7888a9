package io.coppice.common;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

class CachesTest {

  @Test
  void aFullCacheDropsTheLeastRecentlyUsedEntry() {
    Map<String, Integer> cache = Caches.lru(2);
    cache.put("read", 1);
    cache.put("unread", 2);
    assertThat(cache.get("read")).isEqualTo(1);

    cache.put("new", 3);

    assertThat(cache).containsOnlyKeys("read", "new");
  }
}
