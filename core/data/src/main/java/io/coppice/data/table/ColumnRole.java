package io.coppice.data.table;

import io.coppice.data.RareValueSuppression;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

/**
 * What a column is for, guessed from its name in the file ("title") and its cells. Only {@link
 * #VALUES} are features.
 */
public enum ColumnRole {
  VALUES(""),
  /** The user has chosen it to group rows, with the option {@code together}. */
  TOGETHER("groups rows"),
  PEOPLE("identifies people"),
  THINGS("looks like an identifier"),
  ROWS("numbers the rows"),
  PARTS("marks training and test rows"),
  DATES("holds dates or times"),
  UNUSED("is unused in the schema");

  /**
   * With this many distinct identifiers, a column identifies people, however many rows each has.
   */
  public static final int MANY = 50;

  /** Up to this many codes, such as A1 to A10, are a category. */
  private static final int FEW = 10;

  /** The Unix time of September 2001. Numbers up to twice this look like timestamps. */
  private static final double SECONDS = 1e9;

  /** Numbers this large are identifiers, such as phone or account numbers, and not measurements. */
  static final double LONG = 1e12;

  /**
   * A regex template for column titles: a given noun alone, or with a word such as "id". So
   * "hospital id" matches, but "days in hospital" does not.
   */
  private static final String NOUN =
      "%1$s|(.* )?(%1$s) ?(id|nr|no|nbr|num|number|nummer|code|key|name)|id (%1$s)";

  private static final String PERSON =
      NOUN.formatted(
          "pat|patient(en)?|pa[cz]iente|u?subj|subject|proband|person|participant|respondent"
              + "|user|customer|kunden?|member|student|employee|donor|speaker|writer|player"
              + "|(full )?name|e ?mail|pseudonym|mrn|ssn|[pu]id");

  private static final String THING =
      NOUN.formatted(
          "site|hospital|clinic|klinik|cent(er|re)|client|doctor|physician|household|account"
              + "|mas?chine|device|serial|animal|recording|address|phone"
              + "|(first|last|sur|given|family|vor|nach) ?name|pr[eé]nom"
              + "|dob|date of birth|birth ?da(te|y)|geburtsdatum");

  private static final String PLACE =
      NOUN.formatted(
          "(study |trial )?(site|cent(er|re))|hospital|clinic|klinik|ward|station|department|lab"
              + "|institution|facility|plant|factory|fleet|school|branch|store|bank|standort"
              + "|city|town|county|district|region|state|country");
  private static final String ID = "(.* )?(ids?|uuid|guid|identifi(er|ant))|id .*";

  private static final String SERIES =
      NOUN.formatted("unit|engine|sensor|asset|vehicle|station|series|session");

  /** Titles that mark an identifier only if the column has many distinct values. */
  private static final String NUMBERED = ".+ (nr|no|nbr|number|key)|case|record|unit|batch|lot";

  /** Titles that mark an identifier only if the column differs in every row. */
  private static final String UNIQUE = "(.* )?(nr|no|num|number|index|idx|key|row|code)|.*id";

  /** Titles that mark a categorical column, even if it has many values. */
  private static final String KIND =
      "(.* )?(type|kind|category|country|state|region|job|occupation|diagnosis|brand|colou?r"
          + "|material|soil|species|breed|variety)";

  /** Titles of descriptive columns, which are not identifiers even with many distinct values. */
  private static final String DESCRIPTION =
      "(.* )?(medications?|medicines?|meds?|drugs?|medikament|treatment|therapy|procedure|surgery"
          + "|diagnos[ei]s|disease|condition|symptoms?|allerg(y|ies)|complaint|reason|product"
          + "|comments?|notes?|remarks?|description)( (name|code|text|\\d+))*+";

  private static final String CLASS =
      "(.* )?(labels?|class(es)?|klasse|code|species|letter|character|cluster|group|topic|fault)"
          + "( (nr|no|number|index|idx))?";

  private static final String TIME_UNIT =
      "[mnuµμ]?(s|secs?)|(milli|micro|nano) ?(s|secs?|seconds)|seconds|min|minutes|h|hours";
  private static final String TIME =
      ("(t|ts|zeit|(date|unix|epoch|elapsed|rel|relative|sample|log|system|device|up)? ?time( ?step)?"
              + "|(.* )?(time ?stamp|zeitstempel)|(time|%1$s) (elapsed|since (start|boot))|elapsed"
              + "|clock|ticks?|step|cycle|frame|seconds|ms|(milli|micro|nano)(s|seconds))"
              + "( (in )?(%1$s|cycles|utc))?")
          .formatted(TIME_UNIT);

