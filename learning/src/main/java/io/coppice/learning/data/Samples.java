package io.coppice.learning.data;

import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The values of a data set in memory. */
interface Samples {

  /** Writes an image's values to {@code target} from {@code offset} on. */
  void copy(int image, float[] target, int offset);

  /** What people call a sample: the file of a picture, else its position. */
  default String name(int image) {
    return String.valueOf(image);
  }

  /**
   * The same samples as a network takes them. Only the number of their classes is ignored.
   *
   * @return empty if that is not possible
   */
  default Optional<Samples> shaped(Dataset.Shape found, Dataset.Shape wanted, PictureFit fit) {
    return Optional.empty();
  }

  /** How a run should scale these values. Measurements get mean 0 and deviation 1. */
  default PixelScaling usualScaling(Dataset data) {
    return Moments.of(Anonymity.withoutWildValues(data, Bounds::widened));
  }

  /**
   * For each column of only 0 and 1, in the order of the owner's table: which of these samples have
   * a 1.
   */
  default List<BitSet> flags(int[] samples) {
    return List.of();
  }

  /** Whether the values come from bytes of brightness. */
  default boolean arePictures() {
    return false;
  }

  /**
   * The same values, but each word and number of a table belongs to at least five people, or to
   * nobody.
   *
   * @param samples those that count
   * @param persons of each of these samples
   */
  default Samples withoutRareValues(int[] samples, long[] persons, Notes notes) {
    return this;
  }

  /**
   * One byte per value, as in a file; 255 becomes 1.
   *
   * @param usual what runs on published data usually do; empty for other pictures
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record OfBytes(byte[] bytes, int imageSize, Optional<PixelScaling> usual) implements Samples {

    private static final float[] FRACTIONS = new float[256];

    static {
      for (int i = 0; i < FRACTIONS.length; i++) {
        FRACTIONS[i] = i / 255f;
      }
    }

    OfBytes(byte[] bytes, int imageSize) {
      this(bytes, imageSize, Optional.empty());
    }

    @Override
    public PixelScaling usualScaling(Dataset data) {
      return usual.orElse(PixelScaling.none(data.channels()));
    }

    @Override
    public boolean arePictures() {
      return true;
    }

    @Override
    public void copy(int image, float[] target, int offset) {
      int from = image * imageSize;
      for (int i = 0; i < imageSize; i++) {
        target[offset + i] = FRACTIONS[bytes[from + i] & 0xff];
      }
    }
  }

  /** Measurements, one array per sample. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record OfFloats(float[][] images) implements Samples {

    /** An array does not say which of its dimensions are channels. */
    @Override
    public Optional<Samples> shaped(Dataset.Shape found, Dataset.Shape wanted, PictureFit fit) {
      List<Integer> lengths = found.lengths();
      boolean isSameSize = found.imageSize() == wanted.imageSize();
      if (lengths.equals(wanted.lengths())
          || (lengths.size() == 1 && wanted.channels() == 1 && isSameSize)) {
        return Optional.of(this);
      }
      return lengths.size() == 2 && lengths.reversed().equals(wanted.lengths())
          ? Optional.of(new Transposed(this, lengths.getFirst(), lengths.getLast()))
          : Optional.empty();
    }

    @Override
    public void copy(int image, float[] target, int offset) {
      System.arraycopy(images[image], 0, target, offset, images[image].length);
    }
  }

  /** Samples whose rows become columns, such as signals that were stored step by step. */
  record Transposed(Samples pixels, int rows, int columns) implements Samples {

    @Override
    public void copy(int image, float[] target, int offset) {
      float[] values = new float[rows * columns];
      pixels.copy(image, values, 0);
      for (int i = 0; i < values.length; i++) {
        target[offset + i % columns * rows + i / columns] = values[i];
      }
    }
  }

  /** Values that are rounded at some positions in a sample. */
  record Rounded(Samples pixels, Map<Integer, Levels> levels) implements Samples {
    @Override
    public void copy(int image, float[] target, int offset) {
      pixels.copy(image, target, offset);
      levels.forEach((i, own) -> target[offset + i] = own.round(target[offset + i]));
    }
  }

  /** Values with limits for each position in a sample. */
  record Clamped(Samples pixels, List<Bounds> bounds) implements Samples {

    @Override
    public void copy(int image, float[] target, int offset) {
      pixels.copy(image, target, offset);
      for (int i = 0; i < bounds.size(); i++) {
        target[offset + i] = bounds.get(i).clamp(target[offset + i]);
      }
    }
  }

  /** Values with a scaling for each channel, which has {@code plane} values. */
  record Scaled(Samples pixels, PixelScaling scaling, int plane) implements Samples {

    @Override
    public String name(int image) {
      return pixels.name(image);
    }

    @Override
    public boolean arePictures() {
      return pixels.arePictures();
    }

    @Override
    public List<BitSet> flags(int[] samples) {
      return pixels.flags(samples);
    }

    @Override
    public Samples withoutRareValues(int[] samples, long[] persons, Notes notes) {
      return new Scaled(pixels.withoutRareValues(samples, persons, notes), scaling, plane);
    }

    @Override
    public void copy(int image, float[] target, int offset) {
      pixels.copy(image, target, offset);
      scaling.apply(target, offset, plane);
    }
  }
}
