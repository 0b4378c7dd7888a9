package io.coppice.keeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KeeperMemoryTest {

  private static final ByteBuffer LIST = ByteBuffer.wrap(new byte[] {1, 2});
  private static final ByteBuffer OTHER_LIST = ByteBuffer.wrap(new byte[] {3, 4});

  @TempDir private Path directory;
  private Path file;

  @BeforeEach
  void name() {
    file = directory.resolve("run.keys");
  }

  @Test
  void everyRoundIsUnblindedInOneWayOnly() {
    KeeperMemory memory = KeeperMemory.create(file);
    memory.remember(3, LIST);
    assertThat(memory.allows(3, LIST)).isTrue();
    assertThat(memory.allows(3, OTHER_LIST)).isFalse();
    assertThat(memory.allows(2, LIST)).isFalse();
    assertThat(memory.allows(4, OTHER_LIST)).isTrue();
    assertThatThrownBy(() -> memory.remember(3, OTHER_LIST))
        .isInstanceOf(IllegalStateException.class);
  }

  @Test
  void afterACrashTheSameAnswerIsAllowedAndNoOther() {
    KeeperMemory memory = KeeperMemory.create(file);
    memory.remember(3, LIST);
    KeeperMemory restored = KeeperMemory.read(file).orElseThrow();
    assertThat(restored.round()).isEqualTo(3);
    assertThat(restored.allows(3, LIST)).isTrue();
    assertThat(restored.allows(3, OTHER_LIST)).isFalse();
    assertThat(restored.keys().x25519().getPrivate())
        .isEqualTo(memory.keys().x25519().getPrivate());
    assertThat(restored.keys().mlKem().getPrivate().getEncoded())
        .isEqualTo(memory.keys().mlKem().getPrivate().getEncoded());
  }

  /** Two sums of a round would tell somebody's update. */
  @Test
  void aSecondProcessDoesNotAnswerDifferently() {
    KeeperMemory first = KeeperMemory.create(file);
    KeeperMemory second = KeeperMemory.read(file).orElseThrow();
    first.remember(3, LIST);
    assertThat(second.allows(3, OTHER_LIST)).isFalse();
    assertThat(second.allows(3, LIST)).isTrue();
  }

  @Test
  void aDamagedFileIsNotReplacedByNewKeys() throws IOException {
    KeeperMemory.create(file);
    Files.writeString(file, Files.readString(file).substring(0, 300));
    assertThatThrownBy(() -> KeeperMemory.read(file))
        .hasMessage(file + " is damaged; without it, this keeper cannot unblind the run.");
  }

  @Test
  void nothingIsLeftOfAFinishedRun() {
    KeeperMemory.create(file).delete();
    assertThat(directory.toFile().listFiles()).singleElement().matches(mark -> mark.length() == 0);
    assertThat(KeeperMemory.hasEnded(file)).isTrue();
    assertThat(KeeperMemory.read(file)).isEmpty();
  }

  @Test
  void aNewerFileIsNotRewritten() throws IOException {
    KeeperMemory memory = KeeperMemory.create(file);
    String newer = Files.readString(file) + "\nrefused 3";
    Files.writeString(file, newer);
    assertThatThrownBy(() -> memory.remember(3, LIST))
        .hasMessageContaining("needs a newer Coppice");
    assertThat(file).hasContent(newer);
  }
}
