package io.coppice.protocol.relay;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.log.RecordSource;
import io.coppice.protocol.relay.RelayClient.Request;
import io.coppice.schemas.Topic;
import io.coppice.schemas.keys.KeyFile;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RelayClientTest {

  @Test
  void readersAskForThemselvesIfNewsFail(@TempDir Path directory) throws Exception {
    Place place = new Place(Topic.MASKS, 0);
    var entry = new LogReader.Entry(Topic.MASKS, 0, 0, 0, "a", new byte[5]);
    var sent = new RecordSource.Fetched(List.of(entry), Map.of(place, 1L), 0);
    HttpServer relay = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    for (String route : List.of("challenge", "login", "index")) {
      relay.createContext(
          "/v1/" + route,
          exchange -> {
            exchange.sendResponseHeaders(200, 0);
            if (route.equals("index")) {
              Wire.write(sent, Wire::digest, exchange.getResponseBody());
            }
            exchange.close();
          });
    }
    relay.start();
    Path key = directory.resolve("key.pem");
    KeyFile.create(key);
    String address = "http://127.0.0.1:" + relay.getAddress().getPort();
    RelayTransport way =
        RelayTransport.of(
            new Membership(address, "east", key, Optional.empty(), Optional.empty()).cluster());
    try (RecordSource source = way.source("a")) {
      assertThat(source.fetch(Map.of(place, 0L), Duration.ofMinutes(1)))
          .usingRecursiveComparison()
          .isEqualTo(sent);
      way.awaitNews(() -> false);
      assertThat(way.news()).as("without news, anything may have changed").isOne();
    } finally {
      relay.stop(0);
    }
  }

  /** A relay refuses a login that was repeated, or whose challenge is from before its restart. */
  @Test
  void refusedLoginIsTriedWithANewChallenge(@TempDir Path directory) throws Exception {
    AtomicInteger challenges = new AtomicInteger();
    HttpServer relay = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    relay.createContext(
        "/",
        exchange -> {
          String path = exchange.getRequestURI().getPath();
          int number = challenges.addAndGet(path.endsWith("challenge") ? 1 : 0);
          boolean refuses = path.endsWith("login") && number < 7;
          if (refuses) {
            exchange.getResponseHeaders().add(RelayClient.LOGIN_HEADER, "required");
          }
          exchange.sendResponseHeaders(refuses ? 403 : 200, 0);
          exchange.getResponseBody().write(("answer-" + number).getBytes(UTF_8));
          exchange.close();
        });
    relay.start();
    try {
      Path key = directory.resolve("key.pem");
      KeyFile.create(key);
      String address = "http://127.0.0.1:" + relay.getAddress().getPort();
      RelayClient client =
          new RelayClient(new Membership(address, "east", key, Optional.empty(), Optional.empty()));
      assertThatThrownBy(() -> client.ask(Request.get("/v1/log"))).hasMessage("answer-5");
      assertThat(client.ask(Request.get("/v1/log"))).asString(UTF_8).isEqualTo("answer-7");
    } finally {
      relay.stop(0);
    }
  }

  /** Tinyproxy says 401 instead of 407. */
  @ParameterizedTest
  @CsvSource({
    "401, wants another user and password",
    "407, wants another user and password",
    "403, does not allow connections"
  })
  void proxyThatRefusesIsNotAskedAgain(int status, String sentence) throws IOException {
    try (ServerSocket proxy = new ServerSocket(0)) {
      Thread.ofVirtual()
          .start(
              new FutureTask<>(
                  () -> {
                    try (Socket once = proxy.accept()) {
                      once.getInputStream().read();
                      once.getOutputStream()
                          .write(
                              ("HTTP/1.1 " + status + " No\r\nContent-Length: 0\r\n\r\n")
                                  .getBytes(UTF_8));
                      return once.getInputStream().readAllBytes();
                    }
                  }));
      Optional<String> way = Optional.of("http://user:wrong@127.0.0.1:" + proxy.getLocalPort());
      RelayClient client =
          new RelayClient(
              new Membership(
                  "https://fl.example.org:8443",
                  "east",
                  Path.of("key.pem"),
                  Optional.empty(),
                  way));

      assertThatThrownBy(() -> client.tryAsStranger(Request.get("/v1/log")))
          .hasMessageContaining(sentence);
    }
  }
}
