package io.coppice.inference.motion;

import boofcv.struct.image.GrayU8;
import boofcv.struct.image.InterleavedU8;
import georegression.struct.point.Point2D_I32;
import io.coppice.common.random.SplitMix64;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The mean picture of a scene without its objects. It explains the changes that are no objects: a
 * shaken camera, other light, and the place that an object has left.
 */
final class Scene {

  /** Cells by which a shaken camera may shift the picture: about 3 % of its width. */
  private static final int SHAKE = 6;

  /** The number of cells that are sampled to see how the whole picture has changed. */
  private static final int PROBES = 2000;

  /** Light changes dark and bright cells differently, so each band of brightness has its offset. */
  private static final int BAND = 16;

  /** From this correlation on, two patches show the same thing. */
  private static final double SAME = 0.85;

  /** Fewer cells match some place by chance. */
  private static final int MIN_COMPARED = 48;

  /** A difference of brightness, from 0 to 255. Compression changes a cell by less. */
  private static final int MIN_CHANGE = 20;

  /** A contrast from 0 to 255. Noise and soft light add less to the mean along an outline. */
  private static final int MIN_CONTRAST = 3;

  /** The time constants of a cell's mean colour, and of its mean difference from that colour. */
  private static final float COLOUR_SECONDS = 2;

  private static final float NOISE_SECONDS = 20;

  /** A change that lasts this long without a track is background. */
  private static final float LASTING_SECONDS = 3;

  private final int width;
  private final int height;

  /** The newest frame, which its owner overwrites. */
  private final byte[] now;

  /** The newest frame before {@link #expose}, which leaves a trace of the scene on each object. */
  private final byte[] unexposed;

  /** Like these, in the order row, column, colour. */
  private final float[] usual;

  /** The mean difference of each cell. It is high for leaves, water and a noisy sensor. */
  private final float[] noise;

  /** For how many seconds each cell has differed. */
  private final float[] differedFor;

  /** Random cells, far enough from the edges for every shift. */
  private final int[] probes;

  Scene(InterleavedU8 cells) {
    width = cells.width;
    height = cells.height;
    now = cells.data;
    unexposed = new byte[now.length];
    usual = new float[now.length];
    noise = new float[width * height];
    differedFor = new float[width * height];
    int margin = SHAKE + 2;
    SplitMix64 random = new SplitMix64(0);
    probes =
        IntStream.range(0, Math.min(width, height) > 2 * margin ? PROBES : 0)
            .map(
                _ ->
                    (margin + random.nextInt(height - 2 * margin)) * width
                        + margin
                        + random.nextInt(width - 2 * margin))
            .toArray();
  }

  private int now(int index) {
    return now[index] & 0xff;
  }

  /** Moves a cell towards the newest frame; a rate of 1 copies it. */
  void learn(int cell, float rate) {
    for (int i = 3 * cell; i < 3 * cell + 3; i++) {
      usual[i] += rate * (now(i) - usual[i]);
    }
  }

  /**
   * Returns whether a cell differs in the newest frame, and learns from it unless it is tracked.
   */
  boolean update(int cell, float seconds, boolean isTracked) {
    float difference = difference(cell);
    float limit = MIN_CHANGE + 2 * noise[cell];
    boolean differs = difference >= limit;
    differedFor[cell] = differs && !isTracked ? differedFor[cell] + seconds : 0;
    if (!isTracked) {
      noise[cell] += seconds / NOISE_SECONDS * ((differs ? limit : difference) - noise[cell]);
      if (!differs || differedFor[cell] > LASTING_SECONDS) {
        learn(cell, differs ? 1 : seconds / COLOUR_SECONDS);
      }
    }
    return differs;
  }

  /** The largest difference of a colour, from 0 to 255. */
  private float difference(int cell) {
    int i = 3 * cell;
    return Math.max(
        Math.abs(now(i) - usual[i]),
        Math.max(Math.abs(now(i + 1) - usual[i + 1]), Math.abs(now(i + 2) - usual[i + 2])));
  }

  /** By how many cells the frame shows the scene further right, and further down. */
  double[] shift() {
    int bestX = 0;
    int bestY = 0;
    double least = 0.9 * mismatch(0); // a plain scene fits everywhere
    for (int y = -SHAKE; y <= SHAKE; y++) {
      for (int x = -SHAKE; x <= SHAKE; x++) {
        double found = mismatch(y * width + x, least);
        if (found < least) {
          least = found;
          bestX = x;
          bestY = y;
        }
      }
    }
    int best = bestY * width + bestX;
    return new double[] {bestX + fraction(best, 1), bestY + fraction(best, width)};
  }

