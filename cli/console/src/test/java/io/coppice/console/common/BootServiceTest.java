package io.coppice.console.common;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.testing.Tools;
import java.io.ByteArrayInputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import javax.xml.parsers.DocumentBuilderFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class BootServiceTest {

  private static final Path ODD = Path.of("/srv/R&D <1>]]>/100% \"$HOME\"\\x\r\nUser=root");
  private static final List<String> COMMAND = List.of("join", ODD + "/invitation", "--dir=" + ODD);

  @Test
  void systemdAcceptsTheUnit(@TempDir Path directory) throws Exception {
    String unit = new BootService("north", ODD, false).text(COMMAND, Map.of());
    assertThat(unit)
        .contains("\"--dir=/srv/R&D <1>]]>/100%% \\\"$$HOME\\\"\\\\x\\x0d\\x0aUser=root\"");
    Tools.need(Files.exists(Path.of("/usr/bin/systemd-analyze")), "systemd-analyze");
    Path file = Files.writeString(directory.resolve("coppice.service"), unit);
    Process check =
        new ProcessBuilder("systemd-analyze", "verify", file.toString())
            .redirectErrorStream(true)
            .start();
    assertThat(new String(check.getInputStream().readAllBytes(), UTF_8))
        .doesNotContain("coppice.service");
    assertThat(check.waitFor()).isZero();
  }

  @Test
  void theServiceGetsTheUsersJarsAndCertificates() {
    Map<String, String> environment =
        Map.of("COPPICE_CLASSPATH", "/opt/iam.jar:lib/*", "SSL_CERT_FILE", "/etc/own.pem");
    assertThat(new BootService("host", ODD, false).text(COMMAND, environment))
        .contains("COPPICE_CLASSPATH=/opt/iam.jar:" + Path.of("lib/*").toAbsolutePath())
        .contains("SSL_CERT_FILE=/etc/own.pem");
  }

  @Test
  void aParserFindsTheCommandInThePropertyList() throws Exception {
    byte[] list = new BootService("north", ODD, true).text(COMMAND, Map.of()).getBytes(UTF_8);
    var words =
        DocumentBuilderFactory.newInstance()
            .newDocumentBuilder()
            .parse(new ByteArrayInputStream(list))
            .getElementsByTagName("array")
            .item(0)
            .getChildNodes();
    assertThat(IntStream.range(0, words.getLength()).mapToObj(i -> words.item(i).getTextContent()))
        .endsWith("join", ODD + "/invitation", "--dir=" + ODD);
  }
}
