package io.coppice.data.image;

import static io.coppice.common.Preconditions.checkArgument;

import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * A rectangle in a picture, in pixels from the top left corner. The column {@code right} and the
 * row {@code bottom} are the first ones outside.
 */
public record Box(int left, int top, int right, int bottom) {

  /** The factor by which a crop exceeds its object's box, in case the box is imprecise. */
  private static final double MARGIN = 1.2;

  private static final int TRIES = 20;

  /**
   * Validates the components.
   *
   * @throws IllegalArgumentException if it has no area
   */
  public Box {
    checkArgument(
        left < right && top < bottom,
        "The box %d,%d,%d,%d is empty; left must be less than right, and top less than bottom.",
        left,
        top,
        right,
        bottom);
  }

  public int width() {
    return right - left;
  }

  public int height() {
    return bottom - top;
  }

  public int longerSide() {
    return Math.max(width(), height());
  }

  /** Returns the area in square pixels. */
  public double area() {
    return (double) width() * height();
  }

  /** Returns the area that both boxes cover, in square pixels; 0 if they do not intersect. */
  public double overlap(Box other) {
    double across = Math.min(right, other.right) - Math.max(left, other.left);
    double down = Math.min(bottom, other.bottom) - Math.max(top, other.top);
    return Math.max(0, across) * Math.max(0, down);
  }

  /** Whether all pixels of the other box are inside this one. A box contains itself. */
  public boolean contains(Box other) {
    return left <= other.left && top <= other.top && right >= other.right && bottom >= other.bottom;
  }

  /** Whether it reaches an edge of its picture, so that its object may be partly outside. */
  public boolean touches(Box picture) {
    return left <= picture.left
        || top <= picture.top
        || right >= picture.right
        || bottom >= picture.bottom;
  }

  /**
   * For Coppice's own commands: returns the region that a classifier sees of the object in this
   * box. It is a square with a margin around the box, limited to the picture.
   */
  public Box crop(Box picture) {
    return square((int) Math.round(MARGIN * longerSide()), picture);
  }

  /**
   * For Coppice's own commands: the square with the same centre, moved and cut to fit the picture.
   */
  public Box square(int side, Box picture) {
    int width = Math.min(side, picture.width());
    int height = Math.min(side, picture.height());
    int x = Math.clamp((left + right - width) / 2, 0, picture.width() - width);
    int y = Math.clamp((top + bottom - height) / 2, 0, picture.height() - height);
    return new Box(x, y, x + width, y + height);
  }

  /**
   * For Coppice's own commands: a random place in this picture whose crop shows no object.
   *
   * @param side the side length of the square to find, in pixels
   * @return empty if the objects leave too little room
   */
  public Optional<Box> background(int side, List<Box> objects, RandomGenerator random) {
    for (int i = 0; i < TRIES && side <= Math.min(width(), height()); i++) {
      int x = random.nextInt(width() - side + 1);
      int y = random.nextInt(height() - side + 1);
      Box place = new Box(x, y, x + side, y + side);
      if (objects.stream().allMatch(object -> place.crop(this).overlap(object) == 0)) {
        return Optional.of(place);
      }
    }
    return Optional.empty();
  }

  /** Returns {@code left,top,right,bottom}, such as {@code 0,40,200,240}. */
  @Override
  public String toString() {
    return left + "," + top + "," + right + "," + bottom;
  }
}
