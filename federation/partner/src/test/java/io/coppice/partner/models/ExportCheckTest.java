package io.coppice.partner.models;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Weights;
import io.coppice.consent.PartnerHome;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Target;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.TrainedModel;
import io.coppice.partner.card.ModelCard;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.SplittableRandom;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Labels follow x, with noise. The model ignores age and country. Each export has new rows. */
class ExportCheckTest {

  private enum Task {
    NUMBER(1),
    TWO_CLASSES(2),
    MANY_CLASSES(20);

    final int outputs;

    Task(int outputs) {
      this.outputs = outputs;
    }
  }

  @TempDir private Path directory;

  private final SplittableRandom random = new SplittableRandom(1);
  private Task task = Task.TWO_CLASSES;
  private int rows = 600;
  private double resetShare;
  private double shuffledShare;
  private double unlistedShare = 0.05;
  private int ageFactor = 1;
  private UnaryOperator<String> damage = line -> line;

  @ParameterizedTest
  @EnumSource
  void resetAndShuffledLabelsAreSuspectUntilTheyAreCorrected(Task task) throws IOException {
    this.task = task;
    assertThat(nextExport()).isEmpty();

    resetShare = 0.6;
    assertThat(nextExport()).contains("against the common model's predictions");
    resetShare = 0;
    shuffledShare = 0.8;
    assertThat(nextExport()).contains("the common model's error is");
    shuffledShare = 0;
    assertThat(nextExport()).isEmpty();
  }

  @ParameterizedTest
  @EnumSource
  void chanceRefusesNothingEvenAtAnUnusualSite(Task task) throws IOException {
    this.task = task;
    rows = 150;
    resetShare = 0.6;
    ageFactor = 12;
    for (int night = 0; night < 20; night++) {
      assertThat(nextExport()).isEmpty();
    }
  }

  @Test
  void aCertainButHarmlessChangePasses() throws IOException {
    rows = 20_000;
    nextExport();
    resetShare = 0.08;
    assertThat(nextExport()).isEmpty();
  }

  @Test
  void theErrorMayRiseToTheValidationErrorOfAModelThatOverfits() throws IOException {
    ModelCard overfitted = common();
    overfitted.json().put("validationError", 1);
    check().passed(overfitted, export(), Optional.empty());
    shuffledShare = 0.45;
    assertThat(nextExport()).isEmpty();
    shuffledShare = 1;
    assertThat(nextExport()).isNotEmpty();
  }

  @Test
  void twoExchangedClassesAmongManyAreFound() throws IOException {
    task = Task.MANY_CLASSES;
    nextExport();
    damage = line -> line.endsWith(",c") ? line.replace(",c", ",k") : line.replace(",k", ",c");
    assertThat(nextExport()).contains("no longer recognises the samples of c");
  }

  @ParameterizedTest
  @EnumSource
  void lostLabelsAreFound(Task task) throws IOException {
    this.task = task;
    nextExport();
    damage = line -> random.nextInt(10) == 0 ? line : line.replaceFirst("[^,]+$", "");
    assertThat(nextExport()).contains("of the labels are missing");
  }

  @Test
  void damageThatGrowsEachNightAddsUp() throws IOException {
    while (nextExport().isEmpty()) {
      resetShare += 0.03;
      assertThat(resetShare).isLessThan(0.4);
    }
  }

  @Test
  void aSiteThatHasGrownIsJudgedMoreSharply() throws IOException {
    rows = 30;
    nextExport();
    rows = 3000;
    assertThat(nextExport()).isEmpty();
    resetShare = 0.25;
    assertThat(nextExport()).isNotEmpty();
  }

  @Test
  void otherUnitsAndWordsAreFoundInColumnsThatTheModelIgnores() throws IOException {
    nextExport();
    ageFactor = 12;
    assertThat(nextExport()).contains("age are about 12 times as large");
    ageFactor = 0;
    assertThat(nextExport()).contains("age are missing or 0");
    ageFactor = 1;
    unlistedShare = 0.5;
    assertThat(nextExport()).contains("country are outside the model's categories");
  }

