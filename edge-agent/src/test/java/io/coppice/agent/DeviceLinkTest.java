package io.coppice.agent;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class DeviceLinkTest {

  @Test
  void limitedLinkTakesItsTime() {
    DeviceLink link = DeviceLink.limited("1.5mbit");
    assertThat(link.bytesPerSecond()).isEqualTo(187_500);
    assertThat(link.seconds(187_500)).isEqualTo(1);
    assertThat(DeviceLink.UNLIMITED.seconds(187_500)).isZero();
  }

  @Test
  @Timeout(60)
  void stoppedAgentDoesNotWaitForItsLink() throws InterruptedException {
    DeviceLink.limited("1kbit").carry(Long.MAX_VALUE, () -> true);
  }
}
