package io.coppice.run.plans;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import io.coppice.common.Diagnostic;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.RefusedRun;
import io.coppice.protocol.log.RunCatalogue;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.ImportanceRounds;
import io.coppice.schemas.ModelDefinition;
import io.coppice.schemas.NewerSchema.Addition;
import io.coppice.schemas.Privacy;
import io.coppice.schemas.ReleasedSchemas;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import org.apache.avro.Schema;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KnownFeaturesTest {

  private static final KnownFeatures FIRST = KnownFeatures.ofFirstVersion();

  private final TrainingRun run = Definitions.run("a").build();

  /** A version that lacks a field or a symbol of the first one. */
  private static KnownFeatures without(String name) throws IOException {
    JsonNode schema = new ObjectMapper().readTree(FIRST.schema().toString());
    remove(schema, name);
    return new KnownFeatures(new Schema.Parser().parse(schema.toString()), FIRST.names());
  }

  private static void remove(JsonNode node, String name) {
    if (node instanceof ArrayNode list) {
      list.removeIf(one -> name.equals(one.asText()) || name.equals(one.path("name").asText()));
    }
    node.forEach(child -> remove(child, name));
  }

  private static Privacy privacy() {
    return Privacy.newBuilder()
        .setPartners(List.of())
        .setKeepers(List.of())
        .setQuorum(3)
        .setRange(1)
        .build();
  }

  private static List<String> texts(List<Diagnostic> warnings) {
    return warnings.stream().map(Diagnostic::text).toList();
  }

  @Test
  void aRunThatUsesNothingNewGetsNoWarning() throws IOException {
    assertThat(FIRST.warnings(run, _ -> true)).isEmpty();
    assertThat(without("weightDecay").warnings(run, _ -> true)).isEmpty();
    assertThat(KnownFeatures.refusal(RunDefinition.stated(run, 0))).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "learningRateDecay, training.learning-rate-decay=1",
    "maxSize, max-size=none",
    "LAST_ROUND, pruning.importance=every-round",
    "BCE_WITH_LOGITS, model.loss=softmax"
  })
  void aWarningNamesTheOptionThatAvoidsIt(String addition, String option) throws IOException {
    run.setMaxSize(50_000L);
    run.getPruning().setImportance(ImportanceRounds.LAST_ROUND);
    assertThat(texts(without(addition).warnings(run, _ -> true)))
        .singleElement()
        .asString()
        .contains("needs a newer Coppice")
        .endsWith("use --set " + option + " instead.");
  }

  @ParameterizedTest
  @CsvSource({
    "algorithm, --set algorithm=fedavg",
    "model.network, --model mlp",
    "pruning.policy, --pruning units"
  })
  void anUnknownNameNeedsANewerCoppice(String key, String option) {
    Setting<?> setting = Settings.find(key).orElseThrow();
    setting.set(run, "later");
    run.setPrivacy(privacy());
    assertThat(texts(FIRST.warnings(run, other -> other.matches(".*=(fedavg|mlp|units)"))))
        .singleElement()
        .asString()
        .contains("uses " + key + " later", "use " + option + " instead");
    assertThat(KnownFeatures.refusal(RunDefinition.stated(run, 0)).orElseThrow().sentence())
        .startsWith("Run a needs a newer Coppice")
        .contains(setting.field() + " later");
  }

  @Test
  void agentsOfAnOpenRunDoNotNeedItsPolicy() {
    run.getPruning().setPolicy("later");
    assertThat(TrainingPlans.partnersRefusal(RunDefinition.stated(run, 0), () -> null)).isEmpty();
    assertThat(FIRST.warnings(run, _ -> true)).isEmpty();
  }

  @Test
  void aSeriesNeedsWhatItsEarlierRunsUse() {
    run.getArchitecture().setNetwork("later");
    RunDefinition earlier = RunDefinition.stated(run, 0);
    RunDefinition next = continuing("a");
    assertThat(FIRST.warningOfSeries(next, List.of(earlier)).orElseThrow().text())
        .contains("the model of run a", "leave out --from");
    assertThat(FIRST.warningOfSeries(continuing("other"), List.of(earlier))).isEmpty();
  }

  private static RunDefinition continuing(String id) {
    EarlierRound from = new EarlierRound(id, 0, ByteBuffer.allocate(32));
    ModelDefinition model =
        ModelDefinition.newBuilder().setTensors(List.of()).setFrom(from).build();
    return RunDefinition.stated(Definitions.run("b").setModel(model).build(), 1);
  }

  @Test
  void noCommandSilentlyTakesAnOlderRun() {
    RefusedRun newer = new RefusedRun("b", 2, "Run b needs a newer Coppice.");
    RunCatalogue all = new RunCatalogue(List.of(RunDefinition.stated(run, 1)), List.of(newer));
    assertThat(TrainingPlans.refused(all)).containsExactly(newer);
    for (Optional<String> id : List.of(Optional.of("b"), Optional.<String>empty())) {
      assertThatThrownBy(() -> TrainingPlans.toChooseFrom(all, id)).hasMessage(newer.sentence());
    }
    assertThat(TrainingPlans.toChooseFrom(all, Optional.of("a")))
        .extracting(TrainingPlan::id)
        .containsExactly("a");
    assertThatThrownBy(() -> TrainingPlans.requireLaterRuns(all, all.runs().getFirst()))
        .hasMessage(newer.sentence());
    TrainingPlans.requireLaterRuns(all, RunDefinition.stated(run, 3));
  }

  /** Otherwise {@code run start} could name no option that works with older partners. */
  @Test
  void aSettingCanUndoEveryAddedField() {
    checkSettings(ReleasedSchemas.firstRun(), TrainingRun.getClassSchema(), "");
  }

  private static void checkSettings(Schema first, Schema now, String path) {
    switch (first.getType()) {
      case ARRAY -> checkSettings(first.getElementType(), now.getElementType(), path);
      case UNION ->
          first
              .getTypes()
              .forEach(
                  one ->
                      checkSettings(
                          one, now.getTypes().get(now.getIndexNamed(one.getFullName())), path));
      case RECORD -> {
        for (Schema.Field field : now.getFields()) {
          if (first.getField(field.name()) instanceof Schema.Field old) {
            checkSettings(old.schema(), field.schema(), path + field.name() + ".");
          } else if (!KnownFeatures.isOfShape(
              new Addition(path + field.name(), Optional.empty()))) {
            assertThat(KnownFeatures.setting(new Addition(path + field.name(), Optional.empty())))
                .as("a setting that restores the default of " + path + field.name())
                .isPresent();
          }
        }
      }
      default -> {}
    }
  }
}
