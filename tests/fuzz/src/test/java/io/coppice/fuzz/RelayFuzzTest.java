package io.coppice.fuzz;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.privacy.RunKeys;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.protocol.relay.Invitation;
import io.coppice.protocol.relay.Membership;
import io.coppice.protocol.relay.RelayClient;
import io.coppice.relay.Coalition;
import io.coppice.relay.RelayServer;
import io.coppice.relay.RelayServer.Endpoint;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.SignatureCopy;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.UpdateShard;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.schemas.keys.TrustedKeysFile;
import io.coppice.testing.Definitions;
import io.coppice.testing.FreePorts;
import io.coppice.testing.Submissions;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.avro.specific.SpecificRecord;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Sends requests to a real relay with a broker, as through a proxy that speaks TLS. The relay may
 * refuse each one, but must never fail. An input is a request without its length; {@link #fill}
 * replaces its placeholders.
 */
@Tag("search")
class RelayFuzzTest {

  /** The relay throttles each partner, so they take turns. Their names have the same length. */
  private static final int PARTNERS = 20;

  private static final String NAME = "NAME";
  private static final String LOGIN = "\r\nAuthorization: Bearer TOKEN";
  private static final String END = "\r\n\r\n";
  private static final Pattern OWN_LENGTH = Pattern.compile("(?i)content-length|transfer-encoding");
  private static final KeyPair KEY = Signatures.newKeyPair();
  private static final SimpleMeterRegistry METERS = new SimpleMeterRegistry();
  private static final List<String> TOKENS = new ArrayList<>();

  private static EmbeddedCluster cluster;
  private static EventLog log;
  private static TrainingPlan run;
  private static Coalition coalition;
  private static RelayServer relay;
  private static int requests;

  @BeforeAll
  static void open(@TempDir Path directory) throws Exception {
    cluster = EmbeddedCluster.startTemporary(new Sizing(1, 1, Optional.empty()));
    log = EventLog.of(cluster.config());
    run = TrainingPlans.define(log, Definitions.run("run").build());
    int port = FreePorts.next();
    coalition = Coalition.in(directory, "localhost:" + port);
    InetSocketAddress loopback = new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
    Endpoint endpoint = new Endpoint(coalition.address().toString(), loopback, Optional.empty());
    relay = new RelayServer(log, coalition.partners(), endpoint, METERS);
    for (int partner = 0; partner < PARTNERS; partner++) {
      assertThat(ask(join(name(partner)))).startsWith("200");
      TOKENS.add(ask(login(name(partner))).substring("200 ".length()));
    }
  }

  @AfterAll
  static void close() {
    relay.close();
    cluster.close();
  }

  private static String name(int partner) {
    return "p" + (100 + partner);
  }

  private static String join(String partner) throws IOException {
    Invitation invitation = coalition.invite(partner);
    String line = TrustedKeysFile.line(Voucher.agentOf(partner, KEY));
    String signature = sign(Invitation.redeemed(invitation.address(), line), invitation.secret());
    return request("POST /v1/partners", "", line + "\n" + signature);
  }

  private static String login(String partner) throws IOException {
    String challenge = ask(request("GET /v1/challenge", "", "")).substring("200 ".length());
    ByteBuffer content = Membership.login(coalition.address().toString(), partner, challenge);
    String signature = sign(content, KEY.getPrivate());
    return request("POST /v1/login", "", String.join("\n", partner, challenge, signature));
  }

  private static String sign(ByteBuffer content, PrivateKey key) {
    return Base64.getEncoder().encodeToString(Signatures.sign(content, key).array());
  }

  private static String request(String line, String headers, String body) {
    return line + " HTTP/1.1" + headers + END + body;
  }

  static Stream<byte[]> seeds() throws IOException {
    ByteBuffer key = Signatures.encode(KEY.getPublic());
    AgentJoined agent = new AgentJoined("run", NAME, Instant.EPOCH, 1, 1L, key, null);
    AgentJoined keeper =
        AgentJoined.newBuilder(agent)
            .setKeeperKeys(RunKeys.create().publish(run, NAME, KEY.getPrivate()))
            .build();
    UpdateSubmitted submission = Submissions.of("run", 0, NAME);
    submission.setSignature(Signatures.sign(submission, KEY.getPrivate()));
    UpdateShard shard =
        new UpdateShard(
            "run",
            0,
            NAME,
            ByteBuffer.allocate(32),
            0,
            ShardKind.DELTA,
            0,
            1,
            0,
            1L,
            TensorEncoding.FLOAT32,
            1,
            ByteBuffer.allocate(4),
            new SignatureCopy(key, submission.getSignature()));
    String update =
        record(Topic.UPDATES, log.serdes().updates, LogKeys.shard("run", ShardKind.DELTA, 0), shard)
            + record(Topic.SUBMISSIONS, log.serdes().submissions, "run", submission);
    MetricEntry round = new MetricEntry("run", new AgentRound(0, NAME, 1.0, 1L, 1L));
    String metric = record(Topic.METRICS, log.serdes().metrics, "run", round);
    String commit = "POST /v1/writes/ID?parts=1";
    List<String> valid =
        List.of(
            join("guest"),
            request("GET /v1/challenge", "", ""),
            request("GET /v1/partners", LOGIN, ""),
            request("PUT /v1/lost", LOGIN, "run\nother"),
            request("PUT /v1/noise", LOGIN, "REQUIRED 8.0 0.5 true true"),
            request("GET /v1/log", LOGIN + "\r\nX-Forwarded-For: 10.0.0.1", ""),
            request("GET /v1/news/none", LOGIN, ""),
            request("GET /v1/schemas/agents", LOGIN, ""),
            request("POST /v1/schemas/agents", LOGIN, AgentJoined.SCHEMA$.toString()),
            request("GET /v1/offsets?at=runs-0,updates-0&since=0", LOGIN, ""),
            request("GET /v1/index?from=runs-0@0,agents-0@0&wait=0&run=run", LOGIN, ""),
            request("GET /v1/index?from=runs-0@0&wait=0&only=0,2", LOGIN, ""),
            request("GET /v1/values?at=runs-0@0&skip=8", LOGIN, ""),
            request("PUT /v1/writes/part/0?run=run&round=0", LOGIN, update),
            request(commit + "&run=run&round=0", LOGIN, update),
            request(commit, LOGIN, record(Topic.AGENTS, log.serdes().agents, "run/NAME", agent)),
            request(commit, LOGIN, record(Topic.AGENTS, log.serdes().agents, "run/NAME", keeper)),
            request(commit, LOGIN + "\r\n" + RelayClient.REPEATED_HEADER + ": true", metric));
    for (String request : valid) {
      assertThat(ask(fill(request))).as(request).startsWith("200");
    }
    Stream<String> others =
        Stream.of(
            login(name(0)),
            request("GET /v1/schemas/1", LOGIN, ""),
            request("POST /v1/writes/part?parts=2", LOGIN, metric),
            request("PUT /v1/lost", LOGIN + "\r\nTransfer-Encoding: chunked", "1\r\na\r\n0" + END));
    return Stream.concat(valid.stream(), others).map(request -> request.getBytes(ISO_8859_1));
  }

  /** A record as it travels. Each character is a byte. */
  private static <T extends SpecificRecord> String record(
      Topic topic, RecordSerde<T> serde, String key, T record) throws IOException {
    byte[] value = serde.serialize(log.cluster().name(topic), record);
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    DataOutputStream out = new DataOutputStream(bytes);
    out.writeUTF(topic.suffix() + "-0");
    out.writeInt(key.length());
    out.writeBytes(key);
    out.writeInt(value.length);
    out.write(value);
    return bytes.toString(ISO_8859_1);
  }

  @MethodSource("seeds")
  @FuzzTest(maxDuration = "10m")
  void requests(byte[] input) throws IOException {
    String answer = ask(fill(new String(input, ISO_8859_1)));

    // The relay looks for new runs only once per second, and asks the client to retry meanwhile.
    if (!answer.startsWith("503 There is no run")) {
      assertThat(answer).doesNotStartWith("5");
    }
    assertThat(METERS.counter("coppice.relay.failures").count()).isZero();
  }

  /** Makes it the request of the next partner, with a new id and without a long wait. */
  private static String fill(String request) {
    int partner = requests % PARTNERS;
    return request
        .replace("TOKEN", TOKENS.get(partner))
        .replace(NAME, name(partner))
        .replace("/ID", "/" + requests)
        .replaceAll("wait=0*[1-9]\\d?\\b", "wait=0");
  }

  /** Status and body; empty if the relay has closed the connection. */
  private static String ask(String request) throws IOException {
    String[] parts = request.split(END, 2);
    String body = parts.length == 1 ? "" : parts[1];
    boolean hasLength = OWN_LENGTH.matcher(parts[0]).find();
    String headers =
        "\r\nConnection: close\r\nX-Forwarded-For: client-%d%s"
            .formatted(++requests, hasLength ? "" : "\r\nContent-Length: " + body.length());
    try (Socket socket =
        new Socket(InetAddress.getLoopbackAddress(), coalition.address().getPort())) {
      socket.setSoTimeout(30_000);
      socket.getOutputStream().write((parts[0] + headers + END + body).getBytes(ISO_8859_1));
      if (hasLength) {
        socket.shutdownOutput(); // otherwise the relay may wait for the rest
      }
      String answer = new String(socket.getInputStream().readAllBytes(), ISO_8859_1);
      return answer.replaceFirst("(?s)^HTTP/1.. (\\d+ ).*?" + END, "$1");
    } catch (SocketException e) {
      return "";
    }
  }
}
