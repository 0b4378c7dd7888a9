package io.coppice.console;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import io.coppice.run.Algorithm;
import io.coppice.run.RunDefinition;
import io.coppice.testing.Repository;
import java.nio.file.Files;
import java.time.LocalDate;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The console uses all modules of the product, so this test sees them all. */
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
            "statistics",
                "DataDefaults|NoiseDefaults|StatisticsRun|Federation|VerifiedStatistics|StatisticsCommand|AuditController");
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
            ".*\\.consent\\.(ConsentRules|ConsentState|RunFacts|Terms|PartnerSets|PreprocessingConsent|Agreement|TimingRisks|RunConsent|Budget|CohortHistory)\\b.*")
        .should()
        .dependOnClassesThat()
        .haveNameMatching(
            "java\\.(io|nio\\.file|net|time)\\.(?!LocalDate$).*|.*\\.(System|EventLog|PartnerHome|ConsentStore|ConsentPolicy)")
        .orShould()
        .callMethod(LocalDate.class, "now")
        .check(PRODUCT);
  }

  @Test
  void packagesFormNoCycle() {
    assertThat(PRODUCT.contain(RunDefinition.class)).as("other modules are read").isTrue();
    slices().matching("io.coppice.(**)").should().beFreeOfCycles().check(PRODUCT);
  }

  @Test
  void everyPackageSaysWhatItIsFor() {
    assertThat(
            Repository.files()
                .filter(file -> file.toString().matches(".*/src/main/java/.*\\.java"))
                // The stable API keeps this class in a package that core/data describes.
                .filter(file -> !file.endsWith("DataFormatException.java"))
                .map(file -> file.resolveSibling("package-info.java"))
                .distinct())
        .isNotEmpty()
        .allMatch(Files::exists);
  }
}
