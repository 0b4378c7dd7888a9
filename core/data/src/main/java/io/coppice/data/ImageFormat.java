package io.coppice.data;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.List;

/**
 * The size and colour mode to which all agents convert their images.
 *
 * @param size height and width; empty if the network decides
 * @param colours the colour mode, which applies only together with {@code size}; null for RGB
 * @param fit what happens to images with another aspect ratio; null to crop
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record ImageFormat(List<Integer> size, Colours colours, ImageFit fit) {

  /** One channel, or red, green and blue. */
  public enum Colours {
    RGB,
    GREY
  }

  public static final ImageFormat DEFAULT = new ImageFormat(List.of(), null, null);

  /**
   * Validates the components.
   *
   * @throws IllegalArgumentException if the size is not two numbers above 0
   */
  public ImageFormat {
    size = size == null ? List.of() : List.copyOf(size);
    colours = colours == null ? Colours.RGB : colours;
    fit = fit == null ? ImageFit.CROP : fit;
    if (!size.isEmpty() && (size.size() != 2 || size.stream().anyMatch(length -> length < 1))) {
      throw new IllegalArgumentException(
          "The size of images is " + size + "; it must be height and width, such as [64, 64].");
    }
  }

  /** Channels of images in these colours. */
  public int channels() {
    return colours == Colours.GREY ? 1 : 3;
  }
}
