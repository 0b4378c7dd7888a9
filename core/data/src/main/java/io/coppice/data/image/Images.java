package io.coppice.data.image;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.Diagnostic;
import io.coppice.common.random.SplitMix64;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.WorkStep;
import io.coppice.data.DataFiles;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.ImageFit;
import io.coppice.data.Labels;
import io.coppice.data.Moments;
import io.coppice.data.Notes;
import io.coppice.data.PixelScaling;
import io.coppice.data.SampleGroups;
import io.coppice.data.Samples;
import io.coppice.data.image.ImageFile.Size;
import io.coppice.data.image.ImageFile.UnusableException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.IntToLongFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.CRC32;

/** Decoded images, all in one format. Keeps the files, because a run may want another format. */
public final class Images implements Samples {

  /** Larger images are scaled down unless a run wants more: training would take too long. */
  static final int DEFAULT_MAX_SIDE = 128;

  /**
   * The input size of the default network for photos. Large photos get it at once, so that they are
   * decoded only once.
   */
  public static final int PHOTO_SIDE = 96;

  /** The class of crops without an object. A model that has it was trained on crops. */
  public static final String BACKGROUND = "background";

  /** The folder for saved crops that have no class yet. */
  public static final String UNSORTED = "unsorted";

  /** The part of a file name that all saved crops of one tracked object share. */
  public static final Pattern TRACK = Pattern.compile("track-\\d+-\\p{XDigit}{8}");

  private static final int SCALING_SAMPLES = 1000;

  /**
   * A floor for the standard deviation. Otherwise a partner with other lighting would get huge
   * inputs.
   */
  private static final double MIN_DEVIATION = 0.1;

  /**
   * An image in a file.
   *
   * @param className the image's class; empty if it is unlabelled
   * @param place the sample's location, as a prefix for messages
   * @param row its index in the table of labels or identifiers
   */
  public record Sample(ImageFile file, String className, String place, int row) {

    public Sample inRow(int other) {
      return new Sample(file, className, place, other);
    }

    /** A hash of the photo or track that it was cut from; empty for other images. */
    OptionalLong origin() {
      if (file.part().isPresent()) {
        return OptionalLong.of(file.part().get().photo().hash());
      }
      Matcher track = TRACK.matcher(file.name());
      return track.find() ? OptionalLong.of(SplitMix64.seed(track.group())) : OptionalLong.empty();
    }
  }

  /**
   * The image format of a network's input.
   *
   * @param channels 1 for grey, 3 for red, green, blue
   */
  record Format(int channels, int height, int width, ImageFit fit) {

    int size() {
      return channels * height * width;
    }
  }

  /**
   * The outcome of decoding one file.
   *
   * @param image the decoded image; empty if decoding failed
   * @param problem why there is no image
   * @param hash a hash of the decoded image, which does not depend on other images
   */
  private record Result(Sample sample, Optional<Image> image, String problem, long hash) {

    static Result of(Sample sample, Size size, ImageFit fit) {
      try {
        Image image = sample.file.decode(Math.max(size.height(), size.width()));
        CRC32 sum = new CRC32();
        sum.update(image.pixels());
        long hash = SplitMix64.seed(sum.getValue(), Arrays.hashCode(image.pixels()));
        Image fitted = image.fitted(fit, size.height(), size.width());
        return new Result(sample, Optional.of(fitted), "", hash);
      } catch (UnusableException e) {
        return new Result(sample, Optional.empty(), e.getMessage(), 0);
      }
    }
  }

  /** The bytes of all images, as {@link Image#pixels} and {@link Image#lowBytes}. */
  @SuppressWarnings("ArrayRecordComponent") // equals and hashCode are never used
  private record Pixels(byte[] high, byte[] low) {}

  /** Where the images come from; empty for those of an array. */
  private final List<Sample> samples;

  private final Format format;
  private final Pixels pixels;

  private final Samples values;

  /** Tells the user how the images are resized by default; empty if they are not. */
  private final String advice;

  /** The images as first read, before any conversion to a run's format. */
  private final Images original;

  /** Caches the images in the format of the latest run, for all its agents in this process. */
  private Images latest = this;

