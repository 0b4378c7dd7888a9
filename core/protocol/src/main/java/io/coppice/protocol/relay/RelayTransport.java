package io.coppice.protocol.relay;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.protocol.log.Arrivals;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.log.Progress;
import io.coppice.protocol.log.RecordSink;
import io.coppice.protocol.log.RecordSource;
import io.coppice.protocol.log.Transport;
import io.coppice.protocol.relay.RelayClient.Request;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.Topic;
import java.time.Duration;
import java.util.Collection;
import java.util.EnumMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.avro.Schema;
import org.slf4j.LoggerFactory;

/** Connects to the log through a relay. All readers and writers of a process share a login. */
public final class RelayTransport implements Transport, SchemaRegistry {

  private static final Map<ClusterConfig, RelayTransport> OPEN = new ConcurrentHashMap<>();

  private final ClusterConfig cluster;
  private final RelayClient client;
  private final RecordCache cache;
  private final Downloads downloads = new Downloads(this);
  private volatile Consumer<String> notes = LoggerFactory.getLogger(RelayTransport.class)::warn;
  private volatile Consumer<String> reconnection = notes;

  /** The partition count of each topic; empty until first needed. */
  private volatile Map<Topic, Integer> partitions = Map.of();

  /** Idle readers wait on this latch, which opens when {@link #awaitNews} returns. */
  private volatile CountDownLatch calm = new CountDownLatch(0);

  private final Arrivals arrivals = new Arrivals();
  private final AtomicLong news = new AtomicLong();
  private volatile Runnable onNews = () -> {};
  private volatile String seen = "nothing";

  private RelayTransport(ClusterConfig cluster) {
    this.cluster = cluster;
    Membership member = Membership.of(cluster);
    this.client = new RelayClient(member, line -> reconnection.accept(line));
    this.cache =
        new RecordCache(
            member.keyFile().resolveSibling(RecordCache.DIRECTORY), RecordCache.MAX_BYTES);
  }

  public static RelayTransport of(ClusterConfig cluster) {
    return OPEN.computeIfAbsent(cluster, RelayTransport::new);
  }

  /**
   * Closes a member's connections, and forgets its login and listeners. Close its readers and
   * writers first, because they would connect again.
   */
  public static void release(ClusterConfig cluster) {
    RelayTransport transport = OPEN.remove(cluster);
    if (transport != null) {
      transport.client.disconnect();
    }
  }

  /** Lets {@link Transport#of} find this transport. Registered in {@code META-INF/services}. */
  public static final class Provider implements Transport.Relays {
    @Override
    public Transport open(ClusterConfig cluster) {
      return of(cluster);
    }
  }

  RelayClient client() {
    return client;
  }

  /** What this member has sent and received since the transport was opened. */
  public Traffic traffic() {
    return client.traffic();
  }

  RecordCache cache() {
    return cache;
  }

  Downloads downloads() {
    return downloads;
  }

  /** Sends the message about a restored connection to {@code say}, instead of the logger. */
  public void onReconnection(Consumer<String> say) {
    reconnection = say;
  }

  /** Sends the progress of slow transfers to {@code say}, instead of the logger. */
  public void onProgress(Consumer<String> say) {
    notes = say;
  }

  @Override
  public void tellProgress(String line) {
    notes.accept(line);
  }

  Progress progress(String verb, Stream<Place> places, long bytes) {
    String topics =
        places.map(place -> place.topic().suffix()).distinct().collect(Collectors.joining(", "));
    return new Progress(verb + " " + topics, bytes, notes, System::nanoTime);
  }

  String text(Request request) {
    return new String(client.ask(request), UTF_8);
  }

  /**
   * Finds out early whether the relay answers.
   *
   * @throws RelayException if it does not
   */
  public void check() {
    client.ask(Request.get("/v1/log"), Duration.ofSeconds(5));
  }