  /** Where the lowest mismatch lies between two cells, if it rises linearly to both sides. */
  private double fraction(int best, int stride) {
    double before = mismatch(best - stride);
    double after = mismatch(best + stride);
    double rise = Math.max(before, after) - mismatch(best);
    return rise > 0.1 * before ? Math.clamp((before - after) / (2 * rise), -1, 1) : 0;
  }

  private double mismatch(int shift) {
    return mismatch(shift, Double.MAX_VALUE);
  }

  /**
   * Compares edges in green, because they stay in other light. The limit ignores objects.
   *
   * @param enough the sum from which its exact value does not matter
   */
  private double mismatch(int shift, double enough) {
    float sum = 0;
    int next = 3 * (width + 1);
    for (int p = 0; p < probes.length / 4 && sum < enough; p++) {
      int at = 3 * probes[p] + 1;
      int to = p % 2 == 0 ? next : next - 6;
      float error =
          Math.abs(now(at + 3 * shift) - now(at + 3 * shift + to) - usual[at] + usual[at + to]);
      sum += error < 40 ? error : 40;
    }
    return sum;
  }

  /**
   * Gives the newest frame the scene's light.
   *
   * @param moving the cells that objects have covered in the last frame
   */
  void expose(GrayU8 moving) {
    System.arraycopy(now, 0, unexposed, 0, now.length);
    for (int c = 0; c < 3; c++) {
      float[] offsets = offsets(c, moving);
      for (int i = c; i < now.length; i += 3) {
        float place = usual[i] / BAND;
        int band = (int) place;
        float offset = offsets[band] + (place - band) * (offsets[band + 1] - offsets[band]);
        now[i] = (byte) Math.clamp((int) (now(i) - offset + 0.5f), 0, 255);
      }
    }
  }

  /** The median change of a colour near each multiple of {@link #BAND}. */
  private float[] offsets(int colour, GrayU8 moving) {
    int bands = 256 / BAND + 1;
    int[][] changes = new int[bands][511];
    int[] counts = new int[bands];
    for (int cell : probes) {
      int i = 3 * cell + colour;
      if (moving.data[cell] == 0) {
        int band = Math.round(usual[i] / BAND);
        changes[band][255 + now(i) - Math.round(usual[i])]++;
        counts[band]++;
      }
    }
    int[] filled = IntStream.range(0, bands).filter(band -> counts[band] >= 10).toArray();
    float[] offsets = new float[bands];
    for (int band = 0; band < bands && filled.length > 0; band++) {
      int nearest = filled[0];
      for (int other : filled) {
        nearest = Math.abs(other - band) < Math.abs(nearest - band) ? other : nearest;
      }
      int median = 0;
      for (int below = changes[nearest][0];
          2 * below < counts[nearest];
          below += changes[nearest][median]) {
        median++;
      }
      offsets[band] = median - 255;
    }
    return offsets;
  }

  /**
   * Whether these cells show the scene, but in a lamp's light, in a shadow, or a little shifted.
   */
  boolean shows(int[] cells) {
    int[] some =
        IntStream.iterate(0, i -> i < cells.length, i -> i + 1 + cells.length / 200)
            .map(i -> cells[i])
            .toArray();
    return cells.length >= MIN_COMPARED
        && IntStream.range(0, 25)
            .anyMatch(i -> correlation(some, (i / 5 - 2) * width + i % 5 - 2) > SAME);
  }

  private double correlation(int[] cells, int shift) {
    double a = 0;
    double b = 0;
    double aa = 0;
    double bb = 0;
    double ab = 0;
    for (int cell : cells) {
      double found = unexposed[3 * cell + 1] & 0xff;
      double known = usual[3 * Math.clamp(cell + shift, 0, width * height - 1) + 1];
      a += found;
      b += known;
      aa += found * found;
      bb += known * known;
      ab += found * known;
    }
    int count = cells.length;
    return (count * ab - a * b) / Math.sqrt((count * aa - a * a + 1) * (count * bb - b * b + 1));
  }

  /** The mean contrast along an outline, from 0 to 255, in the newest frame and in the scene. */
  record Edges(double found, double known) {

    /** Whether an object has left this place. */
    boolean areGone() {
      return known > 2 * found;
    }

    /** Whether an object has come to this place. */
    boolean areNew() {
      return found > known + MIN_CONTRAST;
    }
  }

  Edges edges(List<Point2D_I32> outline) {
    double found = 0;
    double known = 0;
    int count = 1;
    for (Point2D_I32 point : outline) {
      if (point.x > 0 && point.y > 0 && point.x < width - 1 && point.y < height - 1) {
        int at = 3 * (point.y * width + point.x);
        for (int i = at; i < at + 3; i++) {
          for (int step : new int[] {3, 3 * width}) {
            found += Math.abs(now(i - step) - now(i + step));
            known += Math.abs(usual[i - step] - usual[i + step]);
            count++;
          }
        }
      }
    }
    return new Edges(found / count, known / count);
  }
}
