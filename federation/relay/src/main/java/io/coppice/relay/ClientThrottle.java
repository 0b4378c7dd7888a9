package io.coppice.relay;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Comparator.comparingInt;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.coppice.common.Caches;
import io.coppice.protocol.relay.RelayClient;
import io.micronaut.http.server.netty.NettyServerCustomizer;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.AttributeKey;
import io.netty.util.ReferenceCountUtil;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.net.InetSocketAddress;
import java.nio.channels.ClosedChannelException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;

/**
 * Limits each client to its share of the relay's connections, memory and CPU time. A client is a
 * partner, or an IP address (a <em>stranger</em>) until it shows a login token. Only complete,
 * well-formed requests are passed on to Micronaut.
 */
/*
 * Netty limits the size of a single request, but not what one client consumes with many.
 *
 * CPU time is limited by a leaky bucket: everything that a client does has a price, which moves its
 * "due" time forward, and its next read or request waits until then. So a flood slows down only its
 * sender. While the relay has spare time, partners pay less for the bytes that they move. Closing
 * a connection is always safe, because clients retry every request.
 */
final class ClientThrottle implements NettyServerCustomizer {

  static final AttributeKey<Connection> CONNECTION = AttributeKey.valueOf("coppice-connection");

  /** The limit for each partner, and for all unauthenticated clients together. */
  static final int MAX_CONNECTIONS = 500;

  /** The limit for the requests and responses that one client has in flight. */
  private static final long MAX_BYTES = 16 << 20;

  // Prices, in nanoseconds of one core. They are several times what the work takes.
  private static final long HANDSHAKE = 80_000_000;
  private static final long SIGNATURE = 40_000_000;
  private static final long TURN = 20_000_000;
  private static final long BYTE = 100;

  /** The extra price per byte of a request body, because it is copied, decoded and checked. */
  private static final long UPLOAD = 100;

  /** The price per byte of the log that is read and hashed, whether it is sent or not. */
  private static final long SCAN = 20;

  /** The price of a repeated commit, because the relay must search the log for it. */
  private static final long SEARCH = 200_000_000;

  /**
   * The TLS key exchanges on offer. The client picks one, and others would cost the relay many
   * times as much CPU time. All clients support P-256.
   */
  private static final String[] KEY_EXCHANGES = {"x25519", "secp256r1"};

  private static final int CORES = Runtime.getRuntime().availableProcessors();

  /**
   * Measures the CPU time of each socket read, because TLS and HTTP offer too many ways to waste
   * time to set a price for each.
   */
  private static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();

  /**
   * The most unused time that a client can save up for a burst, and also the most debt that it may
   * have before it is refused. In nanoseconds.
   */
  private static final long SLACK = Duration.ofSeconds(3).toNanos();

  private static final Pattern REQUEST =
      Pattern.compile(
          "(GET|PUT|POST) /v1(/[\\w-]{1,64}){1,3}(\\?(?:[\\w=&,@-]|%\\p{XDigit}{2})*+)?");

  /**
   * The only headers that are passed on. Others could make Micronaut decompress a body, or parse it
   * as a form.
   */
  private static final List<String> HEADERS =
      List.of("Authorization", "Connection", RelayClient.REPEATED_HEADER);

  private static final String MALFORMED =
      "This is a Coppice relay: it takes requests of partners, with at most 8 kB of headers.";

  private final class Client {
    private final Set<Connection> pool;
    private final SpareTime.Account usage = spareTime.new Account();
    private int connections;
    private long bytes;
    private volatile long due = System.nanoTime() - SLACK;

    Client(Set<Connection> pool) {
      this.pool = pool;
    }

    boolean isTooFarBehind() {
      return due - System.nanoTime() > SLACK;
    }
  }

  private final SpareTime spareTime = new SpareTime(SLACK, System.nanoTime());
  private final Sessions sessions;
  private final Optional<SSLContext> tls;
  private final Path spools;
  private final Map<String, Client> clients = Caches.lru(20_000);

