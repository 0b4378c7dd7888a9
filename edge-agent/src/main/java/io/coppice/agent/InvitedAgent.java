package io.coppice.agent;

import io.coppice.common.Failures;
import io.coppice.common.LockFile;
import io.coppice.common.user.UserError;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.protocol.relay.Invitation;
import io.coppice.protocol.relay.Membership;
import io.coppice.protocol.relay.RelayException;
import io.coppice.schemas.ClusterConfig;
import java.nio.file.Path;
import java.util.Optional;

/**
 * The key and the connection of an agent that reaches the log through the relay of {@code coppice
 * host}. Its directory stays locked until it is closed.
 */
final class InvitedAgent implements AutoCloseable {

  private final Invitation invitation;
  private final PartnerHome home;
  private final Membership member;
  private final LockFile lock;

  /**
   * @param directory empty for one with the agent's name
   * @throws UserError if the file is no invitation, or the directory cannot be used
   */
  InvitedAgent(Path invitationFile, Optional<Path> directory) {
    invitation = Invitation.read(invitationFile);
    Path own = directory.orElse(Path.of(Voucher.agentOf(invitation.partner())));
    refuseDirectoryOfJoin(own);
    home =
        new PartnerHome(
            invitation.partner(), own, own.toAbsolutePath().resolve(PartnerFiles.AGENT_KEY));
    var _ = home.prepare();
    lock =
        home.lock()
            .orElseThrow(
                () -> UserError.failed("An agent is running already, in %s: stop it first.", own));
    member = home.member(invitation, Optional.empty());
  }

  /** With the key of {@code coppice join}, an agent would sidestep its owner's answers. */
  static void refuseDirectoryOfJoin(Path directory) {
    if (PartnerHome.isOfJoin(directory)) {
      throw UserError.badInput(
          "%s belongs to 'coppice join', whose data must stay out of open runs: use another directory, key and invitation.",
          directory);
    }
  }

  PartnerHome home() {
    return home;
  }

  ClusterConfig cluster() {
    return member.cluster();
  }

  /**
   * Registers the agent's key with the relay. Repeating that is harmless.
   *
   * @throws UserError if the relay does not answer yet, or refuses the invitation
   */
  void redeem() {
    try {
      var _ = home.connect(invitation, member);
    } catch (RelayException e) {
      throw UserError.failed(e, "%s", e.getMessage());
    }
  }

  @Override
  public void close() {
    Failures.closeQuietly(lock, "the directory's lock");
  }
}
