package io.coppice.console;

import io.coppice.console.common.Subcommand;
import io.coppice.run.policy.MaskPolicy;
import picocli.CommandLine.Command;

/** {@code coppice policies}: lists the pruning policies. */
@Command(name = "policies", mixinStandardHelpOptions = true)
final class PoliciesCommand extends Subcommand {

  @Override
  protected void execute() {
    for (MaskPolicy policy : MaskPolicy.all()) {
      out.printf(
          "%-10s %-8s %s%n",
          policy.name(), policy.needsDensity() ? "density" : "", policy.summary());
    }
  }
}