  /** The connections of all unauthenticated clients, least recently used first. */
  private final Set<Connection> strangers = new LinkedHashSet<>();

  /** The total size of the responses in flight. */
  private long answerBytes;

  ClientThrottle(Sessions sessions, Optional<SSLContext> tls, Path spools) {
    this.spools = spools;
    this.sessions = sessions;
    this.tls = tls;
  }

  @Override
  public NettyServerCustomizer specializeForChannel(Channel channel, ChannelRole role) {
    if (role == ChannelRole.CONNECTION) {
      return new Connection(channel);
    }
    channel
        .pipeline()
        .addLast(
            new ChannelInboundHandlerAdapter() {
              @Override
              public void channelRead(ChannelHandlerContext context, Object accepted) {
                if (tls.isPresent() && address((Channel) accepted).isTooFarBehind()) {
                  ((Channel) accepted).unsafe().closeForcibly(); // before the TLS handshake
                } else {
                  context.fireChannelRead(accepted);
                }
              }
            });
    return this;
  }

  /**
   * The client for a channel's IP address. IPv6 addresses are grouped by their /64 prefix, because
   * one user has that whole network.
   */
  private Client address(Channel channel) {
    byte[] ip = ((InetSocketAddress) channel.remoteAddress()).getAddress().getAddress();
    return client("@" + HexFormat.of().formatHex(ip, 0, Math.min(8, ip.length)), strangers);
  }

  private synchronized Client client(String name, Set<Connection> pool) {
    return clients.computeIfAbsent(name, _ -> new Client(pool));
  }

  /** Throttles one connection, which may carry only one request at a time. */
  final class Connection extends ChannelDuplexHandler implements NettyServerCustomizer {

    private final Channel channel;
    private final Client address;
    private Client client;
    private volatile long due = System.nanoTime();

    /**
     * The nanoseconds charged to the IP address for this connection, which a partner may take over.
     */
    private long paid;

    private long bytes;

    /** The part of {@link #bytes} that belongs to the response, and is therefore held in memory. */
    private long answer;

    /** The request line and headers of the current request. Null between requests. */
    private HttpRequest head;

    private ByteArrayOutputStream body;
    private int received;

    /** Holds the body of a partner's write on disk, because it may be large and arrive slowly. */
    private volatile Spool upload;

    /** Why the upload could not be written to disk; null if it could. */
    private volatile IOException failure;

    private Connection(Channel channel) {
      this.channel = channel;
      address = address(channel);
      moveTo(address);
      channel.attr(CONNECTION).set(this);
      channel.closeFuture().addListener(_ -> leave()).addListener(_ -> dropUpload());
      // Without TLS, the relay is behind a proxy that shares its connections among clients.
      // Delaying the reads of such a connection would slow down the wrong client.
      if (tls.isPresent()) {
        SSLEngine engine = tls.get().createSSLEngine();
        engine.setUseClientMode(false);
        SSLParameters parameters = engine.getSSLParameters();
        parameters.setNamedGroups(KEY_EXCHANGES);
        engine.setSSLParameters(parameters);
        channel.pipeline().addFirst(new Brake(), new SslHandler(engine));
        pay(HANDSHAKE);
      }
    }

    private final class Brake extends ChannelDuplexHandler {
      @Override
      public void read(ChannelHandlerContext context) {
        whenDue(context::read);
      }

      @Override
      public void channelRead(ChannelHandlerContext context, Object encrypted) {
        long start = THREADS.getCurrentThreadCpuTime();
        context.fireChannelRead(encrypted);
        // The first reads after a start load classes, which is not the client's fault.
        pay(Math.min(5 * (THREADS.getCurrentThreadCpuTime() - start), SLACK / 10));
      }
    }

    @Override
    public void onInitialPipelineBuilt() {
      channel.pipeline().addAfter("http-server-codec", "throttle", this);
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
      HttpObject part = (HttpObject) message;
      try {
        if (!channel.isOpen() || (part instanceof HttpRequest ? head != null : body == null)) {
          context.close(); // partners never pipeline requests
        } else if (part.decoderResult().isFailure()
            || (part instanceof HttpRequest next && !begin(next))) {
          refuse(context);
        } else if (part instanceof HttpContent content) {
          add(context, content);
        }
      } finally {
        ReferenceCountUtil.release(part);
      }
    }

