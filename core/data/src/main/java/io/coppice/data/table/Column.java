package io.coppice.data.table;

import io.coppice.common.Numbers;
import io.coppice.common.random.SplitMix64;
import io.coppice.data.CellText;
import io.coppice.data.Labels;
import io.coppice.data.MissingValues;
import io.coppice.data.Notation;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.Vocabulary;
import java.util.Arrays;
import java.util.BitSet;
import java.util.DoubleSummaryStatistics;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.DoublePredicate;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;

/**
 * The cells of a column, kept both as numbers and as text ("words"), because only the run decides
 * whether the column is numeric or categorical. The text is dictionary-encoded to save memory.
 */
public final class Column {

  /** A column with more different words holds codes or free text. */
  public static final int MAX_CATEGORIES = 100;

  /** The dictionary index of an empty cell. */
  public static final int EMPTY = 0;

  /** With more distinct numbers, a column holds measurements, and its text need not be kept. */
  private static final int MAX_NUMBERS = 10_000;

  /** A missing-value code lies this far from the other values, in multiples of their range. */
  private static final int FAR = 3;

  /** Common missing-value codes: nines and integer limits. They need not be as {@link #FAR} off. */
  private static final long[] USUAL_CODES = {
    99, 999, 9_999, 32_767, 32_768, 65_535, 99_999, 999_999, 9_999_999, 1L << 31
  };

  private static final String FURTHER_NUMBERS = "(a number)";

  private static final int MIN_CODES = 3;
  private static final int MIN_DIFFERENT = 10;

  private final String title;
  private String name;

  /** The cells of the file, if a mapping has changed them. */
  private Column original = this;

  private boolean keepsWords;
  private int capacity = 16;

  /** Empty until a cell has a number. */
  private float[] numbers = {};

  private int[] words = new int[capacity];

  /** Empty if the text is not kept. */
  private Words dictionary = new Words();

  /** The word that all numbers past {@link #MAX_NUMBERS} share; {@link #EMPTY} if there is none. */
  private int further = EMPTY;

  private int size;
  private int missing;
  private int limits;
  private boolean hasCodes;
  private final DoubleSummaryStatistics range = new DoubleSummaryStatistics();
  private boolean areWhole = true;
  private boolean ascends = true;

  /** Computed lazily, because it depends on all cells. */
  private ColumnRole role;

  private Boolean holdsCodes;

  private Optional<ColumnSchema> declared = Optional.empty();
  private Optional<AgreedSchema.Guess> agreed = Optional.empty();
  private MissingValues missingValues = MissingValues.with(List.of());
  private boolean isKept;
  private boolean hasSerialDates;

  /**
   * The rows whose word was taken for a missing value, such as NA. They are remembered, because a
   * run may list that word as a category.
   */
  private final Map<String, BitSet> guessedMissing = new HashMap<>();

  /** Caches {@link #missingValueCodes}; null before the first call. */
  private Set<Float> codes;

  private volatile long[] wordHashes;

  /**
   * Creates an empty column.
   *
   * @param keepsWords whether to keep the text of every number, because it may name a file or a
   *     person
   */
  Column(String name, boolean keepsWords) {
    this.title = name;
    this.name = name;
    this.keepsWords = keepsWords;
    dictionary.intern(CellText.EMPTY);
  }

  /**
   * Applies the options of the data's owner, and the column type from the {@link AgreedSchema}.
   * Call it before adding the first cell.
   */
  void follow(TableOptions options) {
    declared = options.schema().column(title);
    agreed = options.guess(title);
    missingValues = options.missingValues(title);
    isKept = options.keep().contains(title);
    if (agreed.isPresent()) {
      role = agreed.get().role();
      holdsCodes = agreed.get().codes();
      keepsWords |= role != ColumnRole.VALUES || agreed.get().kind() != ExpectedKind.NUMBERS;
      if (!agreed.get().words()) {
        forgetWords();
      }
    } else if (options.groupsBy(title)) {
      role = ColumnRole.TOGETHER;
    } else if (isKept) {
      role = ColumnRole.VALUES;
    } else if (declared.isPresent()) {
      // A schema may come from somebody else, so only the owner's 'keep' option can make a column
      // such as "patient" a feature.
      ColumnRole stated = declared.get().kind().role;
      role = ColumnRole.isPerson(title) && stated != ColumnRole.PEOPLE ? null : stated;
    }
    keepsWords |=
        declared
            .filter(
                schema ->
                    schema.kind() == ColumnSchema.Kind.CATEGORY || schema.kind().role.isName())
            .isPresent();
  }

