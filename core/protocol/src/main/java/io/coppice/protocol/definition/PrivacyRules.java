package io.coppice.protocol.definition;

import io.coppice.protocol.Role;
import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.DecisionUpload;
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
record PrivacyRules(TrainingRun run, DefinitionRules.Findings problems) {

  void check() {
    Privacy privacy = run.getPrivacy();
    if (privacy == null) {
      return;
    }
    partners(privacy);
    vouchers(privacy);

    // Importance is a second sum over the same gradients. With it, a partner's update would be safe
    // against one colluding partner fewer.
    problems.expect(
        RunDefinition.upload(run) == DecisionUpload.NOTHING,
        "pruning.policy",
        "Policy %s needs uploads of importance, which private runs do not have; choose another,"
            + " such as probe.",
        run.getPruning().getPolicy());
    problems.expect(
        run.getEvaluation().getMode() == EvaluationMode.CENTRAL,
        "evaluation.mode",
        "Federated evaluation reveals how well the model fits each agent's data; use"
            + " evaluation.mode central in a private run.");
    problems.expect(
        run.getCost().getFleetQuantile() == null,
        "cost",
        "Measured costs reveal something about each agent's device; use another cost in a private"
            + " run.");
    problems.expect(
        run.getTraining().getWeights() == UpdateWeights.EQUAL,
        "training.weights",
        "In a private run nobody learns how many samples an agent has; leave training.weights out.");
  }

  private void partners(Privacy privacy) {
    String key = "privacy.partners";
    List<Partner> partners = privacy.getPartners();
    if (partners == null) {
      problems.expect(
          false,
          key,
          "A private run needs %s, who come from a coalition: start it in the directory of 'coppice host', or give --coalition; --no-privacy makes an open run.",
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
    int withData = Role.PARTNER.among(partners).size();
    problems.expect(
        privacy.getQuorum() <= withData,
        "privacy.quorum",
        "privacy.quorum is %d; it must be at most the number of partners, %d.",
        privacy.getQuorum(),
        withData);
    problems.expect(
        privacy.getQuorum() >= withData
            || privacy.getEpsilon() != null
            || !RunDefinition.hasExactSums(run),
        "privacy.quorum",
        "privacy.quorum is %d; it must be %d, because exact sums with and without a partner would show its share exactly.",
        privacy.getQuorum(),
        withData);
    List<String> keepers = privacy.getKeepers();
    problems.expect(
        keepers.size() >= DefinitionRules.MIN_KEEPERS
            && keepers.size() <= DefinitionRules.MAX_KEEPERS
            && keepers.equals(names.stream().filter(keepers::contains).toList()),
        "privacy.keepers",
        "privacy.keepers is %s; it must name %d to %d partners.",
        String.join(", ", keepers),
        DefinitionRules.MIN_KEEPERS,
        DefinitionRules.MAX_KEEPERS);
  }

  private void vouchers(Privacy privacy) {
    String key = "agents.trusted-keys";
    List<TrustedKey> agents = run.getTrustedKeys();
    if (agents == null || privacy.getPartners() == null) {
      problems.expect(
          agents != null,
          key,
          "A private run needs %s, which a coalition provides: all agents, with their partners and vouchers.",
          key);
      return;
    }
    Map<String, ByteBuffer> partners =
        privacy.getPartners().stream()
            .collect(Collectors.toMap(Partner::getName, Partner::getPublicKey, (a, b) -> a));
    for (TrustedKey agent : agents) {
      problems.expect(
          Role.PARTNER.includes(agent.getPartner()),
          key,
          "%s: %s is a keeper without data, so it cannot have the agent %s.",
          key,
          agent.getPartner(),
          agent.getAgentId());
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
