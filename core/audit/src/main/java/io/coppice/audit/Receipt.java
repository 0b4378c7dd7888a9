package io.coppice.audit;

import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.UnreadableLogException;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.SumReceipt;
import io.coppice.schemas.Topic;
import io.coppice.schemas.Unblinding;
import java.nio.ByteBuffer;
import java.security.PrivateKey;
import java.util.List;

/** The rules for a {@link SumReceipt}: which shards it covers, and how it is signed. */
public final class Receipt {

  private Receipt() {}

  /**
   * Returns the keeper that must recompute an aggregate. Each keeper gets neighbouring shards, so
   * that the relay need not read all updates for each of them. The shares rotate, so that all
   * keepers download about as much, even if there are fewer shards than keepers.
   *
   * @param closed a round of a private run that was not dropped
   */
  public static String checker(RoundClosed closed, AggregateShard shard) {
    int number =
        shard.getShard() + (shard.getKind() == ShardKind.DELTA ? 0 : closed.getDeltaShards());
    List<Unblinding> keepers = closed.getUnblindings();
    int shards = closed.getDeltaShards() + closed.getImportanceShards();
    int share = (int) ((long) number * keepers.size() / shards);
    return keepers.get((share + closed.getRound()) % keepers.size()).getKeeper();
  }

  /**
   * Signs that a keeper has recomputed its shards of a round.
   *
   * @param aggregates the digest of all the round's aggregates
   * @param voided how many of the keeper's shards had a sum out of range
   */
  public static SumReceipt sign(
      RunDefinition run,
      RoundClosed closed,
      ByteBuffer aggregates,
      int voided,
      String keeper,
      PrivateKey key) {
    var receipt =
        new SumReceipt(closed.getRound(), keeper, closed.getDigest(), aggregates, voided, null);
    receipt.setSignature(Signatures.sign(content(run, receipt), key));
    return receipt;
  }

  /** Whether a receipt has the signature of the run's keeper that it names. */
  static boolean isGenuine(RunDefinition run, SumReceipt receipt) {
    return run.keepers().contains(receipt.getKeeper())
        && Signatures.isSigned(
            content(run, receipt),
            receipt.getSignature(),
            run.partnerKey(receipt.getKeeper()).orElseThrow());
  }

  static boolean isAbout(SumReceipt receipt, RoundClosed closed, ByteBuffer aggregates) {
    return receipt.getClosed().equals(closed.getDigest())
        && receipt.getAggregates().equals(aggregates);
  }

  private static ByteBuffer content(RunDefinition run, SumReceipt receipt) {
    return ContentDigest.ofValues(
        "SumReceipt",
        run.digestBytes(),
        receipt.getRound(),
        receipt.getKeeper(),
        receipt.getClosed(),
        receipt.getAggregates(),
        receipt.getVoided());
  }

  /**
   * Names the keeper who has signed for a sum that cannot be recomputed, if one has. A wrong or
   * missing update proves no lie, because the operator could have damaged it after the receipt.
   */
  static Violation blame(
      Violation found,
      EvidenceSource source,
      RunDefinition run,
      RoundClosed closed,
      ByteBuffer aggregates) {
    if (found.sum().isEmpty() || closed.getUnblindings().isEmpty()) {
      return found;
    }
    String keeper = checker(closed, found.sum().get());
    try (PeekingCursor metrics = PeekingCursor.ofRun(source, run, Topic.METRICS)) {
      for (var next = metrics.next(); next.isPresent(); next = metrics.next()) {
        if (next.get().value() instanceof MetricEntry entry
            && entry.getEvent() instanceof SumReceipt receipt
            && receipt.getKeeper().equals(keeper)
            && isAbout(receipt, closed, aggregates)
            && isGenuine(run, receipt)) {
          String signed =
              "Keeper %s has signed for this sum, in %s".formatted(keeper, next.get().position());
          return found.adding(
              signed
                  + (found.isWrongSum()
                      ? "."
                      : "; either that is false, or the log was damaged later."));
        }
      }
    } catch (UnreadableLogException _) {
      // The sum is wrong, whoever has signed for it.
    }
    return found.isWrongSum()
        ? found.adding(
            "Keeper %s had to check it, but the log has no such receipt.".formatted(keeper))
        : found;
  }
}
