package io.coppice.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpExchange;
import io.coppice.aggregator.AggregatorProgram;
import io.coppice.common.HttpPort;
import io.coppice.common.HttpPort.Answer;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.protocol.log.EventLog;
import io.coppice.pruning.service.PruningProgram;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.ConfluentSchemaRegistry;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.SchemaRegistry.UnknownSchemaException;
import io.coppice.schemas.SchemaRegistry.UnreachableException;
import io.coppice.schemas.TopicCatalogue;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.service.Program;
import io.coppice.testing.Await;
import io.coppice.testing.Definitions;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.avro.Schema;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.internals.RecordHeader;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/**
 * A log takes the ids of one registry only, and its records stay readable without that registry.
 */
@Tag("slow")
class WrongRegistryTest {

  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Sizing SIZING = new Sizing(1, 1, Optional.empty());
  private static final String REFUSAL = "does not belong to this log";
  private static final String OTHER_SCHEMA = "\"int\"";

  @AutoClose private static final EmbeddedCluster CLUSTER = EmbeddedCluster.startTemporary(SIZING);

  private final String prefix = UUID.randomUUID() + ".";
  @AutoClose private Registry right;
  @AutoClose private Registry wrong;

  /** Numbers its schemas from 1, as Apicurio and Confluent's registry do. */
  private static final class Registry implements AutoCloseable {
    final List<String> schemas = new CopyOnWriteArrayList<>();
    volatile int loaded = Integer.MAX_VALUE;
    volatile Runnable beforeFirstSchema = () -> {};
    private final HttpPort http;

    Registry() throws IOException {
      http = new HttpPort("127.0.0.1", 0, this::answer);
    }

    private Answer answer(HttpExchange request) throws IOException {
      String path = request.getRequestURI().getPath();
      if (path.equals("/subjects")) {
        return Answer.json(200, "[\"orders-value\"]");
      }
      String sent = JSON.readTree(request.getRequestBody()).path("schema").asText();
      if (path.endsWith("/versions") && !schemas.contains(sent)) {
        if (schemas.isEmpty()) {
          beforeFirstSchema.run();
        }
        schemas.add(sent);
      }
      int id =
          sent.isEmpty()
              ? Integer.parseInt(path.replace("/schemas/ids/", ""))
              : schemas.indexOf(sent) + 1;
      return id >= 1 && id <= Math.min(loaded, schemas.size())
          ? Answer.json(
              200, JSON.createObjectNode().put("id", id).put("schema", schemas.get(id - 1)))
          : Answer.json(404, "{\"error_code\": 40403, \"message\": \"Schema not found\"}");
    }

    String url() {
      return "http://127.0.0.1:" + http.number();
    }

    @Override
    public void close() {
      http.close();
    }
  }

  @BeforeEach
  void createLog() throws Exception {
    right = new Registry();
    wrong = new Registry();
    try (Admin admin = Admin.create(CLUSTER.config().kafka())) {
      new TopicCatalogue(prefix).ensure(admin, SIZING);
    }
  }

  @Test
  void anotherRegistryIsRefusedAndLeftUntouched() throws Exception {
    define(right.url(), "first");

    assertRefused(wrong.url());
    assertRefused(CLUSTER.config().registryUrl());

    assertThat(wrong.schemas).isEmpty();
    assertThat(EventLog.of(with(right.url())).runs()).hasSize(1);
  }

