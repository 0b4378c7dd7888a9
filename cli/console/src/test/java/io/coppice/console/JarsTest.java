package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.JarURLConnection;
import java.net.URISyntaxException;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.jar.JarEntry;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** A hidden copy of a library would clash with the user's own, and escape vulnerability checks. */
class JarsTest {

  @Test
  void ourJarsHoldOnlyOurClassesAndTheRelocatedOnesOfTheNotice() throws Exception {
    List<String> classes = new ArrayList<>();
    for (URL module : Collections.list(getClass().getClassLoader().getResources("io/coppice"))) {
      files(module).stream().filter(file -> file.endsWith(".class")).forEach(classes::add);
    }
    assertThat(
            classes.stream()
                .map(file -> file.replaceFirst("([^/]+/[^/]+(/shaded/[^/]+)?).*", "$1"))
                .distinct())
        .as("after an update of an older clone, run ./mvnw clean")
        .containsOnly(
            "io/coppice",
            "io/coppice/shaded/confluent",
            "io/coppice/shaded/google",
            "io/coppice/shaded/kafka");
  }

  /** Maven gives a module as a jar, or before packaging as a directory. */
  private static List<String> files(URL ourPackage) throws IOException, URISyntaxException {
    if (ourPackage.openConnection() instanceof JarURLConnection jar) {
      return jar.getJarFile().stream().map(JarEntry::getName).toList();
    }
    Path root = Path.of(ourPackage.toURI()).getParent().getParent();
    try (Stream<Path> files = Files.walk(root)) {
      return files.map(file -> root.relativize(file).toString()).toList();
    }
  }
}
