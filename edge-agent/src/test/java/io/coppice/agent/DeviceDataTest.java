package io.coppice.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.UserError;
import io.coppice.data.Dataset;
import io.coppice.run.AgentData;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

class DeviceDataTest {

  /** Part of the shipped digits. */
  private static AgentData read(int part, String... options) {
    List<String> arguments = new ArrayList<>(List.of(options));
    arguments.addAll(
        List.of("--data", Repository.file("data/mnist").toString(), "--partition", "iid"));
    if (!arguments.contains("--partition-count")) {
      arguments.addAll(List.of("--partition-count", "60"));
    }
    return CommandLine.populateCommand(new DeviceData(), arguments.toArray(String[]::new))
        .read(Optional.of(part));
  }

  @Test
  void noHoldOutByDefault() {
    AgentData data = read(3);
    assertThat(data.train().size()).isEqualTo(200);
    assertThat(data.holdOut()).isEmpty();
  }

  @Test
  void agentsDoNotTrainOnTheirHoldOut() {
    Set<String> all = images(read(3).train());
    AgentData data = read(3, "--hold-out", "0.2");
    Dataset aside = data.holdOut().orElseThrow();
    assertThat(data.train().size()).isEqualTo(160);
    assertThat(aside.size()).isEqualTo(40);
    assertThat(images(data.train())).doesNotContainAnyElementsOf(images(aside));
    assertThat(all).containsAll(images(data.train())).containsAll(images(aside));
    assertThat(images(read(3, "--hold-out", "0.2").holdOut().orElseThrow()))
        .as("after a restart")
        .isEqualTo(images(aside));
  }

  @Test
  void holdsOutWholePeople(@TempDir Path directory) throws IOException {
    Stream<String> rows = IntStream.range(0, 100).mapToObj(i -> i / 5 + "," + i + ".5," + i % 2);
    Files.write(
        directory.resolve("a.csv"), Stream.concat(Stream.of("patient,x,label"), rows).toList());
    AgentData data =
        CommandLine.populateCommand(new DeviceData(), "--data=" + directory, "--hold-out=0.2")
            .read(Optional.empty());
    assertThat(data.train().people()).isEqualTo(16);
    assertThat(data.holdOut().orElseThrow().people()).isEqualTo(4);
  }

  @Test
  void refusesImpossibleParts() {
    refuses(
        "--hold-out is 0.6, which leaves none of 1 samples to train on.",
        0,
        "--partition-count",
        "12000",
        "--hold-out",
        "0.6");
    refuses("--hold-out is 1.5; it must be at least 0 and below 1.", 0, "--hold-out", "1.5");
    refuses("--partition-index is 60; it must be 0 to 59 (--partition-count minus 1).", 60);
  }

  private static void refuses(String sentence, int part, String... options) {
    assertThatThrownBy(() -> read(part, options))
        .isInstanceOf(UserError.class)
        .hasMessage(sentence);
  }

  private static Set<String> images(Dataset data) {
    Set<String> images = new HashSet<>();
    float[] image = new float[data.sampleSize()];
    for (int i = 0; i < data.size(); i++) {
      data.copySample(i, image, 0);
      images.add(data.label(i) + Arrays.toString(image));
    }
    return images;
  }
}
