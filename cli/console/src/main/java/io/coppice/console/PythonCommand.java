package io.coppice.console;

import io.coppice.common.Shell;
import io.coppice.consent.PartnerFiles;
import io.coppice.console.common.PlainWriter;
import io.coppice.console.common.Subcommand;
import io.coppice.experiments.simulation.ScriptSimulation;
import io.coppice.page.terminal.RunDisplay;
import io.coppice.partner.TerminalApprover;
import io.coppice.partner.python.Pipe;
import io.coppice.partner.python.ScriptGraph;
import io.coppice.partner.python.ScriptPartner;
import io.coppice.partner.python.ScriptReader;
import java.io.File;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice python}: the child process of the Python package. */
@Command(name = "python", hidden = true, mixinStandardHelpOptions = true)
final class PythonCommand extends Subcommand {
  @Parameters(index = "0", paramLabel = "IN")
  private File fromScript;

  @Parameters(index = "1", paramLabel = "OUT")
  private File toScript;

  /** The launcher sees this option, and gives the process the memory of a host. */
  @Option(names = "--simulate")
  private boolean simulates;

  @Override
  protected void execute() throws IOException, InterruptedException {
    Shell.servePython();
    // Workers that the script has forked may keep the pipe open after its end.
    var _ =
        ProcessHandle.current()
            .parent()
            .map(script -> script.onExit().thenRun(this::endWithScript));
    Pipe pipe =
        new Pipe(
            new FileInputStream(fromScript),
            new FileOutputStream(toScript, true),
            this::endWithScript);
    PlainWriter screen = new PlainWriter(new PrintWriter(pipe.screen()));
    try {
      for (Pipe.Message task = pipe.open(); ; task = pipe.nextTask()) {
        if (simulates) {
          LogFile.open(Path.of(task.text("directory").orElseThrow(), PartnerFiles.LOG));
          new ScriptSimulation(pipe, task, screen).play();
        } else if (task.type().equals("join")) {
          ScriptPartner partner = new ScriptPartner(pipe, task, screen);
          LogFile.open(partner.home().file(PartnerFiles.LOG));
          partner.takePart(new TerminalApprover(pipe.keyboard(), screen));
        } else if (task.type().equals("cut")) {
          ScriptGraph.answer(pipe, task);
        } else {
          new ScriptReader(pipe, task, screen)
              .answer(
                  view -> RunDisplay.watch(view, /* hasEvaluator= */ false, () -> false, screen));
        }
      }
    } catch (IOException | RuntimeException | OutOfMemoryError e) {
      LogFile.record(e);
      pipe.fail(e);
      failed = true;
    }
  }

  /** Ends at once, so that a restarted script finds the directory free. */
  private synchronized void endWithScript() {
    err.println(
        "The Python script has ended, so Coppice ends too: start the script again to continue.");
    Runtime.getRuntime().halt(FAILED);
  }
}
