import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.export.SavedModel;
import io.coppice.learning.export.SavedModel.Answer;

/** A web service that says what an image shows. Its arguments are a model file and a port. */
void main(String[] arguments) throws IOException {
  SavedModel model = SavedModel.open(Path.of(arguments[0]));
  int port = Integer.parseInt(arguments[1]);
  HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", port), 0);
  server.createContext("/", exchange -> {
    try {
      Answer answer = model.predict(exchange.getRequestBody().readAllBytes());
      reply(exchange, 200, answer.name() + " " + answer.probability().orElse(1));
    } catch (DataFormatException e) {
      reply(exchange, 400, e.getMessage());
    }
  });
  server.start();
  IO.println("Send images to http://127.0.0.1:" + server.getAddress().getPort());
}

void reply(HttpExchange exchange, int status, String text) throws IOException {
  byte[] body = (text + "\n").getBytes();
  exchange.sendResponseHeaders(status, body.length);
  exchange.getResponseBody().write(body);
  exchange.close();
}
