package io.coppice.relay;

import static io.coppice.relay.Line.request;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import io.coppice.common.HttpPort;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.LogTail;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.log.RecordSink;
import io.coppice.protocol.log.RecordSource;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.protocol.log.Transport;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.protocol.relay.Commits;
import io.coppice.protocol.relay.Invitation;
import io.coppice.protocol.relay.Membership;
import io.coppice.protocol.relay.RelayClient;
import io.coppice.protocol.relay.Wire;
import io.coppice.protocol.relay.Wire.Written;
import io.coppice.relay.RelayServer.Endpoint;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.AgentPresent;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.ReleasedSchemas;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.UpdateShard;
import io.coppice.schemas.keys.KeyFile;
import io.coppice.schemas.keys.PublicKeys;
import io.coppice.service.ClusterOptions;
import io.coppice.testing.Await;
import io.coppice.testing.Definitions;
import io.coppice.testing.FreePorts;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.IntStream;
import org.apache.avro.Schema;
import org.apache.avro.SchemaBuilder;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.SerializationException;
import org.assertj.core.api.AutoCloseableSoftAssertions;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

/** What partners can do through a relay, and what attackers cannot. */
@Tag("slow")
class RelayServerTest {

  @TempDir private static Path directory;
  private static EmbeddedCluster cluster;
  private static EventLog kafka;
  private static Coalition coalition;
  private static RelayServer relay;
  private static RunDefinition run;

  @BeforeAll
  static void open() throws Exception {
    cluster = EmbeddedCluster.startTemporary(new Sizing(2, 1, Optional.empty()));
    kafka = EventLog.of(cluster.config());
    run = kafka.define(Definitions.run("open-run").build(), _ -> List.of(), _ -> {});

    coalition = Coalition.in(directory.resolve("coalition"), "localhost:" + FreePorts.next());
    relay = start();
  }

  private static RelayServer start() {
    return start(kafka);
  }

  private static RelayServer start(EventLog log) {
    Endpoint endpoint = Endpoint.open(coalition, coalition.address().getPort());
    return new RelayServer(log, coalition.partners(), endpoint, new SimpleMeterRegistry());
  }

  @AfterAll
  static void close() {
    relay.close();
    cluster.close();
  }

  private static Membership member(Invitation invitation, Path keyFile) {
    return new Membership(
        invitation.address(),
        invitation.partner(),
        keyFile,
        invitation.certificate(),
        Optional.empty());
  }

  private static void redeem(Invitation invitation, Path keyFile) {
    KeyPair key = KeyFile.readOrCreate(keyFile);
    String partner = invitation.partner();
    invitation.redeem(member(invitation, keyFile), Voucher.agentOf(partner, key));
  }

  private static Membership join(String partner) throws IOException {
    Invitation invitation = coalition.invite(partner);
    Path keyFile = directory.resolve(partner + ".pem");
    redeem(invitation, keyFile);
    return member(invitation, keyFile);
  }

  private static void sendRound(TransactionalWriter writer, EventLog log, String agent, int round) {
    writer.sendByRun(Topic.METRICS, log.serdes().metrics, run.id(), metric(agent, round));
  }

  private static MetricEntry metric(String agent, int round) {
    return new MetricEntry(run.id(), new AgentRound(round, agent, 1.0, 1L, 1L));
  }

  /** A commit returns before its records are visible to readers. */
  private static void awaitCommits() {
    try (Admin admin = Admin.create(kafka.cluster().kafka())) {
      Await.until(
          "all commits are visible",
          () ->
              admin
                  .listTransactions()
                  .all()
                  .toCompletionStage()
                  .toCompletableFuture()
                  .join()
                  .stream()
                  .noneMatch(transaction -> transaction.state() == TransactionState.PREPARE_COMMIT),
          () -> "");
    }
  }

  private static List<Integer> roundsOf(EventLog log, String agent) {
    awaitCommits();
    List<Integer> rounds = new ArrayList<>();
    log.read(
        run,
        Topic.METRICS,
        run.since(),
        entry -> {
          MetricEntry metric = log.serdes().metrics.deserialize("", entry.value());
          if (metric.getEvent() instanceof AgentRound round && round.getAgentId().equals(agent)) {
            rounds.add(round.getRound());
          }
        });
    return rounds;
  }

  @Test
  void partnerReadsAndWritesTheLogAsIfItWereThere() throws Exception {
    EventLog log = EventLog.of(join("reader").cluster());
    assertThat(log.runs()).extracting(RunDefinition::id).containsExactly(run.id());
    try (TransactionalWriter writer = log.writer("any", run.id());
        LogReader reader = log.reader()) {
      reader.followSince(List.of(Topic.METRICS), RecordSource.END);
      reader.followSince(
          List.of(Topic.UPDATES), RecordSource.END); // the relay does not keep these in memory
      assertThat(reader.hasReachedEnd()).isTrue();
      assertThat(reader.poll(Duration.ofMillis(50))).isEmpty();
      writer.begin();
      for (int round = 0; round < 100; round++) {
        sendRound(writer, log, "reader", round);
      }
      writer.sendMetric(log.serdes(), new AgentPresent("reader", "x".repeat(Wire.PART_BYTES)));
      writer.commit();
      int read = 0;
      while (read < 101) {
        read += reader.poll(Duration.ofSeconds(1)).size();
      }
      assertThat(read).isEqualTo(101);
    }
    assertThat(roundsOf(log, "reader")).hasSize(100).isSorted();
    assertThat(roundsOf(kafka, "reader")).hasSize(100);
  }