  public Optional<ColumnSchema> declared() {
    return declared;
  }

  Optional<AgreedSchema.Guess> agreed() {
    return agreed;
  }

  public MissingValues missingValues() {
    return missingValues;
  }

  boolean isDeclared(ColumnSchema.Kind kind) {
    return declared.isPresent() && declared.get().kind() == kind;
  }

  /** Whether it is a category, however many values it has, and even if they look like numbers. */
  public boolean holdsCodes() {
    if (holdsCodes == null) {
      holdsCodes =
          isDeclared(ColumnSchema.Kind.CATEGORY)
              || (declared.isEmpty()
                  && hasWords()
                  && (Codes.areIn(this)
                      || (isKept && !looksNumeric() && different() > MAX_CATEGORIES)));
    }
    return holdsCodes;
  }

  /**
   * Clips numbers to the declared range, and empties cells with other than the declared values.
   * Returns how many changed.
   */
  int restrict(UnaryOperator<String> translation) {
    ColumnSchema schema = declared.orElseThrow();
    Vocabulary listed = new Vocabulary(schema.values().stream().map(translation).toList());
    int changed = 0;
    for (int row = 0; row < size; row++) {
      if (!schema.values().isEmpty() && word(row) != EMPTY && !listed.contains(text(row))) {
        keepOriginal();
        words[row] = EMPTY;
        if (row < numbers.length) {
          numbers[row] = Float.NaN;
        }
        missing++;
        changed++;
      } else if (Math.abs(schema.clip(number(row)) - number(row)) > 0) {
        keepOriginal();
        numbers[row] = schema.clip(numbers[row]);
        changed++;
      }
    }
    return changed;
  }

  /** The column's name in a run's definition. */
  public String name() {
    return name;
  }

  /** The column's name in the file, before any renaming. */
  public String title() {
    return title;
  }

  void rename(String mapped) {
    name = mapped;
  }

  /** Returns this column as it was before its words were mapped. */
  public Column original() {
    return original;
  }

  /** Returns a copy with each cell's text mapped, and with the same {@link ColumnRole}. */
  Column translated(UnaryOperator<String> mapping) {
    List<String> mapped = dictionary.stream().map(mapping).toList();
    return withWords(row -> mapped.get(word(row)));
  }

  /** Returns this column with cells such as NA restored, if a run lists them as categories. */
  Column listing(List<String> categories) {
    if (guessedMissing.isEmpty() || !hasWords()) {
      return this;
    }
    List<String> listed =
        guessedMissing.keySet().stream().filter(new Vocabulary(categories)::contains).toList();
    return listed.isEmpty()
        ? this
        : withWords(
            row ->
                listed.stream()
                    .filter(word -> guessedMissing.get(word).get(row))
                    .findAny()
                    .orElse(text(row)));
  }

  /** Whether the owner wants its numbers as an input, whatever they look like. */
  boolean wantsNumbers() {
    return isKept || isDeclared(ColumnSchema.Kind.NUMBER);
  }

  boolean hasSerialDates() {
    return hasSerialDates;
  }

  void readAsSerialDates() {
    hasSerialDates = true;
    role = ColumnRole.DATES;
  }

  private Column withWords(IntFunction<String> wordOfRow) {
    Column copy = new Column(title, true);
    for (int row = 0; row < size; row++) {
      String word = wordOfRow.apply(row);
      copy.add(word, word.equals(text(row)) ? number(row) : Notation.POINT.number(word));
    }
    copy.guessedMissing.putAll(guessedMissing);
    copy.name = name;
    copy.declared = declared;
    copy.agreed = agreed;
    copy.missingValues = missingValues;
    copy.role = role();
    copy.original = this;
    return copy;
  }

  public int size() {
    return size;
  }

  /**
   * Adds a cell.
   *
   * @param text the cell's trimmed text; empty for a missing value
   * @param number the cell's numeric value; NaN if the text is not a number
   */
  void add(CellText text, float number) {
    if (size == capacity) {
      reserve(size + size / 2);
    }
    if (numbers.length == 0 && !Float.isNaN(number)) {
      numbers = new float[capacity];
      Arrays.fill(numbers, 0, size, Float.NaN);
    }
    if (numbers.length > 0) {
      numbers[size] = number;
    }
    int word = hasWords() ? wordFor(plain(text, number), number) : EMPTY;
    if (hasWords()) {
      words[size] = word;
    }
    if (!Float.isNaN(number)) {
      ascends &= number > range.getMax();
      areWhole &= number == Math.rint(number);
      range.accept(number);
      limits += Notation.isLimit(text) ? 1 : 0;
    }
    missing += text.isEmpty() ? 1 : 0;
    hasCodes |= isCode(text);
    size++;
  }

