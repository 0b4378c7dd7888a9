package io.coppice.data;

import io.coppice.common.user.DataFormatException;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * A data set that was found on disk, and is read only on demand.
 *
 * @param train reads the training data, or everything if there is no test data
 * @param test reads the test data
 */
public record DataSource(Supplier<Dataset> train, Optional<Supplier<Dataset>> test) {

  /**
   * A source of unlabelled samples, which can be used only for prediction.
   *
   * @param problem the error message for an attempt to train on them
   */
  public static DataSource unlabelled(String problem, Supplier<Dataset> samples) {
    return new DataSource(
        () -> {
          throw new DataFormatException(problem);
        },
        Optional.of(() -> samples.get().withoutClasses(problem)));
  }
}
