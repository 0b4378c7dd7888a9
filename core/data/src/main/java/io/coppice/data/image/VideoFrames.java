package io.coppice.data.image;

import io.coppice.common.random.SplitMix64;
import io.coppice.data.SampleGroups;
import java.util.List;
import java.util.function.IntToLongFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * Finds images that come from one video, so that near-duplicate frames do not leak into the test
 * data.
 *
 * @param pixels the pixels of all images, concatenated
 */
@SuppressWarnings("ArrayRecordComponent") // equals and hashCode are never used
record VideoFrames(List<Images.Sample> samples, byte[] pixels) implements SampleGroups.Clips {

  /**
   * File names of video frames, whose first capturing group identifies the clip: {@code
   * yard_frame7.png}, {@code yard/frame7.png}, {@code clip3/7.png}. Each starts only at the start
   * of a name, so that a search takes linear time.
   */
  private static final List<Pattern> NAMES =
      List.of(
          Pattern.compile(
              "(?i)(?<![^/])([^/]+?)[-_ ./]{0,255}+(?:frame|frm)[-_ ]?\\d[^/]{0,255}+$"),
          Pattern.compile(
              "(?i)(?<![^/])([^/]*(?<![a-z])(?:clip|video|vid|seq|sequence|scene)[-_ ]?\\d+)[-_ /]"),
          Pattern.compile("(?i)(?<![^/])([^/]+)[._](?:mp4|avi|mov|mkv)[-_ /]"));

  /**
   * Two images are frames of one video if their pixel distance is below this share of the mean
   * distance within their class.
   */
  private static final double NEAR = 0.2;

  @Override
  public long name(int sample) {
    String path = samples.get(sample).file().name().replace('\\', '/');
    return SplitMix64.seed(
        NAMES.stream()
            .map(form -> form.matcher(path))
            .filter(Matcher::find)
            .map(found -> found.group(1))
            .findFirst()
            .orElse(path));
  }

  /** Compares each image with the one before it. All pairs would take too long. */
  @Override
  public IntToLongFunction scenes() {
    long[] first = LongStream.range(0, samples.size()).toArray();
    for (List<Integer> own :
        IntStream.range(0, first.length)
            .boxed()
            .collect(Collectors.groupingBy(i -> samples.get(i).className()))
            .values()) {
      int half = own.size() / 2;
      double usual =
          IntStream.range(0, half)
              .mapToLong(i -> distance(own.get(i), own.get(i + half)))
              .average()
              .orElse(0);
      for (int i = 1; i < own.size(); i++) {
        if (distance(own.get(i - 1), own.get(i)) < NEAR * usual) {
          first[own.get(i)] = first[own.get(i - 1)];
        }
      }
    }
    return sample -> first[sample];
  }

  private long distance(int one, int other) {
    int size = pixels.length / samples.size();
    long sum = 0;
    for (int i = 0; i < size; i++) {
      sum += Math.abs((pixels[one * size + i] & 0xff) - (pixels[other * size + i] & 0xff));
    }
    return sum;
  }
}
