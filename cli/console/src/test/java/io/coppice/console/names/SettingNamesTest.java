package io.coppice.console.names;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.coppice.data.table.TableOptions;
import io.coppice.planner.Overrides;
import io.coppice.run.Setting;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.settings.Settings;
import io.coppice.testing.PinnedNames;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The keys and words of a run's file and of data.yaml keep their names. A line in braces is a whole
 * file, for the nested keys and words that the product does not list.
 */
class SettingNamesTest {

  private static final String CHOICE = "one of ";

  @TempDir private Path directory;

  @Test
  void settings() throws IOException {
    Set<String> today = new HashSet<>();
    for (Setting<?> setting : Settings.ALL) {
      today.add(setting.key());
      String words = setting.type().words();
      if (words.startsWith(CHOICE)) {
        for (String word : words.substring(CHOICE.length()).split(", (or )?", -1)) {
          today.add(setting.key() + "=" + word);
        }
      }
      if (setting.type().allowsNone()) {
        today.add(setting.key() + "=none");
      }
    }
    MaskPolicy.all().forEach(policy -> today.add(Settings.POLICY.key() + "=" + policy.name()));
    PinnedNames.check(
        "settings", today, line -> line.startsWith("{") ? isPlanned(line) : isRead(line, today));
  }

  private boolean isPlanned(String text) {
    return catchThrowable(() -> new Overrides().file(write(text)).complete()) == null;
  }

  private static boolean isRead(String line, Set<String> today) {
    return today.contains(line)
        && (!line.contains("=") || catchThrowable(() -> new Overrides().set(line).check()) == null);
  }

  @Test
  void keysOfDataYaml() throws IOException {
    String unknown = problem("unknown: x");
    assertThat(unknown).contains(isUnknown("unknown"), "choose from ");
    List<String> today = List.of(unknown.replaceAll(".*choose from |\\.$", "").split(", ", -1));
    PinnedNames.check(
        "data-yaml",
        today,
        line ->
            line.startsWith("{")
                ? problem(line).isEmpty()
                : !problem(line + ": x").contains(isUnknown(line)));
  }

  private static String isUnknown(String key) {
    return "There is no option " + key + ";";
  }

  /** Why a data.yaml is refused; empty if it is not. */
  private String problem(String text) {
    Throwable refusal = catchThrowable(() -> TableOptions.read(write(text), Optional.empty()));
    return refusal == null ? "" : refusal.toString();
  }

  private Path write(String text) throws IOException {
    return Files.writeString(directory.resolve("given.yaml"), text);
  }
}
