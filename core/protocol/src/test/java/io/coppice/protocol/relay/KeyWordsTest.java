package io.coppice.protocol.relay;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class KeyWordsTest {

  /** Partners with different versions must see the same words. */
  @Test
  void wordsStayTheSame() {
    assertThat(KeyWords.of("clinic-a", ByteBuffer.allocate(44)))
        .isEqualTo("lawyer swallow palm billboard pickle");
  }
}