  /** Among the titles of times, those that count a machine's work, and so may tell its wear. */
  private static final String COUNTER = ".*(step|cycle|frame).*";

  private static final String BIRTH = ".*(birth|born|geb(urt|oren)|naissance|\\bdob\\b).*";

  private static final String SURVIVAL =
      "(.* )?(surv(ival)?( ?time)?|follow ?up|lenfol|tte|überleben\\S*"
          + "|(fu|os|[dpre]fs|dss|event) ?(time|days|months|years)"
          + "|(time|days|months|years) (to|until) (event|death|failure|relapse|recurrence))( .*)?";
  private static final String DURATION = "((time|duration|days?|weeks?|months|years) ?)++";
  private static final String EVENT =
      "((vital|os|[dpre]fs|survival) )?status|(.* )?(event|fu?stat|"
          + "death|dead|died|deceased|cens(or(ed)?)?|relapse|recurrence)( .*)?";

  private static final String INDEX = "index|index level \\d+|level 0|unnamed 0.*|row ?(id|names)";
  private static final String SPLIT = "(data )?split|(k|cv)? ?fold|is (train|test|valid)";
  private static final String PART =
      "(?i)((public|private|internal|external).?)?"
          + "((train|test)(ing)?|val|valid(ation)?|dev|eval|hold.?out)([-_ ]?(set|data))?";
  private static final String FLAG = "(?i)[01yn]|yes|no|true|false";

  /** Cells that look like identifiers: P001, a hash, an email address, or Ann Lee. */
  private static final Pattern NAME =
      Pattern.compile(
          "\\p{L}[\\p{L}_ #-]*\\d+|0\\d+|[0-9a-f-]{16,}|[^@]+@.+|\\p{Lu}[\\p{L}.]+,? \\p{Lu}\\S+");

  /** Zero-padded values such as M01, which are identifiers even if there are only a few. */
  private static final String COUNTED = "\\p{L}+[-_ ]?0\\d+";

  private static final String DATE =
      "(\\d{4}[-/.]\\d{1,2}([-/.]\\d{1,2})?|\\d{1,2}[-/.]\\d{1,2}[-/.]\\d{2,4}"
          + "|\\d{1,2}[- ]\\p{L}{3,9}\\.?[- ]\\d{2,4}|\\p{L}{3,9}\\.? \\d{1,2},? \\d{4})"
          + "([T ,].*)?|\\d{1,2}:\\d{2}(:\\d{2}.*)?( ?[aApP][mM])?"
          + "|(19|20)\\d\\d(0[1-9]|1[0-2])(0[1-9]|[12]\\d|3[01])";

  /** Compiling the patterns for each column would take most of the time of a wide table. */
  private static final Map<String, Pattern> COMPILED = new ConcurrentHashMap<>();

  /** Why such a column is left out. */
  public final String reason;

  ColumnRole(String reason) {
    this.reason = reason;
  }

  public boolean isName() {
    return this == TOGETHER || this == PEOPLE || this == THINGS;
  }

  /** Whether a column with this title could be an identifier, so that all its text must be kept. */
  static boolean mayName(String column) {
    return isLikelyName(column) || matches(title(column), UNIQUE);
  }

  /**
   * Whether the title alone suggests an identifier. Merely ending in "id", like "uric acid", is not
   * enough.
   */
  static boolean isLikelyName(String column) {
    return matches(title(column), String.join("|", PERSON, THING, ID, NUMBERED));
  }

  /** Whether a column identifies people beyond doubt, even if its owner keeps it as a feature. */
  static boolean surelyNamesPeople(Column column) {
    return matches(title(column.title()), String.join("|", PERSON, ID, NUMBERED))
        && column.different() >= MANY;
  }

  /** Whether the title of a numeric label suggests class ids, and not a regression target. */
  static boolean namesClasses(Column label) {
    return matches(title(label.title()), String.join("|", CLASS, KIND, PERSON, THING, ID));
  }

