package io.coppice.data.image;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.drew.imaging.FileType;
import io.coppice.data.image.ImageFile.Size;
import io.coppice.data.source.OddFiles;
import java.io.ByteArrayInputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** Each format keeps its EXIF data in another place. JPEG is among {@link PeoplesImagesTest}'s. */
class OrientationTest {

  private static final byte[] ON_ITS_SIDE = OddFiles.tiff(200, new int[] {274, 3, 1, 6});

  private static ImageFile file(byte[] bytes) {
    return new ImageFile("a", () -> new ByteArrayInputStream(bytes));
  }

  @Test
  void pngAndTiffAreTurned() throws Exception {
    byte[] png = OddFiles.png("eXIf", ON_ITS_SIDE, ON_ITS_SIDE.length);

    assertThat(file(png).decode(9).height()).isEqualTo(3);
    assertThat(file(ON_ITS_SIDE).decode(9).height()).isEqualTo(3);
    assertThat(file(OddFiles.tiff(200)).size()).isEqualTo(new Size(2, 3));
  }

  @Test
  void webpIsTurned() throws Exception {
    byte[] plain =
        Files.readAllBytes(Path.of("src/test/resources/data/cases/several-formats/ring/0.webp"));
    ByteBuffer webp = ByteBuffer.allocate(plain.length + 208).order(ByteOrder.LITTLE_ENDIAN);
    webp.put(plain).put("EXIF".getBytes(ISO_8859_1)).putInt(200).put(ON_ITS_SIDE);
    webp.putInt(4, webp.capacity() - 8);

    assertThat(Orientation.of(new ByteArrayInputStream(webp.array()), FileType.WebP)).isEqualTo(6);
  }

  @Test
  void brokenMetadataSpoilNoPixels() throws Exception {
    assertThat(file(OddFiles.png("eXIf", new byte[3], 3)).decode(9).height()).isEqualTo(2);
  }
}
