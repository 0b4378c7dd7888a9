package io.coppice.common;

import java.util.Collection;
import java.util.Locale;
import java.util.StringJoiner;
import java.util.stream.Collectors;

/** Formats numbers for people. */
public final class Figures {

  private static final String[] BYTE_UNITS = {"B", "kB", "MB", "GB", "TB"};

  private Figures() {}

  /** A link's speed in bits, such as 128 kbit/s. */
  public static String speed(double bytesPerSecond) {
    return bytes(8 * bytesPerSecond).replace("B", "bit/s");
  }

  /** Bytes in decimal units, such as 26.4 MB. */
  public static String bytes(double bytes) {
    int unit = 0;
    double value = bytes;
    while (value >= 1000 && unit < BYTE_UNITS.length - 1) {
      value /= 1000;
      unit++;
    }
    return String.format(
        Locale.ROOT,
        value < 10 && unit > 0 ? "%.2f %s" : value < 100 && unit > 0 ? "%.1f %s" : "%.0f %s",
        value,
        BYTE_UNITS[unit]);
  }

  /** A duration such as 2:05 or 1:02:05. */
  public static String clock(double seconds) {
    long whole = Math.round(seconds);
    return whole < 3600
        ? String.format(Locale.ROOT, "%d:%02d", whole / 60, whole % 60)
        : String.format(Locale.ROOT, "%d:%02d:%02d", whole / 3600, whole / 60 % 60, whole % 60);
  }

  /** Like {@link #clock}, but below ten seconds with two decimals, such as 0.79 s. */
  public static String duration(double seconds) {
    return seconds < 10 ? decimals(seconds, 2) + " s" : clock(seconds);
  }

  /** A number with thousands separated by commas. */
  public static String count(long number) {
    return String.format(Locale.ROOT, "%,d", number);
  }

  /** A number of things, such as 1 mask or 1,501 updates. */
  public static String count(long number, String thing) {
    String plural = thing.endsWith("x") || thing.endsWith("ss") ? "es" : "s";
    return count(number) + " " + thing + (number == 1 ? "" : plural);
  }

  public static String decimals(double number, int decimals) {
    return String.format(Locale.ROOT, "%." + decimals + "f", number);
  }

  /** A number with at least so many digits that matter, such as 12,345 or 0.01235. */
  public static String digits(double number, int digits) {
    int whole = number == 0 ? 1 : (int) Math.floor(Math.log10(Math.abs(number))) + 1;
    return String.format(
        Locale.ROOT, "%,." + Math.clamp((long) digits - whole, 0, 15) + "f", number);
  }

  /** The name of a round. The one before round 0 is the start of the run. */
  public static String round(int round) {
    return round == -1 ? "the start" : "round " + round;
  }

  /** The first elements of a list, such as {@code a, b and 3 more}. */
  public static String list(Collection<?> elements, int most) {
    String first =
        elements.stream().limit(most).map(String::valueOf).collect(Collectors.joining(", "));
    int more = elements.size() - most;
    return more > 0 ? first + " and " + count(more) + " more" : first;
  }

  /** As many items as fit into {@code width} characters, and the number of the others. */
  public static String brief(Collection<String> items, int width) {
    StringJoiner shown = new StringJoiner(", ");
    int rest = items.size();
    for (String item : items) {
      if (shown.length() > 0 && shown.length() + item.length() > width) {
        return Preconditions.format("%s and %,d more", shown, rest);
      }
      shown.add(item);
      rest--;
    }
    return shown.toString();
  }
}