  /** As {@link #add(CellText, float)}. */
  void add(String text, float number) {
    add(CellText.of(text), number);
  }

  /** Adds a cell whose text means a missing value. */
  void addMissing(CellText text, float number) {
    if (!text.isEmpty() && Float.isNaN(number) && !missingValues.isStated(text)) {
      guessedMissing.computeIfAbsent(text.toString(), _ -> new BitSet()).set(size);
    }
    add(CellText.EMPTY, Float.NaN);
  }

  private int wordFor(CellText word, float number) {
    if (dictionary.size() < MAX_NUMBERS
        || Float.isNaN(number)
        || keepsWords
        || dictionary.find(word) >= 0) {
      return dictionary.intern(word);
    }
    if (further == EMPTY && !isMeasurement()) {
      keepsWords = true;
      return dictionary.intern(word);
    }
    if (agreed.isEmpty()) {
      forgetWords();
    } else if (further == EMPTY) {
      // Dropping the dictionary instead would let one new row change how all others are read.
      further = dictionary.intern(CellText.of(FURTHER_NUMBERS));
    }
    return further;
  }

  /** Whether the cells so far are numbers, but neither identifiers nor timestamps. */
  private boolean isMeasurement() {
    return !ColumnRole.mayTellTime(name, dictionary.get(1))
        && !SerialDates.mayBeIn(title)
        && (agreed.isPresent() || (looksNumeric() && range.getMin() < ColumnRole.LONG));
  }

  /** Reserves capacity for this total number of cells. */
  void reserve(int cells) {
    if (cells > capacity) {
      capacity = cells;
      numbers = numbers.length > 0 ? Arrays.copyOf(numbers, cells) : numbers;
      words = hasWords() ? Arrays.copyOf(words, cells) : words;
    }
  }

  long bytesToGrow() {
    return dictionary.bytesToGrow();
  }

  /** Frees the memory that is needed only while cells are added. */
  void finish() {
    dictionary.finish();
  }

  /**
   * Saves the cells before a schema changes them. People are recognised by a hash of the original
   * cells, so that editing the schema does not make them look new.
   */
  private void keepOriginal() {
    if (original == this) {
      original = new Column(title, true);
      if (!hasWords()) {
        original.forgetWords();
      }
      for (int row = 0; row < size; row++) {
        original.add(
            hasWords() ? text(row) : Float.isNaN(number(row)) ? "" : FURTHER_NUMBERS, number(row));
      }
      original.declared = declared;
      original.agreed = agreed;
      original.role = role;
    }
  }

  private void forgetWords() {
    words = new int[0];
    dictionary = new Words();
  }

  /** Turns 3.0 into 3, because some tools write whole numbers with decimals. */
  public static String plain(String text, float number) {
    return plain(CellText.of(text), number).toString();
  }

  private static CellText plain(CellText text, float number) {
    if (number != Math.rint(number) || text.isEmpty() || text.charAt(text.length() - 1) != '0') {
      return text;
    }
    int start = text.charAt(0) == '-' ? 1 : 0;
    int mark = text.afterDigits(start);
    int end = mark + 1;
    while (text.charOrZero(end) == '0') {
      end++;
    }
    CellText whole = text.subSequence(0, mark);
    return end == text.length()
            && (text.charAt(mark) == '.' || text.charAt(mark) == ',')
            && Notation.POINT.number(whole) == number
        ? whole
        : text;
  }

  /** Whether a cell is digits with a leading zero, like a postal code, and so not a quantity. */
  private static boolean isCode(CellText text) {
    return text.length() > 1 && text.charAt(0) == '0' && text.afterDigits(0) == text.length();
  }

  /** Takes the cells of these rows, in this order. Each row must occur once. */
  void reorder(int[] rows) {
    if (original != this) {
      original.reorder(rows);
    }
    guessedMissing.replaceAll(
        (_, old) ->
            IntStream.range(0, rows.length)
                .filter(i -> old.get(rows[i]))
                .collect(BitSet::new, BitSet::set, BitSet::or));
    numbers = Numbers.floats(rows.length, i -> number(rows[i]));
    words = hasWords() ? Arrays.stream(rows).map(this::word).toArray() : words;
  }

