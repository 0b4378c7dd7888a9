package io.coppice.relay;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.Failures;
import io.coppice.common.user.UserError;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.relay.RelayClient;
import io.coppice.protocol.relay.Wire;
import io.coppice.relay.Partners.Partner;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.SchemaRegistry.UnknownSchemaException;
import io.coppice.schemas.SchemaRegistry.UnusableSchemaException;
import io.coppice.schemas.Topic;
import io.coppice.schemas.WrittenSchema;
import io.coppice.schemas.keys.TrustedKeysFile;
import io.coppice.service.Health;
import io.coppice.service.Service;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micronaut.context.ApplicationContext;
import io.micronaut.context.ApplicationContextBuilder;
import io.micronaut.http.HttpResponse;
import io.micronaut.http.MutableHttpResponse;
import io.micronaut.http.server.exceptions.ServerStartupException;
import io.micronaut.http.server.netty.NettyEmbeddedServer;
import io.micronaut.http.server.netty.NettyServerCustomizer;
import io.micronaut.runtime.server.EmbeddedServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.channels.ClosedChannelException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.Schema;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets partners read the log and write their records through one HTTPS address. Every request can
 * be repeated, so a client that gets no answer just asks again.
 */
/*
 *  GET  /v1/challenge                               something to sign
 *  POST /v1/login                                   partner, challenge, signature -> token
 *  POST /v1/partners                                redeems an invitation
 *  GET  /v1/partners                                all partners, with their agents' public keys
 *  PUT  /v1/lost                                    runs whose records the log has lost
 *  PUT  /v1/noise?remarks=OWN_LOOP                  the partner's terms for differential privacy
 *  GET  /v1/log                                     topics with their numbers of partitions
 *  GET  /v1/news/{seen}                             a new tag, once log or partners change
 *  GET  /v1/schemas/{id}                            a schema
 *  GET  /v1/schemas/{topic}                         the id of its newest schema, and the schema
 *  POST /v1/schemas/{topic}                         the id of a schema that the registry has
 *  GET  /v1/offsets?at=rounds-1,masks-1&since=0     the offsets at a timestamp
 *  GET  /v1/index?from=rounds-1@17&wait=20&run=a    the next records; large values as digests
 *                &only=17,25                        leaves out the records at other offsets
 *  GET  /v1/values?at=masks-1@3,masks-1@5&skip=80   those values, resuming after skip bytes
 *  PUT  /v1/writes/{id}/{part}                      one part of a transaction
 *  POST /v1/writes/{id}?parts=3                     the last part; commits
 *       both may add run=a&round=7                  410 once that round takes no more updates
 *
 *  Indexes, values and parts are binary; all other bodies are text. Every status other than 200
 *  comes with a message for the user.
 */
public final class RelayServer implements Service {

  private static final Logger LOG = LoggerFactory.getLogger(RelayServer.class);

  /**
   * The most open requests of one partner. It is above the limit on connections, because a request
   * may stay open for a while after its connection is closed.
   */
  private static final int MAX_REQUESTS = 2 * ClientThrottle.MAX_CONNECTIONS;

  /**
   * The least time between two logged failures, so that failing requests cannot flood the log file.
   */
  private static final Duration QUIET = Duration.ofSeconds(10);

  /**
   * Where partners find the relay.
   *
   * @param address the address as partners know it, such as {@code https://fl.example.org:8443}
   * @param listen the local address and port to bind
   * @param tls empty behind a proxy that terminates TLS
   */
  public record Endpoint(String address, InetSocketAddress listen, Optional<SSLContext> tls) {

    /** Listens on all addresses of this machine. */
    public static Endpoint open(Coalition coalition, int port) {
      return new Endpoint(
          coalition.address().toString(),
          new InetSocketAddress(port),
          Optional.of(coalition.key().tls()));
    }

