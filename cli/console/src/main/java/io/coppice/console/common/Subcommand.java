package io.coppice.console.common;

import io.coppice.common.user.WorkStep;
import java.io.PrintWriter;
import java.io.Writer;
import java.util.concurrent.Callable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** A command that prints its result. Both writers flush after each line. */
public abstract class Subcommand implements Callable<Integer> {

  /** Exit code of a command that failed. */
  public static final int FAILED = 1;

  @Spec protected CommandSpec spec;

  @Option(names = "--verbose", order = 200)
  protected boolean verbose;

  protected PlainWriter out;
  protected PlainWriter err;

  /** Whether the printed result is negative, such as a run that is not verified. */
  protected boolean failed;

  protected abstract void execute() throws Exception;

  /** For lines that are printed only with {@code --verbose}. */
  protected final PrintWriter details() {
    return verbose ? out : new PrintWriter(Writer.nullWriter());
  }

  @Override
  public final Integer call() throws Exception {
    out = (PlainWriter) spec.commandLine().getOut();
    err = (PlainWriter) spec.commandLine().getErr();
    if (err.isOnTerminal()) {
      WorkStep.watch(what -> new ProgressLine(err, what));
    }
    try {
      execute();
    } finally {
      out.printWarnings();
      err.printWarnings();
    }
    return failed ? FAILED : 0;
  }
}
