package io.coppice.aggregator.shards;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.aggregator.state.Reference;
import io.coppice.schemas.TrustedRecords;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

class ReferenceStoreTest {

  /** Written by commit b26cec5a. */
  private static final String EARLIER =
      "c3013677c94766bc6cb502610000020200020000000000000000044000";

  @Test
  void roundStaysOpenDuringAnUpgrade() {
    TrustedRecords.register();
    Reference read =
        ReferenceStore.summand(
                "reference/run/00000001/0/00000000/0000000000000005",
                HexFormat.of().parseHex(EARLIER))
            .reference();
    assertThat(read.getAgentId()).isEqualTo("a");
    assertThat(read.getSquares()).isEqualTo(2.5);
    assertThat(read.getExact()).isFalse();
  }
}
