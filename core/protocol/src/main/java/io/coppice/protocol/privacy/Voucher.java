package io.coppice.protocol.privacy;

import static io.coppice.common.Preconditions.unless;

import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedKey;
import java.nio.ByteBuffer;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * A partner's signature over the id and key of an agent that belongs to it. Without vouchers, the
 * operator could invent partners, and subtract their updates from a sum.
 */
public final class Voucher {

  private Voucher() {}

  /** The name of a partner's agent. */
  public static String agentOf(String partner) {
    return partner + "-agent";
  }

  /** Signs a voucher, valid for a year, for the agent that uses the partner's own key. */
  public static TrustedKey agentOf(String partner, KeyPair key) {
    return sign(
        agentOf(partner),
        Signatures.encode(key.getPublic()),
        LocalDate.now(ZoneOffset.UTC).plusYears(1),
        partner,
        key.getPrivate());
  }

  /**
   * Vouches for an agent.
   *
   * @param until the last day on which this holds, in UTC
   */
  public static TrustedKey sign(
      String agentId, ByteBuffer agentKey, LocalDate until, String partner, PrivateKey key) {
    TrustedKey agent =
        new TrustedKey(
            agentId,
            agentKey,
            partner,
            ByteBuffer.allocate(0),
            Math.toIntExact(until.toEpochDay()));
    agent.setVoucher(Signatures.sign(content(agent), key));
    return agent;
  }

  /**
   * Whether the agent's voucher has its partner's signature. The expiry date is not checked.
   *
   * @param partnerKey the partner's public key
   */
  public static boolean isGenuine(TrustedKey agent, ByteBuffer partnerKey) {
    return Signatures.isSigned(content(agent), agent.getVoucher(), partnerKey);
  }

  /**
   * Names the first voucher of a private run that is forged or has expired; empty if all are valid.
   */
  public static Optional<String> fault(TrainingRun run, LocalDate today) {
    Map<String, ByteBuffer> partners =
        run.getPrivacy().getPartners().stream()
            .collect(Collectors.toMap(Partner::getName, Partner::getPublicKey));
    return run.getTrustedKeys().stream()
        .map(agent -> fault(agent, partners.get(agent.getPartner()), today))
        .flatMap(Optional::stream)
        .findFirst();
  }

  private static Optional<String> fault(TrustedKey agent, ByteBuffer partner, LocalDate today) {
    String subject = "The voucher of agent " + agent.getAgentId();
    if (!isGenuine(agent, partner)) {
      return Optional.of(subject + " was not signed by partner " + agent.getPartner() + ".");
    }
    LocalDate until = LocalDate.ofEpochDay(agent.getVouchedUntil());
    return unless(
        !until.isBefore(today),
        "%s expired on %s, and this machine's date is %s. Check the clocks here and at partner %s."
            + " Restarting 'coppice join' renews a voucher.",
        subject,
        until,
        today,
        agent.getPartner());
  }

  private static ByteBuffer content(TrustedKey agent) {
    return ContentDigest.ofValues(
        "Voucher", agent.getAgentId(), agent.getPublicKey(), agent.getVouchedUntil());
  }
}
