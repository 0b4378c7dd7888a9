package io.coppice.console.serve;

import io.coppice.aggregator.AggregatorConfig;
import io.coppice.aggregator.observe.AggregatorGroup;
import io.coppice.common.TextTable;
import io.coppice.common.user.UserError;
import io.coppice.console.common.Subcommand;
import io.coppice.schemas.ClusterConfig;
import io.coppice.service.ClusterOptions;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;

/** {@code coppice workload}. */
@Command(name = "workload", mixinStandardHelpOptions = true)
public final class WorkloadCommand extends Subcommand {

  @ArgGroup(exclusive = false)
  private ClusterOptions cluster = new ClusterOptions();

  @Override
  protected void execute() throws InterruptedException {
    cluster.checkOperator();
    ClusterConfig config = cluster.open().cluster();
    String id = AggregatorConfig.applicationId(config.topicPrefix());
    AggregatorGroup group = cluster.ask(admin -> AggregatorGroup.read(admin, config, id));
    AggregatorGroup.Instance unassigned = group.unassigned();
    if (group.instances().isEmpty()) {
      throw UserError.failed(
          "No aggregator is running in the group %s: start one with 'coppice aggregator'.", id);
    }
    boolean rebalances =
        !unassigned.shardPartitions().isEmpty() || !unassigned.runPartitions().isEmpty();
    TextTable table =
        new TextTable(3, "aggregator", "sums partitions", "coordinates", "share", "lag");
    Stream.concat(group.instances().stream(), rebalances ? Stream.of(unassigned) : Stream.of())
        .forEach(
            instance ->
                table.row(
                    instance.name(),
                    list(instance.shardPartitions()),
                    list(instance.runPartitions()),
                    Math.round(100 * instance.share()) + " %",
                    instance.lag()));
    table.print(out);
    out.println(
        rebalances
            ? "The aggregators are dividing the partitions. Try again in a few seconds."
            : "Shares cover the last minute with updates. The lag counts records that wait.");
  }

  private static String list(List<Integer> partitions) {
    return partitions.isEmpty()
        ? "-"
        : partitions.stream().map(String::valueOf).collect(Collectors.joining(","));
  }
}
