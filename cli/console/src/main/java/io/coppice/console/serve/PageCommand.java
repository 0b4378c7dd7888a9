package io.coppice.console.serve;

import io.coppice.common.user.UserError;
import io.coppice.console.common.LogOption;
import io.coppice.console.common.LogOption.OpenLog;
import io.coppice.console.common.Subcommand;
import io.coppice.page.PageServer;
import io.coppice.page.web.PageAccess;
import io.coppice.protocol.log.EventLog;
import io.coppice.service.StopSignal;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code coppice page}: the runs of a log, live in a browser. */
@Command(name = "page", mixinStandardHelpOptions = true)
public final class PageCommand extends Subcommand {

  private static final int SHORTEST_TOKEN = 16;

  @ArgGroup(exclusive = true)
  private LogOption.Either log = new LogOption.Either();

  @Option(names = "--port", paramLabel = "N", defaultValue = "" + PageServer.DEFAULT_PORT)
  private int port;

  @Option(names = "--listen", paramLabel = "ADDRESS", defaultValue = "127.0.0.1")
  private String listen;

  @Option(names = "--token-file", paramLabel = "FILE")
  private Path tokenFile;

  @Option(names = "--no-token")
  private boolean noToken;

  @Option(names = "--name", paramLabel = "HOST")
  private List<String> names = List.of();

  @Override
  protected void execute() throws Exception {
    PageAccess access = access();
    try (StopSignal stop = new StopSignal();
        OpenLog open = stop.untilThere(err, log::open);
        PageServer page = new PageServer(open.log(), guarding(open.log(), access), listen, port)) {
      out.printf(
          "The page is at %s%nCtrl-C ends it.%n",
          tokenFile == null ? page.addressWithToken() : page.address());
      stop.await();
    }
  }

  /** A log that needs a password or a key must not be open to every account through its page. */
  private PageAccess guarding(EventLog shown, PageAccess given) {
    boolean isProtected = !shown.cluster().clientProperties().isEmpty();
    return isProtected && tokenFile == null && !noToken ? PageAccess.withNewToken() : given;
  }

  private PageAccess access() {
    if (tokenFile != null) {
      return PageAccess.withToken(token());
    }
    if (!noToken && !isLoopback()) {
      throw UserError.badInput(
          "--listen %s opens the page to others: add --token-file, or --no-token if a proxy checks"
              + " them.",
          listen);
    }
    return PageAccess.open(names);
  }

  private boolean isLoopback() {
    try {
      return InetAddress.getByName(listen).isLoopbackAddress();
    } catch (UnknownHostException e) {
      throw UserError.badInput(e, "--listen " + listen + " is not an address of this machine.");
    }
  }

  private String token() {
    try {
      String token = Files.readString(tokenFile).strip();
      if (token.length() < SHORTEST_TOKEN) {
        throw UserError.badInput(
            "--token-file: %s must hold a token of at least %d characters.",
            tokenFile, SHORTEST_TOKEN);
      }
      return token;
    } catch (IOException e) {
      throw UserError.badInput(e, "--token-file: " + tokenFile + " cannot be read.");
    }
  }
}
