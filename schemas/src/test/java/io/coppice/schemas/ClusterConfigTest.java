package io.coppice.schemas;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ClusterConfigTest {

  private static final String FETCH_WAIT = "fetch.max.wait.ms";

  private final ClusterConfig kafka = new ClusterConfig("broker:9092", "http://registry");

  @Test
  void followersWaitLongerUnlessTheUserHasChosen() {
    assertThat(kafka.reader()).containsEntry(FETCH_WAIT, 100);
    assertThat(kafka.forFollowing().reader()).containsEntry(FETCH_WAIT, "500");
    assertThat(kafka.withFetchWait(7).forFollowing().reader()).containsEntry(FETCH_WAIT, "7");
  }

  @Test
  void followersKeepTheLoginOfARelay() {
    ClusterConfig relayed = new ClusterConfig("https://relay:8443", "https://relay:8443");
    assertThat(relayed.forFollowing()).isEqualTo(relayed);
  }
}