  /**
   * Whether a column names a few places, each with many people. A column with many places does not
   * count, because they could be people's homes.
   */
  static boolean namesPlaces(Column column) {
    return column.role() == THINGS
        && column.different() < MANY
        && matches(title(column.title()), PLACE);
  }

  /**
   * Whether a column names the sites that collected the rows, such as hospitals. Other places, such
   * as regions, may be features.
   */
  public static boolean namesSites(Column column) {
    return namesPlaces(column) && matches(title(column.title()), THING);
  }

  /** Whether a column may say when its rows were recorded. */
  static boolean tellsTime(Column column) {
    String title = title(column.title());
    boolean hasDates =
        column.role() == DATES
            || (column.role() == VALUES && !column.isNumber() && has(column, DATE));
    return column.hasWords()
        && !matches(title, BIRTH)
        && (hasDates || (matches(title, TIME) && column.isNumber()));
  }

  /** Whether a time column with this title counts cycles or steps, and so stays a feature. */
  public static boolean isCounter(String column) {
    return matches(title(column), COUNTER);
  }

  /** Whether a numeric column holds absolute times, such as Unix time, and not durations. */
  static boolean isTimestamp(Column column) {
    return column.range().getMin() >= SECONDS || matches(title(column.title()), "time ?stamp.*");
  }

  /** Whether a title names the person or machine of a time series. Ids of events do not. */
  public static boolean namesSeries(String column) {
    String title = title(column);
    return matches(title, PERSON + "|" + SERIES)
        || (matches(title, THING) && !matches(title, PLACE));
  }

  public static boolean isPerson(String column) {
    return matches(title(column), PERSON);
  }

  /**
   * Whether a title such as "cow_id" or "case no" may identify people, unlike known places, things
   * and codes.
   */
  static boolean isKey(String column) {
    String title = title(column);
    return matches(title, ID + "|.+ (nr|no|nbr|number|key)")
        && !matches(title, String.join("|", PLACE, THING, SERIES, NOUN.formatted("batch|lot")))
        && !Codes.areNamedBy(title);
  }

  /** Whether a cell is a boolean in letters, such as "yes" or "no", and not 0 or 1. */
  static boolean isAnswer(String cell) {
    return cell.matches(FLAG) && Character.isLetter(cell.charAt(0));
  }

  public static boolean isId(String column) {
    return matches(title(column), ID);
  }

  /** Whether a field with this title and value says when its record was made. */
  public static boolean isClock(String column, String cell) {
    return mayTellTime(column, cell) && !matches(title(column), BIRTH);
  }

  /**
   * Whether a column with this title and cell could hold times, so that its exact text must be
   * kept.
   */
  static boolean mayTellTime(String column, String cell) {
    return matches(title(column), TIME) || isDate(cell) || cell.matches("1\\d{9}(\\d{3})?");
  }

  /**
   * Whether a column seems to hold a survival time. An ambiguous title counts only if one of the
   * other columns is an event indicator.
   */
  public static boolean isSurvivalTime(Column column, List<Column> others) {
    String title = title(column.title());
    boolean fits =
        matches(title, SURVIVAL)
            || (matches(title, DURATION) && others.stream().anyMatch(ColumnRole::isEvent));
    return fits
        && column.role() == VALUES
        && column.isNumber()
        && column.different() > FEW
        && !column.countsRows();
  }

  /** Whether a column seems to say if an event was seen before the observation ended. */
  public static boolean isEvent(Column column) {
    return column.different() <= 3 && matches(title(column.title()), EVENT);
  }

  /** Whether a column is an identifier or a demographic attribute, and so an unlikely label. */
  static boolean isBackground(Column column) {
    return column.role().isName()
        || matches(
            title(column.title()),
            "sexe?|gender|geschlecht|(is )?(fe)?male|race|ethnicity|region|country");
  }

  static boolean isDate(String cell) {
    return matches(cell, DATE);
  }

  /** "PatientID" and "patient_id" both become "patient id". */
  static String title(String column) {
    StringBuilder words = new StringBuilder();
    int before = ' ';
    for (int at = 0; at < column.length(); at += Character.charCount(before)) {
      int next = column.codePointAt(at);
      boolean isKept = isInWord(next);
      if (isKept
          && (!isInWord(before)
              || (Character.getType(before) == Character.LOWERCASE_LETTER
                  && Character.getType(next) == Character.UPPERCASE_LETTER))) {
        words.append(' ');
      }
      if (isKept) {
        words.appendCodePoint(next);
      }
      before = next;
    }
    return words.toString().strip().toLowerCase(Locale.ROOT);
  }

