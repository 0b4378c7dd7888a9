package io.coppice.agent;

import io.coppice.consent.RunMember;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.protocol.log.UpdateRecords;
import io.coppice.run.view.Absence;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.LinkProbe;
import io.coppice.schemas.LogSerdes;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.apache.avro.specific.SpecificRecord;

/**
 * Writes an agent's transactions. It counts and times the traffic, and waits for a limited link.
 */
final class Uplink implements AutoCloseable {

  /**
   * An update that is in the log.
   *
   * @param report the traffic since the previous update, as it was published
   */
  record Receipt(AgentRound report, LinkTimer.Transfer transfer) {}

  private final RunMember agent;
  private final LogSerdes serdes;
  private final TransactionalWriter writer;
  private final DeviceLink link;
  private final LongSupplier bytesRead;
  private final LongSupplier nanos;
  private final BooleanSupplier stopped;

  private long bytesUpReported;
  private long bytesDownReported;
  private long bytesCarried;

  /**
   * Opens a writer, which fences any earlier one of this agent.
   *
   * @param longest the timeout of a transaction
   * @param bytesRead all that the agent has downloaded so far
   */
  Uplink(
      RunMember agent,
      DeviceLink link,
      Duration longest,
      LongSupplier bytesRead,
      LongSupplier nanos,
      BooleanSupplier stopped) {
    this.agent = agent;
    this.serdes = agent.log().serdes();
    this.writer = agent.log().writer(agent.transactionalId(), agent.runId(), longest);
    this.link = link;
    this.bytesRead = bytesRead;
    this.nanos = nanos;
    this.stopped = stopped;
  }

  void join(ByteBuffer publicKey, Consumer<AgentJoined.Builder> details) {
    writer.begin();
    writer.sendJoin(serdes, agent.name(), publicKey, details);
    Absence.tell(writer, agent.log(), agent.runId(), agent.name(), Optional.empty(), agent.key());
    writer.commit();
  }

  void report(SpecificRecord metric) {
    writer.begin();
    writer.sendMetric(serdes, metric);
    writer.commit();
  }

  /**
   * Writes an update and the report of its traffic in one transaction.
   *
   * @return empty if the agent was stopped before the commit
   * @throws CancellationException if the round closed during the upload
   */
  Optional<Receipt> send(UpdateRecords update) throws InterruptedException {
    int round = update.submission().getRound();
    Supplier<LinkTimer.Transfer> transfer = startTransfer();
    writer.beginUpdate(round, stopped);
    update.send(writer, serdes);
    AgentRound report =
        AgentRound.newBuilder()
            .setRound(round)
            .setAgentId(agent.name())
            .setTrainSeconds(update.submission().getTrainSeconds())
            .setBytesUp(writer.bytesWritten() - bytesUpReported)
            .setBytesDown(bytesRead.getAsLong() - bytesDownReported)
            .build();
    writer.sendMetric(serdes, report);
    awaitLink();
    if (stopped.getAsBoolean()) {
      return Optional.empty(); // closing the writer aborts the transaction
    }
    writer.commit();
    bytesUpReported += report.getBytesUp();
    bytesDownReported += report.getBytesDown();
    return Optional.of(new Receipt(report, transfer.get()));
  }

  /** Times a record with so many bytes of padding. */
  LinkTimer.Transfer probe(int padding) throws InterruptedException {
    byte[] incompressible = new byte[padding];
    ThreadLocalRandom.current().nextBytes(incompressible);
    Supplier<LinkTimer.Transfer> transfer = startTransfer();
    report(new LinkProbe(agent.name(), ByteBuffer.wrap(incompressible)));
    awaitLink();
    return transfer.get();
  }

  /** Waits until the link is idle. The result gives the bytes and seconds since then. */
  private Supplier<LinkTimer.Transfer> startTransfer() throws InterruptedException {
    awaitLink();
    long start = nanos.getAsLong();
    long before = writer.bytesWritten();
    return () ->
        new LinkTimer.Transfer(writer.bytesWritten() - before, (nanos.getAsLong() - start) / 1e9);
  }

  /** Waits until a limited link would have carried all that was sent and read. */
  void awaitLink() throws InterruptedException {
    long all = writer.bytesWritten() + bytesRead.getAsLong();
    link.carry(all - bytesCarried, stopped);
    bytesCarried = all;
  }

  @Override
  public void close() {
    writer.close();
  }
}
