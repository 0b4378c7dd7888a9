package io.coppice.inference.motion;

import boofcv.alg.filter.binary.BinaryImageOps;
import boofcv.alg.filter.binary.Contour;
import boofcv.alg.misc.ImageMiscOps;
import boofcv.alg.misc.ImageStatistics;
import boofcv.struct.ConnectRule;
import boofcv.struct.image.GrayU8;
import boofcv.struct.image.InterleavedU8;
import georegression.struct.point.Point2D_I32;
import io.coppice.data.image.Box;
import io.coppice.data.image.Frame;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/** Finds the parts of a frame that differ from the background. Not thread-safe. */
/*
 * This is background subtraction with selective updates. A frame is scaled down to cells, and a
 * Scene undoes shaking and changes of light. BoofCV outlines the connected cells that still differ.
 * The scene learns nothing where an object is tracked, so that one that stops stays whole.
 */
public final class Motion {

  /** A frame has at most so many cells, whatever its size. */
  private static final double MAX_CELLS = 40_000;

  private static final int MIN_CELLS = 12;

  /** The usual number of boxes is a mean over this time. */
  private static final float USUAL_SECONDS = 30;

  /** A brightness from 0 to 255. A covered lens shows nothing brighter. */
  private static final int BLACK = 32;

  /** This many boxes beyond twice the usual number are a fault of the picture. */
  private static final int FLOOD = 10;

  private final Box picture;

  /** Pixels on each side of a cell. */
  private final int step;

  /** A few rows of a large cell are enough. Reading all would take longer than all else. */
  private final int rowStep;

  private final int width;
  private final int height;

  private final InterleavedU8 cells;
  private final GrayU8 changed;
  private final GrayU8 tracked;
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
    tracked = new GrayU8(width, height);
  }

  /**
   * The parts of the next frame that differ from the background.
   *
   * @param seconds since the last frame; above 0 and at most 1
   * @param objects where the background must not be learned
   * @param excluded where changes do not count
   * @return empty if the picture is black, or has changed nearly everywhere
   */
  public Optional<List<Blob>> find(
      Frame frame, float seconds, List<Box> objects, List<Box> excluded) {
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
    ImageMiscOps.fill(tracked, 0);
    objects.forEach(box -> fill(tracked, box, 1));
    compareWithScene(seconds);
    excluded.forEach(box -> fill(changed, box, 0));
    if (2 * ImageStatistics.sum(changed) > width * height) {
      learnAgain(frame);
      return Optional.empty();
    }
    List<Blob> blobs = blobs();
    usualBoxes += seconds / USUAL_SECONDS * (blobs.size() - usualBoxes);
    return blobs.size() > 2 * usualBoxes + FLOOD ? Optional.empty() : Optional.of(blobs);
  }

  /** Takes what the newest frame shows in a box for background. */
  public void absorb(Box box) {
    ImageMiscOps.fill(tracked, 0);
    fill(tracked, box, 1);
    IntStream.range(0, width * height)
        .filter(cell -> tracked.data[cell] != 0)
        .forEach(cell -> scene.learn(cell, 1));
  }

  /** Sets the cells that a box of pixels touches. */
  private void fill(GrayU8 mask, Box box, int value) {
    int left = Math.floorDiv(box.left() - across, step);
    int top = Math.floorDiv(box.top() - down, step);
    int right = Math.ceilDiv(box.right() - across, step);
    int bottom = Math.ceilDiv(box.bottom() - down, step);
    for (int y = Math.max(0, top); y < Math.min(bottom, height); y++) {
      Arrays.fill(
          mask.data,
          y * width + Math.clamp(left, 0, width),
          y * width + Math.clamp(right, 0, width),
          (byte) value);
    }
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

    ImageMiscOps.fill(changed, 0);
    IntStream.range(0, width * height).forEach(cell -> scene.learn(cell, 1));
    hasScene = true;
  }

  private void compareWithScene(float seconds) {
    for (int y = 0; y < height; y++) {
      for (int x = 0, cell = y * width; x < width; x++, cell++) {
        boolean differs =
            isShown(x * step + across, picture.width())
                && isShown(y * step + down, picture.height())
                && scene.update(cell, seconds, tracked.data[cell] != 0);
        changed.data[cell] = (byte) (differs ? 1 : 0);
      }
    }
  }

  /** Whether most of a cell that begins at this pixel is inside the shifted frame. */
  private boolean isShown(int pixel, int length) {
    return pixel + step / 2 >= 0 && pixel + step / 2 < length;
  }

  private List<Blob> blobs() {
    GrayU8 opened = BinaryImageOps.dilate4(BinaryImageOps.erode4(changed, 1, null), 1, null);
    GrayU8 closed = BinaryImageOps.erode8(BinaryImageOps.dilate8(opened, 1, null), 1, null);
    List<Blob> blobs = new ArrayList<>();
    for (Contour contour : BinaryImageOps.contourExternal(closed, ConnectRule.EIGHT)) {
      Box box = around(contour.external);
      int[] own = cellsIn(box).filter(cell -> closed.data[cell] != 0).toArray();
      if (own.length < MIN_CELLS || scene.shows(own)) {
        continue;
      }
      Scene.Edges edges = scene.edges(contour.external);
      if (edges.areGone()) {
        Arrays.stream(own).forEach(cell -> scene.learn(cell, 1));
      } else {
        blobs.add(new Blob(inPixels(box), edges.areNew()));
      }
    }
    return blobs;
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

  /** A box that ends within a cell of the border reaches it, also if the camera has shifted. */
  private Box inPixels(Box box) {
    int left = Math.min(inPixels(box.left(), across, picture.width()), picture.width() - 1);
    int top = Math.min(inPixels(box.top(), down, picture.height()), picture.height() - 1);
    return new Box(
        left,
        top,
        Math.max(left + 1, inPixels(box.right(), across, picture.width())),
        Math.max(top + 1, inPixels(box.bottom(), down, picture.height())));
  }

  private int inPixels(int cell, int shift, int length) {
    int pixel = cell * step + shift;
    if (cell == 0 || pixel < step) {
      return 0;
    }
    return cell == length / step || pixel > length - step ? length : pixel;
  }
}
