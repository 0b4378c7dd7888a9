package io.coppice.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class NotesTest {

  @Test
  void itemsOfOneCauseAreMergedWhateverTheyContain() {
    Notes train = new Notes();
    train.warnItem("outliers", "Check %s.", "fat in %s");
    Notes test = new Notes();
    test.warnItem("outliers", "Check %s.", "St. Mary: beds");
    test.warnItem("outliers", "Check %s.", "fat in %s");
    test.add("%s: 3 rows.", "Warning");

    assertThat(Notes.ordered(Stream.concat(train.list().stream(), test.list().stream())))
        .map(note -> note.about("100 %"))
        .map(Diagnostic::toString)
        .containsExactly(
            "100 %: Warning: 3 rows.", "Warning: 100 %: Check fat in %s, St. Mary: beds.");
  }
}
