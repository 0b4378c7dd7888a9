package io.coppice.agent;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.UserError;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.protocol.relay.Invitation;
import io.coppice.schemas.Signatures;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

/** An agent must never act for a partner that has joined for private runs. */
class AgentProgramTest {

  @TempDir private Path directory;

  @BeforeEach
  void join() throws IOException {
    Invitation invitation =
        new Invitation(
            "https://localhost:1",
            "a",
            Signatures.newKeyPair().getPrivate(),
            LocalDate.MAX,
            Optional.empty());
    invitation.write(directory.resolve("a.invitation"));
    PartnerHome home = new PartnerHome("a", Files.createDirectory(directory.resolve("a")));
    var _ = home.key();
    home.write(PartnerFiles.PROPERTIES, home.member(invitation, Optional.empty()).lines());
  }

  @ParameterizedTest
  @CsvSource({
    "@/a.invitation --directory=@/a, belongs to 'coppice join'",
    "--key-file=@/other.pem --directory=@/a, belongs to 'coppice join'",
    "--key-file=@/a/partner.pem --directory=@/other, belongs to 'coppice join'",
    "--command-config=@/a/relay.properties, name your invitation instead",
    "@/a.invitation --key-file=@/a/partner.pem, leave out"
  })
  void theDirectoryAndTheKeyOfJoinAreRefused(String options, String message) {
    String[] words = options.replace("@", directory.toString()).split(" ");
    AgentProgram agent = CommandLine.populateCommand(new AgentProgram(), words);
    assertThatThrownBy(agent::call).isInstanceOf(UserError.class).hasMessageContaining(message);
  }
}
