package clinic;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.coppice.common.user.DataFormatException;
import io.coppice.inference.Model;
import io.coppice.inference.Prediction;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;

/** A web service that says what an image shows. Its arguments are a model file and a port. */
final class ImageService {

  void main(String[] arguments) throws IOException {
    Model model = Model.open(Path.of(arguments[0]));
    int port = Integer.parseInt(arguments[1]);
    HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", port), 0);
    server.createContext("/", exchange -> answer(model, exchange));
    server.start();
    IO.println("Send images to http://127.0.0.1:" + server.getAddress().getPort());
  }

  private static void answer(Model model, HttpExchange exchange) throws IOException {
    try {
      Prediction prediction = model.predict(exchange.getRequestBody().readAllBytes());
      String label = prediction.label();
      if (label == null) {
        reply(exchange, 422, "No class: " + prediction.warnings());
      } else {
        reply(exchange, 200, label + " " + prediction.probabilities().get(label));
      }
    } catch (DataFormatException e) {
      reply(exchange, 400, e.getMessage());
    }
  }

  private static void reply(HttpExchange exchange, int status, String text) throws IOException {
    byte[] body = (text + "\n").getBytes(UTF_8);
    exchange.sendResponseHeaders(status, body.length);
    exchange.getResponseBody().write(body);
    exchange.close();
  }
}
