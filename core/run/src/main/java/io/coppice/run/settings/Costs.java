package io.coppice.run.settings;

import io.coppice.common.model.ParameterLayout;
import io.coppice.engine.nn.Architecture;
import io.coppice.pruning.CostModel;
import io.coppice.pruning.CostModels;
import io.coppice.run.Algorithm;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.SettingType;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.CostCoefficients;
import io.coppice.schemas.TrainingRun;
import java.nio.file.Path;
import java.util.Arrays;

/**
 * Reads and writes the setting {@code cost}, which estimates the seconds that a weight adds to a
 * round. Its figures come from the PruneFL paper, from a file, or from the agents' measurements.
 */
final class Costs {

  private static final String MEASURED = "measured";
  private static final double MEDIAN = 0.5;
  private static final String FILE = "file:";

  static final SettingType<String> TYPE =
      SettingType.text(
              "paper, paper:femnist, paper:celeba, paper:cifar10, paper:imagenet100, file:PATH,"
                  + " measured, or measured:QUANTILE with a quantile above 0 and at most 1")
          .storedAs(Costs::read, value -> name((CostCoefficients) value))
          .orFile(FILE + "(.+)");

  private Costs() {}

  private static String name(CostCoefficients cost) {
    Double quantile = cost.getFleetQuantile();
    return quantile == null
        ? cost.getName()
        : quantile == MEDIAN ? MEASURED : MEASURED + ":" + quantile;
  }

  private static CostCoefficients read(String text, TrainingRun run) {
    boolean measured = text.equals(MEASURED) || text.startsWith(MEASURED + ":");
    if (!measured && !text.matches("paper(:(femnist|celeba|cifar10|imagenet100))?|file:.+")) {
      return null;
    }
    Double quantile = null;
    if (measured) {
      quantile =
          text.equals(MEASURED)
              ? MEDIAN
              : Double.parseDouble(text.substring(MEASURED.length() + 1));
      if (!(quantile > 0 && quantile <= 1)) {
        return null;
      }
    }
    // With measured costs, pruning ignores the paper's figures. They only serve for the estimated
    // times in reports.
    String name = measured ? "paper" : text;
    int localSteps = run.getTraining().getLocalSteps();
    CostModel model;
    if (ImportedNetwork.hasLayers(run)) {
      Architecture network = TrainingPlan.architecture(run);
      model = CostModels.named(name, network.layout(), network.outputPositions(), localSteps);
    } else {
      ParameterLayout layout = Algorithm.of(run).layout(run);
      int[] asIfLinear = new int[layout.prunable().size()];
      Arrays.fill(asIfLinear, 1);
      model = CostModels.named(name, layout, asIfLinear, localSteps);
    }
    return CostCoefficients.newBuilder()
        .setName(
            text.startsWith(FILE)
                ? FILE + Path.of(text.substring(FILE.length())).getFileName()
                : model.name())
        .setFixedSeconds(model.fixedSeconds())
        .setCommunicationSecondsPerWeight(model.communicationSecondsPerWeight())
        .setComputationSecondsPerWeight(
            Arrays.stream(model.computationSecondsPerWeight()).boxed().toList())
        .setFleetQuantile(quantile)
        .build();
  }
}
