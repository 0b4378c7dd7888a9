package io.coppice.learning.motion;

import boofcv.alg.background.stationary.BackgroundStationaryGmm_MB;
import boofcv.alg.filter.binary.BinaryImageOps;
import boofcv.alg.filter.binary.Contour;
import boofcv.alg.misc.ImageMiscOps;
import boofcv.struct.ConnectRule;
import boofcv.struct.image.GrayU8;
import boofcv.struct.image.ImageType;
import boofcv.struct.image.InterleavedU8;
import georegression.struct.point.Point2D_I32;
import io.coppice.learning.data.image.Box;
import io.coppice.learning.data.image.Frame;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/** Finds the parts of a frame that differ from the background. Not thread-safe. */
/*
 * A frame is scaled down to cells. BoofCV keeps a Gaussian mixture for each cell (Zivkovic, 2004),
 * and outlines the connected cells that fit none of its usual colours. The mixture alone takes
 * every change for an object, so a Scene first undoes shaking and changes of light.
 */
public final class Motion {

  /** A frame has at most so many cells, whatever its size. */
  private static final double MAX_CELLS = 40_000;

  private static final int MIN_CELLS = 12;

  /** With the weight below, an object that stops becomes background after about 7 seconds. */
  private static final float MIXTURE_SECONDS = 30;

  private static final float BACKGROUND_WEIGHT = 0.2f;
  private static final float SCENE_SECONDS = 2;

  /**
   * Of 255. In a clean video, the mixture's variances shrink until compression looks like motion.
   */
  private static final int MIN_CHANGE = 20;

  /** Of 255. A covered lens shows nothing brighter. */
  private static final int BLACK = 32;

  /** So many boxes beyond twice the usual number are a fault of the picture. */
  private static final int FLOOD = 10;

  private final Box picture;

  /** Pixels on each side of a cell. */
  private final int step;

  /** A few rows of a large cell are enough. Reading all would take longer than all else. */
  private final int rowStep;

  private final int width;
  private final int height;
  private final BackgroundStationaryGmm_MB<InterleavedU8> mixture;
  private final InterleavedU8 cells;
  private final GrayU8 changed;
  private final Scene scene;
  private boolean hasScene;
  private double usualBoxes;

  /** Pixels by which the camera has shifted the newest frame. */
  private int across;

  private int down;

  /**
   * @param picture all of a frame
   */
  public Motion(Box picture) {
    this.picture = picture;
    step =
        Math.min(
            (int) Math.ceil(Math.sqrt(picture.area() / MAX_CELLS)),
            Math.min(picture.width(), picture.height()));
    rowStep = Math.ceilDiv(step, 3);
    width = picture.width() / step;
    height = picture.height() / step;
    cells = new InterleavedU8(width, height, 3);
    changed = new GrayU8(width, height);
    scene = new Scene(cells);
    mixture =
        new BackgroundStationaryGmm_MB<>(1000, 0.005f, 10, ImageType.il(3, InterleavedU8.class));
    mixture.setSignificantWeight(BACKGROUND_WEIGHT);
    mixture.setMaxDistance(3);
    mixture.setInitialVariance(50);
  }

  /**
   * The boxes of what moves in the next frame.
   *
   * @param seconds since the last frame; above 0 and at most 1
   * @return empty if the picture is black, or has changed nearly everywhere
   */
  public Optional<List<Box>> find(Frame frame, float seconds) {
    scaleDown(frame, 0, 0);
    if (IntStream.range(0, cells.data.length).allMatch(i -> (cells.data[i] & 0xff) < BLACK)) {
      hasScene = false;
      return Optional.empty();
    }
    if (!hasScene) {
      learnAgain(frame);
      return Optional.of(List.of());
    }
    long[] shift = Arrays.stream(scene.shift()).mapToLong(by -> Math.round(step * by)).toArray();
    if (shift[0] != 0 || shift[1] != 0) {
      scaleDown(frame, (int) shift[0], (int) shift[1]);
    }
    scene.expose(changed);
    mixture.setLearningPeriod(MIXTURE_SECONDS / seconds);
    mixture.updateBackground(cells, changed);
    if (2 * compareWithScene(seconds / SCENE_SECONDS) > width * height) {
      learnAgain(frame);
      return Optional.empty();
    }
    List<Box> boxes = boxes();
    usualBoxes += seconds / MIXTURE_SECONDS * (boxes.size() - usualBoxes);
    return boxes.size() > 2 * usualBoxes + FLOOD ? Optional.empty() : Optional.of(boxes);
  }

  /** Pixels on each side of a cell. No box is more exact. */
  public int step() {
    return step;
  }