    /** Starts a request, and charges its client. Returns whether method and URI are well-formed. */
    private boolean begin(HttpRequest request) {
      head = request;
      body = new ByteArrayOutputStream();
      received = 0;
      failure = null;
      boolean wasStranger = client == address;
      boolean isPost = head.method() == HttpMethod.POST;
      String forwarded =
          tls.isEmpty() ? String.join(",", head.headers().getAll("X-Forwarded-For")) : "";
      String last = forwarded.substring(forwarded.lastIndexOf(',') + 1);
      moveTo(
          sessions
              .name(Request.token(head.headers().get("Authorization")))
              .map(name -> client(name, new LinkedHashSet<>()))
              .orElseGet(
                  () -> last.isEmpty() ? address : client("@" + last.hashCode(), strangers)));
      if (client.isTooFarBehind()) {
        channel.close();
      } else if (client.pool == strangers) {
        pay(isPost ? SIGNATURE : TURN);
      } else {
        long price = head.headers().contains(RelayClient.REPEATED_HEADER) && isPost ? SEARCH : TURN;
        pay(price + (wasStranger ? takeOverHandshake() : 0));
      }
      return REQUEST.matcher(head.method() + " " + head.uri()).matches();
    }

    /**
     * Returns a partner's price for the TLS handshake of a new connection, and refunds what its IP
     * address has paid. Partners may share an address, and some open a connection for each request,
     * so the price is reduced. A partner that floods the relay pays in full, and there is no
     * refund.
     */
    private long takeOverHandshake() {
      synchronized (ClientThrottle.this) {
        boolean floods = client.due - System.nanoTime() > SLACK / 10 || client.bytes >= MAX_BYTES;
        address.due -= floods ? 0 : paid;
        paid = 0;
        return floods ? HANDSHAKE : TURN;
      }
    }

    /**
     * Appends a chunk of the body. It keeps one byte more than is allowed, so that {@link Request}
     * notices the excess and can answer with an error message.
     */
    private void add(ChannelHandlerContext context, HttpContent content) {
      boolean isUpload = client.pool != strangers && head.uri().startsWith("/v1/writes/");
      int text = client.pool == strangers ? Request.STRANGERS_BODY : Request.MAX_TEXT_BYTES;
      int most = isUpload ? Request.LARGEST_BODY : text;
      int length = Math.min(content.content().readableBytes(), most + 1 - received);
      if (length > 0 && !hold(length)) {
        context.close();
        return;
      }
      payForBytes(length * UPLOAD);
      received += length;
      try {
        if (isUpload && upload == null && failure == null) {
          upload = new Spool(spools);
        }
        if (failure == null) {
          content.content().readBytes(isUpload ? upload.end() : body, length);
        }
      } catch (IOException e) {
        failure = e;
      }
      if (content instanceof LastHttpContent) {
        FullHttpRequest whole =
            new DefaultFullHttpRequest(
                head.protocolVersion(),
                head.method(),
                head.uri(),
                Unpooled.wrappedBuffer(body.toByteArray()));
        HEADERS.forEach(name -> whole.headers().add(name, head.headers().getAll(name)));
        HttpUtil.setContentLength(whole, body.size());
        body = null;
        whenDue(() -> context.fireChannelRead(whole).fireChannelReadComplete());
      }
    }

    /** The body of a partner's write. It is closed with the answer, or with the connection. */
    Spool upload() throws IOException {
      if (failure != null) {
        throw failure;
      }
      return Optional.ofNullable(upload).orElseThrow(ClosedChannelException::new);
    }

    private void dropUpload() {
      Optional.ofNullable(upload).ifPresent(Spool::close);
      upload = null;
    }