  @Test
  void partnerCannotWriteForOthersOrTheOperator() throws Exception {
    EventLog log = EventLog.of(join("forger").cluster());
    join("victim");
    try (TransactionalWriter writer = log.writer("any", run.id())) {
      writer.begin();
      sendRound(writer, log, "forger", 0);
      sendRound(writer, log, "victim-agent", 0);
      assertThatThrownBy(writer::commit)
          .hasMessage("Partner forger may not write for victim-agent in run open-run.");
      writer.begin();
      writer.sendByRun(
          Topic.AGENTS,
          log.serdes().agents,
          LogKeys.agent(run.id(), "victim"), // would replace the victim's record
          AgentJoined.newBuilder()
              .setRunId(run.id())
              .setAgentId("forger")
              .setJoinedAt(Instant.now())
              .setSampleCount(1)
              .setMaxWeight(1)
              .setPublicKey(ByteBuffer.allocate(0))
              .build());
      assertThatThrownBy(writer::commit)
          .hasMessage("A record for agents-0 has the wrong key or partition.");
      writer.begin();
      assertThatThrownBy(
              () -> writer.sendByRun(Topic.RUNS, log.serdes().runs, run.id(), run.definition()))
          .hasMessage("Partners do not write topic runs.");
    }
    assertThat(roundsOf(kafka, "forger")).isEmpty();
  }

  /** Otherwise a partner could make a bad model look good, or the run's best one look bad. */
  @Test
  void onlyTheOperatorWritesTheFiguresOfTheTestSet() throws Exception {
    Path lines = coalition.directory().resolve("relay.properties");
    assertThat(lines).content().contains("relay.partner=" + Partners.EVALUATOR + "\n");
    Membership evaluator =
        new Membership(
            coalition.address().toString(),
            Partners.EVALUATOR,
            coalition.directory().resolve("evaluator.pem"),
            Optional.of(coalition.key().certificate()),
            Optional.empty());
    evaluate(evaluator);
    assertThatThrownBy(() -> evaluate(join("judge")))
        .hasMessage("Partner judge may not write for the evaluator in run open-run.");
    Path stolen = join("thief").keyFile();
    assertThatThrownBy(
            () ->
                evaluate(
                    new Membership(
                        evaluator.address(),
                        evaluator.partner(),
                        stolen,
                        evaluator.certificate(),
                        Optional.empty())))
        .hasMessageStartingWith("The login of partner the evaluator is not signed with the key");
  }

  private static void evaluate(Membership member) {
    EventLog log = EventLog.of(member.cluster());
    RoundEvaluated figures = new RoundEvaluated(0, "evaluator", 10, 0.5, 1.0, 1.0, 0.1, null);
    try (TransactionalWriter writer = log.writer("any", run.id())) {
      writer.begin();
      writer.sendByRun(
          Topic.METRICS, log.serdes().metrics, run.id(), new MetricEntry(run.id(), figures));
      writer.commit();
    }
  }

  @Test
  void repeatedCommitIsWrittenOnceEvenIfTheRelayHasForgottenIt() throws Exception {
    EventLog log = EventLog.of(join("repeater").cluster());
    byte[] value =
        log.serdes().metrics.serialize(log.cluster().name(Topic.METRICS), metric("repeater", 1));
    Written record = new Written(new Place(Topic.METRICS, 0), run.id(), value);
    long first = Commits.send(log.cluster(), "some-id", record, false);
    assertThat(Commits.send(log.cluster(), "some-id", record, true)).isEqualTo(first);
    relay.close();
    relay = start();
    assertThat(Commits.send(log.cluster(), "some-id", record, true)).isEqualTo(first);
    assertThat(roundsOf(kafka, "repeater")).containsExactly(1);
  }

