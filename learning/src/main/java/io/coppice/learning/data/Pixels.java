package io.coppice.learning.data;

import java.util.List;
import java.util.Optional;

/** The values of a data set in memory. */
interface Pixels {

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
  default Optional<Pixels> shaped(Dataset.Shape found, Dataset.Shape wanted, PictureFit fit) {
    return Optional.empty();
  }

  /** Whether these are measurements, each with its own scale. Pixels all have the same scale. */
  default boolean areMeasurements() {
    return false;
  }

  /** How runs on these data usually scale them; empty if that follows from the values. */
  default Optional<PixelScaling> usualScaling() {
    return Optional.empty();
  }

  /** The names of the channels; empty if they have none. */
  default List<String> features() {
    return List.of();
  }

  /**
   * The inputs of a network, prepared as a run says. Only columns of tables differ from the values.
   *
   * @throws DataFormatException if a column is missing
   */
  default Pixels prepare(DataSpec spec) {
    return this;
  }

  /** What looks wrong when these data meet a run, in sentences. */
  default List<String> doubts(DataSpec spec) {
    return List.of();
  }

  /** The same samples with the classes that a run means; empty if these are the right ones. */
  default Optional<Dataset> labelledAs(DataSpec spec) {
    return Optional.empty();
  }

  /** The same samples, but nobody learns from a column. */
  default Pixels without(String column) {
    return this;
  }

  /**
   * What a table suggests for a run; empty if this is none.
   *
   * @param samples that count for means and shares
   */
  default Optional<Proposal> propose(Labels labels, int[] samples) {
    return Optional.empty();
  }

  /**
   * One byte per value, as in a file; 255 becomes 1. An image takes {@code imageSize} bytes. The
   * first starts at {@code start}, the others {@code stride} bytes apart.
   *
   * @param usualScaling what runs on published data usually do; empty for other pictures
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record OfBytes(
      byte[] bytes, int start, int stride, int imageSize, Optional<PixelScaling> usualScaling)
      implements Pixels {

    private static final float[] FRACTIONS = new float[256];

    static {
      for (int i = 0; i < FRACTIONS.length; i++) {
        FRACTIONS[i] = i / 255f;
      }
    }

    /** Images without gaps between them. */
    OfBytes(byte[] bytes, int imageSize) {
      this(bytes, 0, imageSize, imageSize, Optional.empty());
    }

    @Override
    public void copy(int image, float[] target, int offset) {
      int from = start + image * stride;
      for (int i = 0; i < imageSize; i++) {
        target[offset + i] = FRACTIONS[bytes[from + i] & 0xff];
      }
    }
  }

  /**
   * One array per sample.
   *
   * @param areMeasurements false for fractions of white
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record OfFloats(float[][] images, boolean areMeasurements) implements Pixels {

    /** An array does not say which of its dimensions are channels. */
    @Override
    public Optional<Pixels> shaped(Dataset.Shape found, Dataset.Shape wanted, PictureFit fit) {
      List<Integer> lengths = found.lengths();
      if (lengths.equals(wanted.lengths())
          || (lengths.size() == 1 && wanted.channels() == 1 && isSameSize(found, wanted))) {
        return Optional.of(this);
      }
      return lengths.size() == 2 && lengths.reversed().equals(wanted.lengths())
          ? Optional.of(new Transposed(this, lengths.getFirst(), lengths.getLast()))
          : Optional.empty();
    }

    private static boolean isSameSize(Dataset.Shape found, Dataset.Shape wanted) {
      return found.imageSize() == wanted.imageSize();
    }

    @Override
    public void copy(int image, float[] target, int offset) {
      System.arraycopy(images[image], 0, target, offset, images[image].length);
    }
  }

  /** Samples whose rows become columns, such as signals that were stored step by step. */
  record Transposed(Pixels pixels, int rows, int columns) implements Pixels {

    @Override
    public void copy(int image, float[] target, int offset) {
      float[] values = new float[rows * columns];
      pixels.copy(image, values, 0);
      for (int i = 0; i < values.length; i++) {
        target[offset + i % columns * rows + i / columns] = values[i];
      }
    }

    @Override
    public boolean areMeasurements() {
      return pixels.areMeasurements();
    }
  }

  /** Values with a scaling for each channel, which has {@code plane} values. */
  record Scaled(Pixels pixels, PixelScaling scaling, int plane) implements Pixels {

    @Override
    public String name(int image) {
      return pixels.name(image);
    }

    @Override
    public void copy(int image, float[] target, int offset) {
      pixels.copy(image, target, offset);
      scaling.apply(target, offset, plane);
    }
  }
}
