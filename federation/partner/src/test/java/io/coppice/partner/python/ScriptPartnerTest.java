package io.coppice.partner.python;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.Weights;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

class ScriptPartnerTest {
  /** With another key than that of b26cec5a's Python package, all samples would count as new. */
  @Test
  void keyOfTheHashesNeverChanges() throws GeneralSecurityException {
    byte[] zeros = Base64.getDecoder().decode("MC4CAQAwBQYDK2VwBCIEI" + "A".repeat(43));
    PrivateKey key =
        KeyFactory.getInstance("Ed25519").generatePrivate(new PKCS8EncodedKeySpec(zeros));

    assertThat(HexFormat.of().formatHex(ScriptPartner.hashKey(new KeyPair(null, key))))
        .isEqualTo("57231ac2fc7f64098961041bd478cb5d6c72293a50fc051013421a0b197a106f");
  }

  @Test
  void scriptDoesNotEvaluateForAgentsThatTestOnTheirOwnData() {
    ParameterLayout layout = ParameterLayout.builder().bias("out", 1).build();
    TrainingRun run =
        Definitions.run("own")
            .setModel(ImportedNetwork.toLog(Weights.full(layout, new float[1])))
            .build();
    run.getEvaluation().setMode(EvaluationMode.FEDERATED);
    run.getCost().setComputationSecondsPerWeight(List.of());

    assertThatThrownBy(() -> ScriptEvaluator.check(TrainingPlan.of(run, 0)))
        .hasMessageContaining("evaluation.mode=central");
  }
}