  /** The number in a cell; NaN if there is none. */
  public float number(int row) {
    return numbers.length == 0 ? Float.NaN : numbers[row];
  }

  /** The numbers in some rows, without missing values. */
  public double[] numbers(int[] rows) {
    double[] found = new double[rows.length];
    int count = 0;
    for (int row : rows) {
      found[count] = number(row);
      count += Float.isNaN(number(row)) ? 0 : 1;
    }
    return count == found.length ? found : Arrays.copyOf(found, count);
  }

  /** The {@link #number} of each of some rows. */
  public float[] cells(int[] rows) {
    float[] cells = new float[rows.length];
    for (int i = 0; i < rows.length; i++) {
      cells[i] = number(rows[i]);
    }
    return cells;
  }

  /** The {@link #number} of each row, in a new array. */
  public float[] cells() {
    return numbers.length == 0
        ? Numbers.floats(size, _ -> Float.NaN)
        : Arrays.copyOf(numbers, size);
  }

  boolean isEmpty(int row) {
    return hasWords() ? word(row) == EMPTY : Float.isNaN(number(row));
  }

  /** Whether a cell has a word that means neither a number nor a missing value. */
  boolean isText(int row) {
    return Float.isNaN(number(row))
        && hasWords()
        && word(row) != EMPTY
        && !MissingValues.isNoNumber(text(row));
  }

  /**
   * Whether most of these rows have a value. If not, the inferred role is unreliable, because it
   * may rest on a single cell.
   */
  public boolean isMostlyFilled(int[] rows) {
    if (agreed.isPresent()) {
      return agreed.get().mostlyFilled();
    }
    return !hasWords()
        || 2 * Arrays.stream(rows).filter(row -> word(row) != EMPTY).count() > rows.length;
  }

  /** Number of cells without a value. */
  public int missing() {
    return missing;
  }

  /** Whether the cells' text is kept. It is dropped for measurements with many distinct values. */
  public boolean hasWords() {
    return !dictionary.isEmpty();
  }

  /** The word of a cell, as an index into {@link #dictionary}. */
  public int word(int row) {
    return words[row];
  }

  /** Whether the cells differ within the {@code window} rows that end at row {@code last}. */
  boolean varies(int last, int window) {
    return IntStream.range(last + 1 - window, last).anyMatch(row -> word(row) != word(last));
  }

  /** A cell as text; empty for a missing value. */
  public String text(int row) {
    return dictionary.get(word(row));
  }

  /** Hashes a cell. Equal numbers get the same hash, however the file formats them. */
  public long hash(int row) {
    boolean isWord = Float.isNaN(number(row)) && hasWords();
    return isWord ? wordHashes()[word(row)] : Float.floatToIntBits(number(row) + 0f);
  }

  private long[] wordHashes() {
    if (wordHashes == null) { // a race is harmless, as both threads get the same result
      wordHashes = dictionary.stream().mapToLong(SplitMix64::seed).toArray();
    }
    return wordHashes;
  }

  /** All words; the first is that of empty cells. */
  public List<String> dictionary() {
    return dictionary;
  }

  /** The number of cells with a comparison sign, such as {@code <2.0}. */
  int limits() {
    return limits;
  }

  /** The number of cells with a value. */
  public int filled() {
    return size - missing;
  }

  /** Number of different values. If there are too many to know, all count as different. */
  public int different() {
    return hasWords() ? dictionary.size() - 1 : filled();
  }

  /** Count, minimum and maximum of the numbers. */
  public DoubleSummaryStatistics range() {
    return range;
  }

  /** Whether no number has a fraction. */
  public boolean areWhole() {
    return areWhole;
  }

  /**
   * Whether the column looks like a row index: strictly ascending, or shuffled consecutive numbers.
   */
  boolean countsRows() {
    return ascends || (different() == filled() && range.getMax() - range.getMin() + 1 == filled());
  }

  /**
   * Whether the column is numeric, by declaration or because nearly all cells are numbers. Postal
   * codes are categorical, and so is a column with only cells such as {@code <50} and {@code >50}.
   */
  public boolean isNumber() {
    return isDeclared(ColumnSchema.Kind.NUMBER)
        || (original == this && agreed.isPresent() && agreed.get().numeric())
        || (looksNumeric() && !holdsCodes());
  }

