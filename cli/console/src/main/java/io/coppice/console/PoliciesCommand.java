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
      String takesOver =
          switch (policy.inherits()) {
            case NOTHING -> "";
            case DENSITY -> "density";
            case MASK, MASK_NEW_WEIGHTS -> "mask";
          };
      out.printf("%-14s %-8s %s%n", policy.name(), takesOver, policy.summary());
    }
  }
}
