package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import com.microsoft.playwright.Page;
import com.microsoft.playwright.assertions.PlaywrightAssertions;
import io.coppice.console.CommandRun;
import io.coppice.console.common.LogOption;
import io.coppice.page.TestBrowser;
import io.coppice.relay.Coalition;
import io.coppice.system.Machine.Command;
import io.coppice.testing.Await;
import io.coppice.testing.FreePorts;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What a host shows to monitoring, and to other accounts of its machine. */
@Tag("slow")
class HostPortsTest extends CoalitionStory {

  private static HttpResponse<String> get(String address) throws Exception {
    try (HttpClient browser =
        HttpClient.newBuilder().followRedirects(HttpClient.Redirect.NORMAL).build()) {

      return browser.send(
          HttpRequest.newBuilder(URI.create(address)).build(),
          HttpResponse.BodyHandlers.ofString());
    }
  }

  @Test
  void monitoringIsOpenButPageAndLogNeedTheDirectory() throws Exception {
    String monitoring = "http://127.0.0.1:" + FreePorts.next();
    Files.writeString(
        Files.createDirectory(operator.file("coalition")).resolve("cluster.properties"),
        "bootstrap.servers=kafka:9092\n");
    Command host =
        operator.start("host", address, "--http-port=" + URI.create(monitoring).getPort());
    host.await("Ctrl-C ends it");
    assertThat(host.output()).contains("Last time, the log was in another Kafka cluster");
    assertThat(Coalition.in(operator.file("coalition")).hasUsedOtherCluster()).isFalse();

    Await.until("the host is ready", () -> statusOf(monitoring + "/health") == 200, host::output);
    assertThat(get(monitoring + "/health").body())
        .contains("aggregator", "pruning-service", "relay", "broker");
    assertThat(get(monitoring + "/prometheus").body())
        .contains(
            "coppice_aggregator_running 1.0",
            "coppice_pruning_faults",
            "disk_free_bytes",
            "kafka_consumer");

    String page = Files.readString(operator.file("coalition/page.txt")).strip();
    assertThat(host.output()).doesNotContain("token=");
    assertThat(statusOf(page)).isEqualTo(200);
    assertThat(statusOf(page.replaceFirst("\\?.*", ""))).isEqualTo(401);
    assertThat(
            PosixFilePermissions.toString(
                Files.getPosixFilePermissions(operator.file("coalition"))))
        .isEqualTo("rwx------");
    CommandRun reading =
        CommandRun.of(
            "run", "list", "--command-config=" + operator.file("coalition/reader.properties"));
    assertThat(reading.exitCode()).as(reading.toString()).isZero();

    try (TestBrowser browser = new TestBrowser()) {
      Page shown = browser.onPhone(page);
      PlaywrightAssertions.assertThat(shown.locator("#page h1")).hasText("No run yet");
      host.kill();
      PlaywrightAssertions.assertThat(shown.locator(".contact")).containsText("Contact is lost");
    }
    try (var stopped = LogOption.open(operator.file("coalition"))) {
      assertThat(stopped.log().cluster().clientProperties()).containsKey("ssl.keystore.location");
    }
  }

  @Test
  void aServiceGetsNoPassword() {
    CommandRun refused =
        CommandRun.of(
            "host",
            address,
            "--dir=" + operator.file("coalition"),
            "--install-service",
            "--bootstrap=kafka:9092",
            "--registry=https://me:secret@registry");
    assertThat(refused.exitCode()).isEqualTo(2);
    assertThat(refused.err()).contains("holds a password").doesNotContain("secret");
  }

  private static int statusOf(String address) {
    try {
      return get(address).statusCode();
    } catch (Exception e) {
      throw new AssertionError(e);
    }
  }
}