  private Images(
      List<Sample> samples, Format format, Pixels pixels, String advice, Images original) {
    this.samples = samples;
    this.format = format;
    this.pixels = pixels;
    this.values = new Samples.OfBytes(pixels.high, format.size());
    this.advice = advice;
    this.original = original == null ? this : original;
  }

  /**
   * Images from an array, all of one size.
   *
   * @param shape the shape of one image, with 1 or 3 channels
   * @param bytes the values of all images, each in the order channel, row, column. The array is not
   *     copied
   */
  public static Dataset ofArray(Dataset.Shape shape, byte[] bytes, Labels labels) {
    Format format = new Format(shape.channels(), shape.height(), shape.width(), ImageFit.CROP);
    return new Dataset(
        shape, new Images(List.of(), format, new Pixels(bytes, new byte[0]), "", null), labels);
  }

  /**
   * Decodes images in parallel, and resizes them to one default size. Leaves out broken ones.
   *
   * @param grouping groups the images by person, given each image's table row and hash
   * @throws DataFormatException if none is left
   */
  public static Dataset read(
      List<Sample> samples, BiFunction<int[], IntToLongFunction, SampleGroups> grouping) {
    return read(samples, grouping, Optional.empty());
  }

  private static Dataset read(
      List<Sample> samples,
      BiFunction<int[], IntToLongFunction, SampleGroups> grouping,
      Optional<ImageInput> model) {
    List<Size> sizes = samples.parallelStream().flatMap(Images::size).toList();
    Size size =
        model
            .map(input -> new Size(input.shape().height(), input.shape().width()))
            .orElse(usual(sizes));
    ImageFit fit = model.map(ImageInput::fit).orElse(ImageFit.CROP);
    checkSize(samples.size(), 3 * size.height() * size.width());
    List<Result> results;
    try (WorkStep step = new WorkStep("reading images", samples.size())) {
      results =
          samples.parallelStream()
              .map(sample -> Result.of(sample, size, fit))
              .peek(_ -> step.advance())
              .toList();
    }
    List<Result> good = results.stream().filter(result -> result.image.isPresent()).toList();
    Notes notes = new Notes();
    if (good.size() < results.size()) {
      notes.add(leftOut(results, good));
    }
    Labels.Builder labels = new Labels.Builder();
    good.forEach(result -> labels.add(result.sample.className, () -> result.sample.place));
    int channels =
        good.stream().mapToInt(result -> result.image.get().channels()).max().orElseThrow();
    Format format = new Format(channels, size.height(), size.width(), fit);
    boolean isDeep = good.stream().anyMatch(result -> result.image.get().isDeep());
    Pixels pixels = pixels(good.size(), format, isDeep, i -> good.get(i).image.get());
    notes.warnIf(
        isDeep && usesOnly12Bits(pixels.high()),
        "low-bit-depth",
        "The images use only the lowest 12 of their 16 bits, so a pretrained network"
            + " sees them almost black. Multiply their values by 16.");
    String advice = sizes.stream().allMatch(size::equals) ? "" : resized(size);
    List<Sample> kept = good.stream().map(Result::sample).toList();
    long[] hashes = good.stream().mapToLong(Result::hash).toArray();
    int[] rows = kept.stream().mapToInt(Sample::row).toArray();
    SampleGroups people = grouping.apply(rows, i -> hashes[i]);
    people.keepTogether(new VideoFrames(kept, pixels.high()));
    people.countAsOne(kept.stream().map(Sample::origin).toList());
    Labels found = labels.build();
    Dataset.Shape shape = new Dataset.Shape(channels, size.height(), size.width(), found.outputs());
    return new Dataset(shape, new Images(kept, format, pixels, advice, null), found, people)
        .noting(notes.list());
  }

  /** Decodes images without identifiers of people. Leaves out broken ones. */
  public static Dataset read(List<Sample> samples) {
    return readFor(samples, Optional.empty());
  }

  /**
   * As {@link #read(List)}, but straight to the size of a model's input, so that none is decoded
   * twice.
   */
  public static Dataset readFor(List<Sample> samples, Optional<ImageInput> model) {
    return read(samples, (rows, content) -> new SampleGroups(rows.length, content), model);
  }

