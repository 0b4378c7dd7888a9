package io.coppice.ring;

import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Datasets;
import io.coppice.learning.data.Split;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.IntStream;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * Gives all tests the same ring. It starts with the first test that needs it and ends after the
 * last test. A test that stops a part of it must start that part again. One that leaves runs
 * unfinished calls {@link LocalRing#tidyUp}.
 */
final class SharedRing implements ParameterResolver {

  private static final Path MNIST = Path.of("..", "data", "mnist");

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return parameter.getParameter().getType() == LocalRing.class;
  }

  @Override
  public LocalRing resolveParameter(ParameterContext parameter, ExtensionContext context) {
    return context
        .getRoot()
        .getStore(ExtensionContext.Namespace.GLOBAL)
        .getOrComputeIfAbsent(LocalRing.class, type -> start(), LocalRing.class);
  }

  private static LocalRing start() {
    try {
      return new LocalRing(
          first(600, Split.TRAIN), first(100, Split.TEST), Files.createTempDirectory("ring"));
    } catch (Exception e) {
      throw new AssertionError(e);
    }
  }

  /** The first images of the shipped digits. */
  static Dataset first(int count, Split split) {
    return Datasets.open(MNIST, split).subset(IntStream.range(0, count).toArray());
  }
}
