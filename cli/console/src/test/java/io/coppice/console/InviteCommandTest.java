package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.relay.Invitation;
import io.coppice.relay.Coalition;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class InviteCommandTest {

  @TempDir private Path directory;

  @Test
  void printsNothingButTheInvitation() throws IOException {
    Coalition coalition = Coalition.in(directory, "fl.example.org");
    CommandRun run = CommandRun.of("invite", "north", "--print", "--again", "--dir=" + directory);
    assertThat(run.exitCode()).isZero();
    Invitation invitation = Invitation.read(Files.writeString(directory.resolve("out"), run.out()));
    assertThat(invitation.text()).isEqualTo(run.out());
    assertThat(coalition.partners().find("north")).isPresent();
    assertThat(Path.of("north.invitation")).doesNotExist();
  }

  @Test
  void printsNoTwoSecretsIntoOneFile() {
    CommandRun run = CommandRun.of("invite", "north", "south", "--print");
    assertThat(run.exitCode()).isEqualTo(Coppice.BAD_INPUT);
    assertThat(run.err()).startsWith("--print takes one partner");
  }
}