  /** Fills the cells, beginning at this pixel. Beyond its edges, the frame is repeated. */
  private void scaleDown(Frame frame, int left, int top) {
    across = left;
    down = top;
    int[] columns = new int[3 * frame.width()];
    int[] sources =
        IntStream.range(0, width * step)
            .map(x -> 3 * Math.clamp(x + left, 0, frame.width() - 1))
            .toArray();
    for (int y = 0; y < height; y++) {
      Arrays.fill(columns, 0);
      for (int row = y * step + top; row < (y + 1) * step + top; row += rowStep) {
        add(frame.rgb(), Math.clamp(row, 0, frame.height() - 1) * columns.length, columns);
      }
      average(columns, sources, 3 * y * width);
    }
  }

  private static void add(byte[] rgb, int from, int[] sums) {
    for (int i = 0; i < sums.length; i++) {
      sums[i] += rgb[from + i] & 0xff;
    }
  }

  private void average(int[] columns, int[] sources, int to) {
    float share = 1f / (step * Math.ceilDiv(step, rowStep));
    for (int x = 0; x < width; x++) {
      int red = 0;
      int green = 0;
      int blue = 0;
      for (int i = x * step; i < (x + 1) * step; i++) {
        red += columns[sources[i]];
        green += columns[sources[i] + 1];
        blue += columns[sources[i] + 2];
      }
      cells.data[to + 3 * x] = (byte) (red * share + 0.5f);
      cells.data[to + 3 * x + 1] = (byte) (green * share + 0.5f);
      cells.data[to + 3 * x + 2] = (byte) (blue * share + 0.5f);
    }
  }

  private void learnAgain(Frame frame) {
    scaleDown(frame, 0, 0);
    mixture.reset();
    mixture.updateBackground(cells, changed);
    ImageMiscOps.fill(changed, 0);
    IntStream.range(0, width * height).forEach(cell -> scene.learn(cell, 1));
    hasScene = true;
  }

  /** Drops tiny changes, lets the scene learn the unchanged cells, and counts the others. */
  private int compareWithScene(float rate) {
    int count = 0;
    for (int y = 0; y < height; y++) {
      for (int x = 0, cell = y * width; x < width; x++, cell++) {
        if (!isShown(x * step + across, picture.width())
            || !isShown(y * step + down, picture.height())) {
          changed.data[cell] = 0;
        } else if (changed.data[cell] != 0 && scene.difference(cell) >= MIN_CHANGE) {
          count++;
        } else {
          changed.data[cell] = 0;
          scene.learn(cell, rate);
        }
      }
    }
    return count;
  }

  /** Whether most of a cell that begins at this pixel is inside the shifted frame. */
  private boolean isShown(int pixel, int length) {
    return pixel + step / 2 >= 0 && pixel + step / 2 < length;
  }

  private List<Box> boxes() {
    GrayU8 opened = BinaryImageOps.dilate4(BinaryImageOps.erode4(changed, 1, null), 1, null);
    GrayU8 closed = BinaryImageOps.erode8(BinaryImageOps.dilate8(opened, 1, null), 1, null);
    List<Box> boxes = new ArrayList<>();
    for (Contour contour : BinaryImageOps.contourExternal(closed, ConnectRule.EIGHT)) {
      Box box = around(contour.external);
      int[] own = cellsIn(box).filter(cell -> closed.data[cell] != 0).toArray();
      if (own.length < MIN_CELLS || scene.shows(own)) {
        continue;
      }
      if (scene.isVacated(contour.external)) {
        Arrays.stream(own).forEach(cell -> scene.learn(cell, 1));
      } else {
        boxes.add(inPixels(box));
      }
    }
    return boxes;
  }

  private static Box around(List<Point2D_I32> points) {
    var x = points.stream().mapToInt(point -> point.x).summaryStatistics();
    var y = points.stream().mapToInt(point -> point.y).summaryStatistics();
    return new Box(x.getMin(), y.getMin(), x.getMax() + 1, y.getMax() + 1);
  }

  private IntStream cellsIn(Box box) {
    return IntStream.range(0, box.width() * box.height())
        .map(i -> (box.top() + i / box.width()) * width + box.left() + i % box.width());
  }

  /** A box that reaches the edge of the cells reaches that of the frame. */
  private Box inPixels(Box box) {
    int left = box.left() == 0 ? 0 : Math.clamp(box.left() * step + across, 0, picture.right() - 1);
    int top = box.top() == 0 ? 0 : Math.clamp(box.top() * step + down, 0, picture.bottom() - 1);
    return new Box(
        left,
        top,
        box.right() == width
            ? picture.right()
            : Math.clamp(box.right() * step + across, left + 1, picture.right()),
        box.bottom() == height
            ? picture.bottom()
            : Math.clamp(box.bottom() * step + down, top + 1, picture.bottom()));
  }
}
