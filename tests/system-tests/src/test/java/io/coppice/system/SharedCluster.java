package io.coppice.system;

import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.testing.Repository;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.IntStream;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * Gives the tests of a class one cluster, which ends after the last of them. A test that stops a
 * part of it must start that part again. One that leaves runs unfinished calls {@link
 * LocalCluster#tidyUp}.
 */
final class SharedCluster implements ParameterResolver {

  private static final Path MNIST = Repository.file("data/mnist");

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return parameter.getParameter().getType() == LocalCluster.class;
  }

  @Override
  public LocalCluster resolveParameter(ParameterContext parameter, ExtensionContext context) {
    if (context.getTestMethod().isPresent()) {
      return resolveParameter(parameter, context.getParent().orElseThrow());
    }
    return context
        .getStore(ExtensionContext.Namespace.GLOBAL)
        .getOrComputeIfAbsent(LocalCluster.class, type -> start(), LocalCluster.class);
  }

  private static LocalCluster start() {
    try {
      Path streams = Files.createTempDirectory(Path.of("target"), "cluster");
      return new LocalCluster(first(600, Split.TRAIN), first(100, Split.TEST), streams);
    } catch (Exception e) {
      throw new AssertionError(e);
    }
  }

  /** The first images of the shipped digits. */
  static Dataset first(int count, Split split) {
    return Datasets.open(MNIST, split).subset(IntStream.range(0, count).toArray());
  }
}
