package io.coppice.data.image;

import io.coppice.common.random.SplitMix64;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.ImageFit;
import io.coppice.data.image.ImageFile.Size;
import io.coppice.data.image.ImageFile.UnusableException;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ref.WeakReference;
import java.util.Arrays;
import java.util.Optional;

/** An image file from which several samples are cut. Thread-safe. */
public final class Photo {

  /**
   * A region of a photo that serves as one sample.
   *
   * @param isObject whether the box bounds an object, and is widened to a {@linkplain Box#crop
   *     square with a margin}
   * @param region the user's name for the box; empty for one from a label file
   */
  public record Part(Photo photo, Box box, boolean isObject, String region) {

    Size size() {
      return isObject
          ? new Size(Images.PHOTO_SIDE, Images.PHOTO_SIDE)
          : new Size(box.height(), box.width());
    }

    /** As {@link ImageFile#decode}. */
    Image decode(int side) throws UnusableException {
      if (!photo.box.contains(box)) {
        throw new UnusableException(
            photo.file,
            "has %d x %d pixels, so the region %s is not inside it"
                .formatted(photo.box.width(), photo.box.height(), region));
      }
      if (!isObject) {
        return photo.pixels().part(box);
      }
      int scaled = side > Images.DEFAULT_MAX_SIDE ? side : Images.PHOTO_SIDE;
      return photo.pixels().part(box.crop(photo.box)).fitted(ImageFit.STRETCH, scaled, scaled);
    }
  }

  private final ImageFile file;
  private final Box box;
  private final long hash;

  /**
   * Caches the pixels while the crops are read. It is weak, because all photos would not fit into
   * memory.
   */
  private WeakReference<Image> decoded = new WeakReference<>(null);

  /**
   * Opens a photo.
   *
   * @throws DataFormatException if the file is not an image
   */
  public Photo(ImageFile file) {
    this.file = file;
    try (InputStream in = file.open()) {
      Size size = file.size();
      box = new Box(0, 0, size.width(), size.height());
      byte[] bytes = in.readAllBytes();
      hash = SplitMix64.seed(bytes.length, Arrays.hashCode(bytes));
    } catch (UnusableException e) {
      throw new DataFormatException(e, "%s", e.getMessage());
    } catch (IOException e) {
      throw DataFormatException.unreadable(file.name(), e);
    }
  }

  /** The box of the whole photo, after its EXIF orientation is applied. */
  public Box box() {
    return box;
  }

  /**
   * Returns a hash of the file's content. Renaming the file or correcting its boxes does not change
   * it.
   */
  public long hash() {
    return hash;
  }

  /** A part of the photo as an image. The parameters are those of {@link Part}. */
  public ImageFile part(Box part, boolean isObject, String region) {
    return new ImageFile(
        file.name(), file.content(), Optional.of(new Part(this, part, isObject, region)));
  }

  private synchronized Image pixels() throws UnusableException {
    Image image = decoded.get();
    if (image == null) {
      image = file.decode(box.longerSide());
      decoded = new WeakReference<>(image);
    }
    return image;
  }
}
