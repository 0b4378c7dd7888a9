package io.coppice.run.settings;

import io.coppice.run.Problems;
import io.coppice.run.Setting;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Privacy;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedKey;
import io.coppice.schemas.UpdateWeights;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Rejects settings of a private run that could reveal a single update. The messages say what to do.
 */
record PrivacyRules(TrainingRun run, Problems problems) {

  void check() {
    Privacy privacy = run.getPrivacy();
    if (privacy == null) {
      return;
    }
    partners(privacy);
    vouchers(privacy);
    problems.expect(
        "dpsgd-table".equals(run.getAlgorithm())
            || (privacy.getValidationRounds() == 0 && privacy.getCalibrationRounds() == 0),
        Settings.VALIDATION_ROUNDS,
        "privacy.validation-rounds and privacy.calibration-rounds need a table and privacy.epsilon; leave them out.");
    problems.expect(
        privacy.getPatienceMillis() == null || privacy.getEpsilon() != null,
        Settings.PARTNER_PATIENCE,
        "Without noise, sums with and without a partner can show its rows; leave privacy.patience"
            + " out, or add privacy.epsilon.");

    problems.expect(
        run.getInitialPruning() == null,
        Settings.INITIAL_PRUNING,
        "In a private run no agent can prune the model alone, because its mask would reveal"
            + " something about its data; leave pruning.initial out.");
    problems.expect(
        run.getEvaluation().getMode() == EvaluationMode.CENTRAL,
        Settings.EVALUATION_MODE,
        "Federated evaluation reveals how well the model fits each agent's data; use"
            + " evaluation.mode central in a private run.");
    problems.expect(
        run.getCost().getFleetQuantile() == null,
        Settings.COST,
        "Measured costs reveal something about each agent's device; use another cost in a private"
            + " run.");
    problems.expect(
        run.getTraining().getWeights() == UpdateWeights.EQUAL,
        Settings.UPDATE_WEIGHTS,
        "In a private run nobody learns how many samples an agent has; leave training.weights out.");
  }

  private void partners(Privacy privacy) {
    Setting<?> key = Settings.PARTNERS;
    List<Partner> partners = privacy.getPartners();
    if (partners == null) {
      problems.expect(
          false,
          key,
          "A private run needs %s, a file with their names and public keys (docs/privacy.md);"
              + " --no-privacy makes an open run.",
          key);
      return;
    }
    List<String> names = partners.stream().map(Partner::getName).toList();
    problems.expect(
        names.equals(names.stream().filter(LogKeys::isName).distinct().sorted().toList())
            && partners.stream().allMatch(partner -> Signatures.isKey(partner.getPublicKey())),
        key,
        "%s must be in ascending order, each once and with an Ed25519 key in DER.",
        key);
    problems.expect(
        privacy.getQuorum() <= names.size(),
        Settings.PARTNER_QUORUM,
        "privacy.quorum is %d; it must be at most the number of partners, %d.",
        privacy.getQuorum(),
        names.size());
    List<String> keepers = privacy.getKeepers();
    problems.expect(
        keepers.size() >= DefinitionValidator.MIN_KEEPERS
            && keepers.size() <= DefinitionValidator.MAX_KEEPERS
            && keepers.equals(names.stream().filter(keepers::contains).toList()),
        Settings.KEEPERS,
        "privacy.keepers is %s; it must name %d to %d partners.",
        String.join(", ", keepers),
        DefinitionValidator.MIN_KEEPERS,
        DefinitionValidator.MAX_KEEPERS);
  }

  private void vouchers(Privacy privacy) {
    Setting<?> key = Settings.TRUSTED_KEYS;
    List<TrustedKey> agents = run.getTrustedKeys();
    if (agents == null || privacy.getPartners() == null) {
      problems.expect(
          agents != null,
          key,
          "A private run needs %s, a file with all agents, their partners and vouchers"
              + " (docs/privacy.md).",
          key);
      return;
    }
    Map<String, ByteBuffer> partners =
        privacy.getPartners().stream()
            .collect(Collectors.toMap(Partner::getName, Partner::getPublicKey, (a, b) -> a));
    for (TrustedKey agent : agents) {
      ByteBuffer partner = partners.get(agent.getPartner());
      problems.expect(
          partner != null
              && agent.getVoucher().hasRemaining()
              && !partners.containsKey(agent.getAgentId()),
          key,
          "%s: agent %s needs a partner's voucher, and must not have a partner's name.",
          key,
          agent.getAgentId());
    }
  }
}
