package io.coppice.common;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A small HTTP server for other programs: health, metrics, schemas. */
/*
 * Why not Micronaut, which serves people and partners? It would take 70 MB and more than a second
 * of start in every agent and keeper, to answer two requests.
 */
public final class HttpPort implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(HttpPort.class);

  static {
    // Head and body of an answer are two packets, and Nagle's algorithm delays the second by 40 ms.
    System.getProperties().putIfAbsent("sun.net.httpserver.nodelay", "true");
  }

  public record Answer(int status, String type, String body) {

    public static Answer json(int status, Object document) {
      return new Answer(status, "application/json", document.toString());
    }
  }

  @FunctionalInterface
  public interface Handler {
    Answer answer(HttpExchange request) throws IOException;
  }

  private final HttpServer http;
  private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();

  /**
   * Opens a port.
   *
   * @param port 0 for a free one
   * @throws IOException if it is taken, or there is no such host
   */
  public HttpPort(String host, int port, Handler handler) throws IOException {
    InetSocketAddress address = new InetSocketAddress(host, port);
    if (address.isUnresolved()) {
      throw new IOException("there is no such address");
    }
    http = HttpServer.create(address, 0);
    http.createContext("/", request -> send(request, handler));
    http.setExecutor(threads);
    http.start();
  }

  private static void send(HttpExchange request, Handler handler) throws IOException {
    try (request) {
      Answer answer;
      try {
        answer = handler.answer(request);
      } catch (RuntimeException e) {
        LOG.error("a request failed", e); // anybody may have written its address
        answer = new Answer(500, "text/plain", e.toString());
      }
      byte[] body = answer.body().getBytes(UTF_8);
      boolean isHead = request.getRequestMethod().equals("HEAD");
      request.getResponseHeaders().set("Content-Type", answer.type());
      request.sendResponseHeaders(answer.status(), isHead ? -1 : body.length);
      if (!isHead) {
        request.getResponseBody().write(body);
      }
    }
  }

  /** The port that was opened. */
  public int number() {
    return http.getAddress().getPort();
  }

  @Override
  public void close() {
    http.stop(0);
    threads.close();
  }
}
