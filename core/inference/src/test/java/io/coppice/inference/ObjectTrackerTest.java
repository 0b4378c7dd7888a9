package io.coppice.inference;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.data.Dataset;
import io.coppice.data.image.Box;
import io.coppice.data.image.Frame;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.inference.TrackedObject.State;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Red boxes move over grey tiles, at 10 frames per second. */
@Tag("slow")
class ObjectTrackerTest {

  private static final int WIDTH = 160;
  private static final int HEIGHT = 96;
  private static final int[] TILES = new Random(1).ints(40 * 40, 60, 180).toArray();

  private final ObjectTracker tracker = new ObjectTracker();
  private final Random noise = new Random(2);

  private Frame frame(int shift, IntUnaryOperator light, Box... objects) {
    byte[] rgb = new byte[3 * WIDTH * HEIGHT];
    for (int i = 0; i < WIDTH * HEIGHT; i++) {
      int x = i % WIDTH + shift;
      int y = i / WIDTH - shift;
      boolean isObject =
          List.of(objects).stream().anyMatch(box -> box.contains(new Box(x, y, x + 1, y + 1)));
      for (int c = 0; c < 3; c++) {
        int value = isObject ? (c == 0 ? 230 : 10) : TILES[(y + 12) / 6 * 40 + (x + 12) / 6];
        rgb[3 * i + c] = (byte) Math.clamp(light.applyAsInt(value) + noise.nextInt(5), 0, 255);
      }
    }
    return new Frame(WIDTH, HEIGHT, rgb);
  }

  private Frame frame(Box... objects) {
    return frame(0, value -> value, objects);
  }

  private static Box square(int left, int top) {
    return new Box(left, top, left + 16, top + 16);
  }

  private List<TrackedObject> play(int frames, IntFunction<Frame> video) {
    List<TrackedObject> all = new ArrayList<>();
    IntStream.range(0, frames).forEach(i -> all.addAll(tracker.next(video.apply(i), 100L * i)));
    all.addAll(tracker.end());
    return all;
  }

  private static List<String> events(List<TrackedObject> all) {
    return all.stream()
        .filter(tracked -> tracked.state() != State.MOVES)
        .map(tracked -> tracked.track() + " " + tracked.state())
        .toList();
  }

  @Test
  void objectsKeepTheirTracksWhenTheyCross() {
    List<TrackedObject> all = play(40, i -> frame(square(4 * i - 20, 30), square(170 - 4 * i, 38)));

    assertThat(events(all))
        .containsExactlyInAnyOrder("1 APPEARS", "2 APPEARS", "1 LEAVES", "2 LEAVES");
    assertThat(all)
        .filteredOn(tracked -> tracked.box().height() == 16)
        .hasSizeGreaterThan(40)
        .allMatch(tracked -> tracked.box().top() == (tracked.track() == 1 ? 30 : 38));
    assertThat(all).extracting(TrackedObject::box).contains(square(40, 30), square(120, 30));
  }

  @Test
  void aShakenCameraFindsOnlyTheObject() {
    List<TrackedObject> all =
        play(40, i -> frame(i < 5 ? 0 : 7 * i % 9 - 4, value -> value, square(4 * i - 20, 30)));

    assertThat(events(all)).containsExactly("1 APPEARS", "1 LEAVES");
    assertThat(all).hasSizeGreaterThan(25).allMatch(tracked -> tracked.box().longerSide() <= 18);
  }

  @Test
  void changingLightFindsOnlyTheObject() {
    List<TrackedObject> all =
        play(
            40, i -> frame(0, value -> i < 20 ? value + 3 * i : value / 2, square(4 * i - 20, 30)));

    assertThat(events(all)).containsExactly("1 APPEARS", "1 LEAVES");
    assertThat(all).hasSizeGreaterThan(25).allMatch(tracked -> tracked.box().longerSide() <= 18);
  }

  @Test
  void aBlinkingLampAndTheFirstPlaceOfAnObjectAreNoObjects() {
    List<TrackedObject> all =
        play(
            30,
            i ->
                i % 10 < 5
                    ? frame(square(20 + 4 * i, 30))
                    : frame(square(20 + 4 * i, 30), square(60, 70)));

    assertThat(events(all)).containsExactly("1 APPEARS", "1 LEAVES");
    assertThat(all.getLast().box()).isEqualTo(square(136, 30));
    assertThat(all).allMatch(tracked -> tracked.box().width() <= 32);
  }

  @Test
  void anotherViewIsLearnedAgain() {
    tracker.next(frame(), 0);
    tracker.next(frame(0, value -> value % 2 * 200), 100);
    assertThat(tracker.isBlind()).isTrue();
    tracker.next(frame(0, value -> value % 2 * 200), 200);
    assertThat(tracker.isBlind()).isFalse();
    tracker.next(frame(0, _ -> 5), 300);
    assertThat(tracker.isBlind()).as("covered").isTrue();

    assertThat(events(play(20, i -> frame(square(4 * i - 20, 30)))))
        .containsExactly("1 APPEARS", "1 LEAVES");
    assertThat(events(play(20, i -> frame(3, value -> value, square(4 * i - 20, 30)))))
        .containsExactly("2 APPEARS", "2 LEAVES");
  }

  @Test
  void sortedCropsAreTrainingDataAndStaySorted(@TempDir Path folder) throws IOException {
    List<Frame> video =
        IntStream.range(0, 40)
            .mapToObj(i -> frame(square(4 * i - 20, 10), square(170 - 4 * i, 70)))
            .toList();
    assertThat(save(video, folder)).isEqualTo(2);
    assertThatThrownBy(() -> Datasets.open(folder, Split.TRAIN))
        .hasMessageContaining("have no class yet");

    Files.move(folder.resolve("unsorted"), folder.resolve("parcel"));

    assertThat(save(video, folder)).isZero();
    Dataset data = Datasets.open(folder, Split.TRAIN);
    assertThat(data.classNames()).containsOnly("parcel", "background");
    assertThat(data.size()).isBetween(8, 12);
    assertThat(List.of(data.people(), data.groups().length)).containsOnly(2);
  }

  private static long save(List<Frame> video, Path folder) throws IOException {
    ObjectTracker own = new ObjectTracker();
    TrackCrops crops = new TrackCrops(folder);
    try (crops) {
      for (int i = 0; i < video.size(); i++) {
        crops.add(video.get(i), 100L * i, own.next(video.get(i), 100L * i));
      }
    }
    return crops.saved();
  }
}
