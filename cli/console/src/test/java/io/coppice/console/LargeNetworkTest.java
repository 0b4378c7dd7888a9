package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** What 'run start' says about an .npz network with a million weights. */
class LargeNetworkTest {

  private static String start(String options) {
    String command =
        "run start --dry-run --no-privacy --model src/test/resources/million-ones.npz ";
    return CommandRun.output((Object[]) (command + options).split(" "));
  }

  @Test
  void anUnprunedRunLearnsWhatADensityWouldSave() {
    assertThat(start("--rounds 30"))
        .containsPattern("--density 0.3, a partner would save about 5\\d %")
        .contains("transformers tolerate little", "own loop (train=) sets its own steps");
    assertThat(start("--rounds 5")).contains("--density 0.3 and 6 rounds");
    assertThat(start("--pruning none")).doesNotContain("--density");
  }

  @Test
  void aDensityIsAllThatItTakes() {
    assertThat(start("--rounds 6 --density 0.2"))
        .contains("down to density 0.2")
        .doesNotContain("would save", "Warning");
  }
}