    /**
     * Returns an endpoint that listens only on loopback if the address is {@code localhost} or a
     * loopback IP address, and otherwise this one. Other names are not resolved, because many
     * machines map their public name to 127.0.1.1.
     */
    public Endpoint narrowed() {
      String host = URI.create(address).getHost();
      try {
        InetAddress named =
            host.equalsIgnoreCase("localhost")
                ? InetAddress.getLoopbackAddress()
                : InetAddress.ofLiteral(host);
        return named.isLoopbackAddress()
            ? new Endpoint(address, new InetSocketAddress(named, listen.getPort()), tls)
            : this;
      } catch (IllegalArgumentException e) {
        return this; // a host name, not an IP address
      }
    }
  }

  private final Partners partners;
  private final Sessions sessions;
  private final Reads reads;
  private final Writes writes;
  private final ChangeNotifier news;
  private final SchemaRegistry registry;
  private final LogSerdes serdes;
  private final String topicPrefix;
  private final ApplicationContext http;
  private final NettyEmbeddedServer server;
  private final AtomicLong quietUntil = new AtomicLong();

  private volatile Instant outOfMemoryAt = Instant.MIN;

  /** The number of open requests, by partner name. */
  private final Map<String, Integer> openRequests = new ConcurrentHashMap<>();

  /**
   * Opens the endpoint.
   *
   * @throws UserError if the port cannot be opened
   */
  public RelayServer(EventLog log, Partners partners, Endpoint endpoint, MeterRegistry meters) {
    Counter failures =
        Counter.builder("coppice.relay.failures")
            .description("Times that the relay's work on the log failed and started over")
            .register(meters);
    this.partners = partners;
    this.sessions = new Sessions(partners, endpoint.address(), InstantSource.system());
    this.registry = log.transport().registry();
    this.serdes = log.serdes();
    this.topicPrefix = log.cluster().topicPrefix();
    log.serdes().registerAll(topicPrefix);
    WriteQuotas quotas = new WriteQuotas(serdes);
    this.reads = new Reads(log.cluster(), quotas::follow, failures);
    this.news = new ChangeNotifier(reads.tail(), this::partnerLines);
    this.http = context(endpoint).singletons(this).start();
    this.server = (NettyEmbeddedServer) http.getBean(EmbeddedServer.class);
    // Uploads wait in the coalition's directory, because a container's /tmp is often in memory.
    Path spools = partners.directory().toAbsolutePath().getParent();
    http.getBean(NettyServerCustomizer.Registry.class)
        .register(new ClientThrottle(sessions, endpoint.tls(), spools));
    String id = topicPrefix + "relay." + endpoint.listen().getPort();
    this.writes = new Writes(log, id, new Uploads(spools), reads, quotas, failures);
    try {
      server.start();
    } catch (ServerStartupException e) {
      http.close();
      writes.close();
      reads.close();
      throw UserError.failed(
          e,
          "Port %d of %s cannot be opened for partners: %s.",
          endpoint.listen().getPort(),
          endpoint.listen().getHostString(),
          Objects.requireNonNullElse(e.getCause(), e).getMessage());
    }
    writes.start(); // only after binding the port, or it would fence a running relay
    LOG.info("partners reach the log at {}", endpoint.address());
  }

  private static ApplicationContextBuilder context(Endpoint endpoint) {
    Map<String, Object> settings =
        Map.of(
            "micronaut.server.host",
            endpoint.listen().getHostString(),
            "micronaut.server.port",
            endpoint.listen().getPort(),
            "micronaut.server.idle-timeout",
            "60s",
            "micronaut.server.netty.max-header-size",
            8 << 10,
            "micronaut.server.netty.max-initial-line-length",
            16 << 10, // a URL lists partitions
            "micronaut.netty.event-loops.default.shutdown-quiet-period",
            "0s",
            "micronaut.server.netty.parent.shutdown-quiet-period",
            "0s",
            "endpoints.all.enabled", // management is not public
            false);
    return ApplicationContext.builder()
        .properties(settings)
        .deduceEnvironment(false)
        .environmentPropertySource(false)
        .banner(false);
  }

