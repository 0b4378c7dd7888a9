package io.coppice.inference;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.data.image.Box;
import io.coppice.data.image.Frame;
import io.coppice.inference.TrackedObject.State;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.DoubleConsumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Each object gives one pair of events. Places are in a picture of 160 x 90; times in seconds. */
@Tag("learning")
class StreetScenesTest {

  private static final int RED = 0xd02020;
  private static final int BLUE = 0x1020c0;

  /** A camera's pixels for each unit of place, and its frames per second. */
  enum Camera {
    SLOW(1, 4),
    FAST(1, 25),
    LARGE(3, 8);

    final int scale;
    final int rate;

    Camera(int scale, int rate) {
      this.scale = scale;
      this.rate = rate;
    }
  }

  private final ObjectTracker tracker = new ObjectTracker();
  private final Map<String, Double> events = new LinkedHashMap<>();
  private Frame frame;
  private double exposure = 1;

  private void draw(double left, double top, int width, int height, int colour) {
    int scale = frame.width() / 160;
    for (int y = (int) (top * scale); y < (top + height) * scale; y++) {
      for (int x = (int) Math.max(0, left * scale); x < Math.min(160, left + width) * scale; x++) {
        for (int c = 0; c < 3; c++) {
          frame.rgb()[3 * (y * frame.width() + x) + c] = (byte) (colour >> (16 - 8 * c));
        }
      }
    }
  }

  private void car(double left) {
    draw(left, 40, 36, 16, RED);
    draw(left + 20, 42, 8, 6, 0x202020);
  }

  /** Does not end the video, so each object must leave by itself. */
  private void play(Camera camera, int seconds, DoubleConsumer scene) {
    Random random = new Random(1);
    byte[] rgb = new byte[3 * 160 * 90 * camera.scale * camera.scale];
    frame = new Frame(160 * camera.scale, 90 * camera.scale, rgb);
    for (int tile = 0; tile < 16 * 9; tile++) {
      int row = tile / 16;
      draw(tile % 16 * 10, row * 10, 10, 10, 0x010101 * random.nextInt(90, 150));
    }
    byte[] street = rgb.clone();
    int[] noise = random.ints(rgb.length + 1000, 0, 8).toArray();
    for (int number = 0; number < seconds * camera.rate; number++) {
      double time = (double) number / camera.rate;
      System.arraycopy(street, 0, rgb, 0, rgb.length);
      scene.accept(time);
      int from = random.nextInt(1000);
      for (int i = 0; i < rgb.length; i++) {
        rgb[i] = (byte) Math.min(255, (int) ((rgb[i] & 0xff) * exposure) + noise[from + i]);
      }
      tracker.next(frame, Math.round(1000 * time)).stream()
          .filter(tracked -> tracked.state() != State.MOVES)
          .forEach(tracked -> events.put(tracked.track() + " " + tracked.state(), time));
    }
  }

  private void assertOneObjectLeavesAt(double seconds) {
    assertThat(events).containsOnlyKeys("1 APPEARS", "1 LEAVES");
    assertThat(events.get("1 LEAVES")).isBetween(seconds - 1, seconds + 1.5);
  }

  @ParameterizedTest
  @EnumSource
  void aCarStopsAndGoesWhileTheExposureChanges(Camera camera) {
    play(
        camera,
        21,
        t -> {
          exposure = t < 8 ? 1 - t / 20 : 1.2;
          car(-40 + 40 * (Math.min(t, 2) + Math.clamp(t - 12, 0, 1) + Math.max(0, t - 17)));
        });

    assertOneObjectLeavesAt(19);
  }

  @Test
  void aParkedCarLeavesAfterAMinuteAndIsNewWhenItDrivesOff() {
    play(Camera.SLOW, 76, t -> car(-40 + 40 * (Math.min(t, 2) + Math.max(0, t - 70))));

    assertThat(events.keySet()).containsExactly("1 APPEARS", "1 LEAVES", "2 APPEARS", "2 LEAVES");
    assertThat(events.get("1 LEAVES")).isBetween(60.0, 63.0);
    assertThat(events.get("2 APPEARS")).isGreaterThan(70);
  }

  @ParameterizedTest
  @CsvSource({"SLOW, 40", "FAST, 40", "LARGE, 40", "SLOW, 5", "FAST, 10", "LARGE, 10"})
  void aCarThatStoodThereFromTheStartLeavesNothingBehind(Camera camera, int speed) {
    play(camera, 4 + 100 / speed, t -> car(60 + speed * Math.max(0, t - 1)));

    assertOneObjectLeavesAt(1 + 100.0 / speed);
  }

  @ParameterizedTest
  @EnumSource
  void aCarPassesBehindAPole(Camera camera) {
    play(
        camera,
        9,
        t -> {
          car(-40 + 30 * t);
          draw(80, 0, 6, 90, 0x404040);
        });

    assertOneObjectLeavesAt(6.7);
  }

  @ParameterizedTest
  @EnumSource
  void somebodyWalksPastAWaitingCar(Camera camera) {
    play(
        camera,
        19,
        t -> {
          car(-40 + 40 * (Math.min(t, 2) + Math.max(0, t - 14)));
          draw(175 - 14 * t, 44, 8, 22, BLUE);
        });

    assertThat(events.keySet()).containsExactly("1 APPEARS", "2 APPEARS", "2 LEAVES", "1 LEAVES");
  }

  @ParameterizedTest
  @EnumSource
  void anExcludedAreaGivesNoEvents(Camera camera) {
    tracker.exclude(List.of(new Box(0, 0, 9999, 30 * camera.scale)));
    play(
        camera,
        7,
        t -> {
          car(-40 + 40 * t);
          draw(160 - 30 * t, 5, 8, 22, BLUE);
        });

    assertOneObjectLeavesAt(5);
  }
}
