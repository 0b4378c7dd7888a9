package io.coppice.inference;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.learning.export.Thresholds;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class VotesTest {

  @ParameterizedTest
  @CsvSource({
    "van car car car, true",
    "car van car, true",
    "car car, true",
    "car van, false",
    "car, false"
  })
  void twoAgreeingVotesNameAShortTrack(String labels, boolean isConfirmed) {
    Votes votes = new Votes();
    for (String label : labels.split(" ", -1)) {
      votes.add(
          new Prediction(label, Map.of(label, 1.0), null, List.of()), 1, false, Thresholds.NONE);
    }

    assertThat(votes.isSteady()).isFalse();
    assertThat(votes.result().label()).isEqualTo("car");
    assertThat(votes.isConfirmed()).isEqualTo(isConfirmed);
  }
}
