package io.coppice.data.source;

import io.coppice.common.Diagnostic;
import io.coppice.common.random.SplitMix64;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.Notation;
import io.coppice.data.image.Box;
import io.coppice.data.image.ImageFile;
import io.coppice.data.image.Images;
import io.coppice.data.image.Photo;
import io.coppice.data.source.BoxFormats.Mark;
import io.coppice.data.source.BoxFormats.Sheet;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Turns photos with bounding boxes into classification samples: a crop for each usable box, and
 * some crops of background.
 */
final class BoxCrops {

  /** The minimum for a box's longer side, in pixels. Smaller boxes show nothing recognisable. */
  private static final int MIN_SIDE = 6;

  /** Matches class names such as {@code DontCare}, which mark regions that annotators skipped. */
  private static final String SKIPPED = "(?i)don'?t.?care|ignored?(.?regions?)?";

  /**
   * One in this many photos with objects also gives a background crop. More would bias the model
   * towards background, although most things that move in a video are objects.
   */
  private static final int BACKGROUND_EVERY = 3;

  /** Reserve background crops, which are used only if no other background crop was found. */
  private final List<Images.Sample> spare = new ArrayList<>();

  private final List<Images.Sample> samples = new ArrayList<>();
  private final Tally tally = new Tally();
  private int boxes;

  List<Images.Sample> samples() {
    List<Images.Sample> all =
        samples.size() > boxes ? samples : Stream.concat(samples.stream(), spare.stream()).toList();
    return IntStream.range(0, all.size()).mapToObj(row -> all.get(row).inRow(row)).toList();
  }

  /** The number of crops that show an object. */
  int boxes() {
    return boxes;
  }

  List<Diagnostic> notes() {
    return tally.notes();
  }

  /**
   * Adds a photo's object crops, and possibly a background crop.
   *
   * @param sheets the photo's annotations from each label file; empty if it shows no object
   */
  void add(ImageFile file, List<Sheet> sheets) {
    Photo photo;
    try {
      photo = new Photo(file);
    } catch (DataFormatException e) {
      tally.add(
          "unreadable-photos",
          "Skipped %s that cannot be read",
          "photo",
          e.getMessage().replaceFirst("\\.$", ""));
      return;
    }
    if (!sheets.stream().allMatch(sheet -> fits(sheet, photo.box(), file.name()))) {
      return;
    }
    if (sheets.isEmpty()) {
      tally.add(
          "photos-as-background",
          "Used %s without a label file as background",
          "photo",
          file.name());
    }
    List<Box> taken = new ArrayList<>();
    Set<Map.Entry<Box, String>> seen = new HashSet<>();
    boolean areAllKnown = true;
    for (Sheet sheet : sheets) {
      for (Mark mark : sheet.marks()) {
        Optional<Box> box = inPixels(mark, sheet, photo.box());
        areAllKnown &= box.isPresent();
        box.ifPresent(taken::add);
        if (box.isPresent() && isUsable(mark, box.get())) {
          if (seen.add(Map.entry(box.get(), mark.className()))) {
            samples.add(sample(photo, box.get(), mark.className(), mark.place()));
            boxes++;
          } else {
            tally.add(
                "duplicate-boxes", "Skipped %s that the photo has twice", "box", mark.place());
          }
        }
      }
    }
    if (areAllKnown) { // otherwise the background might show the object of a broken box
      boolean isUsed = taken.isEmpty() || photo.hash() % BACKGROUND_EVERY == 0;
      background(photo, taken)
          .map(box -> sample(photo, box, Images.BACKGROUND, file.name()))
          .ifPresent((isUsed ? samples : spare)::add);
    }
  }

  private static Images.Sample sample(Photo photo, Box box, String className, String place) {
    String name = Notation.composed(className).strip().replaceAll("\\R", " ");
    return new Images.Sample(photo.part(box, true, ""), name, place + ": ", 0);
  }

  /**
   * Picks a background box deterministically. It has the size of an object, so that the model
   * cannot recognise background by its resolution.
   */
  private static Optional<Box> background(Photo photo, List<Box> objects) {
    SplitMix64 random = new SplitMix64(photo.hash());
    int shorter = Math.min(photo.box().width(), photo.box().height());
    int side =
        objects.isEmpty()
            ? shorter / (3 + random.nextInt(10))
            : Math.min(shorter / 3, objects.get(random.nextInt(objects.size())).longerSide());
    return photo.box().background(Math.max(MIN_SIDE, side), objects, random);
  }

  private static boolean hasSize(Sheet sheet) {
    return sheet.width() > 0 && sheet.height() > 0;
  }

  /**
   * Whether the labels match the photo's aspect ratio. It may have been resized or rotated since.
   */
  private boolean fits(Sheet sheet, Box photo, String name) {
    if (sheet.areShares()
        || !hasSize(sheet)
        || (sheet.width() == photo.width() && sheet.height() == photo.height())) {
      return true;
    }
    boolean isScaled =
        Math.abs(sheet.height() * photo.width() / sheet.width() - photo.height()) <= 2;
    tally.add(
        "image-size-mismatch",
        isScaled
            ? "Scaled the boxes of %s whose labels state another image size"
            : "Skipped %s whose labels state another aspect ratio",
        "photo",
        name);
    return isScaled;
  }

  /**
   * Converts an annotation to pixels, and clips it to the photo. Empty if its coordinates are
   * invalid, or it lies mostly outside.
   */
  private Optional<Box> inPixels(Mark mark, Sheet sheet, Box photo) {
    double across = hasSize(sheet) ? photo.width() / sheet.width() : 1;
    double down = hasSize(sheet) ? photo.height() / sheet.height() : 1;
    double left = across * mark.left();
    double top = down * mark.top();
    double right = across * mark.right();
    double bottom = down * mark.bottom();
    if (!(DoubleStream.of(left, top, right, bottom).allMatch(Double::isFinite)
        && left < right
        && top < bottom)) {
      tally.add("broken-boxes", "Skipped %s with broken coordinates", "box", mark.place());
      return Optional.empty();
    }
    double width = Math.min(right, photo.width()) - Math.max(left, 0);
    double height = Math.min(bottom, photo.height()) - Math.max(top, 0);
    if (width <= 0 || 2 * width * height < (right - left) * (bottom - top)) {
      tally.add("boxes-outside", "Skipped %s mostly outside the photo", "box", mark.place());
      return Optional.empty();
    }
    if (right - left > width + 2 || bottom - top > height + 2) {
      tally.add("clipped-boxes", "Clipped %s partly outside the photo", "box", mark.place());
    }
    int x = Math.clamp(Math.round(left), 0, photo.width() - 1);
    int y = Math.clamp(Math.round(top), 0, photo.height() - 1);
    return Optional.of(
        new Box(
            x,
            y,
            Math.clamp(Math.round(right), x + 1, photo.width()),
            Math.clamp(Math.round(bottom), y + 1, photo.height())));
  }

  private boolean isUsable(Mark mark, Box box) {
    String fault = "";
    if (mark.className().isBlank()) {
      fault = "whose class has no name";
    } else if (mark.isCrowd() || mark.className().matches(SKIPPED)) {
      fault = "marked as a crowd, or to be ignored";
    } else if (box.longerSide() < MIN_SIDE || Math.min(box.width(), box.height()) < 2) {
      fault = "shorter than " + MIN_SIDE + " pixels, or thinner than 2";
    }
    if (!fault.isEmpty()) {
      tally.add("unusable-boxes", "Skipped %s " + fault, "box", mark.place());
    }
    return fault.isEmpty();
  }
}
