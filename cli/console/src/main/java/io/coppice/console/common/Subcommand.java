package io.coppice.console.common;

import java.util.concurrent.Callable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** A command that prints its result. Both writers flush after each line. */
public abstract class Subcommand implements Callable<Integer> {

  /** Exit code of a command that failed. */
  public static final int FAILED = 1;

  @Spec protected CommandSpec spec;
  protected PlainWriter out;
  protected PlainWriter err;

  /** Whether the printed result is negative, such as a run that is not verified. */
  protected boolean failed;

  protected abstract void execute() throws Exception;

  @Override
  public final Integer call() throws Exception {
    out = (PlainWriter) spec.commandLine().getOut();
    err = (PlainWriter) spec.commandLine().getErr();
    execute();
    return failed ? FAILED : 0;
  }
}
