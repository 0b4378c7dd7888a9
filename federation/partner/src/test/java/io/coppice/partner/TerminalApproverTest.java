package io.coppice.partner;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.consent.Clause;
import io.coppice.consent.Recipe;
import io.coppice.data.DataKind;
import io.coppice.testing.Await;
import java.io.PipedReader;
import java.io.PipedWriter;
import java.io.PrintWriter;
import java.io.StringReader;
import java.io.StringWriter;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;

class TerminalApproverTest {

  private boolean runsKeeper = true;

  private String form(boolean requiresNoise, DataKind data) {
    StringWriter out = new StringWriter();
    var approver = new TerminalApprover(new StringReader("y\n"), new PrintWriter(out));
    var _ =
        approver.approve(
            new Question.Participation(
                List.of("east", "north", "west"),
                8,
                requiresNoise,
                false,
                Optional.of(data),
                false,
                runsKeeper,
                OptionalInt.empty()));
    return out.toString();
  }

  @Test
  void defaultsWithoutNoiseAreAnExceptionIfNoiseIsRequired() {
    assertThat(form(true, DataKind.TABLE))
        .containsSubsequence("Without it: none.", "If you make an exception", Recipe.TABLE_LIMITS);
    assertThat(form(false, DataKind.TABLE))
        .contains(Recipe.TABLE_LIMITS)
        .doesNotContain("exception");
  }

  @Test
  void withoutAKeeperTheKeepersSufficeToReadAnUpdate() {
    assertThat(form(false, DataKind.TABLE)).contains("all other partners");
    runsKeeper = false;
    assertThat(form(false, DataKind.TABLE))
        .contains("keepers together can read")
        .doesNotContain("all other partners");
  }

  @Test
  void nothingIsPrintedUnderAnOpenQuestion() throws Exception {
    StringWriter screen = new StringWriter();
    PrintWriter out = new PrintWriter(screen);
    try (PipedWriter keyboard = new PipedWriter();
        var threads = Executors.newSingleThreadExecutor()) {
      var approver = new TerminalApprover(new PipedReader(keyboard), out);
      List<Clause> clauses =
          List.of(
              new Clause.Quorum(3, List.of("a", "b", "c", "d")),
              new Clause.Keepers(List.of("b", "c")));
      var answer =
          threads.submit(
              () ->
                  approver.approve(
                      new Question.RunStart(
                          "r", Question.Stage.WITHOUT_NOISE, clauses, Optional.empty())));
      Await.until(
          "the question is shown", () -> screen.toString().contains("[y/N]"), screen::toString);
      approver.whenAnswered(() -> out.println("a warning"));
      approver.waitingWriter().println("a script's line");
      approver.unlessAsking(() -> out.println("progress"));
      assertThat(screen.toString().strip()).endsWith("with all 2 points? [y/N]");

      keyboard.write("\n");
      keyboard.flush();
      assertThat(answer.get()).contains(false);
    }
    assertThat(screen.toString())
        .containsSubsequence(
            "1. Others may learn your update",
            "2. The keepers b, c",
            "[y/N]",
            "a warning",
            "a script's line")
        .doesNotContain("progress");
  }

  @Test
  void theFormNamesOnlyWhatAppliesToTheData() {
    assertThat(form(false, DataKind.TABLE)).contains("Histograms", "validation", "whole rows");
    assertThat(form(false, DataKind.WINDOWS))
        .contains("Histograms", "if a run holds out")
        .doesNotContain("neurons");
    assertThat(form(false, DataKind.IMAGES))
        .contains("whole images")
        .doesNotContain("istograms", "validation", "neurons", "rows", "columns");
  }
}
