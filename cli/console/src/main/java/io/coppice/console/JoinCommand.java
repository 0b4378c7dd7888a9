package io.coppice.console;

import static io.coppice.console.data.SnapshotOptions.isTopic;

import io.coppice.agent.ThreadsOption;
import io.coppice.common.user.UserError;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PartnerList;
import io.coppice.consent.PartnerSets;
import io.coppice.console.common.BootService;
import io.coppice.console.common.Inputs;
import io.coppice.console.common.PlainWriter;
import io.coppice.console.common.Subcommand;
import io.coppice.console.data.SnapshotOptions;
import io.coppice.console.join.ProgressDisplay;
import io.coppice.engine.Cores;
import io.coppice.partner.PartnerEvent;
import io.coppice.partner.PartnerNode;
import io.coppice.partner.TerminalApprover;
import io.coppice.partner.models.ModelStore;
import io.coppice.protocol.relay.Invitation;
import io.coppice.service.StopSignal;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.Reader;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice join}. */
@Command(name = "join", mixinStandardHelpOptions = true, sortOptions = false)
final class JoinCommand extends Subcommand {

  @Parameters(index = "0", arity = "0..1", paramLabel = "INVITATION")
  private Path invitationFile;

  @Option(names = "--data", paramLabel = "PATH")
  private String data;

  @Mixin private final SnapshotOptions topic = new SnapshotOptions();

  @Option(names = "--dir", paramLabel = "DIR")
  private Path directory;

  @Option(names = "--proxy", paramLabel = "URL")
  private String proxy;

  @Mixin private final ThreadsOption threads = new ThreadsOption();

  /** Whether runs need differential privacy. */
  private enum Noise {
    required,
    optional
  }

  @Option(names = "--noise", paramLabel = "required|optional")
  private Noise noise;

  @Option(names = "--trust-operator", negatable = true)
  private Boolean trustsOperator;

  @Option(names = "--max-epsilon", paramLabel = "LIMIT")
  private String maxEpsilon;

  @Option(names = "--keeper", negatable = true)
  private Boolean runsKeeper;

  @Option(names = "--quorum", paramLabel = "N|all")
  private String quorum;

  @Option(names = "--no-people")
  private boolean confirmsNoPeople;

  @Option(names = "--one-per-person")
  private boolean confirmsOnePerPerson;

  @Option(names = "--partners", paramLabel = "FILE")
  private Path partnerList;

  @Option(names = "--write-partners", paramLabel = "FILE")
  private Path newList;

  @Option(
      names = "--keepers",
      paramLabel = "NAME[,NAME ...]",
      split = " *, *",
      hideParamSyntax = true)
  private List<String> keepers;

  @Option(names = "--share", paramLabel = "DIR")
  private Path shared;

  @Option(names = "--withdraw")
  private boolean withdraws;

  @Option(names = "--install-service")
  private boolean installsService;

  @Option(names = "--remove-service")
  private boolean removesService;

  private final Reader in;
  private final Path workingDirectory;

  JoinCommand() {
    this(new InputStreamReader(System.in, Charset.defaultCharset()), Path.of(""));
  }

  JoinCommand(Reader in, Path workingDirectory) {
    this.in = in;
    this.workingDirectory = workingDirectory;
  }

