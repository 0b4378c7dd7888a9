package io.coppice.console.common;

import io.coppice.planner.RunDraft;
import io.coppice.run.settings.Setting;
import io.coppice.run.settings.Settings;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import picocli.CommandLine.IModelTransformer;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParseResult;

/**
 * The options that define a run: {@code --file}, {@code --set}, and one for each setting that
 * people change often. Their descriptions come from {@link Settings}.
 */
public final class RunOptions implements IModelTransformer {

  private static final String FILE = "--file";
  private static final String SET = "--set";
  private static final String PRIVACY = "--privacy";

  /** Settings with an option of their own. */
  private static final Map<String, String> SHORT =
      new TreeMap<>(
          Map.ofEntries(
              Map.entry("--agents", "agents.expected"),
              Map.entry("--batch", "training.batch"),
              Map.entry("--density", "pruning.density"),
              Map.entry("--epsilon", Settings.EPSILON),
              Map.entry("--label", "data.label"),
              Map.entry("--learning-rate", "training.learning-rate"),
              Map.entry("--local-steps", "training.local-steps"),
              Map.entry("--max-density", "pruning.max-density"),
              Map.entry("--model", "model.network"),
              Map.entry("--participants", "agents.participants"),
              Map.entry("--pruning", "pruning.policy"),
              Map.entry("--rounds", "rounds"),
              Map.entry("--seed", "seed")));

  /** Adds the options to a command. */
  @Override
  public CommandSpec transform(CommandSpec command) {
    SHORT.forEach(
        (option, key) -> {
          Setting setting = Settings.find(key).orElseThrow();
          command.addOption(
              OptionSpec.builder(option)
                  .paramLabel("VALUE")
                  .type(String.class)
                  .description(setting.about() + ". Default: " + setting.byDefault() + ".")
                  .build());
        });
    return command
        .addOption(
            OptionSpec.builder(PRIVACY)
                .type(boolean.class)
                .negatable(true)
                .description(
                    "Use secure aggregation, so that nobody can read a single agent's update. Only"
                        + " --epsilon also protects people.")
                .build())
        .addOption(
            OptionSpec.builder(SET)
                .paramLabel("KEY=VALUE")
                .type(List.class)
                .auxiliaryTypes(String.class)
                .description(
                    "Any other setting, such as pruning.initial=false; see 'coppice run example'.")
                .build())
        .addOption(
            OptionSpec.builder(FILE)
                .paramLabel("FILE")
                .type(Path.class)
                .description("Settings in a YAML or JSON file. Options override them.")
                .build());
  }

  /** The definition from a command's options. */
  public static RunDraft draft(CommandSpec command) {
    ParseResult given = command.commandLine().getParseResult();
    RunDraft draft = new RunDraft();
    if (given.hasMatchedOption(FILE)) {
      draft.file(given.matchedOptionValue(FILE, Path.of("")));
    }
    given.matchedOptionValue(SET, List.<String>of()).forEach(draft::set);
    if (given.hasMatchedOption(PRIVACY)) {
      draft.option(PRIVACY, "privacy", given.matchedOptionValue(PRIVACY, true).toString());
    }
    SHORT.forEach(
        (option, key) -> {
          if (given.hasMatchedOption(option)) {
            String text = given.matchedOptionValue(option, "");
            boolean isFile = option.equals("--model") && text.matches(".*\\.(onnx|npz|tflite)");
            draft.option(option, isFile ? "model.file" : key, text);
          }
        });
    return draft;
  }
}
