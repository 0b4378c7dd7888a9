package io.coppice.console.model;

import io.coppice.agent.DeviceLink;
import io.coppice.common.CoppiceVersion;
import io.coppice.common.Diagnostic;
import io.coppice.common.Shell;
import io.coppice.common.user.UserError;
import io.coppice.console.common.Inputs;
import io.coppice.console.common.RunOptions;
import io.coppice.console.common.Subcommand;
import io.coppice.console.common.WarmStartOptions;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Proposal;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.experiments.federation.WarmStart;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.TrainedModel;
import io.coppice.planner.DataDefaults;
import io.coppice.planner.Facts;
import io.coppice.planner.Overrides;
import io.coppice.planner.Plan;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.PruneFl;
import io.coppice.run.settings.Settings;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice model warm-start}: one site makes the initial weights for a run. */
@Command(name = "warm-start", mixinStandardHelpOptions = true, sortOptions = false)
final class WarmStartCommand extends Subcommand {
  private static final String EXPOSURE =
      "Every reader of the log gets this file if a run starts from it. It can reveal the data that it was trained on, and no noise or privacy budget covers it.";

  @Option(names = "--data", paramLabel = "PATH", required = true)
  private Path data;

  @Option(names = "--out", paramLabel = "FILE.onnx", required = true)
  private Path file;

  // RunOptions reads these two from the parsed command line.
  @Option(names = "--model", paramLabel = "NETWORK")
  String model;

  @Option(names = "--set", paramLabel = "KEY=VALUE")
  List<String> settings;

  @Option(names = "--link", paramLabel = "SPEED")
  private String link;

  @Mixin private WarmStartOptions options;

  @Override
  protected void execute() throws Exception {
    WarmStart warmStart = options.warmStart(true);
    UserError.checkWritable("--out", file);
    if (!file.toString().endsWith(".onnx")) {
      throw UserError.badInput("--out is %s; its name must end in .onnx.", file);
    }
    DeviceLink speed =
        link == null
            ? DeviceLink.UNLIMITED
            : UserError.reading("--link", () -> DeviceLink.limited(link));
    Overrides given = given();
    RunOptions.inputs(spec, given).checkSpared("--out", file, Inputs.ANY_CONTENT);
    Dataset found =
        UserError.reading(
            "--data", () -> Datasets.open(data, Split.TRAIN, DataDefaults.label(given)).labelled());
    if (DataDefaults.takesMobileNet(found, given)) {
      throw UserError.badInput(
          "Photos get a pretrained network, which needs no warm start. To train one from scratch, name it, such as --model lenet5.");
    }
    Dataset own = DataDefaults.shaped(found, given);
    Proposal proposal = UserError.reading("--data", own::proposal);
    Plan plan =
        RunPlanner.plan(
            given, Facts.of(Purpose.WARM_START).with(new Facts.Data(own, proposal.spec())));
    Stream.of(own.notes(), proposal.notes(), plan.diagnostics())
        .flatMap(List::stream)
        .filter(note -> note.isWarning() && WarmStart.keeps(note, true))
        .forEach(out::println);
    plan.explain(details());

    WarmStart.Result result = warmStart.train(plan, own, speed, out);
    TrainingPlan run = TrainingPlan.of(plan.named("warm-start"), 0);
    write(run, result);
    out.println(WarmStart.describe(result.effort(), result.weights().mask().density()));
    out.printf(
        "A run from it knows only these classes: %s.%n", DataSpec.listed(run.dataSpec().classes()));
    out.println(Diagnostic.warning("warm-start-exposes-data", EXPOSURE));
    out.printf(
        "%nTo continue it with PruneFL, the operator runs:%n  %s run start --no-privacy --pruning prunefl --model %s%s%n",
        Shell.coppice(), Shell.quoted(file), link == null ? "" : " --set cost=measured");
  }

  private Overrides given() {
    Overrides given = RunOptions.overrides(spec);
    given.check();
    if (given.isPrivate() || given.has(Settings.POLICY) || given.hasSize()) {
      throw UserError.badInput(
          "A warm start has no privacy, and chooses its own size by PruneFL. Give those settings to 'coppice run start' instead.");
    }
    given = given.with(Settings.POLICY, PruneFl.NAME);
    return link == null ? given : given.with(Settings.COST, "measured");
  }

  private void write(TrainingPlan run, WarmStart.Result result) {
    // One site's class frequencies say nothing about those of the others, so they stay out.
    DataSpec spec = run.dataSpec().with(run.dataSpec().classes(), List.of());
    TrainedModel model =
        new TrainedModel(
            run.id(),
            -1,
            0,
            run.architecture(),
            run.loss(),
            spec,
            result.weights(),
            EXPOSURE,
            List.of());
    UserError.writing(
        "The warm start",
        file,
        part -> OnnxFile.writeWarmStart(model, CoppiceVersion.read(), part));
  }
}
