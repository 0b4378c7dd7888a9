package io.coppice.partner;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.planner.Recipe;
import java.io.PrintWriter;
import java.io.StringReader;
import java.io.StringWriter;
import java.util.List;
import org.junit.jupiter.api.Test;

class TerminalApproverTest {

  private static String form(boolean requiresNoise) {
    StringWriter out = new StringWriter();
    var approver = new TerminalApprover(new StringReader("y\n"), new PrintWriter(out));
    var _ =
        approver.approve(
            new Question.Participation(
                List.of("east", "north", "west"), 8, requiresNoise, false, false));
    return out.toString();
  }

  @Test
  void defaultsWithoutNoiseAreAnExceptionIfNoiseIsRequired() {
    assertThat(form(true))
        .containsSubsequence("Without it: none.", "If you make an exception", Recipe.TABLE_LIMITS);
    assertThat(form(false)).contains(Recipe.TABLE_LIMITS).doesNotContain("exception");
  }
}
