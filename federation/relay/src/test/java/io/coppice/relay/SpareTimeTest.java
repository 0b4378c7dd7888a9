package io.coppice.relay;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SpareTimeTest {

  private static final long SECOND = 1_000_000_000;
  private static final long PRICE = SECOND / 100;
  private static final long CHEAP = PRICE / SpareTime.DISCOUNT;

  private long now = -5 * SECOND; // nanoTime has no fixed origin
  private final SpareTime relay = new SpareTime(3 * SECOND, now);
  private final SpareTime.Account heavy = relay.new Account();
  private final SpareTime.Account other = relay.new Account();

  /** Uses ten times its share for a second. Returns the last price. */
  private long flood(SpareTime.Account... accounts) {
    long price = 0;
    for (int request = 0; request < 1000; request++, now += SECOND / 1000) {
      for (SpareTime.Account account : accounts) {
        price = account.charge(PRICE, now);
      }
    }
    return price;
  }

  @Test
  void partnersBeyondTheirShareGetTheSpareTimeTogether() {
    assertThat(flood(heavy, other)).isEqualTo(CHEAP);
    assertThat(heavy.charge(PRICE, now)).isEqualTo(CHEAP);
  }

  @Test
  void oneRequestWithinItsShareRestoresTheFullPriceAtOnce() {
    flood(heavy);
    other.charge(PRICE, now);

    assertThat(heavy.charge(PRICE, now)).isEqualTo(PRICE);
    assertThat(heavy.charge(PRICE, now + SpareTime.ACTIVE - 1)).isEqualTo(PRICE);
    assertThat(heavy.charge(PRICE, now + SpareTime.ACTIVE)).isEqualTo(CHEAP);
  }

  @Test
  void aPartnerIsProtectedAgainSoonAfterALongTransfer() {
    for (int second = 0; second < 60; second++) {
      flood(heavy, other);
    }
    for (int second = 0; second < 4; second++) {
      flood(heavy);
    }
    other.charge(PRICE, now);

    assertThat(heavy.charge(PRICE, now)).isEqualTo(PRICE);
  }
}
