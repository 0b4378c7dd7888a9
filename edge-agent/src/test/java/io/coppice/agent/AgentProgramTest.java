package io.coppice.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.UserError;
import io.coppice.consent.QuorumConsent;
import io.coppice.consent.Terms;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.keys.TrustedKeysFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

/** No option that protects an agent may stay without effect. */
class AgentProgramTest {

  private Path list;

  @BeforeEach
  void listOnePartner(@TempDir Path directory) throws IOException {
    list =
        Files.writeString(
            directory.resolve("partners.txt"),
            TrustedKeysFile.line("east", Signatures.newKeyPair().getPublic()));
  }

  private Terms terms(String options) {
    String[] words = ("--data=a.csv " + options).replace("LIST", list.toString()).split(" (?=--)");
    return CommandLine.populateCommand(new AgentProgram(), words).terms();
  }

  @Test
  void aListOfPartnersRulesOutOpenRunsAndStrangers() {
    Terms terms = terms("--run=r --partners=LIST --keepers=east");
    assertThat(terms.allowsOpenRuns()).isFalse();
    assertThat(terms.peers())
        .isEqualTo(
            Terms.Listed.of(TrustedKeysFile.readKeys(list), QuorumConsent.ALL, List.of("east")));
    assertThat(terms("--max-epsilon=8").allowsOpenRuns()).isTrue();
  }

  @ParameterizedTest
  @CsvSource({
    "--run=r --partners=no-such-file.txt, no-such-file.txt",
    "--keepers=east, needs --run and --partners",
    "--max-epsilon=8 always, needs --run and --partners",
    "--run=r --partners=LIST --keepers=nobody, nobody",
    "--run=r --partners=LIST --privacy=any, --privacy any"
  })
  void anOptionThatCannotWorkIsAnError(String options, String message) {
    assertThatThrownBy(() -> terms(options))
        .isInstanceOf(UserError.class)
        .hasMessageContaining(message);
  }
}