  @Test
  void damagedTestDataAreSuspectToo() throws IOException {
    Dataset train = export();
    check().passed(common(), train, Optional.of(export()));
    shuffledShare = 1;
    assertThat(check().doubt(train, Optional.of(export())).orElseThrow().text())
        .startsWith("In your test data");
  }

  @Test
  void anotherUnitInTheTestDataExcusesNoMissingTrainingRows() throws IOException {
    check().passed(common(), export(), Optional.of(export()));
    Dataset otherRows = export();
    ageFactor = 12;
    assertThat(check().doubt(otherRows, Optional.of(export())).orElseThrow().isOfColumn())
        .isFalse();
  }

  @Test
  void aDamagedReferenceLetsNothingPassUntilTheOwnerAccepts() throws IOException {
    nextExport();
    Files.writeString(directory.resolve("home/references/s/figures.json"), "{}");
    assertThat(nextExport()).contains("is damaged");

    assertThat(check().accept()).as("before any warning").isFalse();
    check().warned();
    assertThat(check().accept()).isTrue();
    assertThat(nextExport()).isEmpty();
  }

  private ExportCheck check() {
    return new ExportCheck(new PartnerHome("a", directory.resolve("home")), "s");
  }

  /** Returns the doubt about a new export; empty if it passes. */
  private String nextExport() throws IOException {
    Dataset data = export();
    Optional<ExportCheck.Doubt> doubt = check().doubt(data, Optional.empty());
    if (doubt.isEmpty()) {
      check().passed(common(), data, Optional.empty());
    }
    return doubt.map(ExportCheck.Doubt::text).orElse("");
  }

  private Dataset export() throws IOException {
    List<String> lines = new ArrayList<>(List.of("x,age,country,label"));
    for (int row = 0; row < rows; row++) {
      float x = random.nextFloat(task.outputs);
      float cause = random.nextDouble() < shuffledShare ? random.nextFloat(task.outputs) : x;
      float label = random.nextDouble() < resetShare ? 0 : cause + random.nextFloat(-0.3f, 0.3f);
      lines.add(
          "%s,%d,%s,%s"
              .formatted(
                  x,
                  ageFactor * random.nextInt(20, 80),
                  random.nextDouble() < unlistedShare ? "Peru" : "Chile",
                  task == Task.NUMBER
                      ? String.valueOf(label)
                      : classes().get(Math.clamp((int) label, 0, task.outputs - 1))));
    }
    lines.subList(1, lines.size()).replaceAll(damage);
    return Datasets.open(Files.write(directory.resolve("rows.csv"), lines), Split.TRAIN);
  }

  private List<String> classes() {
    return IntStream.range(0, task.outputs).mapToObj(c -> Character.toString('a' + c)).toList();
  }

  /** Predicts x, or the class whose centre is nearest to x. */
  private ModelCard common() {
    List<Feature> columns =
        List.of(
            new Feature.Number("x", 0, 1, OptionalDouble.empty()),
            new Feature.Number("age", 50, 17, OptionalDouble.empty()),
            new Feature.Category("country", List.of("Chile", "Cuba")));
    DataSpec spec = DataSpec.ofTable(Optional.of("label"), classes(), columns);
    Architecture network = new Architecture("logistic", spec.inputs(), 1, 1, task.outputs);
    float[] parameters = new float[network.layout().size()];
    boolean isNumber = task == Task.NUMBER;
    for (int c = 0; c < task.outputs; c++) {
      parameters[c * spec.inputs()] = isNumber ? 1 : 8 * c;
      parameters[task.outputs * spec.inputs() + c] = -4 * c * (c + 1);
    }
    return ModelCard.of(
        new TrainedModel(
            "s",
            0,
            0,
            network,
            isNumber ? Loss.SQUARED_ERROR : Loss.SOFTMAX_CROSS_ENTROPY,
            isNumber ? spec.predicting(new Target(0, 1, "")) : spec,
            Weights.full(network.layout(), parameters),
            "",
            List.of()));
  }
}
