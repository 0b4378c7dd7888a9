package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.luben.zstd.ZstdInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.Objects;

/** The directories of earlier versions. The README beside their archives describes them. */
final class StoredDirectories {

  private StoredDirectories() {}

  /** Gives each machine a subdirectory, with the stored permissions and links. */
  static void unpack(Path directory) throws IOException, InterruptedException {
    unpack("d8c5e001d", directory);
  }

  static void unpack(String name, Path directory) throws IOException, InterruptedException {
    String resource = "/stored-directories/" + name + ".tar.zst";
    Process tar =
        new ProcessBuilder("tar", "-xpf", "-")
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .start();
    try (InputStream archive =
            new ZstdInputStream(
                Objects.requireNonNull(StoredDirectories.class.getResourceAsStream(resource)));
        OutputStream input = tar.getOutputStream()) {
      archive.transferTo(input);
    }
    assertThat(tar.getInputStream()).isEmpty();
    assertThat(tar.waitFor()).isZero();
  }
}
