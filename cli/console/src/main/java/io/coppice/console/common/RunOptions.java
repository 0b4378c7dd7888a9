package io.coppice.console.common;

import io.coppice.common.user.UserError;
import io.coppice.engine.nn.Architecture;
import io.coppice.learning.onnx.MobileNet;
import io.coppice.planner.Overrides;
import io.coppice.run.Setting;
import io.coppice.run.settings.DataSettings;
import io.coppice.run.settings.Settings;
import java.io.File;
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
  private static final Map<String, Setting<?>> SHORT =
      new TreeMap<>(
          Map.ofEntries(
              Map.entry("--agents", Settings.AGENTS),
              Map.entry("--batch", Settings.BATCH),
              Map.entry("--density", Settings.DENSITY),
              Map.entry("--epsilon", Settings.EPSILON),
              Map.entry("--label", DataSettings.LABEL),
              Map.entry("--learning-rate", Settings.LEARNING_RATE),
              Map.entry("--local-steps", Settings.LOCAL_STEPS),
              Map.entry("--max-density", Settings.MAX_DENSITY),
              Map.entry("--max-macs", Settings.MAX_MACS),
              Map.entry("--max-size", Settings.MAX_SIZE),
              Map.entry("--max-traffic", Settings.MAX_TRAFFIC),
              Map.entry("--model", Settings.NETWORK),
              Map.entry("--participants", Settings.PARTICIPANTS),
              Map.entry("--pruning", Settings.POLICY),
              Map.entry("--quorum", Settings.PARTNER_QUORUM),
              Map.entry("--rounds", Settings.ROUNDS),
              Map.entry("--seed", Settings.SEED)));

  /** Adds the options to a command. */
  @Override
  public CommandSpec transform(CommandSpec command) {
    SHORT.forEach(
        (option, setting) -> {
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
                    "Any other setting, such as training.batch=50; see 'coppice run example'.")
                .build())
        .addOption(
            OptionSpec.builder(FILE)
                .paramLabel("FILE")
                .type(Path.class)
                .description("Settings in a YAML or JSON file. Options override them.")
                .build());
  }

  /** The settings in a command's options. */
  public static Overrides overrides(CommandSpec command) {
    ParseResult given = command.commandLine().getParseResult();
    Overrides overrides = new Overrides();
    if (given.hasMatchedOption(FILE)) {
      overrides.file(given.matchedOptionValue(FILE, Path.of("")));
    }
    given.matchedOptionValue(SET, List.<String>of()).forEach(overrides::set);
    if (given.hasMatchedOption(PRIVACY)) {
      overrides.option(
          PRIVACY, Settings.PRIVACY, given.matchedOptionValue(PRIVACY, true).toString());
    }
    SHORT.forEach(
        (option, setting) -> {
          if (given.hasMatchedOption(option)) {
            String text = given.matchedOptionValue(option, "");
            boolean isFile = option.equals("--model") && namesFile(text);
            overrides.option(option, isFile ? Settings.FILE : setting, text);
          }
        });
    return overrides;
  }

  /** The files that a command's options and settings name. */
  public static Inputs inputs(CommandSpec command, Overrides given) {
    Inputs inputs = Inputs.of(command);
    given.files().forEach(inputs::and);
    return inputs;
  }

  /**
   * Whether the value of {@code --model} is a file, rather than a built-in network.
   *
   * @throws UserError if it is a file or folder of another format
   */
  private static boolean namesFile(String model) {
    if (model.matches(".*\\.(onnx|npz|tflite)")) {
      return true;
    }
    boolean isBuiltIn = Architecture.networks().contains(model) || model.equals(MobileNet.NAME);
    if (!isBuiltIn && (model.matches(".*[./].*") || new File(model).exists())) {
      throw UserError.badInput(
          "--model is %s; a file must end with .onnx or .npz. Load that model in Python, and write it with coppice.save(model, \"network.npz\").",
          model);
    }
    return false;
  }
}
