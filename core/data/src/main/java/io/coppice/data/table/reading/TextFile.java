package io.coppice.data.table.reading;

import de.siegmar.fastcsv.reader.CsvParseException;
import de.siegmar.fastcsv.reader.CsvReader;
import de.siegmar.fastcsv.reader.CsvReader.CsvReaderBuilder;
import de.siegmar.fastcsv.reader.FieldMismatchStrategy;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.table.TableOptions;
import java.io.BufferedInputStream;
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
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.mozilla.universalchardet.UniversalDetector;

/**
 * A file of text, plain or gzip.
 *
 * @param isGuessed whether nothing in the file proves the encoding
 */
record TextFile(Path path, Charset charset, boolean isGuessed) {

  static final char BLANK = ' ';

  static final Line UNCLOSED = Line.of(0, List.of("\"\n"));
  static final Line OVERLONG = Line.of(0, List.of("\"\n\n"));

  private static final Charset WINDOWS = Charset.forName("windows-1252");

  /** Other alphabets have this many non-ASCII bytes in a row, but "größe" and "°C" do not. */
  private static final int SUCCESSIVE = 3;

  private static final int BUFFER = 1 << 16;
  private static final int START = 1000;
  private static final char BYTE_ORDER_MARK = '\uFEFF';

  /**
   * Finds out the encoding. A byte order mark proves UTF-16, and valid content proves UTF-8. Any
   * other encoding is a guess.
   *
   * @param earlier the guess that the owner has consented to. It stays, because people are
   *     recognised by hashes of the decoded cells
   */
  static TextFile open(Path path, Optional<Charset> given, Optional<Charset> earlier)
      throws IOException {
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
    if (!hasZeros && decodes(path, StandardCharsets.UTF_8)) {
      return new TextFile(path, StandardCharsets.UTF_8, false);
    }
    Optional<Charset> guess = earlier.isPresent() ? earlier : guess(path);
    if (hasZeros || guess.isEmpty() || !decodes(path, guess.get())) {
      throw new DataFormatException(
          "%s is not UTF-8; write its encoding in %s, such as 'encoding: Shift_JIS'.",
          path, path.resolveSibling(TableOptions.FILE));
    }
    return new TextFile(path, guess.get(), true);
  }

  /** The detector was made for prose. In tables, it takes "µg" for Chinese and "ää" for Hebrew. */
  private static Optional<Charset> guess(Path path) throws IOException {
    if (!hasOtherAlphabet(path) && decodes(path, WINDOWS)) {
      return Optional.of(WINDOWS);
    }
    try (InputStream in = DataFiles.open(path)) {
      return Optional.ofNullable(UniversalDetector.detectCharset(in))
          .map(name -> Charset.forName(name, null));
    }
  }

  private static boolean hasOtherAlphabet(Path path) throws IOException {
    try (InputStream in = new BufferedInputStream(DataFiles.open(path))) {
      int successive = 0;
      for (int next = in.read(); next >= 0 && successive < SUCCESSIVE; next = in.read()) {
        successive = next > Byte.MAX_VALUE ? successive + 1 : 0;
      }
      return successive == SUCCESSIVE;
    }
  }

  private static boolean decodes(Path path, Charset charset) throws IOException {
    try (Reader text = new InputStreamReader(DataFiles.open(path), charset.newDecoder())) {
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
   *     cells {@link #UNCLOSED}, and one past the limit {@link #OVERLONG}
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
              .maxBufferSize(TableLimits.MAX_ROW_CHARS + BUFFER)
              .extraFieldStrategy(FieldMismatchStrategy.IGNORE)
              .missingFieldStrategy(FieldMismatchStrategy.IGNORE)
              .allowExtraCharsAfterClosingQuote(true);

      Reader text = mark == BLANK ? new SingleBlanks(text()) : text();
      Stream<Line> lines =
          isStrict
              ? CsvRecords.of(new BufferedReader(new CutLines(text)).lines(), mark)
                  .map(record -> line(record, parser))
              : parser.build(new CsvLines(file.toString()), text).stream();
      return lines.onClose(() -> Lines.close(text));
    }

    private Line line(CsvRecords.Text record, CsvReaderBuilder parser) {
      String text = record.content();
      if (text.length() > TableLimits.MAX_ROW_CHARS) {
        return OVERLONG.at(record.line());
      }
      if (text.indexOf('"') < 0) { // a parser for each line would take most of the time
        return Line.split(record.line(), text, separator.charAt(0));
      }
      try {
        Line line =
            parser.build(new CsvLines(""), text + "\n").stream()
                .findFirst()
                .orElseGet(() -> Line.of(0, List.of("")));
        boolean isOpen = !text.contains("\n") && line.endsWithBreak();
        return (isOpen ? UNCLOSED : line).at(record.line());
      } catch (CsvParseException e) { // only the limit of columns is left
        return Line.of(record.line(), Collections.nCopies(TableLimits.MAX_COLUMNS + 1, "?"));
      }
    }

    /** Counts the line breaks outside quotation marks, except those after an empty line. */
    @Override
    public long count() throws IOException {
      long lines = 1;
      boolean isQuoted = false;
      int length = 0;
      byte[] bytes = new byte[BUFFER];
      try (InputStream in = DataFiles.open(file)) {
        for (int count = in.read(bytes); count >= 0; length += count, count = in.read(bytes)) {
          for (int i = 0; i < count; i++) {
            if (bytes[i] == '"') {
              isQuoted = !isQuoted;
            } else if (bytes[i] == '\n' && !isQuoted) {
              lines += length + i > 2 ? 1 : 0;
              length = -i;
            }
          }
        }
      }
      return lines;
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
