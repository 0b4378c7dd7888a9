package io.coppice.partner;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.data.DataKind;
import io.coppice.planner.Recipe;
import java.io.PrintWriter;
import java.io.StringReader;
import java.io.StringWriter;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class TerminalApproverTest {

  private static String form(boolean requiresNoise, DataKind data) {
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
                false));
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
