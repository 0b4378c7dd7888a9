package io.coppice.console.access;

import io.coppice.common.user.UserError;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.keys.KeyFile;
import io.coppice.schemas.keys.PublicKeys;
import io.coppice.schemas.keys.TrustedKeysFile;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.security.PublicKey;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code coppice keys}: the keys that agents sign with. */
@Command(name = "keys", mixinStandardHelpOptions = true)
public final class KeysCommand {

  /** Placeholder for an unknown agent id. */
  private static final String SOME_AGENT = "AGENT-ID";

  @Spec private CommandSpec spec;

  /** Prints a key. */
  static final class Output {
    @Option(names = "--agent", paramLabel = "ID")
    private String agent;

    @Option(names = "--line")
    private boolean line;

    void print(Path file, PublicKey key, PrintWriter out) {
      String trusted = TrustedKeysFile.line(agentId(file), key);
      if (line) {
        out.println(trusted);
      } else {
        out.printf("Public key    %s%n", PublicKeys.base64(key));
        out.printf("Fingerprint   %s%n", PublicKeys.fingerprint(key));
        out.printf("Trusted line  %s%n", trusted);
      }
    }

    private String agentId(Path file) {
      if (agent != null) {
        if (!LogKeys.isName(agent)) {
          throw UserError.badInput("--agent is " + LogKeys.NAME_WORDS + ", not '" + agent + "'.");
        }
        return agent;
      }
      return LogKeys.isName(name(file)) ? name(file) : SOME_AGENT;
    }

    private static String name(Path file) {
      return String.valueOf(file.getFileName()).replaceFirst("(\\.pub)?\\.[^.]*$", "");
    }
  }

  @Command(name = "create", mixinStandardHelpOptions = true)
  void create(
      @Option(names = "--out", paramLabel = "FILE.pem", required = true) Path file,
      @Mixin Output output) {
    output.print(file, UserError.reading(() -> KeyFile.create(file).getPublic()), out());
  }

  @Command(name = "show", mixinStandardHelpOptions = true)
  void show(@Parameters(index = "0", paramLabel = "FILE") Path file, @Mixin Output output) {
    output.print(file, UserError.reading(() -> KeyFile.readPublic(file)), out());
  }

  private PrintWriter out() {
    return spec.commandLine().getOut();
  }
}
