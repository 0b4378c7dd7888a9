package io.coppice.console;

import io.coppice.agent.AgentProgram;
import io.coppice.aggregator.AggregatorProgram;
import io.coppice.common.CoppiceVersion;
import io.coppice.common.Diagnostic;
import io.coppice.common.NearMiss;
import io.coppice.common.user.UserError;
import io.coppice.console.access.AclsCommand;
import io.coppice.console.access.KeysCommand;
import io.coppice.console.audit.AuditCommand;
import io.coppice.console.common.PlainWriter;
import io.coppice.console.common.Subcommand;
import io.coppice.console.data.DataCommand;
import io.coppice.console.model.ModelCommand;
import io.coppice.console.model.PredictCommand;
import io.coppice.console.model.ResultCommand;
import io.coppice.console.run.RunCommand;
import io.coppice.console.serve.BrokerCommand;
import io.coppice.console.serve.PageCommand;
import io.coppice.console.serve.RegistryCommand;
import io.coppice.console.serve.ServeCommand;
import io.coppice.console.serve.WorkloadCommand;
import io.coppice.console.tail.TailCommand;
import io.coppice.engine.Nd4jSupport;
import io.coppice.pruning.service.PruningProgram;
import io.coppice.relay.RelayProgram;
import java.io.PrintWriter;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Help;
import picocli.CommandLine.Help.Ansi;
import picocli.CommandLine.IVersionProvider;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.UsageMessageSpec;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.Spec;

/** The {@code coppice} command. */
@Command(
    name = "coppice",
    resourceBundle = "io.coppice.console.help",
    mixinStandardHelpOptions = true,
    versionProvider = Coppice.Version.class)
public final class Coppice implements Callable<Integer> {

  /** Exit code for wrong options. */
  static final int BAD_INPUT = 2;

  /** Commands that log to standard output. The others print, and may log to a file. */
  private static final Set<String> PROGRAMS =
      Set.of("aggregator", "pruning-service", "agent", "keeper", "relay", "broker");

  @Spec private CommandSpec spec;

  private Coppice() {}

  /** Without a command, prints the help and fails. */
  @Override
  public Integer call() {
    spec.commandLine().usage(spec.commandLine().getErr(), Ansi.OFF);
    return BAD_INPUT;
  }

  public static void main(String... args) {
    boolean isProgram = args.length > 0 && PROGRAMS.contains(args[0]);
    StandardStreams streams =
        new StandardStreams(isProgram || (args.length > 0 && args[0].matches("host|join")));
    if (System.getProperty("logback.configurationFile") == null) {
      LogFile.start(isProgram);
    }
    if (!isProgram) {
      Nd4jSupport.onFallback(System.err::println); // the terminal does not show their log
    }
    loadVectorApi();
    try {
      CommandLine commandLine = newCommandLine(args);
      int code = commandLine.execute(args);
      commandLine.getOut().flush();
      System.exit(streams.exitCode(code));
    } catch (NoClassDefFoundError e) {
      LogFile.record(e);
      System.err.printf(
          "%s needs libraries that are not in the archive for partners, which works only"
              + " through a relay: take the archive coppice-VERSION-PLATFORM.tar.gz.%n",
          String.join(" ", args).contains("kafka://")
              ? "A Kafka topic"
              : "'coppice " + args[0] + "'");
      System.exit(Subcommand.FAILED);
    }
  }

  /** Loads the incubating module without Java's warning, if the launcher allows that. */
  private static void loadVectorApi() {
    if (Object.class.getModule().isExported("jdk.internal.module", Coppice.class.getModule())) {
      try {
        Class.forName("jdk.internal.module.Modules")
            .getMethod("loadModule", String.class)
            .invoke(null, "jdk.incubator.vector");
      } catch (ReflectiveOperationException e) {
        System.err.println(
            Diagnostic.warning(
                "no-vector-api",
                "Models run several times slower, because Java's Vector API is not loaded."
                    + " Set COPPICE_JAVA_OPTS=--add-modules=jdk.incubator.vector."));
      }
    }
  }

