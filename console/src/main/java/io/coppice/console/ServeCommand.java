package io.coppice.console;

import io.coppice.console.LogOption.OpenLog;
import io.coppice.service.StopSignal;
import java.io.PrintWriter;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code coppice serve}: opens the log of a demo to other tools. */
@Command(name = "serve", mixinStandardHelpOptions = true, showDefaultValues = true)
final class ServeCommand implements Callable<Integer> {

  @Mixin private LogOption.Directory directory;

  @Option(names = "--port", paramLabel = "N", defaultValue = "9092")
  private int port;

  @Spec private CommandSpec spec;

  @Override
  public Integer call() throws Exception {
    PrintWriter out = spec.commandLine().getOut();
    try (StopSignal stop = new StopSignal();
        OpenLog log = directory.open(port)) {
      out.printf(
          "Kafka at %s, schema registry at %s%n",
          log.log().cluster().bootstrapServers(), log.log().cluster().registryUrl());
      out.printf("Ctrl-C ends it.%n");
      stop.await();
    }
    return 0;
  }
}
