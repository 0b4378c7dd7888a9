package io.coppice.console.tail;

import static io.coppice.common.Figures.count;

import io.coppice.common.PlainText;
import io.coppice.protocol.log.LogRecord;
import io.coppice.schemas.Topic;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Collection;
import java.util.Locale;
import org.jline.utils.AttributedString;
import org.jline.utils.AttributedStringBuilder;
import org.jline.utils.AttributedStyle;

/**
 * Records as aligned lines with time, position, key, name and fields.
 *
 * <p>Columns are as wide as the widest entry so far.
 */
public final class TextFormat {

  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSS'Z'", Locale.ROOT)
          .withZone(ZoneOffset.UTC);

  private static final AttributedStyle PLAIN = AttributedStyle.DEFAULT;
  private static final AttributedStyle FAINT = PLAIN.faint();
  private static final AttributedStyle NAME = PLAIN.bold();
  private static final AttributedStyle WARNING = NAME.foreground(AttributedStyle.RED);

  /** Room for most partitions and offsets after a topic's name. */
  private static final int POSITION_WIDTH = "-0@0000".length();

  private int placeWidth;
  private int keyWidth;
  private int nameWidth = "UpdateSubmitted".length();

  /**
   * @param topics the topics to print
   */
  public TextFormat(Collection<Topic> topics) {
    for (Topic topic : topics) {
      placeWidth = Math.max(placeWidth, topic.suffix().length() + POSITION_WIDTH);
    }
  }

  /** A record in one line. */
  public AttributedString line(LogRecord record) {
    if (record.fault() != null) {
      String text = count(record.bytes()) + " bytes, " + PlainText.line(record.fault());
      return line(record, WARNING, "Unreadable", text);
    }
    if (record.value() == null) {
      return record.topic().retention() == Topic.Retention.COMPACTED
          ? line(record, NAME, "Tombstone", "no value: deletes the earlier record with this key")
          : line(record, NAME, "Empty", "no value");
    }
    String name = FieldText.name(record.value());
    AttributedStyle style = name.contains("Rejected") ? WARNING : NAME;
    return line(record, style, name, FieldText.of(record.value()));
  }

  private AttributedString line(LogRecord record, AttributedStyle style, String name, String text) {
    String place = record.position();
    String key = record.key() == null ? "-" : PlainText.line(record.key());
    placeWidth = Math.max(placeWidth, place.length());
    keyWidth = Math.max(keyWidth, key.length());
    nameWidth = Math.max(nameWidth, name.length());
    AttributedStringBuilder line = new AttributedStringBuilder();
    line.styled(FAINT, TIME.format(Instant.ofEpochMilli(record.timestamp()))).append("  ");
    line.append(padded(place, placeWidth));
    line.styled(FAINT, padded(key, keyWidth));
    line.styled(style, padded(name, nameWidth));
    line.append(text);
    return line.toAttributedString();
  }

  private static String padded(String text, int width) {
    return text + " ".repeat(width + 2 - text.length());
  }
}
