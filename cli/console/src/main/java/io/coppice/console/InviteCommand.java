package io.coppice.console;

import io.coppice.common.user.UserError;
import io.coppice.console.common.Subcommand;
import io.coppice.host.Members;
import io.coppice.host.Withdrawal;
import io.coppice.protocol.Role;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.relay.Invitation;
import io.coppice.relay.Coalition;
import io.coppice.relay.Partners.Partner;
import io.coppice.service.ClusterOptions;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice invite}. */
@Command(name = "invite", mixinStandardHelpOptions = true)
final class InviteCommand extends Subcommand {

  @Parameters(paramLabel = "PARTNER", arity = "1..*")
  private List<String> names;

  @Option(names = "--dir", paramLabel = "DIR", defaultValue = Coalition.DEFAULT_DIRECTORY)
  private Path directory;

  @Option(names = "--keeper")
  private boolean asKeepers;

  @Option(names = "--print")
  private boolean print;

  @Option(names = "--again")
  private boolean again;

  @Option(names = "--withdraw")
  private boolean withdraw;

  private final Path workingDirectory;

  InviteCommand() {
    this(Path.of(""));
  }

  InviteCommand(Path workingDirectory) {
    this.workingDirectory = workingDirectory;
  }

  @Override
  protected void execute() throws Exception {
    if (print && names.size() > 1) {
      throw UserError.badInput("--print takes one partner, because each needs its own file.");
    }
    Coalition coalition = Coalition.in(directory);
    if (asKeepers) {
      names =
          names.stream()
              .map(name -> Role.KEEPER_ONLY.includes(name) ? name : name + Role.KEEPER_SUFFIX)
              .toList();
    }
    if (withdraw) {
      withdraw(coalition);
      return;
    }
    for (String name : names) {
      Optional<Partner> partner = coalition.partners().find(name);
      if (!asKeepers && Role.KEEPER_ONLY.includes(name)) {
        throw UserError.badInput(
            "The name %s is for a keeper without data: add --keeper, or choose one that does not end with '%s'.",
            name, Role.KEEPER_SUFFIX);
      }
      if (!again && partner.flatMap(Partner::agent).isPresent()) {
        throw UserError.badInput(
            "Partner " + name + " has joined already; if it has lost its key, add --again.");
      }
    }
    if (print) {
      out.print(coalition.invite(names.getFirst()).text());
      out.flush();
    } else {
      write(coalition);
    }
    if (again) {
      openLog().ifPresent(log -> Members.stranded(coalition, log).forEach(notes()::println));
    }
  }

  private void write(Coalition coalition) throws IOException {
    names.forEach(name -> UserError.checkWritable("The invitation", file(name)));
    for (String name : names) {
      Invitation invitation = coalition.invite(name);
      invitation.write(file(name));
      out.printf("%s  valid once, until %s%n", file(name), invitation.expires());
    }
    out.printf(
        asKeepers
            ? "%nGive each file to a member whose machine stays online, and do not use it yourself. That member runs:%n  coppice join %s%n"
            : "%nGive each partner its file, and nobody else. The partner then runs:%n"
                + "  coppice join %s --data YOUR-DATA%n",
        file(names.getFirst()));
  }

  /**
   * Removes the partners, and continues their runs without them. Safe to repeat after a failure.
   */
  private void withdraw(Coalition coalition) throws IOException, InterruptedException {
    List<String> unknown = new ArrayList<>();
    for (String name : names) {
      if (coalition.partners().find(name).isEmpty()) {
        unknown.add(name);
      } else {
        coalition.partners().withdraw(name);
        out.printf("%s is no longer invited.%n", name);
      }
    }
    Optional<EventLog> log = openLog();
    boolean hasContinued =
        log.isPresent() && new Withdrawal(coalition, cluster(), out).continueRuns(log.get(), names);
    log.ifPresent(open -> Members.stranded(coalition, open).forEach(out::println));
    if (!unknown.isEmpty() && !hasContinued) {
      throw UserError.badInput("Nobody has invited " + unknown.getFirst() + ".");
    }
    // A repeated command names partners that are gone already, but so does a typing error.
    unknown.forEach(name -> out.printf("Nobody with the name %s is invited.%n", name));
  }

  private ClusterOptions cluster() {
    return CommandLine.populateCommand(
        new ClusterOptions(), "--command-config=" + directory.resolve("cluster.properties"));
  }

  private Optional<EventLog> openLog() throws InterruptedException {
    try {
      return Optional.of(cluster().open());
    } catch (UserError e) {
      notes()
          .println(
              "The log does not answer; 'coppice run start' will name runs that cannot continue.");
      return Optional.empty();
    }
  }

  private PrintWriter notes() {
    return print ? err : out;
  }

  private Path file(String name) {
    return workingDirectory.resolve(name + ".invitation");
  }
}
