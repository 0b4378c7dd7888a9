package io.coppice.console;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import io.coppice.protocol.privacy.Blinder;
import io.coppice.run.Algorithm;
import io.coppice.run.TrainingPlan;
import io.coppice.testing.Repository;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The console uses all modules of the product, so this test sees them all. */
@Tag("slow")
class PackagesTest {

  private static final JavaClasses PRODUCT =
      new ClassFileImporter()
          .withImportOption(new ImportOption.DoNotIncludeTests())
          .withImportOption(location -> !location.contains("-tests.jar"))
          .withImportOption(location -> !location.contains("/io/coppice/shaded/"))
          .importPackages("io.coppice");

  /**
   * Everything else asks an algorithm what it is like, so that a new one gets the same protections.
   */
  @Test
  void onlyCodeThatStartsOrReportsAnAlgorithmNamesIt() {
    Map<String, String> allowed =
        Map.of(
            "dpsgd", "NoiseDefaults",
            "solve", "Pretrained|DefinitionBuilder",
            "statistics", "RunDraft|NoiseDefaults|StatisticsRun|Federation|VerifiedStatistics");
    assertThat(Algorithm.all()).hasSizeGreaterThanOrEqualTo(4);
    for (Algorithm algorithm : Algorithm.all()) {
      String own = algorithm.getClass().getPackageName();
      String family = own.substring(own.lastIndexOf('.') + 1);
      noClasses()
          .that()
          .resideOutsideOfPackage(own)
          .and()
          .haveNameNotMatching(".*\\.(" + allowed.getOrDefault(family, "") + ")")
          .should()
          .dependOnClassesThat()
          .resideInAPackage(own)
          .check(PRODUCT);
    }
  }

  @Test
  void theRulesOfConsentReadNoTerminalFileLogOrClock() {
    noClasses()
        .that()
        .haveNameMatching(
            ".*\\.consent\\.(ConsentRules|ConsentState|RunFacts|Terms|PartnerSets|PreprocessingConsent|Agreement|TimingRisks|RunConsent|PrivacyBudget|CohortHistory)\\b.*")
        .should()
        .dependOnClassesThat()
        .haveNameMatching(
            "java\\.(io|nio\\.file|net|time)\\.(?!LocalDate$).*|.*\\.(System|EventLog|PartnerHome|ConsentStore|ConsentPolicy)")
        .orShould()
        .callMethod(LocalDate.class, "now")
        .check(PRODUCT);
  }

  @Test
  void onlyASimulationMakesRoundingPredictable() {
    noClasses()
        .that()
        .doNotHaveSimpleName("ScriptSimulation")
        .should()
        .callMethod(Blinder.class, "roundRepeatably")
        .check(PRODUCT);
  }

  /** Any release of Kafka may change the packages that its Javadoc does not list. */
  @Test
  void onlyTheEmbeddedBrokerUsesKafkasInternals() {
    String publicPackages =
        "clients\\.(admin|consumer|producer)"
            + "|common(\\.(acl|config|errors|header|metrics|resource|serialization))?"
            + "|streams(\\.(errors|processor|processor\\.api|query|state))?";
    String publicClass = "org\\.apache\\.kafka\\.(" + publicPackages + ")\\.[A-Z]";

    noClasses()
        .that()
        .resideOutsideOfPackage("io.coppice.embedded..")
        .should()
        .dependOnClassesThat()
        .haveNameMatching("(?!" + publicClass + ")(org\\.apache\\.)?kafka\\..*")
        .check(PRODUCT);
  }

  /** So a new algorithm or network needs neither a new aggregator nor a new relay. */
  @Test
  void theProtocolAndItsServicesKnowNoTraining() {
    String kernel = "io\\.coppice\\.(common|schemas|shaded|protocol|service|aggregator|relay)\\.";
    noClasses()
        .that()
        .haveNameMatching(kernel + ".*")
        .should()
        .dependOnClassesThat()
        .haveNameMatching("(?!" + kernel + ")io\\.coppice\\..*")
        .check(PRODUCT);
  }

  @Test
  void packagesFormNoCycle() {
    assertThat(PRODUCT.contain(TrainingPlan.class)).as("other modules are read").isTrue();
    slices().matching("io.coppice.(**)").should().beFreeOfCycles().check(PRODUCT);
  }

  /** Java's module system forbids a package that is split between jars. */
  @Test
  void noTwoModulesShareAPackage() {
    Map<String, Set<Path>> modulesByPackage = new TreeMap<>();
    packagesByModule()
        .forEach(
            (module, packages) ->
                packages.forEach(
                    name ->
                        modulesByPackage.computeIfAbsent(name, _ -> new TreeSet<>()).add(module)));

    assertThat(modulesByPackage)
        .containsKey("io.coppice.pruning")
        .allSatisfy((name, modules) -> assertThat(modules).as(name).hasSize(1));
  }

  @Test
  void packagesAreNamedAfterTheirModule() {
    Map<String, String> otherRoots =
        Map.of(
            "aggregator-streams", "io.coppice.aggregator",
            "edge-agent", "io.coppice.agent",
            "pruning-service", "io.coppice.pruning.service",
            "service-common", "io.coppice.service",
            "service-micronaut", "io.coppice.service.micronaut",
            "library", "clinic");

    assertThat(packagesByModule())
        .hasSizeGreaterThan(20)
        .allSatisfy(
            (module, packages) -> {
              String name = module.getFileName().toString();
              String root = otherRoots.getOrDefault(name, "io.coppice." + name);
              assertThat(packages).as(name).allMatch(child -> (child + ".").startsWith(root + "."));
            });
  }

  private static Map<Path, Set<String>> packagesByModule() {
    Pattern source = Pattern.compile("(.+)/src/main/java/(.+)/[^/]+\\.java");
    return Repository.files()
        .map(file -> source.matcher(Repository.ROOT.relativize(file).toString()))
        .filter(Matcher::matches)
        .collect(
            groupingBy(
                match -> Path.of(match.group(1)),
                mapping(match -> match.group(2).replace('/', '.'), toSet())));
  }

  @Test
  void everyPackageSaysWhatItIsFor() {
    assertThat(
            Repository.files()
                .filter(file -> file.toString().matches(".*/src/main/java/.*\\.java"))
                .map(file -> file.resolveSibling("package-info.java"))
                .distinct())
        .isNotEmpty()
        .allMatch(Files::exists);
  }
}