  /**
   * The relay's list of partners, one per line: its agent's trusted key, or only its name if it has
   * not joined yet.
   */
  public String partners() {
    return text(Request.get("/v1/partners"));
  }

  /**
   * Waits until the log or the partners may have changed. Meanwhile idle readers send no requests
   * of their own. Only one thread may call it.
   */
  public void awaitNews(BooleanSupplier stopped) {
    calm = new CountDownLatch(1);
    String known = seen;
    try {
      Request request =
          Request.get("/v1/news/" + seen).waiting(Duration.ofSeconds(Wire.MAX_WAIT_SECONDS));
      while (seen.equals(known) && !stopped.getAsBoolean()) {
        seen = new String(client.ask(request, Duration.ZERO), UTF_8);
      }
    } catch (RelayException | IllegalArgumentException e) {
      seen = "nothing"; // the relay is unreachable, so each reader polls for itself
    } finally {
      news.incrementAndGet();
      calm.countDown();
      if (!seen.equals(known)) {
        onNews.run();
      }
    }
  }

  /** Calls the listener when there is news, and when the relay is lost or found again. */
  public void onNews(Runnable listener) {
    onNews = listener;
  }

  /** How often {@link #awaitNews} has returned. */
  public long news() {
    return news.get();
  }

  CountDownLatch calm() {
    return calm;
  }

  /**
   * Reports a rollback to the operator: the log lacks records of these runs that this partner has
   * seen.
   */
  public void tellLost(Collection<String> runIds) {
    client.ask(new Request("PUT", "/v1/lost", String.join("\n", runIds).getBytes(UTF_8)));
  }

  /** Tells the operator this partner's terms for differential privacy. */
  public void tell(NoiseTerms terms) {
    // A relay skips parameters that it does not know, but would refuse such words in the body.
    String path = "/v1/noise?remarks=" + terms.remarkNames();
    client.ask(new Request("PUT", path, terms.withoutRemarks().getBytes(UTF_8)));
  }

  int partitions(Topic topic) {
    if (partitions.isEmpty()) {
      Map<Topic, Integer> found = new EnumMap<>(Topic.class);
      for (String line : text(Request.get("/v1/log")).lines().toList()) {
        String[] words = line.split(" ");
        Topic.bySuffix(words[0]).ifPresent(t -> found.put(t, Integer.parseInt(words[1])));
      }
      partitions = found;
    }
    return partitions.getOrDefault(topic, 0);
  }

  @Override
  public RecordSource source() {
    return new RelaySource(this, Optional.empty());
  }

  @Override
  public RecordSource source(String runId) {
    return new RelaySource(this, Optional.of(runId));
  }

  @Override
  public Optional<Arrivals> arrivals() {
    return Optional.of(arrivals);
  }

  /**
   * Opens a sink. Both arguments are ignored, because the relay manages the Kafka transactions
   * itself.
   */
  @Override
  public RecordSink sink(String id, Optional<Duration> longest) {
    return new RelaySink(this);
  }

  @Override
  public SchemaRegistry registry() {
    return this;
  }

  // The schema registry

  @Override
  public int idOf(String subject, Schema schema) {
    String topic = subject.substring(cluster.topicPrefix().length()).replaceFirst("-value$", "");
    byte[] body = schema.toString().getBytes(UTF_8);
    return Integer.parseInt(text(new Request("POST", "/v1/schemas/" + topic, body)));
  }

  @Override
  public Schema schemaOf(int id) {
    if (id < 0) {
      throw new UnknownSchemaException("No schema has the id " + id + ".", null);
    }
    try {
      return new Schema.Parser().parse(text(Request.get("/v1/schemas/" + id)));
    } catch (RelayException e) {
      throw switch (e.status()) {
        case 404 -> new UnknownSchemaException(e.getMessage(), e);
        case 422 -> new UnusableSchemaException(e.getMessage());
        default -> e;
      };
    }
  }
}
