package io.coppice.run;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OwnScoreTest {

  @ParameterizedTest
  @CsvSource({
    "a ruined model, 0.95, 0.2, 0.14, 2.3, 1000, true",
    "the same without a loss, 0.95, NaN, 0.14, NaN, 0, true",
    "the same in percent, 95, NaN, 14, NaN, 0, true",
    "the same with only a loss, NaN, 0.2, NaN, 2.3, 0, true",
    "outputs that are no numbers, 0.1, 2.3, 0.1, Infinity, 1000, true",
    "a ruined regression in small units, 0.9, 0.001, -3, 0.04, 1000, true",
    "memorised samples are forgotten, 1, 0.001, 0.9, 0.3, 1000, false",
    "the same with only a loss, NaN, 0.001, NaN, 0.3, 0, false",
    "bad luck with few samples, 0.95, 0.2, 0.75, 0.6, 20, false",
    "an untrained model guesses the frequent class, 0.95, 0.69, 0.7, 0.6, 1000, false",
    "training from below one percent, 0.9, NaN, 30, NaN, 0, false",
    "the partner's own labels are swapped, 0.4, 0.8, 0.05, 3, 1000, false",
    "a negative loss improves, NaN, -1, NaN, -5, 0, false",
    "no score is known, NaN, NaN, NaN, NaN, 0, false"
  })
  void onlyAFarWorseModelCounts(
      String story,
      double firstQuality,
      double firstLoss,
      double quality,
      double loss,
      int samples,
      boolean isFar) {
    OwnScore first = new OwnScore(firstQuality, firstLoss, samples, Skill.UNKNOWN);

    assertThat(new OwnScore(quality, loss, samples, Skill.UNKNOWN).isFarBelow(first))
        .as(story)
        .isEqualTo(isFar);
  }

  @ParameterizedTest
  @CsvSource({
    "nothing is learnt, 0.1, 2.3, 0.12, 2.29, GUESSING",
    "the same in percent and without a loss, 10, NaN, 12, NaN, GUESSING",
    "only a loss, NaN, 1, NaN, 17, GUESSING",
    "a lower loss, NaN, 1, NaN, 0.9, UNKNOWN",
    "a rare class is ranked but never named, 0.95, 0.69, 0.95, 0.15, UNKNOWN",
    "a rare class is found at the cost of accuracy, 0.95, NaN, 0.85, NaN, UNKNOWN",
    "swapped labels with a rare class, 0.95, NaN, 0.1, NaN, GUESSING",
    "an overconfident good model, 0.5, 0.69, 0.8, 0.9, UNKNOWN",
    "no score, NaN, NaN, NaN, NaN, UNKNOWN"
  })
  void namedScoresAreComparedWithConstantAnswers(
      String story, double guessed, double guessedLoss, double quality, double loss, Skill skill) {
    OwnScore constant = new OwnScore(guessed, guessedLoss, 0, Skill.UNKNOWN);

    assertThat(new OwnScore(quality, loss, 0, Skill.UNKNOWN).against(constant))
        .as(story)
        .isEqualTo(skill);
  }
}
