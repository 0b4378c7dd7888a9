package io.coppice.data.image;

import com.drew.imaging.FileType;
import com.drew.imaging.ImageProcessingException;
import com.drew.imaging.jpeg.JpegSegmentReader;
import com.drew.imaging.jpeg.JpegSegmentType;
import com.drew.imaging.png.PngChunkReader;
import com.drew.imaging.png.PngChunkType;
import com.drew.imaging.riff.RiffReader;
import com.drew.imaging.tiff.TiffProcessingException;
import com.drew.imaging.tiff.TiffReader;
import com.drew.lang.ByteArrayReader;
import com.drew.lang.RandomAccessReader;
import com.drew.lang.StreamReader;
import com.drew.metadata.Metadata;
import com.drew.metadata.exif.ExifIFD0Directory;
import com.drew.metadata.exif.ExifReader;
import com.drew.metadata.exif.ExifTiffHandler;
import com.drew.metadata.webp.WebpDirectory;
import com.drew.metadata.webp.WebpRiffHandler;
import java.io.IOException;
import java.io.InputStream;
import java.util.Objects;
import java.util.Set;

/**
 * Reads how the camera was held, and no other metadata. Comments and colour profiles are packed,
 * and EXIF's entries can share their bytes, so a small file could fill the memory with them.
 */
final class Orientation {

  /** Cameras write at most 64 kB. */
  private static final int MAX_EXIF_BYTES = 10_000_000;

  private final Metadata found = new Metadata();

  private Orientation() {}

  /** EXIF's number for the orientation; 1 is upright. */
  static int of(InputStream in, FileType type) throws IOException {
    Orientation orientation = new Orientation();
    try {
      orientation.search(in, type);
    } catch (ImageProcessingException e) {
      return 1; // the decoder will say what is wrong
    }
    return orientation.found.getDirectoriesOfType(ExifIFD0Directory.class).stream()
        .map(directory -> directory.getInteger(ExifIFD0Directory.TAG_ORIENTATION))
        .filter(Objects::nonNull)
        .findFirst()
        .orElse(1);
  }

  private void search(InputStream in, FileType type) throws IOException, ImageProcessingException {
    StreamReader file =
        new StreamReader(in) {
          @Override
          public byte[] getBytes(int count) throws IOException {
            if (count > MAX_EXIF_BYTES) { // the reader would allocate whatever a file claims
              skip(count);
              return new byte[0];
            }
            return super.getBytes(count);
          }
        };
    switch (type) {
      case Jpeg -> {
        for (byte[] segment :
            JpegSegmentReader.readSegments(file, Set.of(JpegSegmentType.APP1))
                .getSegments(JpegSegmentType.APP1)) {
          if (ExifReader.startsWithJpegExifPreamble(segment)) {
            read(segment);
          }
        }
      }
      case Png ->
          new PngChunkReader()
              .extract(file, Set.of(PngChunkType.eXIf))
              .forEach(chunk -> read(chunk.getBytes()));
      case WebP ->
          new RiffReader()
              .processRiff(
                  file,
                  new WebpRiffHandler(new Metadata()) {
                    @Override
                    public boolean shouldAcceptChunk(String name) {
                      return name.equals(WebpDirectory.CHUNK_EXIF);
                    }

                    @Override
                    public void processChunk(String name, byte[] exif) {
                      read(exif);
                    }
                  });
      case Tiff -> read(in.readAllBytes());
      default -> {}
    }
  }

  private void read(byte[] exif) {
    int start =
        ExifReader.startsWithJpegExifPreamble(exif) ? ExifReader.JPEG_SEGMENT_PREAMBLE.length() : 0;
    try {
      new TiffReader().processTiff(new ByteArrayReader(exif), new OneTag(found), start);
    } catch (TiffProcessingException | IOException _) {
      // The pixels may be intact, although the metadata are not.
    }
  }

  private static final class OneTag extends ExifTiffHandler {

    OneTag(Metadata found) {
      super(found, null, 0);
    }

    @Override
    public boolean tryEnterSubIfd(int tag) {
      return false;
    }

    @Override
    public boolean hasFollowerIfd() {
      return false;
    }

    /** Returns true for the tags to skip. */
    @Override
    public boolean customProcessTag(
        int offset, Set<Integer> seen, int header, RandomAccessReader reader, int tag, int bytes) {
      return tag != ExifIFD0Directory.TAG_ORIENTATION || bytes > Long.BYTES;
    }
  }
}