  @Override
  protected void execute() throws Exception {
    threads.apply();
    if (keepers != null && newList == null) {
      throw UserError.badInput(
          "--keepers names the keepers in a new list, so it needs --write-partners.");
    }
    Path file = invitationFile != null ? invitationFile : onlyInvitation();
    Invitation invitation = Invitation.read(file);
    PartnerHome home =
        new PartnerHome(
            invitation.partner(),
            Optional.ofNullable(directory).orElse(workingDirectory.resolve(invitation.partner())));
    BootService service = new BootService(home.partner(), home.directory());
    if (withdraws) {
      home.withdraw();
      out.printf(
          """
          The consent of %s is withdrawn: no run uses your data any more, even one that has begun.
          Rows that were pulled from a topic are deleted. Your own files stay.
          Updates that you have sent stay in the models. A running partner still decrypts the sums of the others.
          To agree again, run 'coppice join' in a terminal.
          """,
          home.partner());
      offerDeletion(new ModelStore(home));
      if (!removesService) {
        return;
      }
    }
    if (removesService) {
      service.remove();
      out.printf(
          "The service is removed. Your key and your answers stay in %s.%n", home.directory());
      out.println(
          "If the others continue without you, comparing the sums can reveal averages of your data.");
      return;
    }
    // Nobody watches a device with a list, and an open question would hold back its output.
    boolean isUnattended = givenList().isPresent() && newList == null && !home.isInUse();
    TerminalApprover approver = new TerminalApprover(isUnattended ? Reader.nullReader() : in, out);
    PartnerNode.Builder partner =
        configure(PartnerNode.builder(file, home.directory()))
            .approver(approver)
            .listener(event -> approver.whenAnswered(() -> print(event)));
    if (newList != null) {
      writePartners(partner, home);
      return;
    }
    if (shared != null) {
      share(new ModelStore(home), approver);
    }
    threads.given().ifPresent(home::rememberThreads);
    if (home.isInUse()) {
      answerForService(home, partner);
      return;
    }
    home.threads().ifPresent(Cores::limit);
    LogFile.open(home.file(PartnerFiles.LOG));
    topic.ofPartner(home, data).ifPresent(partner::data);
    if (installsService) {
      // A service does not inherit this environment.
      home.member(invitation, Optional.ofNullable(proxy))
          .withProxyInUse()
          .proxy()
          .ifPresent(partner::proxy);
      partner.answerQuestions();
      Path own =
          home.directory().toAbsolutePath().normalize(); // it has the data's path and the proxy
      out.printf(
          "The service is running, and starts at boot. %s shows what it does.%n",
          service.install(
              List.of("join", own.resolve(PartnerFiles.INVITATION).toString(), "--dir=" + own)));
    } else {
      untilStopped(partner.start(), approver);
    }
  }

  private Optional<Path> givenList() {
    return Optional.ofNullable(partnerList)
        .filter(file -> !file.equals(Path.of("none")))
        .map(workingDirectory::resolve);
  }

  private void writePartners(PartnerNode.Builder partner, PartnerHome home) throws IOException {
    Path file = workingDirectory.resolve(newList);
    UserError.checkWritable("--write-partners", file);
    Inputs inputs = Inputs.of(spec).and("the partner's directory", home.directory());
    Optional.ofNullable(data)
        .map(workingDirectory::resolve)
        .or(home::data)
        .ifPresent(path -> inputs.and("--data", path));
    inputs.checkSpared("--write-partners", file, "\\{\\s*\"members\" :");
    PartnerList list = partner.writePartners(file, Optional.ofNullable(keepers));
    out.printf("%s lists the keys of %s.%n", newList, PartnerSets.names(list.members()));
    out.println(
        list.keepers().isEmpty()
            ? "It names no keepers, so a device without its own keeper still asks. --keepers names some."
            : "A device without its own keeper will rely on %s. Together they can read its updates, and each can steer the model."
                .formatted(String.join(", ", list.keepers())));
    out.printf(
        "Copy it to each device yourself, never through the operator. Start the devices with --partners %s.%n",
        newList.getFileName());
  }

  private void offerDeletion(ModelStore store) throws IOException {
    List<Path> personal = store.personalFiles();
    if (personal.isEmpty()) {
      store.deletePersonal(); // what a crash or a failed attempt has left

      return;
    }
    if (new TerminalApprover(in, out).deletesPersonal(personal)) {
      store.deletePersonal();
      out.println("They are deleted, and the common models answer instead.");
    } else {
      out.println("They stay. To be asked again, repeat this command.");
    }
  }

