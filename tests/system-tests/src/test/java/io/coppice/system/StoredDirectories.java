package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.luben.zstd.ZstdInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.Objects;

/** The directories of a released version. The README beside their archive describes them. */
final class StoredDirectories {

  private static final String ARCHIVE = "/stored-directories/d8c5e001d.tar.zst";

  private StoredDirectories() {}

  /** Gives each machine a subdirectory, with the stored permissions and links. */
  static void unpack(Path directory) throws IOException, InterruptedException {
    Process tar =
        new ProcessBuilder("tar", "-xpf", "-")
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .start();
    try (InputStream archive =
            new ZstdInputStream(
                Objects.requireNonNull(StoredDirectories.class.getResourceAsStream(ARCHIVE)));
        OutputStream input = tar.getOutputStream()) {
      archive.transferTo(input);
    }
    assertThat(tar.getInputStream()).isEmpty();
    assertThat(tar.waitFor()).isZero();
  }
}
