package io.coppice.console.run;

import io.coppice.common.TextTable;
import io.coppice.console.common.LogOption;
import io.coppice.console.common.LogOption.OpenLog;
import io.coppice.console.common.Subcommand;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.settings.KnownNetwork;
import io.coppice.run.settings.Settings;
import io.coppice.run.view.PrivacyGuarantee;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Digests;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.Partner;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedKey;
import io.coppice.schemas.keys.PublicKeys;
import java.util.List;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code coppice run show}: what partners agree to. */
@Command(name = "show", mixinStandardHelpOptions = true)
final class RunShowCommand extends Subcommand {

  @Mixin private RunArgument run;

  @ArgGroup(exclusive = true)
  private LogOption.Either log = new LogOption.Either();

  @Override
  protected void execute() throws Exception {
    try (OpenLog open = log.open()) {
      TrainingPlan found = run.find(open.log());
      print(
          found.definition(),
          PrivacyGuarantee.of(found, () -> TrainingPlans.all(open.log())).promise());
    }
  }

  private void print(TrainingRun definition, List<String> promise) {
    out.printf(
        "Run %s %s.%n%s%n%n",
        definition.getRunId(),
        definition.getPrivacy() == null
            ? "is open: everybody who reads the log can read every update"
            : "uses secure aggregation: nobody can read a single update",
        promise.isEmpty()
            ? "It has no differential privacy, so readers of the log may rebuild %s."
                .formatted(PrivacyGuarantee.exposed(definition))
            : String.join(System.lineSeparator(), promise));
    TextTable settings = new TextTable(3, "setting", "value", "");
    for (Setting<?> setting : Settings.ALL) {
      setting
          .text(definition)
          .ifPresent(text -> settings.row(setting.key(), text, setting.about()));
    }
    settings.print(out);
    if (definition.getPrivacy() != null) {
      print(definition.getPrivacy().getPartners(), definition.getTrustedKeys());
    }
    if (definition.getModel() != null) {
      EarlierRound from = definition.getModel().getFrom();
      out.printf(
          "%nThe network and its first weights are %s. The digest covers them, too.%n",
          from == null
              ? (KnownNetwork.isIn(definition) ? "those of Google's MobileNet" : "somebody's own")
              : "said to follow from round " + from.getRound() + " of run " + from.getRun());
    }
    String digest = Digests.hex(ContentDigest.of(definition));
    out.printf(
        "%nDigest: %s%nTo take part in exactly this run: --run %s --definition %s%n",
        digest, definition.getRunId(), digest);
  }

  private void print(List<Partner> partners, List<TrustedKey> agents) {
    out.println();
    TextTable table = new TextTable(2, "partner", "fingerprint of its key", "agents");
    for (Partner partner : partners) {
      long own = agents.stream().filter(a -> a.getPartner().equals(partner.getName())).count();
      table.row(partner.getName(), PublicKeys.fingerprint(partner.getPublicKey()), own);
    }
    table.print(out);
  }
}