  /**
   * Cuts the same named regions out of each image, and returns each as a sample.
   *
   * @param data images as they were read
   * @param areObjects whether the regions are bounding boxes, which are first widened to a
   *     {@linkplain Box#crop square with a margin}
   * @throws DataFormatException if the data are not image files, or no region is inside any
   */
  public static Dataset regions(Dataset data, Map<String, Box> regions, boolean areObjects) {
    if (files(data).isEmpty() || part(data, 0).isPresent()) {
      throw new DataFormatException("Regions need image files without labelled boxes.");
    }
    List<Sample> parts = new ArrayList<>();
    for (Sample whole : files(data)) {
      Photo photo = new Photo(whole.file);
      regions.forEach(
          (name, box) ->
              parts.add(
                  new Sample(photo.part(box, areObjects, name), whole.className, whole.place, 0)));
    }
    return read(parts).noting(data.notes());
  }

  /** Where in its photo a sample is; empty if it is a whole image. */
  public static Optional<Photo.Part> part(Dataset data, int sample) {
    List<Sample> files = files(data);
    return files.isEmpty() ? Optional.empty() : files.get(data.position(sample)).file.part();
  }

  /** The files behind the samples; empty unless the data are images before preprocessing. */
  private static List<Sample> files(Dataset data) {
    return data.samples() instanceof Images images ? images.samples : List.of();
  }

  /** The width of each image file, divided by its height. */
  public static DoubleStream proportions(Dataset data) {
    return files(data).parallelStream()
        .flatMap(Images::size)
        .mapToDouble(size -> (double) size.width() / size.height());
  }

  /** Whether 16-bit images use only their lowest 12 bits, as those of many scanners do. */
  private static boolean usesOnly12Bits(byte[] high) {
    return IntStream.range(0, high.length).allMatch(i -> (high[i] & 0xff) < 16);
  }

  private static void checkSize(double images, int size) {
    DataFiles.checkSize("This data set of images", images * size);
  }

  private static Pixels pixels(
      int count, Format format, boolean isDeep, IntFunction<Image> images) {
    int size = format.size();
    checkSize(count, isDeep ? 2 * size : size);
    Pixels all = new Pixels(new byte[count * size], new byte[isDeep ? count * size : 0]);
    IntStream.range(0, count)
        .parallel()
        .forEach(
            i -> {
              Image image = images.apply(i).in(format.channels);
              System.arraycopy(image.pixels(), 0, all.high(), i * size, size);
              if (isDeep) { // repeating an 8-bit value gives the same brightness in 16 bits
                byte[] low = image.isDeep() ? image.lowBytes() : image.pixels();
                System.arraycopy(low, 0, all.low(), i * size, size);
              }
            });
    return all;
  }

  private static Stream<Size> size(Sample sample) {
    try {
      return Stream.of(sample.file.size());
    } catch (UnusableException e) {
      return Stream.empty(); // decoding it will give the reason
    }
  }

  /** The default size for these images: their median height and width, reduced if that is large. */
  private static Size usual(List<Size> sizes) {
    int height = median(sizes, Size::height);
    int width = median(sizes, Size::width);
    int longer = Math.max(height, width);
    if (longer > DEFAULT_MAX_SIDE && Math.min(height, width) >= Math.max(PHOTO_SIDE, longer / 2)) {
      return new Size(PHOTO_SIDE, PHOTO_SIDE);
    }
    double scale = Math.min(1, (double) DEFAULT_MAX_SIDE / longer);
    return new Size(
        Math.max(1, (int) Math.round(height * scale)),
        Math.max(1, (int) Math.round(width * scale)));
  }

  private static int median(List<Size> sizes, Function<Size, Integer> length) {
    return sizes.stream().map(length).sorted().skip(sizes.size() / 2).findFirst().orElse(1);
  }

