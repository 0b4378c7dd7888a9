package io.coppice.data.table.reading;

import de.siegmar.fastcsv.reader.CsvParseException;
import de.siegmar.fastcsv.reader.CsvReader;
import de.siegmar.fastcsv.reader.CsvReader.CsvReaderBuilder;
import de.siegmar.fastcsv.reader.CsvRecord;
import de.siegmar.fastcsv.reader.FieldMismatchStrategy;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.table.TableOptions;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.Reader;
import java.io.Writer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A file of text, plain or gzip.
 *
 * @param isGuessed whether nothing in the file proves the encoding
 */
record TextFile(Path path, Charset charset, boolean isGuessed) {

  static final char BLANK = ' ';

  static final List<String> UNCLOSED = List.of("\"\n");

  private static final Charset WINDOWS = Charset.forName("windows-1252");

  /** Bytes without a meaning in Windows-1252. */
  private static final String UNDEFINED = "\u0081\u008d\u008f\u0090\u009d";

  /** The first accented letter of Windows-1252's main block. */
  private static final int FIRST_LETTER = 0xc0;

  /** The longest usual sequence of non-ASCII letters in a word, as in "größe". */
  private static final int MAX_SUCCESSIVE = 2;

  private static final int BUFFER = 1 << 16;
  private static final int START = 1000;
  private static final char BYTE_ORDER_MARK = '\uFEFF';

  /**
   * Finds out the encoding: by a byte order mark, else UTF-8 if the whole file is valid, else
   * Windows-1252.
   */
  static TextFile open(Path path, Optional<Charset> given) throws IOException {
    if (given.isPresent()) {
      return new TextFile(path, given.get(), false);
    }
    String start;
    try (InputStream in = DataFiles.open(path)) {
      start = new String(in.readNBytes(START), StandardCharsets.ISO_8859_1);
    }
    if (start.startsWith("\u00d0\u00cf")) {
      throw new DataFormatException(
          path + " is from an old version of Excel; save it as .xlsx or .csv.");
    }
    if (start.matches("(?is)\\s*<(!doctype|html).*")) {
      throw new DataFormatException(
          path + " is a web page, not a table; download the file that the page shows.");
    }
    if (start.startsWith("\u00ff\u00fe") || start.startsWith("\u00fe\u00ff")) {
      return new TextFile(path, StandardCharsets.UTF_16, false);
    }
    boolean hasZeros = start.indexOf(0) >= 0;
    if (isUtf8(path) && !hasZeros) {
      return new TextFile(path, StandardCharsets.UTF_8, false);
    }
    if (!isWestern(path) || hasZeros) {
      throw new DataFormatException(
          "%s is not UTF-8; write its encoding in %s, such as 'encoding: Shift_JIS'.",
          path, path.resolveSibling(TableOptions.FILE));
    }
    return new TextFile(path, WINDOWS, true);
  }

  /**
   * Whether a file may be Windows-1252: it has no byte without a meaning there, and letters with
   * accents rarely follow each other. In other alphabets, whole words consist of such bytes.
   */
  private static boolean isWestern(Path path) throws IOException {
    long letters = 0;
    long inWords = 0;
    try (Reader text = new InputStreamReader(DataFiles.open(path), StandardCharsets.ISO_8859_1);
        BufferedReader bytes = new BufferedReader(text, BUFFER)) {
      int successive = 0;
      for (int next = bytes.read(); next >= 0; next = bytes.read()) {
        if (UNDEFINED.indexOf(next) >= 0) {
          return false;
        }
        successive = next >= FIRST_LETTER ? successive + 1 : 0;
        letters += successive > 0 ? 1 : 0;
        inWords += successive > MAX_SUCCESSIVE ? 1 : 0;
      }
    }
    return 4 * inWords <= letters;
  }

  private static boolean isUtf8(Path path) throws IOException {

    try (Reader text =
        new InputStreamReader(DataFiles.open(path), StandardCharsets.UTF_8.newDecoder())) {
      text.transferTo(Writer.nullWriter());
      return true;
    } catch (CharacterCodingException e) {
      return false;
    }
  }

  /**
   * The file's non-empty lines, split at a separator. A space as the separator matches any run of
   * blanks.
   */
  Lines lines(char separator) {
    return new Separated(path, charset.name(), String.valueOf(separator), false);
  }

  /**
   * The lines of a text file, cut into cells.
   *
   * @param isStrict whether to read {@link CsvRecords}; one with an open quotation mark has the
   *     cells {@link #UNCLOSED}
   */
  record Separated(Path file, String encoding, String separator, boolean isStrict)
      implements Lines {
    @Override
    @SuppressWarnings("removal") // FastCSV has no other way to accept text after a closing quote
    public Stream<Line> read() throws IOException {
      char mark = separator.charAt(0);
      CsvReaderBuilder parser =
          CsvReader.builder()
              .fieldSeparator(mark)
              .extraFieldStrategy(FieldMismatchStrategy.IGNORE)
              .missingFieldStrategy(FieldMismatchStrategy.IGNORE)
              .allowExtraCharsAfterClosingQuote(true);
      // In this form, split needs no regular expression.
      String quoted = (Character.isLetterOrDigit(mark) ? "" : "\\") + mark;
      Reader text = mark == BLANK ? new SingleBlanks(text()) : text();
      Stream<Line> lines =
          isStrict
              ? CsvRecords.of(new BufferedReader(text).lines(), mark)
                  .map(record -> new Line(record.line(), cells(record.content(), quoted, parser)))
              : parser.ofCsvRecord(text).stream()
                  .map(record -> new Line(record.getStartingLineNumber(), record.getFields()));
      return lines.onClose(() -> Lines.close(text));
    }

    private static List<String> cells(String record, String quoted, CsvReaderBuilder parser) {
      if (record.indexOf('"') < 0) { // a parser for each line would take most of the time
        return Arrays.asList(record.split(quoted, -1));
      }
      try {
        List<String> cells =
            parser.ofCsvRecord(record + "\n").stream()
                .map(CsvRecord::getFields)
                .findFirst()
                .orElse(List.of(""));
        return !record.contains("\n") && cells.getLast().endsWith("\n") ? UNCLOSED : cells;
      } catch (CsvParseException e) {
        return UNCLOSED;
      }
    }

    private Reader text() throws IOException {
      BufferedReader text =
          new BufferedReader(
              new InputStreamReader(DataFiles.open(file), Charset.forName(encoding)), BUFFER);
      text.mark(1);
      if (text.read() != BYTE_ORDER_MARK) {
        text.reset();
      }
      return text;
    }
  }
}
