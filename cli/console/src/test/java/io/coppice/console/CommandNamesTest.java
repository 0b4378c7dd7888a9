package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.coppice.data.partition.Partitioners;
import io.coppice.partner.PartnerNode;
import io.coppice.protocol.relay.Invitation;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Topic;
import io.coppice.service.ClusterOptions;
import io.coppice.testing.PinnedNames;
import java.io.IOException;
import java.nio.file.Path;
import java.security.PrivateKey;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** Commands, options, their values and their environment variables keep their names. */
class CommandNamesTest {

  /** The pipe to the Python package, which no user types. */
  private static final String INTERNAL = "python";

  @Test
  void commandsAndOptions() throws IOException {
    Set<String> names = new HashSet<>();
    for (Map.Entry<String, CommandSpec> command : commands()) {
      names.add(command.getKey());
      for (OptionSpec option : command.getValue().options()) {
        spellings(option).forEach(words -> names.add(command.getKey() + " " + words));
      }
    }
    PinnedNames.check("commands", names);
  }

  /** These options are plain text to picocli, so each line is given to the option's parser. */
  @Test
  void wordsThatOptionsTake(@TempDir Path directory) throws IOException {
    Path invitation = directory.resolve("a.invitation");
    PrivateKey key = Signatures.newKeyPair().getPrivate();
    new Invitation("https://localhost:1", "a", key, LocalDate.MAX, Optional.empty())
        .write(invitation);
    PartnerNode.Builder partner = PartnerNode.builder(invitation, directory);
    Map<String, Consumer<String>> parsers =
        Map.of(
            "--max-epsilon", partner::maxEpsilon,
            "--partition", Partitioners::parse,
            "--quorum", partner::quorum,
            "tail", text -> assertThat(Topic.bySuffix(text)).isPresent());
    PinnedNames.check(
        "option-values",
        Stream.of(Topic.values())
            .filter(topic -> !topic.isInternal())
            .map(topic -> "tail " + topic.suffix())
            .toList(),
        line -> {
          String[] words = line.split(" ", 2);
          return catchThrowable(() -> parsers.get(words[0]).accept(words[1])) == null;
        });
  }

  /** The tests of the launcher and of the log's format cover the variables that those read. */
  @Test
  void environmentVariables() throws IOException {
    Set<String> names = new HashSet<>();
    for (Map.Entry<String, CommandSpec> command : commands()) {
      for (OptionSpec option : command.getValue().options()) {
        for (String variable : variablesReadBy(() -> option.defaultValueString(true))) {
          names.add(command.getKey() + " " + variable);
        }
      }
    }
    names.addAll(variablesReadBy(() -> new ClusterOptions().config()));
    PinnedNames.check("variables", names);
  }

  /** Each command by its words, also under its aliases. */
  private static List<Map.Entry<String, CommandSpec>> commands() {
    String[] all = Coppice.newCommandLine().getSubcommands().keySet().toArray(String[]::new);
    return commands("coppice", Coppice.newCommandLine(all)).toList();
  }

  private static Stream<Map.Entry<String, CommandSpec>> commands(String name, CommandLine command) {
    return Stream.concat(
        Stream.of(Map.entry(name, command.getCommandSpec())),
        command.getSubcommands().entrySet().stream()
            .filter(sub -> !sub.getKey().equals(INTERNAL))
            .flatMap(sub -> commands(name + " " + sub.getKey(), sub.getValue())));
  }

  private static List<String> spellings(OptionSpec option) {
    List<String> spellings = new ArrayList<>(List.of(option.names()));
    option.command().negatedOptionsMap().entrySet().stream()
        .filter(negated -> negated.getValue().equals(option))
        .forEach(negated -> spellings.add(negated.getKey()));
    if (option.completionCandidates() != null) {
      for (String value : option.completionCandidates()) {
        spellings.add(option.longestName() + " " + value.toLowerCase(Locale.ROOT));
      }
    }
    return spellings;
  }

  /** Options look for a system property of a variable's name first, which shows that name. */
  private static Set<String> variablesReadBy(Runnable action) {
    Set<String> read = new HashSet<>();
    Properties real = System.getProperties();
    System.setProperties(
        new Properties(real) {
          @Override
          public String getProperty(String key) {
            if (key.startsWith("COPPICE_")) {
              read.add(key);
            }
            return super.getProperty(key);
          }
        });
    try {
      action.run();
    } finally {
      System.setProperties(real);
    }
    return read;
  }
}