  HttpResponse<byte[]> handle(Request request) {
    MutableHttpResponse<byte[]> response =
        HttpResponse.<byte[]>ok().header("Cache-Control", "no-store");
    try {
      return response.body(answer(request));
    } catch (Refusal refusal) {
      if (refusal.loginHelps()) {
        response.header(RelayClient.LOGIN_HEADER, "required");
      }
      if (refusal.status() == 429) {
        response.header("Retry-After", "1");
      }
      return response.status(refusal.status()).body(bytes(refusal.getMessage()));
    } catch (ClosedChannelException e) {
      return response.status(503).body(bytes("The upload has ended with its connection."));
    } catch (Wire.FormatException e) {
      return response.status(422).body(bytes(e.getMessage()));
    } catch (IOException
        | InterruptedException
        | RuntimeException
        | OutOfMemoryError
        | StackOverflowError e) {
      if (Failures.root(e) instanceof OutOfMemoryError) {
        outOfMemoryAt = Instant.now();
      }
      long now = System.currentTimeMillis();
      if (quietUntil.getAndUpdate(time -> time > now ? time : now + QUIET.toMillis()) <= now) {
        // The exception's message is left out, because it may quote the request.
        List<StackTraceElement> place = Stream.of(e.getStackTrace()).limit(12).toList();
        LOG.error("a request failed with {} at {}", e.getClass().getName(), place);
      }
      return response.status(503).body(bytes("The relay has a problem; its log says which."));
    }
  }

  private byte[] answer(Request request) throws IOException, InterruptedException {
    return switch (request.route()) {
      case "GET challenge" -> bytes(sessions.challenge());
      case "POST login" -> bytes(sessions.login(request.text(Request.STRANGERS_BODY)));
      case "POST partners" -> {
        String[] lines = request.text(Request.STRANGERS_BODY).split("\n", 2);
        partners.redeem(lines[0], lines[lines.length - 1]);
        yield bytes("Welcome.");
      }
      default -> answerPartner(request);
    };
  }

  private byte[] answerPartner(Request request) throws IOException, InterruptedException {
    Partner partner = sessions.partner(request.token());
    int open = openRequests.merge(partner.name(), 1, Integer::sum);
    try {
      if (open > MAX_REQUESTS) {
        throw Refusal.of(429, "Partner %s has %d open requests.", partner.name(), MAX_REQUESTS);
      }
      return answer(partner, request);
    } finally {
      openRequests.merge(partner.name(), -1, Integer::sum);
    }
  }

  private byte[] answer(Partner partner, Request request) throws IOException, InterruptedException {
    return switch (request.route()) {
      case "GET partners" -> bytes(partnerLines());
      case "PUT lost" -> {
        partners.noteLost(partner.name(), request.text(Request.MAX_TEXT_BYTES));
        yield bytes("Noted.");
      }
      case "PUT noise" -> {
        String remarks = request.find("remarks").orElse("");
        partners.noteTerms(partner.name(), request.text(Request.MAX_TEXT_BYTES) + " " + remarks);
        yield bytes("Noted.");
      }
      case "GET news" -> bytes(news.await(request.word(0)));
      case "GET log" -> bytes(topicLines());
      case "GET schemas" -> bytes(schema(request.word(0)));
      case "POST schemas" ->
          bytes(String.valueOf(schemaId(request.word(0), request.text(Request.MAX_TEXT_BYTES))));
      case "GET offsets" ->
          bytes(
              Wire.text(
                  reads.offsets(
                      partner,
                      Arrays.stream(request.value("at").split(",")).map(Wire::place).toList(),
                      Request.number(request.value("since"), Long.MAX_VALUE))));
      case "GET index" -> new Deliveries(reads, partner, request).index();
      case "GET values" -> new Deliveries(reads, partner, request).values();
      case "PUT writes" -> {
        checkOpen(partner, request);
        int part = (int) Request.number(request.word(1), Wire.MAX_PARTS);
        writes.upload(partner, request.word(0), part, request.upload());
        yield bytes("Kept.");
      }
      case "POST writes" -> {
        checkOpen(partner, request);
        int parts = (int) Request.number(request.value("parts"), Wire.MAX_PARTS);
        yield bytes(String.valueOf(writes.commit(partner, request.word(0), parts, request)));
      }
      default -> throw Refusal.of(404, "A relay has no '%s'.", request.route());
    };
  }