  private static Diagnostic leftOut(List<Result> all, List<Result> good) {
    String first =
        all.stream().map(Result::problem).filter(text -> !text.isEmpty()).findFirst().orElseThrow();
    if (good.isEmpty()) {
      throw new DataFormatException("None of %,d images can be read. %s", all.size(), first);
    }
    Set<String> lost = new TreeSet<>(all.stream().map(r -> r.sample.className).toList());
    good.forEach(result -> lost.remove(result.sample.className));
    return Diagnostic.warning(
        "unreadable-images",
        "Skipped %,d of %,d images. %s%s",
        all.size() - good.size(),
        all.size(),
        first,
        lost.isEmpty() ? "" : " No image is left of " + String.join(", ", lost) + ".");
  }

  private static String resized(Size size) {
    return format(
        "The images are scaled and cropped to %d x %d. For another size, add --set"
            + " \"data.pictures.size=[HEIGHT, WIDTH]\".",
        size.width(), size.height());
  }

  @Override
  public boolean areImages() {
    return true;
  }

  /**
   * Standardises each channel. The statistics are published with the run, so they are rounded to
   * two decimals, which reveal little about any one image.
   */
  @Override
  public PixelScaling defaultScaling(Dataset data) {
    int step = 1 + data.size() / SCALING_SAMPLES;
    PixelScaling exact = Moments.of(data.where(i -> i % step == 0));
    return new PixelScaling(rounded(exact.means(), 0), rounded(exact.deviations(), MIN_DEVIATION));
  }

  private static List<Double> rounded(List<Double> values, double least) {
    return values.stream().map(value -> Math.max(least, Math.round(100 * value) / 100.0)).toList();
  }

  @Override
  public boolean areResizable() {
    return true;
  }

  @Override
  public DataSpec propose(Dataset data, List<String> classes, Notes notes) {
    notes.addIf(!advice.isEmpty(), advice);
    notes.warnIf(
        classes.size() == 1,
        "single-class",
        "All images are of one class, %s.",
        DataSpec.listed(classes));
    return Samples.super.propose(data, classes, notes);
  }

  /**
   * Decodes the images again if a run wants another format.
   *
   * @throws DataFormatException if a file has changed since it was first read
   */
  @Override
  public Optional<Samples> shaped(Dataset.Shape found, Dataset.Shape wanted, ImageFit fit) {
    boolean isImage = wanted.height() > 1 && (wanted.channels() == 1 || wanted.channels() == 3);
    return isImage
        ? Optional.of(
            original.in(new Format(wanted.channels(), wanted.height(), wanted.width(), fit)))
        : Optional.empty();
  }

  private synchronized Images in(Format wanted) {
    if (wanted.equals(format)) { // without the advice, because the run has chosen the size
      return new Images(samples, format, pixels, "", this);
    }
    if (!wanted.equals(latest.format)) {
      int count = pixels.high.length / format.size();
      try (WorkStep step = new WorkStep("resizing images", count)) {
        IntFunction<Image> images =
            i -> {
              step.advance();
              return decode(i, wanted).fitted(wanted.fit, wanted.height, wanted.width);
            };
        latest =
            new Images(
                samples, wanted, pixels(count, wanted, pixels.low.length > 0, images), "", this);
      }
    }
    return latest;
  }

  private Image stored(int sample) {
    int from = sample * format.size();
    int to = from + format.size();
    return new Image(
        format.channels,
        format.height,
        format.width,
        Arrays.copyOfRange(pixels.high, from, to),
        pixels.low.length == 0 ? pixels.low : Arrays.copyOfRange(pixels.low, from, to));
  }

  private Image decode(int sample, Format wanted) {
    boolean hasSize =
        wanted.equals(new Format(wanted.channels, format.height, format.width, format.fit));
    if (samples.isEmpty() || hasSize) {
      return stored(sample);
    }
    try {
      return samples.get(sample).file.decode(Math.max(wanted.height, wanted.width));
    } catch (UnusableException e) {
      throw new DataFormatException(e, "%s It was an image before.", e.getMessage());
    }
  }

  @Override
  public String name(int sample) {
    return samples.isEmpty() ? String.valueOf(sample) : samples.get(sample).file.name();
  }

  @Override
  public void copy(int sample, float[] target, int offset) {
    if (pixels.low.length == 0) {
      values.copy(sample, target, offset);
    } else {
      stored(sample).copy(target, offset);
    }
  }
}