  private void share(ModelStore store, TerminalApprover approver) throws IOException {
    if (shared.equals(Path.of("none"))) {
      store.shareIn(Optional.empty(), false);
    } else if (!store.isSharedIn(shared)) {
      Path copy = shared.resolve(PartnerFiles.MODEL);
      UserError.checkWritable("--share", copy);
      new Inputs()
          .and("the partner's directory", store.home().directory())
          .checkSpared("--share", copy, Inputs.NO_CONTENT);
      store.shareIn(Optional.of(shared), approver.sharesAdapted(shared));
    }
  }

  private PartnerNode.Builder configure(PartnerNode.Builder partner) {
    if (data != null && !isTopic(data)) {
      partner.data(workingDirectory.resolve(data));
    }
    Optional.ofNullable(proxy).ifPresent(partner::proxy);
    Optional.ofNullable(noise).map(Noise.required::equals).ifPresent(partner::requireNoise);
    Optional.ofNullable(trustsOperator).ifPresent(partner::trustOperator);
    Optional.ofNullable(runsKeeper).ifPresent(partner::keeper);
    if (quorum != null) {
      UserError.reading("--quorum", () -> partner.quorum(quorum));
    }
    if (maxEpsilon != null) {
      UserError.reading("--max-epsilon", () -> partner.maxEpsilon(maxEpsilon));
    }
    if (partnerList != null) {
      partner.partners(givenList());
    }
    if (confirmsOnePerPerson) {
      partner.confirmOnePerPerson();
    }
    return confirmsNoPeople ? partner.confirmNoPeople() : partner;
  }

  private void print(PartnerEvent event) {
    if (verbose || event.isImportant()) {
      out.println(event.diagnostic());
    }
  }

  private void untilStopped(PartnerNode node, TerminalApprover approver)
      throws InterruptedException {
    try (StopSignal stop = new StopSignal();
        node) {
      approver.whenAnswered(
          () ->
              out.printf(
                  "%nReady. Leave this running to take part in runs; Ctrl-C ends it. The same command resumes.%n"));
      var display = new ProgressDisplay(out, PlainWriter.isTerminal(), System::nanoTime);
      while (!stop.await(Duration.ofMillis(node.isResting() ? 1000 : 200))) {
        node.awaitEnd(Duration.ZERO);
        approver.unlessAsking(() -> display.show(node.progress()));
      }
    } finally {
      out.status("");
    }
  }

  /** The copy in the directory of the only partner here. */
  private Path onlyInvitation() throws IOException {
    try (Stream<Path> files =
        directory != null ? Stream.of(directory) : Files.list(workingDirectory)) {
      List<Path> found =
          files.map(home -> home.resolve(PartnerFiles.INVITATION)).filter(Files::exists).toList();
      if (found.size() != 1) {
        throw UserError.badInput("Name your invitation, as in 'coppice join clinic-a.invitation'.");
      }
      directory = found.getFirst().getParent();
      return found.getFirst();
    }
  }

  /** Another process takes part. It finds the answers in the directory. */
  private void answerForService(PartnerHome home, PartnerNode.Builder partner)
      throws InterruptedException {
    String running = "Partner " + home.partner() + " is running already, in " + home.directory();
    boolean hasOtherData =
        isTopic(data)
            ? !topic.isInUse(home, data)
            : data != null
                && !home.data()
                    .equals(
                        Optional.of(workingDirectory.resolve(data).toAbsolutePath().normalize()));
    if (installsService || hasOtherData || !home.hasConsented()) {
      throw UserError.failed(running + ": stop it first, with Ctrl-C or --remove-service.");
    }
    out.println(running + ".");
    threads.given().ifPresent(_ -> out.println("--threads applies from its next start."));
    home.lines(PartnerFiles.NEWS).forEach(out::println);
    if (!partner.answerQuestions()) {
      out.println("No question is open.");
    }
  }
}