  /**
   * The command line for some arguments. Only the named command gets its options, because reading
   * those of all commands takes longer than most commands run.
   */
  static CommandLine newCommandLine(String... args) {
    CommandLine commandLine = new CommandLine(new Coppice());
    for (Class<?> command : roles().stream().flatMap(role -> role.commands().stream()).toList()) {
      String name = command.getAnnotation(Command.class).name();
      boolean isCalled = List.of(args).contains(name);
      commandLine.addSubcommand(name, new CommandLine(isCalled ? command : CommandSpec.create()));
    }
    commandLine.getHelpSectionMap().remove(UsageMessageSpec.SECTION_KEY_COMMAND_LIST_HEADING);
    commandLine
        .getHelpSectionMap()
        .put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, Coppice::commandsByRole);
    commandLine.setCaseInsensitiveEnumValuesAllowed(true);
    commandLine.setUsageHelpAutoWidth(true);
    commandLine.setParameterExceptionHandler(Coppice::refuse);
    commandLine.setExecutionStrategy(Coppice::execute);
    commandLine.setExecutionExceptionHandler(
        (failure, command, parsed) -> {
          int code = failure instanceof UserError error ? error.exitCode() : Subcommand.FAILED;
          if (code != BAD_INPUT) { // programs log to the terminal
            LogFile.record(failure);
          }
          command.getErr().println(UserError.sentence(failure));
          return code;
        });
    return commandLine;
  }

  /** Runs the command. Refuses unknown words even with --help, where picocli would ignore them. */
  private static int execute(ParseResult parsed) {
    for (CommandLine command : parsed.asCommandLineList()) {
      List<String> unmatched = command.getUnmatchedArguments();
      if (!unmatched.isEmpty()) {
        throw new CommandLine.UnmatchedArgumentException(command, unmatched);
      }
    }
    Integer helped = CommandLine.executeHelpRequest(parsed);
    if (helped != null) {
      return helped;
    }
    CommandLine top = parsed.commandSpec().commandLine(); // passes its writers to all subcommands
    top.setOut(new PlainWriter(top.getOut()));
    top.setErr(new PlainWriter(top.getErr(), PlainWriter.STANDARD_ERROR));
    try {
      parsed.asCommandLineList().forEach(OptionLimits::check);
      return new CommandLine.RunLast().execute(parsed);
    } catch (OutOfMemoryError | StackOverflowError e) { // the handler gets exceptions only
      LogFile.record(e);
      parsed.asCommandLineList().getLast().getErr().println(UserError.sentence(e));
      return Subcommand.FAILED;
    }
  }

  /** The commands that people in one role use. */
  private record Role(String heading, List<Class<?>> commands) {}

  /** All commands, in the order of the help. */
  private static List<Role> roles() {
    return List.of(
        new Role(
            "Try it on one machine",
            List.of(
                DemoCommand.class,
                CompareCommand.class,
                DataCommand.class,
                PoliciesCommand.class,
                ServeCommand.class,
                PruneCommand.class)),
        new Role(
            "Take part as a partner, and use the models",
            List.of(
                JoinCommand.class,
                ResultCommand.class,
                PredictCommand.class,
                ModelCommand.class,
                PythonCommand.class)),
        new Role(
            "Operate a coalition",
            List.of(HostCommand.class, InviteCommand.class, RunCommand.class)),
        new Role(
            "Watch and audit", List.of(PageCommand.class, TailCommand.class, AuditCommand.class)),
        new Role(
            "Deploy separate services",
            List.of(
                AggregatorProgram.class,
                WorkloadCommand.class,
                PruningProgram.class,
                AgentProgram.class,
                RelayProgram.class,
                BrokerCommand.class,
                RegistryCommand.class,
                KeysCommand.class,
                AclsCommand.class)));
  }

  private static String commandsByRole(Help help) {
    StringBuilder text = new StringBuilder();
    for (Role role : roles()) {
      Map<String, Help> shown = new LinkedHashMap<>();
      for (Class<?> type : role.commands()) {
        Command command = type.getAnnotation(Command.class);
        if (!command.hidden()) {
          shown.put(command.name(), help.subcommands().get(command.name()));
        }
      }
      text.append(help.createHeading("%n%s:%n", role.heading())).append(help.commandList(shown));
    }
    return text.toString();
  }

  private static int refuse(CommandLine.ParameterException failure, String[] args) {
    CommandLine command = failure.getCommandLine();
    PrintWriter err = new PlainWriter(command.getErr(), PlainWriter.STANDARD_ERROR);
    err.println(sentence(failure, args));
    meant(failure).ifPresent(word -> err.printf("Did you mean '%s'?%n", word));
    String name = command.getCommandSpec().qualifiedName();
    err.printf("'%s --help' lists all options.%n", name);
    return BAD_INPUT;
  }

  /** The command or option that an unknown word probably means. */
  private static Optional<String> meant(CommandLine.ParameterException failure) {
    if (!(failure instanceof CommandLine.UnmatchedArgumentException unmatched)) {
      return Optional.empty();
    }
    CommandSpec command = failure.getCommandLine().getCommandSpec();
    Set<String> known = new TreeSet<>(command.subcommands().keySet());
    known.addAll(command.optionsMap().keySet());
    known.removeIf(word -> word.length() < 3);
    return NearMiss.of(unmatched.getUnmatched().getFirst(), known);
  }

  private static String sentence(CommandLine.ParameterException failure, String[] args) {
    CommandSpec command = failure.getCommandLine().getCommandSpec();
    if (failure instanceof CommandLine.MaxValuesExceededException
        || failure instanceof CommandLine.OverwrittenOptionException) {
      Set<String> seen = new HashSet<>();
      for (String arg : args) {
        String name = arg.split("=", 2)[0];
        OptionSpec option = command.optionsMap().get(name);
        if (option != null && !option.isMultiValue() && !seen.add(option.longestName())) {
          return "Option '" + name + "' appears more than once.";
        }
      }
    }
    if (failure instanceof CommandLine.UnmatchedArgumentException unmatched
        && !unmatched.isUnknownOption()) {
      String word = unmatched.getUnmatched().getFirst();
      return command.subcommands().isEmpty()
          ? String.format("'%s' does not take '%s'.", command.qualifiedName(), word)
          : String.format("There is no command '%s %s'.", command.qualifiedName(), word);
    }
    if (failure.getMessage().startsWith("Missing required subcommand")) {
      return String.format(
          "'%s' needs a subcommand: %s.",
          command.qualifiedName(), String.join(", ", command.subcommands().keySet()));
    }
    return failure
        .getMessage()
        .replaceFirst("^Error: ", "")
        .replaceFirst("('\\+?\\d++') is not an? (int|long|short)$", "$1 is too large")
        .replaceFirst(" is not an? (int|long|short)$", " is not a whole number")
        .replaceFirst(" is not a double$", " is not a number");
  }

  /** What {@code --version} prints. */
  static final class Version implements IVersionProvider {
    @Override
    public String[] getVersion() {
      return new String[] {"coppice " + CoppiceVersion.read(), "Java " + Runtime.version()};
    }
  }
}
