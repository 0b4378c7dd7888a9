package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.ResourceBundle;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;

class HelpTest {

  @Test
  void everyCommandAndOptionHasATextAndNoTextIsLeftOver() {
    Set<String> texts = new TreeSet<>(ResourceBundle.getBundle("io.coppice.console.help").keySet());
    Set<String> unused = new TreeSet<>(texts);
    for (CommandSpec command : commands()) {
      String name = command.qualifiedName(".");
      assertThat(command.usageMessage().header()).as(name).isNotEmpty();
      List<String> keys = new ArrayList<>();
      command.args().forEach(argument -> keys.add(key(argument)));
      List.of("header", "description", "footer", "commandListHeading", "synopsisSubcommandLabel")
          .forEach(part -> keys.add("usage." + part));
      for (String key : keys) {
        unused.remove(texts.contains(name + "." + key) ? name + "." + key : key);
      }
      for (ArgSpec argument : command.args()) {
        assertThat(argument.description()).as(name + " " + key(argument)).isNotEmpty();
      }
    }
    assertThat(unused).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "relay, --port, COPPICE_RELAY_PORT, 9000, 9000",
    "agent, --key-file, COPPICE_AGENT_KEY_FILE, key.pem, key.pem",
    "pruning-service, --test-data, COPPICE_PRUNING_TEST_DATA, tests, tests",
    "aggregator, --state-dir, COPPICE_STATE_DIR, there, there",
    "relay, --http-port, COPPICE_HTTP_PORT, 1, 1",
    "aggregator, --version, COPPICE_VERSION, 1, false"
  })
  void programsReadOptionsFromTheEnvironment(
      String program, String option, String variable, String value, String expected) {
    System.setProperty(variable, value);
    try {
      CommandSpec command = command(program).getSubcommands().get(program).getCommandSpec();
      assertThat(command.findOption(option).defaultValueString(true)).isEqualTo(expected);
    } finally {
      System.clearProperty(variable);
    }
  }

  /** Any service may exist, also one that is named like an option or like its beginning. */
  @ParameterizedTest
  @ValueSource(strings = {"TCP", "UDP", "SCTP"})
  void serviceLinksOfKubernetesChangeNoOption(String protocol) {
    List<OptionSpec> options =
        commands().stream().flatMap(command -> command.options().stream()).toList();
    List<String> before = defaults(options);
    String address = protocol.toLowerCase(Locale.ROOT) + "://10.0.0.1:80";
    Map<String, String> links = new HashMap<>();
    for (OptionSpec option : options) {
      String program = option.command().name().replace("-service", "");
      for (String start : List.of("coppice", "coppice-" + program)) {
        String service = "";
        for (String word : (start + option.longestName().substring(1)).split("-")) {
          service += word.toUpperCase(Locale.ROOT) + "_";
          String port = service + "PORT_80_" + protocol;
          links.put(service + "SERVICE_HOST", "10.0.0.1");
          links.put(service + "SERVICE_PORT", "80");
          links.put(service + "SERVICE_PORT_HTTP", "80");
          links.put(service + "PORT", address);
          links.put(port, address);
          links.put(port + "_PORT", "80");
          links.put(port + "_ADDR", "10.0.0.1");
        }
      }
    }
    assertThat(links).containsKeys("COPPICE_PORT", "COPPICE_RELAY_PORT", "COPPICE_HTTP_PORT");
    System.getProperties().putAll(links);
    try {
      assertThat(defaults(options)).isEqualTo(before);
    } finally {
      links.keySet().forEach(System::clearProperty);
    }
  }

  private static List<String> defaults(List<OptionSpec> options) {
    return options.stream()
        .map(option -> option.longestName() + "=" + option.defaultValueString(true))
        .toList();
  }

  private static String key(ArgSpec argument) {
    return argument instanceof OptionSpec option
        ? option.longestName().substring(2)
        : argument.paramLabel() + "[" + ((PositionalParamSpec) argument).index() + "]";
  }

  private static List<CommandSpec> commands() {
    List<CommandSpec> commands = new ArrayList<>(List.of(command().getCommandSpec()));
    for (String name : command().getSubcommands().keySet()) {
      add(command(name).getSubcommands().get(name), commands);
    }
    return commands;
  }

  private static void add(CommandLine command, List<CommandSpec> commands) {
    commands.add(command.getCommandSpec());
    command.getSubcommands().values().forEach(child -> add(child, commands));
  }

  private static CommandLine command(String... arguments) {
    return Coppice.newCommandLine(arguments);
  }
}
