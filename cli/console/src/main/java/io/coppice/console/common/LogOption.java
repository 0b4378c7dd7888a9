package io.coppice.console.common;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.UserError;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.embedded.EmbeddedClusterException;
import io.coppice.partner.models.ModelGate;
import io.coppice.partner.models.ModelStore;
import io.coppice.protocol.log.EventLog;
import io.coppice.service.ClusterOptions;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Option;

/** The options that choose the log of a command. */
public final class LogOption {

  /** An open log. */
  public record OpenLog(EventLog log, AutoCloseable owned) implements AutoCloseable {

    @Override
    public void close() throws Exception {
      owned.close();
    }
  }

  /** The directory of a demo. */
  public static final class Directory {
    @Option(names = "--dir", paramLabel = "DIR", required = true)
    public Path dir;
  }

  /** A directory or a cluster. A given directory wins over a cluster in the environment. */
  public static class Either {
    @ArgGroup(exclusive = false)
    private Directory directory;

    @ArgGroup(exclusive = false)
    private ClusterOptions cluster = new ClusterOptions();

    /** The directory of a demo, if the user has named one. */
    public Optional<Path> directory() {
      return Optional.ofNullable(directory).map(given -> given.dir);
    }

    /** The file of client properties through which the log is reached, if there is one. */
    public Optional<Path> clientConfigFile() {
      return directory != null ? Optional.empty() : cluster.clientConfigFile();
    }

    /** The rule for models, if the log is reached in a partner's name. */
    public Optional<ModelGate> gate(EventLog log) {
      return clientConfigFile()
          .flatMap(ModelStore::around)
          .map(store -> new ModelGate(store.home(), log));
    }

    /** The faults of the {@code coppice host} that serves this log, if there is one. */
    public List<Diagnostic> hostFaults() {
      return directory != null ? List.of() : cluster.hostFaults();
    }

    /**
     * Opens the log.
     *
     * @throws UserError if there is none, or no option names it
     */
    public OpenLog open() throws InterruptedException {
      return directory != null
          ? LogOption.open(directory.dir)
          : new OpenLog(cluster.open(), () -> {});
    }
  }

  private LogOption() {}

  /**
   * Starts the broker and the registry of a demo's directory, or of a stopped host's. Other
   * accounts cannot reach them.
   *
   * @throws UserError if the directory has no log
   * @throws EmbeddedClusterException if another process uses it
   */
  public static OpenLog open(Path dir) {
    requireLog(dir);
    EmbeddedCluster embedded = EmbeddedCluster.startProtected(dir, EmbeddedCluster.SMALL);
    return new OpenLog(EventLog.of(embedded.config()), embedded);
  }

  /** Refuses a directory that has no log. */
  public static void requireLog(Path dir) {
    if (!Files.isDirectory(dir.resolve("broker"))) {
      throw UserError.badInput("--dir " + dir + " has no log of a demo or a comparison.");
    }
  }
}
