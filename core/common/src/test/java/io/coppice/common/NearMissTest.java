package io.coppice.common;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class NearMissTest {

  @Test
  void findsTheClosestWord() {
    assertThat(NearMiss.of("rouds", List.of("bounds", "rounds", "sounds"))).hasValue("rounds");
  }

  @Test
  void ignoresHyphensUnderscoresAndCase() {
    assertThat(NearMiss.of("SHARD_values", List.of("shard-values"))).hasValue("shard-values");
    assertThat(NearMiss.of("a_b", List.of("b", "-a-b-"))).hasValue("-a-b-");
  }

  @Test
  void findsNothingForDistantWords() {
    assertThat(NearMiss.of("quorum", List.of("seed", "deadline"))).isEmpty();
  }
}
