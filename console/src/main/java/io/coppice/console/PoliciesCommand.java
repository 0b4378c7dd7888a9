package io.coppice.console;

import io.coppice.run.policy.MaskPolicy;
import java.io.PrintWriter;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code coppice policies}: lists the pruning policies. */
@Command(name = "policies", mixinStandardHelpOptions = true)
final class PoliciesCommand implements Callable<Integer> {

  @Spec private CommandSpec spec;

  @Override
  public Integer call() {
    PrintWriter out = spec.commandLine().getOut();
    for (MaskPolicy policy : MaskPolicy.all()) {
      String takesOver =
          switch (policy.inherits()) {
            case NOTHING -> "";
            case DENSITY -> "density";
            case MASK, MASK_NEW_WEIGHTS -> "mask";
          };
      out.printf("%-14s %-8s %s%n", policy.name(), takesOver, policy.summary());
    }
    return 0;
  }
}
