package io.coppice.console.common;

import io.coppice.common.WholeFile;
import io.coppice.common.user.UserError;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Starts a command of Coppice at boot, as the user who installs it: with systemd on Linux, and with
 * launchd on macOS. Every account can read the service's file, so no argument may be a secret.
 *
 * @param title names the service, such as {@code host} or a partner's name
 * @param home the command's own directory
 */
public record BootService(String title, Path home, boolean isMac) {

  private static final String UNIT =
      """
      [Unit]
      Description=Coppice %s
      Wants=network-online.target
      After=network-online.target

      [Service]
      User=%s
      ExecStart=%s
      Restart=always
      RestartSec=60
      SuccessExitStatus=143

      [Install]
      WantedBy=multi-user.target
      """;

  private static final String PLIST =
      """
      <?xml version="1.0" encoding="UTF-8"?>
      <plist version="1.0"><dict>
        <key>Label</key>%s
        <key>UserName</key>%s
        <key>ProgramArguments</key><array>%s</array>
        <key>StandardOutPath</key>%s
        <key>StandardErrorPath</key>%4$s
        <key>KeepAlive</key><true/>
        <key>ThrottleInterval</key><integer>60</integer>
      </dict></plist>
      """;

  public BootService(String title, Path home) {
    this(title, home, System.getProperty("os.name").startsWith("Mac"));
  }

  /** A partner may have the same name in two coalitions, but not the same directory. */
  private String name() {
    return "coppice-%s-%08x".formatted(title, directory().hashCode());
  }

  private String directory() {
    return home.toAbsolutePath().normalize().toString();
  }

  private String target() {
    return isMac
        ? "/Library/LaunchDaemons/" + name() + ".plist"
        : "/etc/systemd/system/" + name() + ".service";
  }

  /** The service's file. A service inherits no variables, so the file names those that matter. */
  String text(List<String> arguments, Map<String, String> environment) {
    String user = System.getProperty("user.name");
    Stream<String> launcher =
        Stream.of(
            "/usr/bin/env",
            "JAVA_HOME=" + System.getProperty("java.home"),
            "LC_ALL=" + (isMac ? "en_US.UTF-8" : "C.UTF-8"),
            "COPPICE_JAVA_OPTS=" + environment.getOrDefault("COPPICE_JAVA_OPTS", ""),
            "COPPICE_CLASSPATH=" + absolute(environment.getOrDefault("COPPICE_CLASSPATH", "")),
            "SSL_CERT_FILE=" + absolute(environment.getOrDefault("SSL_CERT_FILE", "")),
            System.getProperty("coppice.launcher", "coppice"));
    Stream<String> words = Stream.concat(launcher, arguments.stream());
    return isMac
        ? PLIST.formatted(
            xml(name()),
            xml(user),
            words.map(BootService::xml).collect(Collectors.joining()),
            xml(directory() + "/service.log"))
        : UNIT.formatted(
            title, user, words.map(BootService::quoted).collect(Collectors.joining(" ")));
  }

  /** A service starts in another directory, so each path of a list must be absolute. */
  private static String absolute(String paths) {
    return Stream.of(paths.split(":"))
        .filter(path -> !path.isEmpty())
        .map(path -> Path.of(path).toAbsolutePath().toString())
        .collect(Collectors.joining(":"));
  }

  private static String xml(String text) {
    return "<string>" + escaped(text, "[&<>\\r]", "&#%d;") + "</string>";
  }

  /** Quotes as systemd.service(5) says. A line break would otherwise start another setting. */
  private static String quoted(String word) {
    String literal = word.replaceAll("[\\\\%$]", "$0$0").replace("\"", "\\\"");
    return '"' + escaped(literal, "\\p{Cntrl}", "\\x%02x") + '"';
  }

  /** Replaces each character that matches by its code. */
  private static String escaped(String text, String characters, String format) {
    return Pattern.compile(characters)
        .matcher(text)
        .replaceAll(
            found -> Matcher.quoteReplacement(format.formatted((int) found.group().charAt(0))));
  }

  /**
   * Installs and starts the service, and says where its output goes.
   *
   * @param arguments those of {@code coppice}; all paths must be absolute
   */
  public String install(List<String> arguments) throws IOException, InterruptedException {
    String text = text(arguments, System.getenv());
    WholeFile.write(home.resolve("service"), file -> Files.writeString(file, text));
    asRoot("install", "-m", "644", directory() + "/service", target());
    if (isMac) {
      asRoot("launchctl", "bootstrap", "system", target());
      return home.resolve("service.log").toString();
    }
    asRoot("systemctl", "daemon-reload"); // it may know an earlier version of the file
    asRoot("systemctl", "enable", "--now", name());
    return "'journalctl -u " + name() + "'";
  }

  public void remove() throws InterruptedException {
    if (isMac) {
      asRoot("launchctl", "bootout", "system", target());
    } else {
      asRoot("systemctl", "disable", "--now", name());
    }
    asRoot("rm", target());
  }

  private static void asRoot(String... words) throws InterruptedException {
    List<String> command = new ArrayList<>(List.of(words));
    if (!System.getProperty("user.name").equals("root")) {
      command.addFirst("sudo");
    }
    String failed = "'" + String.join(" ", command) + "' has failed: ask an administrator.";
    try {
      if (new ProcessBuilder(command).inheritIO().start().waitFor() != 0) {
        throw UserError.failed(failed);
      }
    } catch (IOException e) {
      throw UserError.failed(e, failed);
    }
  }
}
