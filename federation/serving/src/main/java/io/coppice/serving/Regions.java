package io.coppice.serving;

import io.coppice.common.user.UserError;
import io.coppice.data.image.Box;
import io.coppice.inference.Model;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The parts of a picture that the user names with {@code --region} or {@code --exclude}. */
public final class Regions {

  static final String EXAMPLE = "--region gate=LEFT,TOP,RIGHT,BOTTOM";

  private static final Pattern FORM =
      Pattern.compile("(?:([^=]+)=)?" + " *(\\d{1,6}) *,".repeat(3) + " *(\\d{1,6}) *");

  /** If the model's crop cuts off no more than this share of a picture, the user gets no note. */
  static final double NEGLIGIBLE = 0.02;

  private Regions() {}

  /**
   * The regions by name, in the user's order. One without a name is named after its coordinates.
   *
   * @throws UserError if one is malformed or empty, or two have the same name
   */
  public static Map<String, Box> parse(String option, List<String> given) {
    Map<String, Box> regions = new LinkedHashMap<>();
    for (String text : given) {
      Matcher parts = FORM.matcher(text);
      if (!parts.matches()) {
        throw UserError.badInput(
            "%s is %s; it must be NAME=LEFT,TOP,RIGHT,BOTTOM in pixels, such as gate=0,40,200,240.",
            option, text);
      }
      Box box =
          UserError.reading(
              option,
              () ->
                  new Box(number(parts, 2), number(parts, 3), number(parts, 4), number(parts, 5)));
      String name = parts.group(1) == null ? box.toString() : parts.group(1);
      if (regions.put(name, box) != null) {
        throw UserError.badInput(
            "%s names %s twice; each region needs its own name.", option, name);
      }
    }
    return regions;
  }

  private static int number(Matcher parts, int group) {
    return Integer.parseInt(parts.group(group));
  }

  /** A note for each region of which the model's crop cuts off a noticeable part. */
  static List<String> notes(Map<String, Box> regions, Model model) {
    List<String> notes = new ArrayList<>();
    regions.forEach(
        (name, box) -> {
          double share =
              model.cutOff(model.namesObjects() ? 1 : (double) box.width() / box.height());
          if (share > NEGLIGIBLE) {
            notes.add(cutOff("the region " + name, share));
          }
        });
    return notes;
  }

  static String cutOff(String what, double share) {
    return "The model sees only the middle of %s: %d %% is cut off."
        .formatted(what, Math.round(100 * share));
  }
}
