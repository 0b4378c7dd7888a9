package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.system.Machine.Command;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Patients get the same protection in a NumPy array as in a CSV file. */
@Tag("modes")
class UnnamedRowsTest extends CoalitionStory {

  @Test
  void theirOwnerIsAskedAboutNoise() throws IOException {
    Path rows = Repository.file("core/data/src/test/resources/data/cases/one-hot/x.npz");
    startHost();
    operator.run("invite", "a", "b", "c");

    Command join = startJoin(hospital("a", Map.of()), rows.toString());

    join.await("Do runs need differential privacy?");
    join.answer("", "");
    join.await("You stay out of runs with differential privacy");
    assertThat(join.output()).contains("from a different person", "save them as a CSV file");
  }
}
