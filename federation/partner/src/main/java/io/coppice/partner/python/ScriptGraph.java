package io.coppice.partner.python;

import io.coppice.common.model.Weights;
import io.coppice.common.user.UserError;
import io.coppice.engine.nn.Architecture;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.policy.UnitPruning;
import io.coppice.run.settings.ModelFile;
import io.coppice.schemas.ModelDefinition;
import java.nio.FloatBuffer;
import java.nio.file.Path;
import java.util.Arrays;

/**
 * Reads the graph that {@code coppice.save} has exported, and answers with the deepest cut that a
 * run could make. The script tries that cut on its module, before anybody trains.
 */
public final class ScriptGraph {

  private ScriptGraph() {}

  /**
   * @throws UserError if Coppice has no layers for the graph
   */
  public static void answer(Pipe pipe, Pipe.Message task) {
    try {
      ModelDefinition model = ModelFile.read(Path.of(task.text("file").orElseThrow()));
      Architecture graph = ImportedNetwork.graph(model);
      Weights active =
          Weights.zeros(UnitPruning.smallestMask(graph, ImportedNetwork.layout(model)));
      Arrays.fill(active.values(), 1);
      pipe.send(
          Pipe.message("cut").put("macs", graph.stack().multiplications()),
          FloatBuffer.wrap(active.dense()));
    } catch (IllegalArgumentException e) {
      throw UserError.badInput(e, "Your module cannot lose channels: %s", e.getMessage());
    }
  }
}
