package io.coppice.data.source;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.awt.image.BufferedImage;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.CRC32;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.GZIPOutputStream;
import javax.imageio.ImageIO;

/** Small files that claim much, or unpack to much. */
public final class OddFiles {

  private OddFiles() {}

  public static byte[] image(String format, int width, int height) throws IOException {
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    ImageIO.write(new BufferedImage(width, height, BufferedImage.TYPE_BYTE_GRAY), format, file);
    return file.toByteArray();
  }

  /** A PNG of 3 x 2 pixels with one more chunk, which may claim another length. */
  public static byte[] png(String type, byte[] content, int length) throws IOException {
    byte[] plain = image("png", 3, 2);
    CRC32 sum = new CRC32();
    sum.update(type.getBytes(ISO_8859_1));
    sum.update(content);
    return ByteBuffer.allocate(plain.length + 12 + content.length)
        .put(plain, 0, 33)
        .putInt(length)
        .put(type.getBytes(ISO_8859_1))
        .put(content)
        .putInt((int) sum.getValue())
        .put(plain, 33, plain.length - 33)
        .array();
  }

  /** The content of a PNG's comment or colour profile that unpacks to 300 MB. */
  static byte[] packedComment() throws IOException {
    ByteArrayOutputStream chunk = new ByteArrayOutputStream();
    chunk.writeBytes("Comment\0\0".getBytes(ISO_8859_1));
    try (OutputStream out = new DeflaterOutputStream(chunk)) {
      byte[] megabyte = new byte[1_000_000];
      for (int i = 0; i < 300; i++) {
        out.write(megabyte);
      }
    }
    return chunk.toByteArray();
  }

  /**
   * A grey TIFF of 3 x 2 pixels, which also serves as EXIF data.
   *
   * @param tags further entries, each as its tag, type, count, and value or offset
   */
  public static byte[] tiff(int size, int[]... tags) {
    int[][] usual = {
      {256, 3, 1, 3}, {257, 3, 1, 2}, {258, 3, 1, 8}, {262, 3, 1, 1}, {273, 4, 1, 0}, {279, 4, 1, 6}
    };
    ByteBuffer file = ByteBuffer.allocate(size).order(ByteOrder.LITTLE_ENDIAN);
    file.putInt(0x2a4949).putInt(8).putShort((short) (usual.length + tags.length));
    for (int[][] part : new int[][][] {usual, tags}) {
      for (int[] tag : part) {
        file.putShort((short) tag[0]).putShort((short) tag[1]).putInt(tag[2]).putInt(tag[3]);
      }
    }
    return file.array();
  }

  /** Writes a gzip file in which a text repeats for so many megabytes. */
  static Path gzip(Path file, String start, String repeated, int megabytes, String end)
      throws IOException {
    byte[] megabyte = packed(repeated.repeat(1_000_000 / repeated.length()));
    try (OutputStream out = Files.newOutputStream(file)) {
      out.write(packed(start));
      for (int i = 0; i < megabytes; i++) {
        out.write(megabyte);
      }
      out.write(packed(end));
    }
    return file;
  }

  private static byte[] packed(String text) throws IOException {
    ByteArrayOutputStream member = new ByteArrayOutputStream();
    try (OutputStream out = new GZIPOutputStream(member)) {
      out.write(text.getBytes(ISO_8859_1));
    }
    return member.toByteArray();
  }
}
