package io.coppice.data.array;

import static java.nio.charset.StandardCharsets.UTF_32BE;
import static java.nio.charset.StandardCharsets.UTF_32LE;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.Notation;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * An array in NumPy's format (numpy.lib.format): a magic number, a header that is a Python dict,
 * and the values. Elements are counted in C order, however they are stored.
 */
public final class NumpyArray {

  private static final byte[] MAGIC = {(byte) 0x93, 'N', 'U', 'M', 'P', 'Y'};
  private static final int MAX_HEADER_BYTES = 1 << 16;
  private static final Pattern TYPE = Pattern.compile("'descr': *'([<>|=]?)([a-zA-Z])([0-9]*)'");
  private static final Pattern FORTRAN = Pattern.compile("'fortran_order': *(True|False)");
  private static final Pattern SHAPE = Pattern.compile("'shape': *\\(([0-9, L]*)\\)");

  private final String where;
  private final char kind;
  private final int width;
  private final int[] shape;
  private final boolean fortran;
  private final ByteBuffer values;

  /**
   * Reads an array up to the end of a stream.
   *
   * @param where the array's name for the user; every message starts with it
   * @throws DataFormatException if it is broken or too large, or has neither numbers nor texts
   */
  NumpyArray(InputStream in, String where) throws IOException {
    this.where = where;
    String header = header(in);
    Matcher type = find(TYPE, header);
    kind = type.group(2).charAt(0);
    if (kind == 'O') {
      throw new DataFormatException(
          where + " has pickled Python objects; save an array of numbers or texts.");
    }
    if (!(kind + type.group(3)).matches("f[248]|[iu][1248]|b1|[US][1-9][0-9]{0,4}")) {
      throw new DataFormatException(
          "%s has the type %s; it must have numbers, texts, or True and False.",
          where, kind + type.group(3));
    }
    width = Integer.parseInt(type.group(3)) * (kind == 'U' ? 4 : 1);
    double[] claimed = // doubles, because a forged size could overflow
        Arrays.stream(find(SHAPE, header).group(1).split("[, L]+"))
            .filter(size -> !size.isEmpty())
            .mapToDouble(Double::parseDouble)
            .toArray();
    double bytes = Arrays.stream(claimed).reduce(width, (a, b) -> a * b);
    values = ByteBuffer.wrap(DataFiles.rest(in, where, bytes));
    values.order(type.group(1).equals(">") ? ByteOrder.BIG_ENDIAN : ByteOrder.LITTLE_ENDIAN);
    shape = Arrays.stream(claimed).mapToInt(n -> (int) n).toArray();
    fortran = find(FORTRAN, header).group(1).equals("True");
  }

  private String header(InputStream in) throws IOException {
    byte[] start = in.readNBytes(8);
    if (start.length < 8 || !Arrays.equals(start, 0, 6, MAGIC, 0, 6)) {
      throw new DataFormatException(where + " is not a NumPy array.");
    }
    // The header's length takes two bytes in version 1, and four in later ones.
    byte[] size = in.readNBytes(start[6] == 1 ? 2 : 4);
    ByteBuffer length = ByteBuffer.wrap(Arrays.copyOf(size, 4)).order(ByteOrder.LITTLE_ENDIAN);
    int headerLength = length.getInt();
    if (headerLength < 0 || headerLength > MAX_HEADER_BYTES) {
      throw new DataFormatException(where + " has a broken header: its length is wrong.");
    }
    return new String(in.readNBytes(headerLength), StandardCharsets.ISO_8859_1);
  }

  private Matcher find(Pattern pattern, String text) {
    Matcher found = pattern.matcher(text);
    if (!found.find()) {
      throw new DataFormatException(
          where + " has a broken header, or is a structured array; save one array of numbers.");
    }
    return found;
  }

  String where() {
    return where;
  }

  /** Size of each dimension. */
  public int[] shape() {
    return shape.clone();
  }

  /** Values per entry of the first dimension. */
  int entrySize() {
    return Arrays.stream(shape).skip(1).reduce(1, (a, b) -> a * b);
  }

  /** Whether the values are bytes from 0 to 255, as pixels are. */
  boolean isBytes() {
    return kind == 'u' && width == 1;
  }

  /** Whether the values are numbers, not texts. */
  boolean isNumeric() {
    return kind != 'U' && kind != 'S';
  }

  /** Where an element is stored. */
  private int position(int element) {
    if (!fortran) {
      return element * width;
    }
    int rest = element;
    int position = 0;
    for (int d = shape.length - 1; d >= 0; d--) {
      position = position * shape[d] + rest % shape[d];
      rest /= shape[d];
    }
    return position * width;
  }

  byte byteAt(int element) {
    return values.get(position(element));
  }

  double number(int element) {
    int at = position(element);
    if (kind != 'f') {
      return whole(at);
    }
    return switch (width) {
      case 2 -> Float.float16ToFloat(values.getShort(at));
      case 4 -> values.getFloat(at);
      default -> values.getDouble(at);
    };
  }

  /**
   * All elements.
   *
   * @throws DataFormatException if they are not numbers
   */
  public double[] numbers() {
    if (!isNumeric()) {
      throw new DataFormatException("%s has texts; it must have numbers.", where);
    }
    int count = values.capacity() / width;
    DataFiles.checkRoom(where, (double) Double.BYTES * count);
    double[] numbers = new double[count];
    Arrays.setAll(numbers, this::number);
    return numbers;
  }

  private long whole(int at) {
    boolean signed = kind == 'i';
    return switch (width) {
      case 1 -> signed ? values.get(at) : values.get(at) & 0xff;
      case 2 -> signed ? values.getShort(at) : values.getShort(at) & 0xffff;
      case 4 -> signed ? values.getInt(at) : Integer.toUnsignedLong(values.getInt(at));
      default -> values.getLong(at);
    };
  }

  /** An element as text, such as a class name. */
  String text(int element) {
    if (isNumeric()) {
      return Notation.text(number(element));
    }
    boolean big = values.order() == ByteOrder.BIG_ENDIAN;
    Charset charset = kind == 'S' ? StandardCharsets.UTF_8 : big ? UTF_32BE : UTF_32LE;
    return new String(values.array(), position(element), width, charset).replace("\0", "").strip();
  }
}
