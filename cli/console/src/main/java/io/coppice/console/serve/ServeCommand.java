package io.coppice.console.serve;

import io.coppice.common.user.UserError;
import io.coppice.console.common.LogOption;
import io.coppice.console.common.Subcommand;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.relay.Coalition;
import io.coppice.service.StopSignal;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice serve}: opens the log of a demo to other tools. */
@Command(name = "serve", mixinStandardHelpOptions = true, showDefaultValues = true)
public final class ServeCommand extends Subcommand {

  @Mixin private LogOption.Directory directory;

  @Option(names = "--port", paramLabel = "N", defaultValue = "9092")
  private int port;

  @Override
  protected void execute() throws Exception {
    if (Coalition.find(directory.dir).isPresent()) {
      throw UserError.badInput(
          "%s is the directory of a host: start 'coppice host', and give your tools its file reader.properties or reader.conf.",
          directory.dir);
    }
    LogOption.requireLog(directory.dir);
    try (StopSignal stop = new StopSignal();
        EmbeddedCluster _ = EmbeddedCluster.startDemo(directory.dir, port)) {
      out.printf("%s%nCtrl-C ends it.%n", EmbeddedCluster.howToRead(directory.dir));
      stop.await();
    }
  }
}
