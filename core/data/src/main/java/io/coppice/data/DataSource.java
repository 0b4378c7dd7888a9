package io.coppice.data;

import io.coppice.common.user.DataFormatException;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Data at a path that was not read yet.
 *
 * @param train reads the training data, or everything if there is no test data
 * @param test reads the test data
 */
public record DataSource(Supplier<Dataset> train, Optional<Supplier<Dataset>> test) {

  /**
   * Samples without classes. They can only be predicted.
   *
   * @param problem why nobody can train on them
   */
  public static DataSource unlabelled(String problem, Supplier<Dataset> samples) {
    return new DataSource(
        () -> {
          throw new DataFormatException(problem);
        },
        Optional.of(() -> samples.get().withoutClasses(problem)));
  }
}
