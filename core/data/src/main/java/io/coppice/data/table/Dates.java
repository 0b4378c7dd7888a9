package io.coppice.data.table;

import java.time.DateTimeException;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads dates and times of day as seconds. Unlike java.time, it needs no pattern. */
public final class Dates {

  static final int DAY = 86_400;

  private static final Pattern CLOCK =
      Pattern.compile(
          "(?i)T?(\\d\\d?):(\\d\\d)(?::(\\d\\d(?:[.,]\\d+)?))? ?([ap]m)?"
              + "(?:([-+])(\\d\\d):?(\\d\\d)?)?");
  private static final Pattern FIELD = Pattern.compile("\\d{1,8}|\\p{L}{3,}");
  private static final List<String> MONTHS =
      List.of("jan feb mar apr may jun jul aug sep oct nov dec".split(" "));

  private Dates() {}

  /**
   * Seconds since 1970, or since midnight for a time of day. NaN for any other text.
   *
   * @param isDayFirst whether 01/02/2026 is in February
   */
  public static double seconds(String text, boolean isDayFirst) {
    Matcher clock = CLOCK.matcher(text);
    if (!clock.find()) {
      return DAY * days(text, isDayFirst);
    }
    double hours = clock.group(4) == null ? number(clock, 1) : number(clock, 1) % 12;
    hours += "pm".equalsIgnoreCase(clock.group(4)) ? 12 : 0;
    double zone =
        ("-".equals(clock.group(5)) ? -1 : 1) * (60 * number(clock, 6) + number(clock, 7));
    double days = clock.start() == 0 ? 0 : days(text.substring(0, clock.start()), isDayFirst);
    return DAY * days + 60 * (60 * hours + number(clock, 2) - zone) + number(clock, 3);
  }

  /** The number of a month with this name; -1 if there is none. */
  static int month(String name) {
    int index =
        name.length() < 3 ? -1 : MONTHS.indexOf(name.substring(0, 3).toLowerCase(Locale.ROOT));
    return index < 0 ? -1 : index + 1;
  }

  private static double number(Matcher clock, int group) {
    return clock.group(group) == null
        ? 0
        : Double.parseDouble(clock.group(group).replace(',', '.'));
  }

  private static double days(String date, boolean isDayFirst) {
    List<Integer> fields = new ArrayList<>();
    int month = 0;
    for (Matcher field = FIELD.matcher(date); field.find(); ) {
      String text = field.group();
      if (Character.isDigit(text.charAt(0))) {
        fields.add(Integer.parseInt(text));
      } else {
        month = month(text);
      }
    }
    if (fields.isEmpty()) {
      return Double.NaN;
    }
    int first = fields.getFirst();
    int last = fields.getLast();
    if (fields.size() == 1) {
      return days(first / 10_000, first / 100 % 100, first % 100);
    }
    if (first > 31) {
      return days(first, fields.get(1), fields.size() == 2 ? 1 : fields.get(2));
    }
    int year = last >= 100 ? last : last + (last < 69 ? 2000 : 1900); // as POSIX does
    if (fields.size() == 2) {
      return days(year, month, first);
    }
    return isDayFirst ? days(year, fields.get(1), first) : days(year, first, fields.get(1));
  }

  private static double days(int year, int month, int day) {
    try {
      return (double) LocalDate.of(year, month, day).toEpochDay();
    } catch (DateTimeException e) {
      return Double.NaN;
    }
  }
}