    private void refuse(ChannelHandlerContext context) {
      body = null;
      var answer =
          new DefaultFullHttpResponse(
              HttpVersion.HTTP_1_1,
              HttpResponseStatus.BAD_REQUEST,
              Unpooled.copiedBuffer(MALFORMED, UTF_8));
      HttpUtil.setContentLength(answer, MALFORMED.length());
      HttpUtil.setKeepAlive(answer, false);
      context.writeAndFlush(answer).addListener(ChannelFutureListener.CLOSE);
    }

    @Override
    public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
      ChannelPromise sent = promise.unvoid();
      context.write(
          message, message instanceof LastHttpContent ? sent.addListener(_ -> end()) : sent);
    }

    /**
     * Closes the connection without logging, because TLS and HTTP errors quote the client's input.
     */
    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
      context.close();
    }

    private void whenDue(Runnable action) {
      long wait = due - System.nanoTime();
      if (wait > 0) {
        channel.eventLoop().schedule(() -> whenDue(action), wait, NANOSECONDS);
      } else if (channel.isOpen()) {
        action.run();
      }
    }

    private void pay(long nanos) {
      pay(nanos, false);
    }

    private void payForBytes(long nanos) {
      pay(nanos, true);
    }

    private void pay(long nanos, boolean mayUseSpareTime) {
      synchronized (ClientThrottle.this) {
        long now = System.nanoTime();
        long price = nanos / CORES;
        if (client.pool != strangers) {
          long lowered = client.usage.charge(price, now);
          price = mayUseSpareTime ? lowered : price;
        }
        client.due = Math.max(client.due, now - SLACK) + price;
        due = client.due;
        paid += client == address ? price : 0;
      }
    }

    /** Reserves memory until the answer is sent. Returns false if the client has used its share. */
    private boolean hold(long more) {
      synchronized (ClientThrottle.this) {
        boolean fits =
            client.bytes < MAX_BYTES && !client.isTooFarBehind() && client.pool.contains(this);
        if (fits) {
          client.bytes += more;
          bytes += more;
        }
        payForBytes(more * BYTE); // a refused answer has cost work, too
        return fits;
      }
    }

    /** Charges for bytes of the log that were read. */
    void scanned(long more) {
      payForBytes(more * SCAN);
    }

    /** Charges for bytes of the log that were searched for a repeated write. */
    void searched(long more) {
      pay(more * SCAN);
    }

    /** Charges for reading a stored upload again, at the full price for sending it. */
    void reread(long more) {
      pay(more * (BYTE + UPLOAD));
    }

    /**
     * Whether the responses in flight fill over an eighth of the heap, as when a thousand slow
     * clients download at once.
     */
    boolean isCrowded() {
      synchronized (ClientThrottle.this) {
        return answerBytes > Runtime.getRuntime().maxMemory() / 8;
      }
    }

    /** Like {@link #hold}, for the bytes of a response, which also count for {@link #isCrowded}. */
    boolean holdAnswer(long more) {
      synchronized (ClientThrottle.this) {
        boolean fits = hold(more);
        answer += fits ? more : 0;
        answerBytes += fits ? more : 0;
        return fits;
      }
    }

    private void release() {
      client.bytes -= bytes;
      answerBytes -= answer;
      bytes = 0;
      answer = 0;
    }

    private void end() {
      dropUpload();
      synchronized (ClientThrottle.this) {
        release();
        head = null;
      }
    }

    private void leave() {
      synchronized (ClientThrottle.this) {
        release();
        client.connections -= client.pool.remove(this) ? 1 : 0;
      }
    }

    /**
     * Assigns this connection to a client. If that overfills the client's pool, the client with the
     * most connections in the pool loses its least recently used one.
     */
    private void moveTo(Client next) {
      synchronized (ClientThrottle.this) {
        if (client != null) {
          leave();
        }
        client = next;
        client.connections++;
        client.pool.add(this);
        if (client.pool.size() > MAX_CONNECTIONS) {
          Connection oldest = Collections.max(client.pool, comparingInt(c -> c.client.connections));
          oldest.leave();
          oldest.channel.close();
        }
      }
    }
  }
}