  private static boolean isInWord(int character) {
    return Character.isLetter(character) || (character >= '0' && character <= '9');
  }

  private static boolean matches(String text, String form) {
    return pattern(form).matcher(text).matches();
  }

  private static Pattern pattern(String form) {
    return COMPILED.computeIfAbsent(form, Pattern::compile);
  }

  static ColumnRole of(Column column) {
    String title = title(column.title());
    boolean isNumber = column.isNumber();
    // Trials number their patients by site: 12.07 is the seventh of site 12.
    boolean arePeople = matches(title, PERSON) && 2 * column.different() <= column.filled();
    // A few identifiers with a fraction must not make the column count as measurements.
    boolean areWhole = column.areWhole() || (mayName(column.title()) && has(column, "\\d+"));
    if (column.filled() == 0
        || (column.declared().isEmpty() && column.holdsCodes())
        || (isNumber && !areWhole && !arePeople)) {
      return VALUES;
    }
    if (matches(title, SPLIT) || has(column, PART)) {
      return PARTS;
    }
    if (isNumber && matches(title, INDEX)) {
      return ROWS;
    }
    if (matches(title, String.join("|", PERSON, THING, ID)) && !isFlag(column)) {
      return matches(title, PERSON) ? PEOPLE : THINGS;
    }
    if (has(column, DATE)) {
      return DATES;
    }
    return isNumber ? ofNumbers(column, title) : ofWords(column, title);
  }

  private static ColumnRole ofNumbers(Column column, String title) {
    if (column.filled() < RareValueSuppression.MIN_COUNTED) {
      return VALUES;
    }
    double least = column.range().getMin();
    double time = least < LONG ? SECONDS : 1000 * SECONDS;
    if (least >= time && column.range().getMax() < 2 * time) {
      return DATES;
    }
    boolean isUnique = matches(title, UNIQUE) && isUniqueButForOne(column);
    boolean isNumbered =
        matches(title, NUMBERED) && (column.different() >= MANY || isSpread(column));
    boolean isName = least >= LONG || isUnique || isNumbered;
    return column.countsRows() ? ROWS : isName ? THINGS : VALUES;
  }

  /**
   * Whether a column holds yes and no, perhaps with a few other values. A column "donor" with yes,
   * no and pending must not be taken for the identifiers of three people.
   */
  private static boolean isFlag(Column column) {
    return column.different() <= FEW
        && (column.count(word -> word.matches(FLAG)) >= CellMarks.NUMBERS * column.filled()
            || column.count(word -> word.matches(FLAG) && word.length() > 1) > 0);
  }

  /** Whether at most one value repeats, as in an identifier where one person has many rows. */
  private static boolean isUniqueButForOne(Column column) {
    return column.different() >= RareValueSuppression.MIN_COUNTED
        && column.counts().values().stream().filter(rows -> rows > 1).count() <= 1;
  }

  private static ColumnRole ofWords(Column column, String title) {
    boolean isMeasure = !column.areWhole() || has(column, "-?([1-9]\\d{0,3}|[\\d.]+,\\d+)");
    boolean areCodes = column.count(NAME.asMatchPredicate()) >= CellMarks.NUMBERS * column.filled();
    boolean areMany = column.different() > FEW && (areCodes || (isSpread(column) && !isMeasure));
    boolean describes = DateParts.isOne(column) || matches(title, KIND + "( name)?|" + DESCRIPTION);
    return (areMany || has(column, COUNTED)) && !describes ? THINGS : VALUES;
  }

  /**
   * Whether most rows have a rare value, shared by at most 5 % of the rows. That suggests
   * identifiers.
   */
  private static boolean isSpread(Column column) {
    Map<String, Integer> counts = column.counts();
    return 2 * column.count(word -> 20L * counts.get(word) > column.filled()) < column.filled();
  }

  /** Whether nearly all of the first thousand distinct values match a regular expression. */
  private static boolean has(Column column, String form) {
    List<String> words = column.dictionary().stream().skip(1).limit(1000).toList();
    long found = words.stream().filter(pattern(form).asMatchPredicate()).count();
    return found > 0 && found >= CellMarks.NUMBERS * words.size();
  }
}
