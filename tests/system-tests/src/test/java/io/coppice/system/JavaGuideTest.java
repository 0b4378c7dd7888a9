package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.CoppiceVersion;
import io.coppice.testing.Repository;
import io.coppice.testing.ShownOutput;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Builds the example of docs/java.md as a project of its own, and lets it join a coalition. */
@Tag("guides")
class JavaGuideTest extends CoalitionStory {

  private static final String HEAD = "age,smoker,label";

  /** No earlier build can have left this version in the user's repository. */
  private static final String VERSION = "0-guide";

  private static List<String> patients() {
    return IntStream.range(0, 100)
        .mapToObj(
            i -> (20 + i / 2.0) + (i % 2 == 0 ? ",never," : ",daily,") + (i < 50 ? "well" : "ill"))
        .toList();
  }

  @Test
  void theExampleTrainsAndPredictsWithItsOwnGuava() throws Exception {
    String java = System.getProperty("java.home");
    Machine clinic =
        hospital(
            "clinic-a",
            Map.of(
                "JAVA_HOME",
                java,
                "PATH",
                java + "/bin:" + System.getenv("PATH"),
                "JAVA_TOOL_OPTIONS",
                "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"));
    try (Guide guide = new Guide("docs/java.md")) {
      guide.skip(
          "./mvnw install -DskipTests -pl federation/partner -am",
          "it changes the user's repository");
      build(clinic, guide.next("../../mvnw", "'" + Repository.file("mvnw") + "'"));

      startHost();
      operator.run("invite", "clinic-a");
      Files.copy(operator.file("clinic-a.invitation"), clinic.file("clinic-a.invitation"));
      write(clinic.file("patients.csv"), HEAD, patients());
      Machine.Command example = clinic.type(guide.next("clinic.Clinic"));
      example.answer("yes", "yes", "yes"); // one row per person, the same words, and consent
      example.await("Not everybody has joined");
      found(HEAD, _ -> patients(), "clinic-b", "clinic-c");
      start("--run heart-1 --model logistic --epsilon 7 --data " + clinic.file("patients.csv"));

      example.await("Predicted: ill {");
      assertThat(example.exitCode()).isZero();
      ShownOutput.in("docs/java.md", "Predicted:").assertPrinted(example.output());
    }
    assertThat(clinic.file("target/dependency").toFile().listFiles())
        .filteredOn(JavaGuideTest::hasGuava)
        .extracting(File::getName)
        .singleElement()
        .asString()
        .startsWith("guava-");
  }

  /** Other libraries come from the user's repository, which Maven then only reads. */
  private void build(Machine clinic, String command) throws IOException {
    Path repository = directory.resolve("repository");
    for (Path pom : Repository.files().filter(file -> file.endsWith("pom.xml")).toList()) {
      install(pom, repository);
    }
    String usual =
        System.getProperty("localRepository", System.getProperty("user.home") + "/.m2/repository");
    clinic.shell("cp -R '%s'/{pom.xml,src} .".formatted(Repository.file("examples/library")));
    clinic.shell(
        "%s -Dcoppice.version=%s -Dmaven.repo.local='%s' -Dmaven.repo.local.tail='%s'"
            .formatted(command, VERSION, repository, usual));
  }

  /** Copies a module as it was built. Building it again would disturb the other tests. */
  private static void install(Path pom, Path repository) throws IOException {
    String built = CoppiceVersion.read();
    String text = Files.readString(pom).replace(built, VERSION);
    String id = text.replaceFirst("(?s)<parent>.*?</parent>", "").split("</?artifactId>", 3)[1];
    Path target = Files.createDirectories(repository.resolve("io/coppice", id, VERSION));
    Files.writeString(target.resolve(id + "-" + VERSION + ".pom"), text);
    Path jar = pom.resolveSibling("target").resolve(id + "-" + built + ".jar");
    if (Files.exists(jar)) {
      Files.copy(jar, target.resolve(id + "-" + VERSION + ".jar"));
    }
  }

  private static boolean hasGuava(File jar) {
    try (ZipFile zip = new ZipFile(jar)) {
      return zip.getEntry("com/google/common/base/Splitter.class") != null;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