  private void checkOpen(Partner partner, Request request) {
    if (request.find("round").isPresent()) {
      long round = Request.number(request.value("round"), Integer.MAX_VALUE);
      writes.checkOpen(partner, request.word(0), request.value("run"), round);
    }
  }

  private static byte[] bytes(String text) {
    return text.getBytes(UTF_8);
  }

  /** One line per partner: its agent's trusted key, or only its name if it has not joined yet. */
  private String partnerLines() {
    return partners.all().stream()
        .map(partner -> partner.agent().map(TrustedKeysFile::line).orElse(partner.name()))
        .collect(Collectors.joining("\n"));
  }

  private String topicLines() {
    return Stream.of(Topic.values())
        .filter(topic -> !topic.isInternal())
        .map(topic -> topic.suffix() + " " + reads.partitions(topic))
        .collect(Collectors.joining("\n"));
  }

  private String schema(String word) {
    return Topic.bySuffix(word)
        .map(
            topic ->
                serdes.of(topic).register(topic.name(topicPrefix))
                    + "\n"
                    + serdes.of(topic).schema())
        .orElseGet(() -> schemaOf(word));
  }

  private String schemaOf(String id) {
    try {
      return registry.schemaOf((int) Request.number(id, Integer.MAX_VALUE)).toString();
    } catch (UnusableSchemaException e) {
      throw Refusal.of(422, "%s", e.getMessage());
    } catch (UnknownSchemaException e) {
      throw Refusal.of(404, "The registry has no schema %s.", id);
    }
  }

  /**
   * Looks up the registry's id of a schema. Partners can find the schemas of this release and of
   * earlier ones, but cannot register any.
   */
  private int schemaId(String suffix, String schema) {
    Topic topic =
        Topic.bySuffix(suffix)
            .filter(WriteChecks.TOPICS::contains)
            .orElseThrow(() -> Refusal.of(422, "Partners do not write topic %s.", suffix));
    try {
      Schema parsed = new Schema.Parser().parse(schema);
      WrittenSchema.check(parsed); // a crafted schema can take hours to compare
      return registry
          .find(topic.name(topicPrefix) + "-value", parsed)
          .orElseThrow(
              () ->
                  Refusal.of(
                      422,
                      "The operator's Coppice does not know your version: ask which one to use."));
    } catch (IOException | AvroRuntimeException | NullPointerException e) { // unknown type
      throw Refusal.of(422, "This is not a schema that a relay can read.");
    }
  }

  /**
   * The faults of {@link #health}, plus any OutOfMemoryError of the last two minutes. Such an error
   * only fails single requests, so it does not make the relay unhealthy.
   */
  public List<String> faults() {
    List<String> faults = new ArrayList<>(health().faults());
    if (outOfMemoryAt.isAfter(Instant.now().minus(Duration.ofMinutes(2)))) {
      faults.add(UserError.sentence(new OutOfMemoryError()));
    }
    return faults;
  }

  @Override
  public Health health() {
    List<String> faults =
        Stream.of(reads.fault(), writes.fault()).flatMap(Optional::stream).toList();
    return new Health(Map.of("openRequests", openRequests), faults);
  }

  @Override
  public void close() {
    server.stopServerOnly(); // closing the context does not wait until the port is free
    http.close();
    writes.close();
    reads.close();
  }
}
