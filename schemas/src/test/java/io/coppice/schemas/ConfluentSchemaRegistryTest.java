package io.coppice.schemas;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import io.coppice.schemas.SchemaRegistry.RegistryException;
import io.coppice.schemas.SchemaRegistry.UnknownSchemaException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import org.apache.avro.Schema;
import org.apache.kafka.common.errors.SerializationException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** An answer of 404 may come from a registry, or from a server or path without one. */
class ConfluentSchemaRegistryTest {

  private HttpServer server;
  private String url;
  private volatile String body;
  private volatile String authorization;

  @BeforeEach
  void start() throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          exchange.getRequestBody().readAllBytes();
          authorization = exchange.getRequestHeaders().getFirst("Authorization");
          answer(exchange, 404, body);
        });
    server.start();
    url = "http://127.0.0.1:" + server.getAddress().getPort();
  }

  @AfterEach
  void stop() {
    server.stop(0);
  }

  @ParameterizedTest
  @Tag("slow")
  @CsvSource({"ip:127.0.0.1, true", "dns:other.example, false"})
  void onlyAServerWithTheRightNameGetsThePassword(
      String name, boolean isRight, @TempDir Path directory) throws Exception {
    body = "{\"error_code\": 40403, \"message\": \"Schema 7 not found\"}";
    Path store = directory.resolve("server.p12");
    HttpsServer secure = HttpsServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    secure.setHttpsConfigurator(new HttpsConfigurator(serverWithName(name, store)));
    secure.createContext(
        "/",
        exchange -> {
          authorization = exchange.getRequestHeaders().getFirst("Authorization");
          answer(exchange, 404, body);
        });
    secure.start();
    try {
      var registry =
          new ConfluentSchemaRegistry(
              "https://127.0.0.1:" + secure.getAddress().getPort(),
              Map.of(
                  "basic.auth.credentials.source", "USER_INFO",
                  "basic.auth.user.info", "made:up",
                  "schema.registry.ssl.truststore.location", store.toString(),
                  "schema.registry.ssl.truststore.password", "made-up",
                  "schema.registry.ssl.truststore.type", "PKCS12"));
      assertThatExceptionOfType(RuntimeException.class).isThrownBy(() -> registry.schemaOf(7));
      assertThat(authorization != null).isEqualTo(isRight);
    } finally {
      secure.stop(0);
    }
  }

  private static SSLContext serverWithName(String name, Path store) throws Exception {
    List<String> words = new ArrayList<>(List.of(System.getProperty("java.home") + "/bin/keytool"));
    words.addAll(List.of("-genkeypair", "-keyalg", "EC", "-dname", "CN=registry"));
    words.addAll(List.of("-ext", "san=" + name, "-keystore", "" + store, "-storepass", "made-up"));
    assertThat(new ProcessBuilder(words).start().waitFor()).isZero();
    char[] password = "made-up".toCharArray();
    KeyManagerFactory keys = KeyManagerFactory.getInstance("PKIX");
    keys.init(KeyStore.getInstance(store.toFile(), password), password);
    SSLContext tls = SSLContext.getInstance("TLS");
    tls.init(keys.getKeyManagers(), null, null);
    return tls;
  }

  @Test
  void recognisesUnknownSchemas() {
    body = "{\"error_code\": 40403, \"message\": \"Schema 7 not found\"}";
    assertThatExceptionOfType(UnknownSchemaException.class)
        .isThrownBy(() -> registry().schemaOf(7))
        .withMessage("The schema registry at " + url + " has no schema with id 7.");
  }

  @Test
  @Tag("slow")
  void repeatsARequestThatGetsNoAnswer() {
    body = "{\"error_code\": 40403, \"message\": \"Schema 7 not found\"}";
    server.createContext("/schemas", _ -> server.removeContext("/schemas"));
    var registry = new ConfluentSchemaRegistry(url, Map.of("http.read.timeout.ms", "2000"));
    assertThatExceptionOfType(UnknownSchemaException.class).isThrownBy(() -> registry.schemaOf(7));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "<html><body>Not Found</body></html>",
        "{\"title\": \"Could not find resource\", \"status\": 404, \"name\":"
            + " \"NotFoundException\"}",
        "{\"error_code\": 404, \"message\": \"HTTP 404 Not Found\"}",
        "x"
      })
  void other404sMeanThatThereIsNoRegistry(String answer) {
    body = answer;
    String sentence =
        "There is no schema registry at "
            + url
            + ": it answers HTTP 404; check the path; Apicurio's ends in /apis/ccompat/v7.";
    assertThatExceptionOfType(RegistryException.class)
        .isThrownBy(() -> registry().schemaOf(7))
        .withMessage(sentence);
    assertThatExceptionOfType(RegistryException.class)
        .isThrownBy(() -> registry().idOf("runs-value", TrainingRun.getClassSchema()))
        .withMessage(sentence);
  }

  @Test
  void registersOnlyWhatIsMissingAndNeverTakesAFixedIdForIt() {
    body = "{\"error_code\": 40401, \"message\": \"Subject not found\"}";
    server.createContext("/subjects/known", exchange -> answer(exchange, 200, "{\"id\": 7}"));
    server.createContext("/subjects/known/versions", exchange -> answer(exchange, 403, "{}"));
    server.createContext(
        "/subjects/new/versions", exchange -> answer(exchange, 200, "{\"id\": 8}"));

    assertThat(registry().idOf("known", AgentJoined.SCHEMA$)).isEqualTo(7);
    assertThat(registry().idOf("new", AgentJoined.SCHEMA$)).isEqualTo(8);
    var modest = new ConfluentSchemaRegistry(url, Map.of("auto.register.schemas", "false"));
    assertThatExceptionOfType(SchemaRegistry.UnreachableException.class)
        .isThrownBy(() -> modest.idOf("new", AgentJoined.SCHEMA$))
        .withMessageContaining("lacks this version's schema of new");
  }

  /** The client finds its ways to log in as services, whose names the build relocates. */
  @ParameterizedTest
  @CsvSource({"basic, USER_INFO, user.info, Basic YTpi", "bearer, STATIC_TOKEN, token, Bearer a:b"})
  void sendsCredentials(String kind, String source, String key, String header) {
    body = "{\"error_code\": 40401, \"message\": \"Subject not found\"}";
    var settings = Map.of(kind + ".auth.credentials.source", source, kind + ".auth." + key, "a:b");
    assertThat(
            new ConfluentSchemaRegistry(url, settings)
                .find("mine-value", Schema.create(Schema.Type.INT)))
        .isEmpty();
    assertThat(authorization).isEqualTo(header);
  }

  @Test
  void inheritsTheLoginOfTheBrokers(@TempDir Path directory) throws IOException {
    body = "{\"error_code\": 40401, \"message\": \"Subject not found\"}";
    Path file =
        Files.writeString(
            directory.resolve("client.properties"),
            """
            sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";
            basic.auth.credentials.source=SASL_INHERIT
            """);
    var registry = new ConfluentSchemaRegistry(url, ClientConfigFile.read(file).registry());

    assertThat(registry.find("mine-value", Schema.create(Schema.Type.INT))).isEmpty();
    assertThat(authorization).isEqualTo("Basic YTpi");
  }

  @Test
  void anEmptyRegistryIsUnreachableUntilItHasLoaded() {
    serve("[]", 4);
    SchemaRegistry registry = registry();

    for (int attempt = 0; attempt < 3; attempt++) {
      assertThatExceptionOfType(SchemaRegistry.UnreachableException.class)
          .isThrownBy(() -> registry.schemaOf(7))
          .withMessageContaining("is empty");
    }
    assertThat(registry.schemaOf(7)).isEqualTo(Schema.create(Schema.Type.INT));
  }

  @Test
  void findsASchemaThatWasLoadedJustAfterTheFirstRequest() {
    serve("[\"runs-value\"]", 2);

    assertThat(registry().schemaOf(7)).isEqualTo(Schema.create(Schema.Type.INT));
  }

  @Test
  void unknownIdsDoNotWaitForALoadedRegistry() {
    AtomicInteger requests = serve("[\"runs-value\"]", Integer.MAX_VALUE);

    assertThatExceptionOfType(UnknownSchemaException.class)
        .isThrownBy(() -> registry().schemaOf(7));
    assertThat(requests).hasValue(2);
  }

  @Test
  void aClientRemembersItsOwnSchemasWhileTheRegistryIsPartlyLoaded() {
    serve("[\"runs-value\"]", Integer.MAX_VALUE);
    server.createContext("/subjects/own", exchange -> answer(exchange, 200, "{\"id\": 7}"));
    SchemaRegistry registry = registry();
    Schema own = Schema.create(Schema.Type.LONG);

    assertThat(registry.schemaOf(registry.idOf("own", own))).isEqualTo(own);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          200 | {"schemaType": "PROTOBUF", "schema": "message M {}"}         | is PROTOBUF, not Avro
          200 | {"schemaType": "JSON", "schema": "{}"}                       | is JSON, not Avro
          200 | {"schema": "{"}                                              | is not valid Avro
          200 | {"schema": "\\"Undefined\\""}                                | is not valid Avro
          200 | {"schema": "\\"A\\"", "references": [{"name": "A"}]}         | has references
          200 | {"schema": "{\\"type\\":\\"array\\",\\"items\\":\\"null\\"}"} | take no bytes
          403 | {"error_code": 40301, "message": "User is denied"}           | id 7 with HTTP 403
          500 | {"error_code": 50001, "message": "Cannot convert"}           | id 7 with HTTP 500
          """)
  void blamesRecordsForAnUnusableSchemaWithFewRequests(int status, String text, String reason) {
    serve("[\"runs-value\"]", Integer.MAX_VALUE);
    AtomicInteger requests = new AtomicInteger();
    server.createContext(
        "/schemas/ids/7",
        exchange -> {
          requests.incrementAndGet();
          answer(exchange, status, text);
        });
    var serde = new RecordSerde<>(registry(), AgentJoined.class);

    for (int record = 0; record < 100; record++) {
      assertThatExceptionOfType(SerializationException.class)
          .isThrownBy(() -> serde.deserialize("agents", new byte[] {0, 0, 0, 0, 7}))
          .withMessageContaining(reason);
    }
    assertThat(requests).hasValueBetween(1, 3);
  }

  @ParameterizedTest
  @CsvSource({"/schemas, 403", "/schemas, 500", "/schemas/ids/7, 401", "/schemas/ids/7, 503"})
  void neverBlamesARecordForAnOutageOrAFailedLogin(String path, int status) {
    body = "{\"error_code\": 40403, \"message\": \"Schema not found\"}";
    server.createContext(path, exchange -> answer(exchange, status, "No."));

    assertThatExceptionOfType(RegistryException.class).isThrownBy(() -> registry().schemaOf(7));
  }

  @Test
  void followsNestedReferencesForAPartnersTopic() {
    String record =
        "{'schema': '{`type`:`record`,`name`:`%s`,`fields`:[{`name`:`x`,`type`:`%s`}]}'";
    String reference = ", 'references': [{'name': '%2$s', 'subject': '%2$s', 'version': 1}]}";
    Map.of(
            "/schemas/ids/7",
            (record + reference).formatted("Stay", "Lab"),
            "/subjects/Lab",
            (record + reference).formatted("Lab", "Crp"),
            "/subjects/Crp",
            record.formatted("Crp", "int") + "}")
        .forEach(
            (path, json) ->
                server.createContext(
                    path,
                    exchange ->
                        answer(
                            exchange,
                            200,
                            json.replace("{'schema", "{'id': 7, 'version': 1, 'schema")
                                .replace('\'', '"')
                                .replace("`", "\\\""))));

    assertThat(ConfluentSchemaRegistry.withReferences(url, Map.of()).schemaOf(7).toString())
        .containsSubsequence("Stay", "Lab", "Crp", "int");
  }

  @Test
  void oneErrorDoesNotMakeASchemaUnusable() {
    serve("[\"runs-value\"]", 1);
    server.createContext(
        "/schemas/ids/7",
        exchange -> {
          server.removeContext("/schemas/ids/7");
          answer(exchange, 500, "Busy.");
        });

    assertThat(registry().schemaOf(7)).isEqualTo(Schema.create(Schema.Type.INT));
  }

  @Test
  void negativeIdsAreUnknownWhateverTheRegistryMakesOfThem() {
    body = "Not found";

    assertThatExceptionOfType(UnknownSchemaException.class)
        .isThrownBy(() -> registry().schemaOf(-1));
  }

  /** Counts the requests for schemas, and has a schema from one of them on. */
  private AtomicInteger serve(String subjects, int firstSuccess) {
    AtomicInteger requests = new AtomicInteger();
    server.createContext("/subjects", exchange -> answer(exchange, 200, subjects));
    server.createContext(
        "/schemas",
        exchange -> {
          if (requests.incrementAndGet() < firstSuccess) {
            answer(exchange, 404, "{\"error_code\": 40403, \"message\": \"Schema not found\"}");
          } else {
            answer(exchange, 200, "{\"schema\": \"\\\"int\\\"\"}");
          }
        });
    return requests;
  }

  private static void answer(HttpExchange exchange, int status, String text) throws IOException {
    byte[] bytes = text.getBytes(UTF_8);
    exchange.sendResponseHeaders(status, bytes.length);
    exchange.getResponseBody().write(bytes);
    exchange.close();
  }

  private SchemaRegistry registry() {
    return new ConfluentSchemaRegistry(url, Map.of());
  }
}
