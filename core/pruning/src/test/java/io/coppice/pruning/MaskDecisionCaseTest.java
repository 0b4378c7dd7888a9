package io.coppice.pruning;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.DataFormatException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MaskDecisionCaseTest {

  /** Weights 1 and 2, importances 1 and 2, the first weight active. */
  private static final String VALID =
      """
      {
        "time_constant": 1.0,
        "comm_coefficient": 0.5,
        "comp_coefficients": [0.5],
        "dec_pct": 0.3,
        "max_density": null,
        "layers": [{
          "name": "w",
          "prunable": true,
          "weight_shape": [1, 2],
          "weight_f32": "AACAPwAAAEA=",
          "sqgrad_weight_f32": "AACAPwAAAEA=",
          "sqgrad_bias_f32": null,
          "mask_u8": "AQA="
        }]
      }
      """;

  @TempDir private Path directory;

  @Test
  void decidesAndWritesACase() throws IOException {
    MaskDecisionCase decisionCase = read(VALID);
    assertThat(decisionCase.parameters()).containsExactly(1, 2);
    assertThat(decisionCase.mask().bits(0).get(1)).isFalse();
    assertThat(decisionCase.toJson(decisionCase.decide()).replace(directory + "/", ""))
        .isEqualToIgnoringWhitespace(
            """
            {
              "name": "case.json",
              "masks_u8": {"w": "AQE="},
              "kept_before": {"w": 1},
              "kept_after": {"w": 2},
              "removed": {"w": 0},
              "regrown": {"w": 1},
              "objective_before": 0.5,
              "objective_after": 1.0,
              "stop_reason": "exhausted"
            }
            """);
  }

  @Test
  @Tag("slow")
  void readsLargeNetworks() {
    String weights = "AACAPwAA".repeat(3_000_000);
    assertThatThrownBy(() -> read(VALID.replace("\"AACAPwAAAEA=\"", '"' + weights + '"')))
        .isInstanceOf(DataFormatException.class)
        .hasMessageContaining("has 18000000 bytes");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "\"time_constant\": 1.0,|''|case.json: time_constant is missing, or has the wrong type.",
        "\"time_constant\": 1.0|\"time_constant\": -1|case.json: time_constant must be at least 0, not -1.0.",
        "0.5,|\"a lot\",|case.json: comm_coefficient is missing, or has the wrong type.",
        "[0.5]|[-0.5]|case.json: comp_coefficients must be at least 0, not -0.5.",
        "[0.5]|[0.5, 0.5]|case.json: comp_coefficients has 2 entries, but 1 layers are prunable.",
        "0.3|1|case.json: dec_pct must be at least 0 and below 1, not 1.0.",
        "0.3|-0.1|case.json: dec_pct must be at least 0 and below 1, not -0.1.",
        "\"max_density\": null|\"max_density\": 2|case.json: max_density must be at least 0 and at most 1, not 2.0.",
        "[1, 2]|[1, 3]|case.json: layer w: sqgrad_weight_f32 has 8 bytes, but the layer's shape needs 12.",
        "[1, 2]|[1, 0]|case.json: layer w: weight_shape is [1, 0]; it must have lengths of at least 1.",
        "[1, 2]|[100000, 100000]|case.json: layer w: sqgrad_weight_f32 has 8 bytes, but the layer's shape needs 40000000000.",
        "\"weight_f32\": \"AAC|\"weight_f32\": \"?AC|case.json: layers[0].weight_f32 is missing, or has the wrong type.",
        "AQA=|AQI=|case.json: layer w: mask_u8 has 2, not 0 or 1.",
        "\"mask_u8\": \"AQA=\"|\"mask\": 1|case.json: layer w: mask_u8 has 0 bytes, but the layer's shape needs 2.",
        "\"prunable\": true|\"prunable\": 1|case.json: layers[0].prunable is missing, or has the wrong type."
      })
  void reportsErrorsInOneSentence(String valid, String wrong, String message) {
    assertThat(VALID).contains(valid);
    assertThatThrownBy(() -> read(VALID.replace(valid, wrong)))
        .isInstanceOf(DataFormatException.class)
        .hasMessage(directory + "/" + message);
  }

  @Test
  void namesFilesThatAreNotCases() {
    assertThatThrownBy(() -> read("[1, 2]"))
        .hasMessage(directory + "/case.json must be a JSON object.");
    assertThatThrownBy(() -> read("{\n\"layers\": [")).hasMessageContaining("is not JSON");
    assertThatThrownBy(() -> read("")).hasMessage(directory + "/case.json must be a JSON object.");
    Path missing = directory.resolve("missing.json");
    assertThatThrownBy(() -> MaskDecisionCase.read(missing))
        .hasMessage("There is no file " + missing + ".");
    assertThatThrownBy(() -> MaskDecisionCase.read(directory))
        .isInstanceOf(DataFormatException.class);
  }

  private MaskDecisionCase read(String json) throws IOException {
    return MaskDecisionCase.read(Files.writeString(directory.resolve("case.json"), json));
  }
}
