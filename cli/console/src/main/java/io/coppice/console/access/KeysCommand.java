package io.coppice.console.access;

import io.coppice.common.WholeFile;
import io.coppice.common.user.UserError;
import io.coppice.planner.LocalPartners;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.keys.KeyFile;
import io.coppice.schemas.keys.PublicKeys;
import io.coppice.schemas.keys.TrustedKeysFile;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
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

    @Option(names = "--partner", paramLabel = "FILE.pem")
    private Path partner;

    @Option(names = "--until", paramLabel = "DATE")
    private LocalDate until;

    @Option(names = "--line")
    private boolean line;

    void print(Path file, PublicKey key, PrintWriter out) {
      String trusted = trustedLine(agentId(file), key);
      if (line) {
        out.println(trusted);
      } else {
        out.printf("Public key    %s%n", PublicKeys.base64(key));
        out.printf("Fingerprint   %s%n", PublicKeys.fingerprint(key));
        out.printf("Trusted line  %s%n", trusted);
      }
    }

    private String trustedLine(String id, PublicKey key) {
      if (partner == null) {
        return TrustedKeysFile.line(id, key);
      }
      if (id.equals(SOME_AGENT)) {
        throw UserError.badInput(
            "--partner needs --agent, because a partner vouches for one agent.");
      }
      PrivateKey vouching = UserError.reading(() -> KeyFile.read(partner)).getPrivate();
      LocalDate today = LocalDate.now(ZoneOffset.UTC);
      if (until != null && until.isBefore(today)) {
        throw UserError.badInput("--until is " + until + "; it must not be in the past.");
      }
      return TrustedKeysFile.line(
          Voucher.sign(
              id,
              Signatures.encode(key),
              until == null ? today.plusYears(1) : until,
              name(partner),
              vouching));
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

  @Command(name = "trial", mixinStandardHelpOptions = true)
  void trial(
      @Option(names = "--out", paramLabel = "DIR", required = true) Path directory,
      @Option(names = "--slots", paramLabel = "DIR") Path slots,
      @Option(names = "--keys", paramLabel = "DIR") Path flat,
      @Option(names = "--agents", paramLabel = "N", defaultValue = "20") int agents)
      throws IOException {
    if ((slots == null) == (flat == null)) {
      throw UserError.badInput("Give either --slots or --keys: the place of the agents' keys.");
    }
    Map<String, Path> files = new LinkedHashMap<>();
    for (int agent = 0; agent < agents; agent++) {
      if (slots == null) {
        files.put("agent-" + agent, flat.resolve("agent-" + agent + ".pem"));
      } else {
        String slot = String.format("%02d", agent);
        files.put("agent-" + slot, slots.resolve(slot).resolve("key.pem"));
      }
    }
    List<String> ids = List.copyOf(files.keySet());
    for (String name : LocalPartners.NAMES) {
      files.put(
          name, slots == null ? flat.resolve(name + ".pem") : directory.resolve(name + "/key.pem"));
    }
    Map<String, KeyPair> keys = new HashMap<>();
    for (var file : files.entrySet()) {
      Files.createDirectories(file.getValue().toAbsolutePath().getParent());
      keys.put(file.getKey(), UserError.reading(() -> KeyFile.readOrCreate(file.getValue())));
    }
    Files.createDirectories(directory);
    write(
        directory.resolve("partners.txt"),
        LocalPartners.NAMES.stream()
            .map(name -> TrustedKeysFile.line(name, keys.get(name).getPublic()))
            .toList());
    write(
        directory.resolve("trusted-keys.txt"),
        LocalPartners.of(ids, LocalPartners.NAMES, keys::get).agents().stream()
            .map(TrustedKeysFile::line)
            .toList());
    out().printf("%s has the keys of three partners with %d agents.%n", directory, agents);
  }

  private static void write(Path file, List<String> lines) throws IOException {
    WholeFile.write(file, part -> Files.write(part, lines));
  }

  private PrintWriter out() {
    return spec.commandLine().getOut();
  }
}
