package io.coppice.system;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import io.coppice.agent.AgentProgram;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.Terms;
import io.coppice.keeper.KeeperIdentity;
import io.coppice.keeper.KeeperService;
import io.coppice.protocol.log.EventLog;
import io.coppice.schemas.keys.KeyFile;
import io.coppice.service.Program;
import io.coppice.service.Service;
import io.micrometer.core.instrument.MeterRegistry;
import java.nio.file.Path;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * An agent or a keeper that joins every run, as a process with its own connection to Kafka. So a
 * test can kill it in the middle of a transaction, which the relay of a real partner would hide.
 */
@Command
final class TrialMembers {

  private TrialMembers() {}

  public static void main(String... arguments) {
    // Tests wait for the lines that the real command logs.
    ((Logger) LoggerFactory.getLogger("io.coppice")).setLevel(Level.INFO);
    Logger root = (Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME);
    root.iteratorForAppenders().forEachRemaining(appender -> appender.clearAllFilters());
    CommandLine commands =
        new CommandLine(new TrialMembers())
            .addSubcommand(new AgentProgram(Terms.TRIAL))
            .addSubcommand(new TrialKeeper());
    System.exit(commands.execute(arguments));
  }

  @Command(name = "keeper")
  static final class TrialKeeper extends Program {

    @Option(names = "--partner")
    private String partner;

    @Option(names = "--key-file")
    private Path keyFile;

    @Option(names = "--directory")
    private Path directory;

    @Override
    protected Service start(EventLog log, MeterRegistry meters) {
      var identity =
          new KeeperIdentity(partner, KeyFile.read(keyFile), ConsentPolicy.of(Terms.TRIAL));
      KeeperService keeper = new KeeperService(log.sharingLedger(), identity, directory, meters);
      keeper.start();
      return keeper;
    }
  }
}