  @Test
  void listedValueIsNotReadAgainAndGoesOnlyToPartners() throws Exception {
    Place place = new Place(Topic.IMPORTANCE, 1);
    String value = "v".repeat(5000);
    append(place, "old-run", value.getBytes(UTF_8));
    relay.close();
    relay = start(); // its tail begins after the record
    String login = login(join("cached"));
    String index = request("GET /v1/index?from=importance-1@0&wait=0", "", login);
    String values = "GET /v1/values?at=importance-1@0&skip=0";
    for (int tries = 0; !ask(index).contains("old-run"); tries++) {
      assertThat(tries).isLessThan(60); // a slow read gives an empty index
    }
    try (Admin admin = Admin.create(kafka.cluster().kafka())) {
      var partition = new TopicPartition(kafka.cluster().name(place.topic()), place.partition());
      admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(1))).all().get();
    }

    assertThat(ask(request(values, "", login))).isEqualTo("200 " + value);
    assertThat(ask(index)).startsWith("200").doesNotContain("old-run");
    assertThat(ask(request(values, ""))).endsWith("Log in first.");
    coalition.partners().withdraw("cached");
    assertThat(ask(request(values, "", login))).endsWith("Log in first.");
  }

  @Test
  void commandsOfTheOperatorFindTheLog() {
    ClusterConfig cluster =
        new ClusterConfig("broker:9092", "http://registry", "second.", Map.of(), Map.of());
    coalition.writeCluster(cluster);
    ClusterOptions options = new ClusterOptions();
    String file = coalition.directory().resolve("cluster.properties").toString();
    new CommandLine(CommandSpec.create().addMixin("log", CommandSpec.forAnnotatedObject(options)))
        .parseArgs("--command-config", file);
    assertThat(options.config())
        .extracting(
            ClusterConfig::bootstrapServers, ClusterConfig::registryUrl, ClusterConfig::topicPrefix)
        .containsExactly("broker:9092", "http://registry", "second.");
  }

  @Test
  void invitationCountsOnce() throws Exception {
    Invitation invitation = coalition.invite("invited");
    redeem(invitation, directory.resolve("invited.pem"));
    redeem(invitation, directory.resolve("invited.pem")); // the answer may have been lost
    assertThatThrownBy(() -> redeem(invitation, directory.resolve("thief.pem")))
        .hasMessageStartingWith("The invitation of partner invited was used before, with another");
    Invitation newer = coalition.invite("invited");
    assertThatThrownBy(() -> redeem(invitation, directory.resolve("thief.pem")))
        .hasMessage(
            "This is not the newest invitation of partner invited: ask the operator for it."
                + " If the operator has restored a backup, it must invite you again; keep your directory.");
    redeem(newer, directory.resolve("invited-again.pem"));
    assertThatThrownBy(
            () -> EventLog.of(member(newer, directory.resolve("invited.pem")).cluster()).runs())
        .hasMessageStartingWith("The login of partner invited is not signed with the key");
  }

  private static byte[] proof(Membership member) {
    String challenge =
        new String(
            new RelayClient(member).askAsStranger("GET", "/v1/challenge", new byte[0]), UTF_8);
    byte[] signature =
        Signatures.sign(
                Membership.login(member.address(), member.partner(), challenge),
                KeyFile.read(member.keyFile()).getPrivate())
            .array();
    return String.join(
            "\n", member.partner(), challenge, Base64.getEncoder().encodeToString(signature))
        .getBytes(UTF_8);
  }

  /** The header of a partner's requests. */
  private static String login(Membership member) {
    byte[] token = new RelayClient(member).askAsStranger("POST", "/v1/login", proof(member));
    return "Authorization: Bearer " + new String(token, UTF_8);
  }

  @Test
  void loginCannotBeReplayed() throws Exception {
    Membership member = join("replayed");
    RelayClient stranger = new RelayClient(member);
    byte[] proof = proof(member);
    assertThat(stranger.askAsStranger("POST", "/v1/login", proof)).isNotEmpty();
    assertThatThrownBy(() -> stranger.askAsStranger("POST", "/v1/login", proof))
        .hasMessage("This login is too old, or was used before.");
    assertThatThrownBy(
            () ->
                new Sessions(coalition.partners(), member.address(), InstantSource.system())
                    .login(new String(proof, UTF_8)))
        .as("after a restart")
        .isInstanceOfSatisfying(Refusal.class, it -> assertThat(it.loginHelps()).isTrue());
    assertThatThrownBy(() -> stranger.askAsStranger("GET", "/v1/log", new byte[0]))
        .hasMessage("Log in first.");
  }

  @Test
  void partnersGetTheSchemasOfWhatTheyWrite() throws Exception {
    EventLog log = EventLog.of(join("foreigner").cluster());
    String[] answer = Commits.get(log.cluster(), "/v1/schemas/metrics").split("\n", 2);
    assertThat(new Schema.Parser().parse(answer[1])).isEqualTo(log.serdes().metrics.schema());
    assertThat(Commits.get(log.cluster(), "/v1/schemas/" + answer[0])).contains("MetricEntry");
  }

  @Test
  void partnerFindsSchemasButRegistersNone() throws Exception {
    ClusterConfig cluster = join("schemer").cluster();
    SchemaRegistry registry = Transport.of(cluster).registry();
    Schema foreign =
        SchemaBuilder.record("io.coppice.schemas.MetricEntry")
            .fields()
            .name("more")
            .type(Schema.createArray(Schema.create(Schema.Type.INT)))
            .noDefault()
            .endRecord();
    assertThatThrownBy(() -> registry.idOf(cluster.name(Topic.METRICS) + "-value", foreign))
        .hasMessageStartingWith("The operator's Coppice does not know your version");
    assertThat(registry.idOf(cluster.name(Topic.METRICS) + "-value", MetricEntry.SCHEMA$))
        .isPositive();
  }

  @Test
  void recordsWithUnusableSchemaIdsAreUndecodableForPartners() throws Exception {
    int port = FreePorts.next();
    String protobuf = "{\"schemaType\": \"PROTOBUF\", \"schema\": \"\"}";
    var config = new ClusterConfig(kafka.cluster().bootstrapServers(), "http://127.0.0.1:" + port);
    HttpPort.Handler shared =
        request -> {
          Schema ours =
              ReleasedSchemas.byId()
                  .get(Integer.valueOf(request.getRequestURI().getPath().replaceAll("\\D", "")));
          return HttpPort.Answer.json(
              200,
              ours == null
                  ? protobuf
                  : JsonNodeFactory.instance.objectNode().put("schema", ours.toString()));
        };
    relay.close();
    try (var _ = new HttpPort("127.0.0.1", port, shared);
        var _ = start(new EventLog(config, Transport.of(config), kafka.serdes()))) {
      var serde = EventLog.of(join("reader").cluster()).serdes().metrics;

      assertThatThrownBy(() -> serde.deserialize("metrics", new byte[] {0, 0, 0, 0, 7}))
          .isInstanceOf(SerializationException.class)
          .hasMessage("unreadable, because its schema is PROTOBUF, not Avro");
      assertThatThrownBy(() -> serde.deserialize("metrics", new byte[] {0, -1, 0, 0, 0}))
          .isInstanceOf(SerializationException.class);
    } finally {
      relay = start();
    }
  }

  @Test
  void endlessUploadIsRefused() throws Exception {
    EventLog log = EventLog.of(join("endless").cluster());
    try (TransactionalWriter writer = log.writer("any", run.id())) {
      writer.begin();
      assertThatThrownBy(
              () -> {
                for (int round = 0; round < 150_000; round++) {
                  sendRound(writer, log, "endless", round);
                }
                writer.commit();
              })
          .hasMessage("No run needs updates that are so large.");
    }
  }

  /** One request on a new connection, from a new address. */
  private static String ask(String request) throws Exception {
    try (Line line = new Line(coalition, Line.newAddress())) {
      return line.send(request).answer();
    }
  }

  private static String commit(String login, Written... records) throws Exception {
    String body = new String(Commits.body(records), ISO_8859_1);
    return ask(request("POST /v1/writes/" + UUID.randomUUID() + "?parts=1", body, login));
  }

  @Test
  void oddRequestsGetASentenceAndLeaveNoTextInTheLog() throws Exception {
    String login = login(join("odd"));
    String unknown = "400 This is a Coppice relay";
    String evil = "EVIL".repeat(5_000);
    String chunked = "POST /v1/login HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";
    Map<String, String> answers = new LinkedHashMap<>();
    answers.put("POST /v1/login HTTP/1.1\r\nX: " + evil, unknown);
    answers.put("POST /v1/login HTTP/1.1\r\n" + "EVIL: a\r\n".repeat(1_500), unknown);
    answers.put(request("POST /v1/login?" + evil, "\0\nx\ny"), unknown);
    answers.put(request("GET /v1/log?EVIL=%zz", ""), unknown);
    answers.put(request("GET /v1/../EVIL\u001b[2J", ""), unknown);
    answers.put(request("GET /api/runs", ""), unknown);
    answers.put(request("EVIL /v1/log", ""), unknown);
    answers.put("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", unknown);
    answers.put(request("POST /v1/login", "", "Content-Length: EVIL"), unknown);
    answers.put(chunked + "EVIL\r\n", unknown);
    answers.put(
        chunked + "1\r\na\r\n".repeat(5_000) + "0\r\n\r\n", "413 A request must have at most 4096");
    answers.put(request("POST /v1/login", evil), "413 A request must have at most 4096 bytes.");
    answers.put(request("POST /v1/login", "EVIL\0\nx\ny"), "403 Partner EVIL\0 has not joined.");
    answers.put(request("POST /v1/login", "odd\nx\nEVIL!"), "400 A signature must be in base64.");
    answers.put(request("POST /v1/login", "odd\nx\nEVIL"), "403 The login of partner odd is not");
    answers.put(request("POST /v1/login", "EVIL", "Content-Encoding: gzip"), "400 A login needs");
    answers.put(
        request("POST /v1/login", "EVIL=%", "Content-Type: multipart/form-data"),
        "400 A login needs");
    answers.put(request("POST /v1/login", ""), "400 A login needs");
    answers.put(chunked + "0\r\n\r\n", "400 A login needs");
    answers.put(
        request("POST /v1/login", "{EVIL", "Content-Type: application/json"), "400 A login needs");
    answers.put(request("POST /v1/partners", "EVIL EVIL\nEVIL"), "422 This is not the line");
    String key = PublicKeys.base64(Signatures.newKeyPair().getPublic());
    answers.put(
        request("POST /v1/partners", "a " + key + " a AAAA +999999999-01-01"),
        "422 This is not the line");
    answers.put(
        request("GET /v1/log", "", "Upgrade: websocket", "Connection: upgrade", "Accept: ;EVIL"),
        "403 Log in first.");
    answers.put(request("PUT /v1/writes/a/0", evil.repeat(40)), "403 Log in first.");
    answers.put(request("PUT /v1/writes/a/0", evil.repeat(50), login), "413 A request must have");
    answers.put(request("GET /v1/index?from=masks-9@0&wait=0", "", login), "422 The log has no");
    answers.put(request("GET /v1/index?from=masks-0@0&wait=21", "", login), "400 '21' must be");
    answers.put(request("GET /v1/index?from=masks-0@0&wait=0&run=EVIL%00", "", login), "200 ");
    answers.put(request("GET /v1/values?at=EVIL&skip=0", "", login), "422 'EVIL' is not an offset");
    answers.put(
        request("GET /v1/values?at=internal%2Eticks-0@0&skip=0", "", login),
        "422 'internal.ticks-0' is not");
    answers.put(request("GET /v1/values?at=runs-0@-1&skip=0", "", login), "400 '-1' must be");
    answers.put(request("GET /v1/values?at=runs-0@0&skip=-1", "", login), "400 '-1' must be");
    answers.put(request("GET /v1/values?at=runs-0@0&skip=9999999", "", login), "200 ");
    answers.put(request("GET /v1/values?at=updates-0@999999&skip=0", "", login), "200 ");
    answers.put(request("GET /v1/values?at=,&skip=0", "", login), "200 ");
    answers.put(
        request("GET /v1/values?at=" + "runs-0@0,".repeat(201) + "&skip=0", "", login),
        "400 A request may ask for at most 200");
    answers.put(request("GET /v1/values?at=runs-0@0&skip=0", ""), "403 Log in first.");
    answers.put(request("GET /v1/news/EVIL", ""), "403 Log in first.");
    answers.put(request("GET /v1/news", "", login), "404 The path is not complete.");
    answers.put(request("GET /v1/EVIL", "", login), "404 A relay has no 'GET EVIL'.");
    answers.put(
        request("GET /v1/offsets?at=rounds-4294967295&since=0", "", login), "422 The log has no");
    answers.put(
        request("GET /v1/index?from=updates-0@-1&wait=0", "", login), "400 '-1' must be a number");
    answers.put(request("GET /v1/index?from=updates-0@999999&wait=0", "", login), "200 ");
    answers.put(request("POST /v1/schemas/metrics", "\"EVIL\"", login), "422 This is not a schema");
    answers.put(
        request("POST /v1/schemas/metrics", "[".repeat(60_000), login), "422 This is not a schema");
    answers.put(request("GET /v1/index?from=masks-0@9&wait=20", "", login).repeat(2), Line.CLOSED);

    Schema endless = Schema.create(Schema.Type.INT);
    for (int depth = 0; depth < 41; depth++) {
      endless =
          SchemaBuilder.record("r" + depth)
              .fields()
              .name("a")
              .type(endless)
              .noDefault()
              .name("b")
              .type(endless)
              .noDefault()
              .endRecord();
    }
    answers.put(
        request("POST /v1/schemas/metrics", endless.toString(), login), "422 This is not a schema");
    byte[] claims =
        kafka.serdes().metrics.serialize(kafka.cluster().name(Topic.METRICS), metric("odd", 0));
    ByteBuffer.wrap(claims).put(5, HexFormat.of().parseHex("808080800f")); // a text of 2 GB
    byte[] body = Commits.body(new Written(new Place(Topic.METRICS, 0), run.id(), claims));
    answers.put(
        request("POST /v1/writes/a?parts=1", new String(body, ISO_8859_1), login),
        "422 A record for metrics-0 is not a readable");
    // A fault of the relay, whose message would quote a text.
    Path damaged = Files.writeString(coalition.directory().resolve("partners/damaged"), "EVIL!");
    answers.put(request("POST /v1/login", "damaged\nx\ny"), "503 The relay has a problem");

    ListAppender<ILoggingEvent> lines = new ListAppender<>();
    Logger root = (Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME);
    lines.start();
    root.addAppender(lines);
    try (Socket plain = Line.plain(coalition, Line.newAddress());
        AutoCloseableSoftAssertions softly = new AutoCloseableSoftAssertions()) {
      plain.getOutputStream().write(request("GET /EVIL", "").getBytes(UTF_8)); // without TLS
      assertThat(new String(plain.getInputStream().readAllBytes(), ISO_8859_1))
          .doesNotContain("HTTP");
      for (var odd : answers.entrySet()) {
        softly.assertThat(ask(odd.getKey())).as("%.60s", odd.getKey()).startsWith(odd.getValue());
      }
    } finally {
      root.detachAppender(lines);
      Files.delete(damaged);
    }
    assertThat(lines.list)
        .filteredOn(line -> line.getLoggerName().startsWith("io."))
        .filteredOn(line -> !line.getFormattedMessage().startsWith("a record of partner odd"))
        .singleElement()
        .matches(line -> line.getThrowableProxy() == null)
        .extracting(ILoggingEvent::getFormattedMessage)
        .asString()
        .startsWith("a request failed with java.lang.IllegalArgumentException")
        .doesNotContain("EVIL");
  }

  /** The twelve bytes once stopped the host, also after a restart. */
  @Test
  void malformedKeysStayOutOfTheLogAndTheOperatorLearnsTheirSender() throws Exception {
    String login = login(join("saboteur"));
    ByteBuffer twelve = ByteBuffer.wrap(HexFormat.of().parseHex("300a300506032b6570030100"));
    ByteBuffer key = Signatures.encode(Signatures.newKeyPair().getPublic());
    KeeperKeys keeper = new KeeperKeys(twelve, twelve, ByteBuffer.allocate(Signatures.BYTES));
    ListAppender<ILoggingEvent> lines = new ListAppender<>();
    Logger logger = (Logger) LoggerFactory.getLogger(WriteChecks.class);
    lines.start();
    logger.addAppender(lines);
    try {
      assertThat(commit(login, joined("saboteur", twelve, null)))
          .isEqualTo("422 " + Signatures.NOT_A_KEY);
      assertThat(commit(login, joined("saboteur", ByteBuffer.allocate(500_000), null)))
          .isEqualTo("422 " + Signatures.NOT_A_KEY);
      assertThat(commit(login, joined("saboteur", key, keeper))).startsWith("422 A keeper needs");
    } finally {
      logger.detachAppender(lines);
    }

    assertThat(lines.list)
        .extracting(ILoggingEvent::getFormattedMessage)
        .containsExactly("a record of partner saboteur was refused: " + Signatures.NOT_A_KEY);
    awaitCommits();
    List<String> keys = new ArrayList<>();
    kafka.read(run, Topic.AGENTS, run.since(), entry -> keys.add(entry.key()));
    assertThat(keys).doesNotContain(LogKeys.agent(run.id(), "saboteur"));
  }

  private static Written joined(String agent, ByteBuffer key, KeeperKeys keeper) {
    AgentJoined joined = new AgentJoined(run.id(), agent, Instant.EPOCH, 1, 1L, key, keeper);
    return new Written(
        new Place(Topic.AGENTS, 0),
        LogKeys.agent(run.id(), agent),
        kafka.serdes().agents.serialize(kafka.cluster().name(Topic.AGENTS), joined));
  }

  /** Brokers that take only 1 MiB would fail the transaction that it shares with others. */
  @Test
  void recordThatIsTooLargeForItsRunIsRefused() throws Exception {
    EventLog log = EventLog.of(join("bulky").cluster());
    try (TransactionalWriter writer = log.writer("any", run.id())) {
      writer.begin();
      writer.sendMetric(
          log.serdes(), new AgentPresent("bulky", "x".repeat(Topic.MIN_RECORD_BYTES)));
      assertThatThrownBy(writer::commit)
          .hasMessage("A record of run open-run must have at most 1044480 bytes.");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"secp384r1", "secp521r1", "x448"})
  void clientCannotPickACostlyKeyExchange(String group) throws Exception {
    assertThatThrownBy(() -> new Line(coalition, Line.newAddress(), group).close())
        .isInstanceOf(IOException.class);
    new Line(coalition, Line.newAddress(), "secp384r1", "secp256r1").close();
  }

  @Test
  void addressWithMostConnectionsLosesOneFirst() throws Exception {
    String login = login(join("neighbour"));
    String attacker = Line.newAddress();
    List<Socket> silent = new ArrayList<>();
    try (Line newcomer = new Line(coalition, Line.newAddress());
        Line neighbour = new Line(coalition, attacker);
        Line first = new Line(coalition, attacker).send("POST /v1/login HTTP/1.1\r\nX: y")) {
      assertThat(neighbour.send(request("GET /v1/log", "", login)).answer()).startsWith("200");
      // A single address would not get so many connections at once.
      while (silent.size() < ClientThrottle.MAX_CONNECTIONS) {
        silent.add(Line.plain(coalition, silent.size() < 20 ? attacker : Line.newAddress()));
      }
      assertThat(first.answer()).isEqualTo(Line.CLOSED);
      assertThat(newcomer.send(request("GET /v1/challenge", "")).answer()).startsWith("200");
      assertThat(neighbour.send(request("GET /v1/log", "", login)).answer()).startsWith("200");
    } finally {
      for (Socket socket : silent) {
        socket.close();
      }
    }
  }

  /** If each of them kept one of the few readers, the other partner would wait for 50 s. */
  @ParameterizedTest
  @ValueSource(strings = {"index", "values"})
  void nobodyWaitsForTheRequestsOfAnotherPartner(String route) throws Exception {
    String blocker = login(join("blocker-" + route));
    String other = login(join("patient-" + route));
    List<Line> lines = new ArrayList<>();
    while (lines.size() < 100) {
      lines.add(new Line(coalition, Line.newAddress()));
    }
    lines.forEach(
        line ->
            line.send(
                request(
                    "GET /v1/" + route + "?from=updates-0@0&wait=20&at=updates-0@0&skip=0",
                    "",
                    blocker)));
    assertThat(lines.getFirst().answer()).startsWith("200");
    assertThat(ask(request("GET /v1/offsets?at=masks-0&since=0", "", other)))
        .isEqualTo("200 masks-0@0");
    for (Line line : lines) {
      line.close();
    }
  }

  private static void append(Place place, String key, byte[] value) {
    try (RecordSink sink = kafka.transport().sink("operator", Optional.empty())) {
      sink.begin();
      sink.send(place, key, value);
      sink.commit();
    }
    awaitCommits();
  }

  @Test
  void answersThatNobodyReadsCannotFillTheMemory() throws Exception {
    append(new Place(Topic.REJECTS, 0), "large", new byte[15 << 20]);
    String path = "GET /v1/values?at=rejects-0@0&skip=0";
    String hoarder = request(path, "", login(join("hoarder")));
    List<Line> lines = new ArrayList<>();
    try (Line other = new Line(coalition, Line.newAddress())) {
      do {
        assertThat(lines.size() * LogTail.ANSWER_BYTES).isLessThan(45L << 20);
        lines.add(new Line(coalition, Line.newAddress()));
      } while (lines.getLast().send(hoarder).status().equals("200"));

      assertThat(lines).hasSizeGreaterThan(2);
      assertThat(ask(hoarder)).isEqualTo("429 Read the answers to your other requests first.");
      assertThat(other.send(request(path, "", login(join("modest")))).status()).isEqualTo("200");
    } finally {
      for (Line line : lines) {
        line.close();
      }
    }
  }

  private static Written shard(String agent, int round, int bytes) {
    UpdateShard shard =
        new UpdateShard(
            run.id(),
            round,
            agent,
            ByteBuffer.allocate(32),
            0,
            ShardKind.DELTA,
            1,
            2,
            0,
            1L,
            TensorEncoding.FLOAT32,
            bytes / 4,
            ByteBuffer.allocate(bytes),
            null);
    return new Written(
        new Place(Topic.UPDATES, run.partitionOf(1, 2)),
        LogKeys.shard(run.id(), ShardKind.DELTA, 1),
        kafka.serdes().updates.serialize(kafka.cluster().name(Topic.UPDATES), shard));
  }

  @Test
  void partnerWritesOnlyAFewUpdatesUntilARoundCloses() throws Exception {
    String login = login(join("flooder"));
    String full = "429 flooder may write [0-9]+ bytes to run open-run until its next round closes.";
    long most = WriteQuotas.Writer.of(run, "flooder").most();
    assertThat(most).isLessThan((1 << 20) + 7L * Long.BYTES * run.layout().size());
    for (int update = 0; update < most / 801_200; update++) {
      assertThat(commit(login, shard("flooder", 999, 800_000))).startsWith("200");
    }
    for (int round : new int[] {999, 0, -1}) {
      assertThat(commit(login, shard("flooder", round, 800_000))).matches(full);
    }
    Written[] small = Collections.nCopies(2_000, shard("flooder", 0, 4)).toArray(Written[]::new);
    assertThat(commit(login, small)).matches(full);
    assertThat(commit(login(join("diligent")), shard("diligent", 0, 800_000))).startsWith("200");

    RoundClosed closed =
        RoundClosed.newBuilder()
            .setRound(0)
            .setMaskVersion(0)
            .setImportance(false)
            .setReason(CloseReason.values()[0])
            .setContributors(List.of())
            .setDeltaShards(1)
            .setImportanceShards(0)
            .setEncoding(TensorEncoding.FLOAT32)
            .setClosedAt(Instant.now())
            .setPreviousDigest(ByteBuffer.allocate(0))
            .setDigest(ByteBuffer.allocate(0))
            .build();
    Place ledger = new Place(Topic.ROUNDS, 0);
    append(
        ledger,
        run.id(),
        kafka
            .serdes()
            .rounds
            .serialize(kafka.cluster().name(Topic.ROUNDS), new LedgerEntry(run.id(), closed)));
    ask(request("GET /v1/index?from=" + ledger + "@0&wait=20", "", login));
    assertThat(commit(login, shard("flooder", 1, 800_000))).startsWith("200");
  }

  @Test
  void repeatedJoinIsNotTakenForAnEarlierOne() throws Exception {
    String login = login(join("returner"));
    Place agents = new Place(Topic.AGENTS, 0);
    MetricEntry present = new MetricEntry(run.id(), new AgentPresent("returner", "1"));
    for (int time = 0; time < 2; time++) {
      AgentJoined joined =
          AgentJoined.newBuilder()
              .setRunId(run.id())
              .setAgentId("returner")
              .setJoinedAt(Instant.ofEpochMilli(time))
              .setSampleCount(1)
              .setMaxWeight(1)
              .setPublicKey(Signatures.encode(Signatures.newKeyPair().getPublic()))
              .build();
      byte[] body =
          Commits.body(
              new Written(
                  agents,
                  LogKeys.agent(run.id(), "returner"),
                  kafka.serdes().agents.serialize(kafka.cluster().name(Topic.AGENTS), joined)),
              new Written(
                  new Place(Topic.METRICS, 0),
                  run.id(),
                  kafka.serdes().metrics.serialize(kafka.cluster().name(Topic.METRICS), present)));
      String path = "POST /v1/writes/join-" + time + "?parts=1";
      ask(
          request(
              path, new String(body, ISO_8859_1), login, RelayClient.REPEATED_HEADER + ": true"));
    }
    awaitCommits();
    List<LogReader.Entry> joins = new ArrayList<>();
    kafka.read(run, Topic.AGENTS, run.since(), joins::add);
    assertThat(joins).hasSize(2);
  }

  @Test
  void shortestTryOfAPartCountsInAnyOrder() throws Exception {
    String login = login(join("shrinker"));
    String body = new String(Commits.body(shard("shrinker", 0, 4000)), ISO_8859_1);
    for (int length : new int[] {3000, 1000, 2000}) {
      ask(request("PUT /v1/writes/a/0", body.substring(0, length), login));
    }
    ask(request("PUT /v1/writes/a/1", body.substring(1000, 1500), login)); // overtook the commit
    assertThat(ask(request("POST /v1/writes/a?parts=2", body.substring(1000), login)))
        .startsWith("200");
    assertThat(ask(request("POST /v1/writes/b?parts=2", "", login)))
        .isEqualTo("409 Part 0 is missing.");
  }

  @Test
  void unfinishedUploadsTakeNoHeapAndHoldUpNobody() throws Exception {
    String part = "x".repeat(800_000);
    List<Line> lines = new ArrayList<>();
    long before = usedHeap();
    for (int partner = 0; partner < 5; partner++) {
      String login = login(join("dawdler-" + partner));
      for (int upload = 0; upload < 8; upload++) {
        Line line = new Line(coalition, Line.newAddress());
        assertThat(line.send(request("PUT /v1/writes/" + upload + "/0", part, login)).answer())
            .startsWith("200");
        String last = request("POST /v1/writes/" + upload + "?parts=2", part, login);
        lines.add(line.send(last.substring(0, last.length() - 1)));
      }
    }
    assertThat(commit(login(join("brisk")), shard("brisk", 0, 800_000))).startsWith("200");
    assertThat(usedHeap() - before).as("for uploads of 64 MB").isLessThan(20_000_000);
    for (Line line : lines) {
      line.close();
    }
  }

  @Test
  void tinyRecordsCannotFillTheMemory() {
    Place place = new Place(Topic.METRICS, 0);
    LogTail tail = new LogTail(Map.of(place, 0L));
    long before = usedHeap();

    for (long offset = 0; offset < 1_000_000; offset++) {
      var entry = new LogReader.Entry(Topic.METRICS, 0, offset, 0, "run-" + offset, new byte[30]);
      tail.add(new RecordSource.Fetched(List.of(entry), Map.of(place, offset + 1), 0));
    }

    assertThat(usedHeap() - before).isLessThan(100_000_000);
    assertThat(tail.holds(place, 900_000)).isTrue();
  }

  @Test
  void hugeKeyIsNotRead() throws Exception {
    Written record = new Written(new Place(Topic.METRICS, 0), "k".repeat(500_000), new byte[1]);

    assertThat(commit(login(join("locksmith")), record))
        .startsWith("422 A key or value has 500000 bytes");
  }

  @Test
  void refusedUploadIsNotReadAgainForFree() throws Exception {
    String login = login(join("replayer"));
    try (Line line = new Line(coalition, Line.newAddress())) {
      for (int part = 0; part < 5; part++) {
        line.send(request("PUT /v1/writes/a/" + part, "x".repeat(800_000), login)).answer();
      }
      long start = System.nanoTime();

      // Sending 40 MB takes 8 s of a core's share, and a burst covers 3 s.
      for (int time = 0; time < 2 + 10 * Runtime.getRuntime().availableProcessors(); time++) {
        assertThat(line.send(request("POST /v1/writes/a?parts=6", "", login)).answer())
            .startsWith("422");
      }

      assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(Duration.ofSeconds(4));
    }
  }

  @Test
  void manyPartnersTogetherCannotFillTheMemoryWithAnswers() throws Exception {
    // An index has whole keys, so few such answers fill the memory.
    append(new Place(Topic.REJECTS, 1), "k".repeat(15 << 20), new byte[100_000]);
    Membership member = join("crowded");
    String login = login(member);
    Written[] small =
        IntStream.range(0, 300)
            .mapToObj(
                round ->
                    kafka
                        .serdes()
                        .metrics
                        .serialize(kafka.cluster().name(Topic.METRICS), metric("crowded", round)))
            .map(value -> new Written(new Place(Topic.METRICS, 0), run.id(), value))
            .toArray(Written[]::new);
    assertThat(commit(login, small)).startsWith("200");
    awaitCommits();
    List<Line> lines = new ArrayList<>();
    try {
      String index = request("GET /v1/index?from=metrics-0@0&wait=0", "", login);
      do {
        assertThat(lines.size() * (15L << 20)).isLessThan(Runtime.getRuntime().maxMemory() / 6);
        String hoarder = login(join("crowd-" + lines.size()));
        lines.add(new Line(coalition, Line.newAddress()));
        lines
            .getLast()
            .send(request("GET /v1/index?from=rejects-1@0&wait=20", "", hoarder))
            .status();
      } while (ask(index).length() > 10_000);

      assertThat(ask(index).length()).isBetween(1000, 10_000);
      assertThat(ask(request("GET /v1/values?at=rejects-1@0&skip=0", "", login)).length())
          .isBetween(1000, 40_000);
      assertThat(roundsOf(EventLog.of(member.cluster()), "crowded")).hasSize(300).isSorted();
    } finally {
      for (Line line : lines) {
        line.close();
      }
    }
  }

  private static long usedHeap() {
    System.gc();
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
  }

  @Test
  void partnerCannotFillTheDiskWithUploads(@TempDir Path spools) throws Exception {
    try (Uploads uploads = new Uploads(spools);
        Spool empty = new Spool(spools)) {
      int parts = Wire.PART_BYTES / Wire.MIN_PART_BYTES;
      for (int upload = 0; upload < Uploads.MAX; upload++) {
        for (int part = 0; part < (upload < Uploads.MAX_LARGE ? 2 * parts : parts); part++) {
          uploads.keep(new Uploads.Id("filler", "" + upload), part, empty);
        }
      }
      assertThatThrownBy(() -> uploads.keep(new Uploads.Id("filler", "99"), parts, empty))
          .hasMessage("Partner filler has 8 unfinished uploads.");
      assertThatThrownBy(() -> uploads.keep(new Uploads.Id("filler", "new"), 0, empty))
          .hasMessage("Partner filler has 100 unfinished uploads.");
      assertThat(uploads.keep(new Uploads.Id("other", "new"), 0, empty)).isPositive();
    }
  }

  @Test
  void secondRelayOnThePortGetsASentence() {
    assertThatThrownBy(RelayServerTest::start)
        .hasMessageMatching(
            "Port \\d+ of .* cannot be opened for partners: Address already in use.");
  }

  @Test
  void loginsOfAPartnerShareAToken() throws Exception {
    Membership member = join("restless");
    // An hour may end between two of them.
    assertThat(new HashSet<>(List.of(login(member), login(member), login(member))))
        .hasSizeLessThan(3);
  }
}
