package io.coppice.console.join;

import io.coppice.common.user.UserError;
import io.coppice.consent.PartnerHome;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Starts a partner's {@code coppice join} at boot, as the user who installs it: with systemd on
 * Linux, and with launchd on macOS.
 */
public record BootService(PartnerHome home, boolean isMac) {

  private static final String UNIT =
      """
      [Unit]
      Description=Coppice partner %s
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

  /** A partner may have the same name in two coalitions, but not the same directory. */
  private String name() {
    return "coppice-%s-%08x".formatted(home.partner(), directory().hashCode());
  }

  private String directory() {
    return home.directory().toAbsolutePath().normalize().toString();
  }

  private String target() {
    return isMac
        ? "/Library/LaunchDaemons/" + name() + ".plist"
        : "/etc/systemd/system/" + name() + ".service";
  }

  /** The service's file. Data and proxy are in the partner's directory, so it has no password. */
  String text() {
    String user = System.getProperty("user.name");
    Stream<String> words =
        Stream.of(
            "/usr/bin/env",
            "JAVA_HOME=" + System.getProperty("java.home"),
            "LC_ALL=" + (isMac ? "en_US.UTF-8" : "C.UTF-8"),
            "COPPICE_JAVA_OPTS=" + System.getenv().getOrDefault("COPPICE_JAVA_OPTS", ""),
            System.getProperty("coppice.launcher", "coppice"),
            "join",
            directory() + "/" + PartnerHome.INVITATION,
            "--dir=" + directory());
    return isMac
        ? PLIST.formatted(
            xml(name()),
            xml(user),
            words.map(BootService::xml).collect(Collectors.joining()),
            xml(directory() + "/service.log"))
        : UNIT.formatted(
            home.partner(), user, words.map(BootService::quoted).collect(Collectors.joining(" ")));
  }

  private static String xml(String text) {
    return "<string>" + text.replace("&", "&amp;").replace("<", "&lt;") + "</string>";
  }

  /** Quotes as systemd.service(5) says. */
  private static String quoted(String word) {
    return '"' + word.replaceAll("[\\\\%$]", "$0$0").replace("\"", "\\\"") + '"';
  }

  /** Installs and starts the service, and says where its output goes. */
  public String install() throws InterruptedException {
    home.write("service", text());
    asRoot("install", "-m", "644", directory() + "/service", target());
    if (isMac) {
      asRoot("launchctl", "bootstrap", "system", target());
      return home.file("service.log").toString();
    }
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