  /** Whether it has enough distinct numbers to be an identifier of people. */
  public boolean hasManyNumbers() {
    return isNumber() && different() >= ColumnRole.MANY;
  }

  private boolean looksNumeric() {
    int none = range.getCount() == filled() ? 0 : count(MissingValues::isNoNumber);
    return range.getCount() > limits
        && range.getCount() >= CellMarks.NUMBERS * (filled() - none)
        && !hasCodes;
  }

  /** How often each word occurs, without missing values. Empty if there are too many words. */
  public Map<String, Integer> counts() {
    int[] counts = countsByWord();
    return IntStream.range(1, counts.length)
        .boxed()
        .collect(Collectors.toMap(dictionary::get, word -> counts[word]));
  }

  /** Counts the cells whose text passes a test. */
  public int count(Predicate<String> kind) {
    int[] counts = countsByWord();
    int sum = 0;
    for (int word = EMPTY + 1; word < counts.length; word++) {
      sum += kind.test(dictionary.get(word)) ? counts[word] : 0;
    }
    return sum;
  }

  private int[] countsByWord() {
    int[] counts = new int[dictionary.size()];
    for (int row = 0; hasWords() && row < size; row++) {
      counts[words[row]]++;
    }
    return counts;
  }

  /** The numbers that seem to stand for missing values, such as -9999. */
  public Set<Float> missingValueCodes() {
    if (codes == null) {
      codes = new TreeSet<>();
      Set<Double> nines = new HashSet<>();
      boolean mayHaveNines = range.getMax() >= 99 || range.getMin() <= -99;
      for (int row = 0; mayHaveNines && row < size; row++) {
        if (isUsualCode(number(row))) {
          nines.add((double) number(row));
        }
      }
      DoubleSummaryStatistics usual = nines.isEmpty() ? range : numbersExcept(Column::isUsualCode);
      nines.stream()
          .filter(code -> usual.getMax() > usual.getMin() && isFar(code, usual, 1))
          .forEach(this::addCode);
      // Other far values are real, such as the 1 of a flag, or the 0 of a machine that is off.
      DoubleStream.of(range.getMin(), range.getMax())
          .filter(end -> end < 0 || String.valueOf((long) end).matches("(66|77|88|9[6-9])\\d*|255"))
          .filter(
              end -> different() >= MIN_DIFFERENT && isFar(end, numbersExcept(x -> x == end), FAR))
          .forEach(this::addCode);
    }
    return codes;
  }

  private void addCode(double code) {
    if (numbers().filter(x -> x == code).count() >= MIN_CODES) {
      codes.add((float) code);
    }
  }

  private DoubleStream numbers() {
    return IntStream.range(0, size).mapToDouble(this::number).filter(x -> !Double.isNaN(x));
  }

  private DoubleSummaryStatistics numbersExcept(DoublePredicate isLeftOut) {
    DoubleSummaryStatistics others = new DoubleSummaryStatistics();
    for (int row = 0; row < size; row++) {
      if (!Float.isNaN(number(row)) && !isLeftOut.test(number(row))) {
        others.accept(number(row));
      }
    }
    return others;
  }

  private static boolean isUsualCode(double number) {
    double size = Math.abs(number);
    return size >= 99 && Arrays.binarySearch(USUAL_CODES, (long) size) >= 0;
  }

  private static boolean isFar(double value, DoubleSummaryStatistics others, int ranges) {
    double distance = Math.max(others.getMin() - value, value - others.getMax());
    return distance > ranges * (others.getMax() - others.getMin());
  }

  public ColumnRole role() {
    if (role == null) {
      ColumnRole guess = ColumnRole.of(this);
      role =
          guess == ColumnRole.VALUES && declared.isPresent() ? declared.get().kind().role : guess;
    }
    return role;
  }

  /** Overrides the inferred role. */
  void setRole(ColumnRole given) {
    role = given;
  }

  /**
   * The values that occur in at least five rows. Messages show no others, because they may be
   * logged.
   */
  public List<String> frequentWords() {
    Map<String, Integer> counts = counts();
    return counts.keySet().stream()
        .filter(word -> counts.get(word) >= RareValueSuppression.MIN_PEOPLE)
        .sorted(Labels.BY_NUMBER_OR_NAME)
        .toList();
  }
}
