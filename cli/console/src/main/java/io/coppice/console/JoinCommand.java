package io.coppice.console;

import io.coppice.consent.LocalDataSource;
import io.coppice.consent.PartnerHome;
import io.coppice.console.common.Subcommand;
import io.coppice.console.join.BootService;
import io.coppice.partner.PartnerNode;
import io.coppice.partner.Questions;
import io.coppice.run.log.Log;
import io.coppice.run.relay.Invitation;
import io.coppice.run.relay.Membership;
import io.coppice.run.user.UserError;
import io.coppice.schemas.LockFile;
import io.coppice.service.StopSignal;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice join}. */
@Command(name = "join", mixinStandardHelpOptions = true, sortOptions = false)
final class JoinCommand extends Subcommand {

  @Parameters(index = "0", arity = "0..1", paramLabel = "INVITATION")
  private Path invitationFile;

  @Option(names = "--data", paramLabel = "PATH")
  private Path dataPath;

  @Option(names = "--dir", paramLabel = "DIR")
  private Path directory;

  @Option(names = "--proxy", paramLabel = "URL")
  private String proxy;

  @Option(names = "--max-epsilon", paramLabel = "LIMIT")
  private String maxEpsilon;

  @Option(names = "--install-service")
  private boolean installsService;

  @Option(names = "--remove-service")
  private boolean removesService;

  @Override
  protected void execute() throws Exception {

    Invitation invitation =
        Invitation.read(invitationFile != null ? invitationFile : onlyInvitation());
    PartnerHome home =
        new PartnerHome(
            invitation.partner(),
            Optional.ofNullable(directory).orElse(Path.of(invitation.partner())));
    BootService service = new BootService(home, System.getProperty("os.name").startsWith("Mac"));
    if (removesService) {
      service.remove();
      out.printf(
          "The service is removed. Your key and your answers stay in %s.%n", home.directory());
      out.println("If the others continue without you, sums can show what you added on average.");
      return;
    }
    Membership usual = home.member(invitation, Optional.ofNullable(proxy));
    Membership member = installsService ? usual.withProxyInUse() : usual;
    Optional<LockFile> lock = home.lock();
    if (maxEpsilon != null) {
      UserError.reading("--max-epsilon", () -> home.rememberLimit(maxEpsilon));
    }
    if (lock.isEmpty()) {
      answerForService(home, member);
      return;
    }
    try (LockFile _ = lock.get()) {
      Path path =
          Optional.ofNullable(dataPath)
              .or(home::data)
              .orElseThrow(
                  () -> UserError.badInput("--data is missing: name your file or directory."));
      LocalDataSource data =
          UserError.reading("--data", () -> new LocalDataSource(home, path, out::println));
      home.remember(path);
      LogFile.open(home.file("coppice.log"));
      Log log;
      try (StopSignal stop = new StopSignal()) {
        log = stop.untilThere(out, () -> home.connect(invitation, member));
      }
      Questions questions = new Questions(home, log, out);
      questions.askFirst();
      if (!installsService) {
        try (StopSignal stop = new StopSignal();
            PartnerNode taking = new PartnerNode(home, log, data, out)) {
          out.printf(
              "%nReady. Leave this running; it continues after a restart. Ctrl-C ends it.%n");
          taking.run(questions, () -> home.connect(invitation, member), stop);
        }
        return;
      }
      questions.askAbout(log.runs());
    }
    out.printf(
        "The service is running, and starts at boot. %s shows what it does.%n", service.install());
  }

  /** The copy in the directory of the only partner here. */
  private Path onlyInvitation() throws IOException {
    try (Stream<Path> files = directory != null ? Stream.of(directory) : Files.list(Path.of(""))) {
      List<Path> found =
          files.map(home -> home.resolve(PartnerHome.INVITATION)).filter(Files::exists).toList();
      if (found.size() != 1) {
        throw UserError.badInput("Name your invitation, as in 'coppice join clinic-a.invitation'.");
      }
      directory = found.getFirst().getParent();
      return found.getFirst();
    }
  }

  /** Another process takes part. It finds the answers in the directory. */
  private void answerForService(PartnerHome home, Membership member) {
    String running = "Partner " + home.partner() + " is running already, in " + home.directory();
    boolean hasOtherData =
        dataPath != null && !home.data().equals(Optional.of(dataPath.toAbsolutePath().normalize()));
    if (installsService || hasOtherData || !home.hasConsented()) {
      throw UserError.failed(running + ": stop it first, with Ctrl-C or --remove-service.");
    }
    out.println(running + ".");
    home.lines(PartnerNode.NEWS).forEach(out::println);
    Log log = Log.of(member.cluster());
    if (!new Questions(home, log, out).askAbout(log.runs())) {
      out.println("No question is open.");
    }
  }
}
