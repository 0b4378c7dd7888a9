package io.coppice.console;

import java.util.concurrent.Callable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** A command that prints its result. Both writers flush after each line. */
abstract class Subcommand implements Callable<Integer> {

  @Spec CommandSpec spec;
  PlainWriter out;
  PlainWriter err;

  /** Whether the printed result is negative, such as a run that is not verified. */
  boolean failed;

  abstract void execute() throws Exception;

  @Override
  public final Integer call() throws Exception {
    out = (PlainWriter) spec.commandLine().getOut();
    err = (PlainWriter) spec.commandLine().getErr();
    execute();
    return failed ? Coppice.FAILED : 0;
  }
}
