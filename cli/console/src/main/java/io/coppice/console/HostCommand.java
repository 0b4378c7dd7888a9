package io.coppice.console;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.Shell;
import io.coppice.common.user.UserError;
import io.coppice.console.common.BootService;
import io.coppice.console.common.PlainWriter;
import io.coppice.console.common.Subcommand;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.host.Host;
import io.coppice.host.HostServices;
import io.coppice.relay.Coalition;
import io.coppice.service.ClusterOptions;
import io.coppice.service.HealthOptions;
import io.coppice.service.HealthServer;
import io.coppice.service.HeapGuard;
import io.coppice.service.HostReport;
import io.coppice.service.StopSignal;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice host}. */
@Command(name = "host", mixinStandardHelpOptions = true, sortOptions = false)
final class HostCommand extends Subcommand {

  @Parameters(index = "0", arity = "0..1", paramLabel = "NAME[:PORT]")
  private String name;

  @Option(names = "--dir", paramLabel = "DIR", defaultValue = Coalition.DEFAULT_DIRECTORY)
  private Path directory;

  @Option(names = "--port", paramLabel = "PORT")
  private Integer port;

  @Option(names = "--test-data", paramLabel = "PATH")
  private Path testData;

  @Mixin private final HealthOptions monitoring = new HealthOptions();

  @Option(names = "--install-service")
  private boolean installsService;

  @Option(names = "--remove-service")
  private boolean removesService;

  @ArgGroup(
      exclusive = false,
      heading = "%nTo use a Kafka cluster that exists, instead of a broker in this process:%n",
      order = 10)
  private ClusterOptions cluster;

  @Override
  protected void execute() throws Exception {
    BootService service = new BootService("host", directory);
    if (removesService) {
      service.remove();
      out.printf("The service is removed. The log and the partners stay in %s.%n", directory);
      return;
    }
    if (name == null) {
      name = Coalition.in(directory).address().getAuthority();
    }
    Optional<Path> test = Optional.ofNullable(testData);
    // Each run reads them in its own way, but a wrong path should be found now.
    test.ifPresent(path -> UserError.reading("--test-data", () -> Datasets.open(path, Split.TEST)));
    Coalition coalition = Host.coalition(directory, name);
    if (installsService) {
      install(service);
    } else {
      serve(coalition, test);
    }
  }

  private void install(BootService service) throws IOException, InterruptedException {
    if (new HostReport(directory).capacity().isPresent()) {
      throw UserError.failed(
          "A host is running in %s: stop it first, with Ctrl-C or --remove-service.", directory);
    }
    Map<String, Object> options = new TreeMap<>(Map.of("--dir", directory));
    if (cluster != null) {
      options.putAll(cluster.fromEnvironment()); // a service has another environment
    }
    for (OptionSpec option : spec.commandLine().getParseResult().matchedOptions()) {
      if (!(option.getValue() instanceof Boolean)) {
        options.put(option.longestName(), option.getValue());
      }
    }
    if (String.valueOf(options.get("--registry")).contains("@")) {
      throw UserError.badInput(
          "The registry's address holds a password, but every account can read a service's file: move it to basic.auth.user.info in the file of --command-config.");
    }
    List<String> arguments = new ArrayList<>(List.of("host", name));
    options.forEach(
        (option, value) ->
            arguments.add(
                option + "=" + (value instanceof Path path ? path.toAbsolutePath() : value)));
    out.printf(
        "The service is starting, and starts at boot. %s shows what it does.%nThe page's address will be in %s.%n",
        service.install(arguments), directory.resolve(Host.PAGE_FILE));
  }

  private Host.Options options(Optional<Path> test, HealthServer health) {
    return new Host.Options(
        Optional.ofNullable(port),
        test,
        Optional.ofNullable(cluster),
        Optional.of(health).filter(open -> open.port() > 0),
        /* isTemporary= */ false);
  }

  private void serve(Coalition coalition, Optional<Path> test) throws Exception {
    LogFile.open(directory.resolve(HostServices.LOG_FILE));
    if (cluster == null) {
      out.printf("Starting in %s; this takes a few seconds ...%n", directory);
    }
    try (StopSignal stop = new StopSignal();
        HealthServer health = monitoring.open(HealthOptions.Defaults.LOCAL);
        Host host = Host.start(coalition, options(test, health))) {
      if (HeapGuard.ownsProcess()) {
        HeapGuard.start(/* megabytes= */ 128);
      }
      host.warnings().forEach(out::println);
      host.checkHealth().forEach(out::println);
      String page = host.startPage();
      // Other accounts may be able to read a service's output, so only a terminal gets the token.
      out.printf(
          "%nPartners reach this machine at %s. The page is %s%n",
          coalition.address(),
          PlainWriter.isTerminal()
              ? "at " + page
              : "at the address in " + directory.resolve(Host.PAGE_FILE) + ".");
      int wanted = monitoring.port(HealthOptions.Defaults.LOCAL);
      if (health.port() != wanted) {
        out.println(
            Diagnostic.warning(
                "monitoring-moved",
                "Another program has port %d, so your monitoring may watch that program; choose a free --http-port.",
                wanted));
      }
      if (health.port() > 0) {
        out.printf("Your monitoring finds /health and /prometheus at port %d.%n", health.port());
      }
      if (coalition.partners().all().isEmpty()) {
        out.printf(
            "%nInvite them in another terminal:%n  %s invite PARTNER PARTNER ...%n",
            Shell.coppice());
      }
      out.println("Ctrl-C ends it. The same command resumes where it stopped.");
      while (!stop.await(Duration.ofSeconds(1))) {
        host.checkHealth().forEach(out::println);
        for (Host.Rollback rollback : host.newRollbacks()) {
          out.println(
              Diagnostic.warning(
                  "log-rolled-back",
                  "The log was rolled back: it lacks what %s has seen of %s."
                      + " docs/operations.md#back-up-and-restore says what to do after a restore.",
                  rollback.partner(),
                  Figures.list(rollback.runs(), 10)));
        }
      }
      new HostReport(directory).delete(); // after any other end, 'run status' reports a fault
    }
  }
}
