package io.coppice.partner.python;

import io.coppice.common.Failures;
import io.coppice.common.user.UserError;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.partner.PartnerEvent;
import io.coppice.partner.PartnerNode;
import io.coppice.partner.TerminalApprover;
import io.coppice.partner.trainer.SuspectModelException;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.relay.Invitation;
import io.coppice.protocol.relay.Membership;
import io.coppice.run.TrainingPlan;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.interfaces.EdECPrivateKey;
import java.util.Optional;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * Implements Python's {@code coppice.join}: runs a {@link PartnerNode} that a Python script trains
 * for.
 */
public final class ScriptPartner {
  private final Pipe pipe;
  private final Pipe.Message options;
  private final PrintWriter out;
  private final Path invitation;
  private final PartnerHome home;
  private final ScriptFigures figures;

  public ScriptPartner(Pipe pipe, Pipe.Message options, PrintWriter out) {
    this.pipe = pipe;
    this.options = options;
    this.out = out;
    figures = new ScriptFigures(pipe, options);
    invitation = Path.of(options.text("invitation").orElseThrow());
    String name = Invitation.read(invitation).partner();
    home = new PartnerHome(name, Path.of(options.text("directory").orElse(name)));
  }

  public PartnerHome home() {
    return home;
  }

  /**
   * Takes part in runs until the script has received the final weights, and no other run needs this
   * partner.
   */
  public void takePart(TerminalApprover approver) throws InterruptedException {
    PrintWriter screen = approver.waitingWriter();
    Optional<String> wanted = options.text("run");
    ScriptTrainer trainer = new ScriptTrainer(pipe, screen, () -> hashKey(home.key()), options);
    PartnerNode.Builder builder =
        PartnerNode.builder(invitation, home.directory())
            .trainer(trainer)
            .openRuns(options.fields().path("openRuns").asBoolean())
            .approver(approver)
            .listener(
                event -> {
                  if (event instanceof PartnerEvent.Training(String run)) {
                    track(run);
                  }
                  approver.whenAnswered(() -> print(event));
                });
    options.text("keeper").map(Boolean::valueOf).ifPresent(builder::keeper);
    options
        .text("quorum")
        .ifPresent(least -> UserError.reading("quorum=", () -> builder.quorum(least)));
    options.text("proxy").ifPresent(builder::proxy);
    options.text("maxEpsilon").ifPresent(builder::maxEpsilon);
    options.text("noise").map("required"::equals).ifPresent(builder::requireNoise);
    options.text("trustOperator").map(Boolean::valueOf).ifPresent(builder::trustOperator);
    if (options.fields().path("onePerPerson").asBoolean()) {
      builder.confirmOnePerPerson();
    }
    // Once there is a privacy budget, a refusal would tell 49 samples from 50.
    if (!home.hasConsented() && home.limit().isEmpty()) {
      Failures.throwIf(options.text("tooFew"), why -> UserError.failed("%s", why));
    }
    try (PartnerNode node = builder.start();
        figures) {
      pipe.askInBackground();
      screen.println("Waiting for " + wanted.map(id -> "run " + id).orElse("a run") + ".");
      node.awaitParameters(wanted, (run, weights) -> handOver(trainer.run(run), weights));
    } catch (SuspectModelException e) {
      String opened = "coppice.open(\"%s\", \"%s\")".formatted(home.directory(), e.runId());
      pipe.holdBack(
          "%s To test them, call %s.load(model). If they are good, call %2$s.accept()."
              .formatted(e.getMessage(), opened));
    }
  }

  private void track(String run) {
    figures.follow(
        () -> EventLog.of(Membership.read(home.file(PartnerFiles.PROPERTIES)).cluster()), run);
  }

  private void handOver(TrainingPlan run, float[] weights) {
    out.println("Run " + run.id() + " is finished.");
    if (!ScriptReader.odds(run).isEmpty()) {
      out.printf(
          "The model of run %s favours rare classes. For true probabilities, use coppice.open('%s', '%1$s').probabilities(logits).%n",
          run.id(), home.directory());
    }
    pipe.sendWeights(run.id(), weights);
  }

  private void print(PartnerEvent event) {
    switch (event) {
      case PartnerEvent.Training(String run) ->
          out.printf("%s takes part in run %s.%n", home.partner(), run);
      case PartnerEvent.Joined _, PartnerEvent.Finished _, PartnerEvent.Detail _ -> {}
      default -> pipe.tell(event.text(), event.diagnostic());
    }
  }

  /**
   * Derives the key with which the script hashes its samples, so that the script never sees the
   * partner's private key.
   */
  static byte[] hashKey(KeyPair partner) {
    try {
      Mac mac = Mac.getInstance("HmacSHA256");
      mac.init(
          new SecretKeySpec(
              ((EdECPrivateKey) partner.getPrivate()).getBytes().orElseThrow(), "HmacSHA256"));
      return mac.doFinal("coppice.Samples".getBytes(StandardCharsets.US_ASCII));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }
}
