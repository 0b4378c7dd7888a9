package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.coppice.common.user.UserError;
import io.coppice.run.Setting;
import io.coppice.run.SettingType;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.TrainingRun;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Tag;

/**
 * A definition that is accepted here is never refused later. Errors name the line that is wrong.
 */
class OverridesPropertyTest {

  /** Every word is right. */
  private static final Set<String> ANY_WORD =
      Set.of("data.label", "data.ignored", "data.target.unit");

  private static final Path FILE = Path.of("run.yaml");

  private static TrainingRun run(RandomFile file) {
    return new Overrides().file(file.text(), FILE).complete().build();
  }

  @Property(tries = 40)
  @Tag("slow")
  @Tag("random")
  void acceptedDefinitionsPassEveryLaterCheck(@ForAll long seed) {
    RandomFile file = RandomFile.valid(new Random(seed));
    TrainingRun run = run(file);
    assertThat(DefinitionValidator.problems(run)).isEmpty();
    TrainingPlan definition = TrainingPlan.of(run, 0);
    MaskPolicy policy = MaskPolicy.named(run.getPruning().getPolicy());
    policy.check(run);
    assertThat(run.getPruning().getDecisions()).isEqualTo(policy.schedule(run));
    assertThat(definition.samplesPerRound()).isPositive();
    assertThat(SettingsText.difference(run, run(file))).isEmpty();
  }

  private static <T> String rewritten(SettingType<T> type, String text) {
    return type.writer().apply(type.parser().apply(text));
  }

  /** A setting reads every value that it writes. */
  @Property(tries = 100)
  void readsEveryValueAsWritten(@ForAll long seed) {
    TrainingRun run = run(RandomFile.valid(new Random(seed)));
    for (Setting<?> setting : Settings.ALL) {
      Optional<String> text = setting.text(run);
      if (text.isPresent() && !setting.key().matches("agents.trusted-keys|cost|data\\..*")) {
        assertThat(rewritten(setting.type(), text.get())).isEqualTo(text.get());
      }
    }
  }

  @Property(tries = 400)
  void namesThePlaceOfEveryMistake(@ForAll long seed) {
    Random random = new Random(seed);
    RandomFile file = RandomFile.valid(random);
    Setting<?> setting;
    do {
      setting = Settings.ALL.get(random.nextInt(Settings.ALL.size()));
    } while (ANY_WORD.contains(setting.key()));
    String key = setting.key();
    file.set(key, "_broken_");
    Throwable refusal = catchThrowable(() -> run(file));
    assertThat(refusal).as(file.text()).isInstanceOf(UserError.class);
    assertThat(refusal.getMessage().lines())
        .as(file.text())
        .anySatisfy(line -> assertThat(line).startsWith("run.yaml:" + file.line(key) + ":"));
  }
}