  @Test
  void aSingleOtherIdIsEnough() throws Exception {
    define(right.url(), "first");
    wrong.schemas.addAll(right.schemas);
    define(wrong.url(), "with-a-copy");

    wrong.schemas.add(wrong.schemas.set(6, OTHER_SCHEMA));

    assertRefused(wrong.url());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void servicesSayWhyTheyWait(boolean isDown) throws Exception {
    String registry = isDown ? "http://127.0.0.1:1" : wrong.url();
    define(CLUSTER.config().registryUrl(), "first");
    String options =
        "--http-port 0 --bootstrap %s --topic-prefix %s --registry %s"
            .formatted(CLUSTER.config().bootstrapServers(), prefix, registry);

    for (Program program : List.of(new AggregatorProgram(), new PruningProgram())) {
      StringWriter said = new StringWriter();
      CommandLine command = new CommandLine(program).setErr(new PrintWriter(said, true));
      Thread service = Thread.ofPlatform().start(() -> command.execute(options.split(" ")));
      try {
        Await.until("it waits", () -> said.toString().contains("Waiting"), said::toString);
        assertThat(said.toString())
            .contains(registry, isDown ? "does not answer" : REFUSAL)
            .hasLineCount(1);
      } finally {
        service.interrupt();
        service.join();
      }
    }
  }

  @Test
  void onlyOneOfTwoFirstWritersWins() throws Exception {
    right.schemas.add(OTHER_SCHEMA);
    wrong.beforeFirstSchema = () -> EventLog.of(with(right.url())).serdes().registerAll(prefix);

    assertRefused(wrong.url());

    define(right.url(), "first");
  }

  @Test
  void aLedgerWithoutAListStillKnowsItsRegistry() throws Exception {
    int id =
        new ConfluentSchemaRegistry(right.url(), Map.of())
            .idOf("rounds-value", LedgerEntry.SCHEMA$);
    write("rounds", framed(id), new RecordHeader("sequence", "1".getBytes(UTF_8)));

    assertRefused(wrong.url());

    define(right.url(), "first");
  }

  @Test
  void aLoadingRegistryGetsNoRecordRejected() throws Exception {
    define(right.url(), "first");
    right.schemas.add(OTHER_SCHEMA);
    SchemaRegistry reader = with(right.url()).newRegistry();

    right.loaded = 0;
    assertThat(EventLog.of(with(right.url())).runs()).hasSize(1);
    right.loaded = 3;
    assertThatThrownBy(() -> reader.schemaOf(right.schemas.size()))
        .isInstanceOf(UnreachableException.class);
    assertRefused(right.url());

    right.loaded = Integer.MAX_VALUE;
    assertThat(reader.schemaOf(right.schemas.size()).getType()).isEqualTo(Schema.Type.INT);
  }

  @Test
  void aRunningReaderFindsTheSchemasOfANewerVersionInTheLog() throws Exception {
    define(right.url(), "first");
    SchemaRegistry reader = with(right.url()).newRegistry();
    assertThat(reader.schemaOf(1).getName()).isEqualTo("TrainingRun");

    write(
        "schemas",
        JSON.writeValueAsBytes(
            List.of(Map.of("subject", prefix + "runs-value", "id", 99, "schema", OTHER_SCHEMA))));

    assertThat(reader.schemaOf(99).getType()).isEqualTo(Schema.Type.INT);
  }

  @Test
  void aForeignSubjectIsIgnoredEvenIfItClaimsOneOfOurIds() throws Exception {
    for (String subject : List.of("orders-value", "runs-value", "other.runs-value")) {
      write(
          "schemas",
          JSON.writeValueAsBytes(
              List.of(Map.of("subject", subject, "id", 1, "schema", OTHER_SCHEMA))));
    }
    define(right.url(), "first");

    assertThat(EventLog.of(with(right.url())).runs()).hasSize(1);
  }

  @Test
  void inventedIdsHaltNothing() throws Exception {
    for (String topic : List.of("schemas", "runs", "rounds")) {
      write(topic, framed(777));
    }
    for (String stray :
        List.of("null", "[{}]", "[{\"subject\": \"a\", \"id\": 7, \"schema\": \"{\"}]")) {
      write("schemas", stray.getBytes(UTF_8));
    }

    define(right.url(), "first");

    assertThat(EventLog.of(with(right.url())).runs()).hasSize(1);
    assertThatThrownBy(() -> with(right.url()).newRegistry().schemaOf(777))
        .isInstanceOf(UnknownSchemaException.class);
  }

  private void assertRefused(String registry) {
    assertThatThrownBy(() -> define(registry, "refused"))
        .isInstanceOf(UnreachableException.class)
        .hasMessageContainingAll(registry, REFUSAL);
  }

  private void define(String registry, String runId) throws InterruptedException {
    TrainingPlans.define(EventLog.of(with(registry)), Definitions.run(runId).build());
  }

  private ClusterConfig with(String registry) {
    return new ClusterConfig(
        CLUSTER.config().bootstrapServers(), registry, prefix, Map.of(), Map.of());
  }

  private static byte[] framed(int schemaId) {
    return ByteBuffer.allocate(9).putInt(1, schemaId).array();
  }

  private void write(String topic, byte[] value, Header... headers) throws Exception {
    try (var producer =
        new KafkaProducer<>(
            CLUSTER.config().kafka(), new StringSerializer(), new ByteArraySerializer())) {
      producer.send(new ProducerRecord<>(prefix + topic, 0, "key", value, List.of(headers))).get();
    }
  }
}
