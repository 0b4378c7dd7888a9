package io.coppice.page;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.UserError;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.page.web.PageAccess;
import io.coppice.protocol.log.EventLog;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Await;
import io.coppice.testing.Definitions;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import javax.management.JMException;
import javax.management.ObjectName;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

@Tag("slow")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class PageServerTest {

  private static final String TOKEN = "0123456789abcdef";

  private final HttpClient client = HttpClient.newHttpClient();
  private EmbeddedCluster cluster;
  private EventLog log;
  private PageServer server;

  @BeforeAll
  void start() {
    cluster = EmbeddedCluster.startTemporary(new Sizing(1, 1, Optional.empty()));
    log = EventLog.of(cluster.config());
    server = new PageServer(log, PageAccess.open(List.of()), "127.0.0.1", 0);
  }

  @AfterAll
  void stop() {
    client.close();
    server.close();
    cluster.close();
  }

  private HttpResponse<String> get(PageServer from, String path, String... headers)
      throws IOException, InterruptedException {
    HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(from.address() + path));
    if (headers.length > 0) {
      request.headers(headers);
    }
    return client.send(request.build(), BodyHandlers.ofString());
  }

  private static int port(PageServer server) {
    return URI.create(server.address()).getPort();
  }

  /** The status line of an answer to a request that HttpClient would not send. */
  private String status(String host) throws IOException {
    URI address = URI.create(server.address());
    try (Socket socket = new Socket(address.getHost(), address.getPort())) {
      String request = "GET / HTTP/1.1\r\nHost: " + host + "\r\nConnection: close\r\n\r\n";
      socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
      return new BufferedReader(
              new InputStreamReader(socket.getInputStream(), StandardCharsets.US_ASCII))
          .readLine();
    }
  }

  @Test
  void answersOnlyToTheNamesOfThisMachine() throws Exception {
    assertThat(status("localhost:8085")).contains("200");
    assertThat(status("[::1]")).contains("200");
    assertThat(status("coppice.example")).contains("421");
    assertThat(status("127.0.0.1.coppice.example:8085")).contains("421");
  }

  @Test
  void rejectsOtherPaths() throws Exception {
    String path = "/api/runs/none/proof";
    assertThat(get(server, path, "Sec-Fetch-Site", "same-origin").statusCode()).isEqualTo(200);
    assertThat(get(server, path, "Sec-Fetch-Site", "cross-site").statusCode()).isEqualTo(403);
    assertThat(get(server, "/").headers().firstValue("Content-Security-Policy").orElseThrow())
        .startsWith("default-src 'none'; script-src 'self';");
  }

  @Test
  void asksForTheToken() throws Exception {
    try (PageServer closed = new PageServer(log, PageAccess.withToken(TOKEN), "127.0.0.1", 0)) {
      assertThat(get(closed, "/").statusCode()).isEqualTo(401);
      assertThat(get(closed, "/?token=wrong").statusCode()).isEqualTo(401);
      HttpResponse<String> known = get(closed, "/?token=" + TOKEN);
      assertThat(known.statusCode()).isEqualTo(303);
      assertThat(known.headers().firstValue("Set-Cookie")).isEmpty();
      String secret = known.headers().firstValue("Location").orElseThrow();
      assertThat(secret).doesNotContain(TOKEN);
      for (String file : List.of("", "app.js", "lib/lit/lit-html.js")) {
        assertThat(get(closed, secret + file).statusCode()).as(file).isEqualTo(200);
        assertThat(get(closed, "/" + file).statusCode()).as(file).isEqualTo(401);
      }
      assertThat(get(closed, "/api/live").statusCode()).isEqualTo(401);
      assertThat(get(closed, secret + "api/live", "Sec-Fetch-Site", "cross-site").statusCode())
          .isEqualTo(403);
    }
  }

  @Test
  void namesTheTakenPort() {
    int taken = port(server);
    assertThatThrownBy(() -> new PageServer(log, PageAccess.open(List.of()), "127.0.0.1", taken))
        .isInstanceOf(UserError.class)
        .hasMessage(
            "The page cannot listen on 127.0.0.1:%d; choose another --port.".formatted(taken));
  }

  @Test
  void usesAnotherPortIfTheDefaultIsTaken() throws Exception {
    try (PageServer one = PageServer.local(log, PageAccess.open(List.of()));
        PageServer other = PageServer.local(log, PageAccess.open(List.of()))) {
      assertThat(get(one, "/").statusCode()).isEqualTo(200);
      assertThat(get(other, "/").statusCode()).isEqualTo(200);
    }
  }

  @Test
  void readsTheLogOnceForAllBrowsers() throws Exception {
    TrainingRun.Builder definition = Definitions.run("shared");
    try (WrittenRun run = new WrittenRun(log, definition.build())) {
      run.write(() -> List.of("a", "b").forEach(run::join));
      int alone = consumers();
      List<Stream<String>> streams = new ArrayList<>();
      List<Iterator<String>> tabs = new ArrayList<>();
      for (int tab = 0; tab < 50; tab++) {
        URI address = URI.create(server.address() + "/api/live?run=shared");
        streams.add(
            client.send(HttpRequest.newBuilder(address).build(), BodyHandlers.ofLines()).body());
        tabs.add(streams.getLast().iterator());
      }
      run.playRound(0.5);
      for (Iterator<String> tab : tabs) {
        awaitLine(tab, "Round 0 closes with 2 updates.");
      }
      assertThat(consumers()).isEqualTo(alone);
      streams.forEach(Stream::close);
    }
  }

  @Test
  void showsTheFirstFiguresWithoutAScript() throws Exception {
    TrainingRun.Builder definition = Definitions.run("first");
    try (WrittenRun run = new WrittenRun(log, definition.build())) {
      run.write(() -> List.of("a", "b").forEach(run::join));
      run.playRound(0.915);
      String id = "id=\"/run/first\"";
      String page = Await.answer(port(server), "/", body -> body.contains(id), () -> "");
      assertThat(page).contains("91.5&nbsp;% accuracy with <em>all</em> of the weights");
    }
  }

  private static void awaitLine(Iterator<String> lines, String wanted) {
    while (!lines.next().contains(wanted)) {
      // The next message comes within seconds.
    }
  }

  /** Kafka consumers in this process. */
  private static int consumers() throws JMException {
    return ManagementFactory.getPlatformMBeanServer()
        .queryNames(new ObjectName("kafka.consumer:type=app-info,*"), null)
        .size();
  }
}
