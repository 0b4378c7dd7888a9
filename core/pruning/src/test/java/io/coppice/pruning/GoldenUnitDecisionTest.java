package io.coppice.pruning;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares decisions with those of a plain reference (resources/unit-decision-cases). */
class GoldenUnitDecisionTest {

  private static final JsonMapper JSON = new JsonMapper();

  private final Units.Builder builder = new Units.Builder();
  private final Map<String, int[]> values = new HashMap<>();
  private final Map<String, JsonNode> layers = new HashMap<>();

  @ParameterizedTest
  @CsvSource({"0, 104", "204, 203"})
  void savingsBeyondWhatIsEnoughDoNotCount(double enough, double left) {
    int[] dear = builder.weights("dear", builder.input(100), 2, 1, false, true);
    int[] cheap = builder.weights("cheap", dear, 2, 1, false, true);
    builder.fix(builder.weights("last", cheap, 1, 1, false, true), Obstacle.INPUT_OR_OUTPUT);
    Units units = builder.build();
    BitSet all = new BitSet();
    all.set(0, units.count());
    double[] importance = new double[units.count()];
    Arrays.setAll(importance, unit -> unit < cheap[0] ? 5 : 1);

    var result =
        UnitDecision.decide(
            units,
            all,
            importance,
            kept -> UnitDecision.cost(units, kept, new double[] {1, 1, 1}),
            new int[] {1, 1, 1, 1},
            new int[units.groups().size()],
            0.5,
            204,
            enough);

    assertThat(result.cost()).isEqualTo(left);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"u1_chain", "u2_residual", "u3_depthwise_ties", "u4_second_decision", "u5_fixed"})
  void theSameUnitsStay(String name) throws Exception {
    JsonNode json;
    try (InputStream in =
        getClass().getResourceAsStream("/unit-decision-cases/" + name + ".json")) {
      json = JSON.readTree(in);
    }
    json.get("network").forEach(node -> values.put(node.get("name").textValue(), value(node)));
    Units units = builder.build();
    double[] costs =
        units.layers().stream()
            .mapToDouble(layer -> layers.get(layer.name()).get("seconds_per_weight").doubleValue())
            .toArray();
    BitSet all = new BitSet();
    all.set(0, units.count());
    BitSet active = (BitSet) all.clone();
    JsonNode expected = json.get("expected");
    for (int g = 0; json.has("cut") && g < units.groups().size(); g++) {
      for (JsonNode cut : json.get("cut").get(g)) {
        active.clear(units.groups().get(g).units()[cut.intValue()]);
      }
    }
    double[] importance = importance(units);

    UnitDecision.Result result =
        UnitDecision.decide(
            units,
            active,
            importance,
            kept -> UnitDecision.cost(units, kept, costs),
            JSON.convertValue(json.get("steps"), int[].class),
            new int[units.groups().size()],
            json.get("max_decrease").doubleValue(),
            json.get("bound").doubleValue() * UnitDecision.cost(units, all, costs),
            0);

    assertThat(units.groups()).hasSize(expected.get("groups").size());
    for (int g = 0; g < units.groups().size(); g++) {
      Units.Group group = units.groups().get(g);
      JsonNode own = expected.get("groups").get(g);
      assertThat(group.units()).hasSize(own.get("units").intValue());
      assertThat(group.fixed()).isEqualTo(own.get("fixed").booleanValue());
      List<Integer> kept = new ArrayList<>();
      for (int u = 0; u < group.units().length; u++) {
        assertThat(importance[group.units()[u]])
            .isCloseTo(own.get("importance").get(u).doubleValue(), within(1e-12));
        if (result.active().get(group.units()[u])) {
          kept.add(u);
        }
      }
      assertThat(kept)
          .isEqualTo(Arrays.asList(JSON.convertValue(own.get("kept"), Integer[].class)));
    }
    assertThat(result.reachesBound() ? "bound" : "exhausted")
        .isEqualTo(expected.get("stop_reason").textValue());
    assertThat(result.cost()).isCloseTo(expected.get("seconds_after").doubleValue(), within(1e-9));
  }

  private int[] value(JsonNode node) {
    String name = node.get("name").textValue();
    List<int[]> inputs = new ArrayList<>();
    node.path("of").forEach(input -> inputs.add(values.get(input.textValue())));
    switch (node.get("op").textValue()) {
      case "input" -> {
        return builder.input(node.get("units").intValue());
      }
      case "weights" -> {
        layers.put(name, node);
        return builder.weights(
            name,
            inputs.getFirst(),
            node.get("units").intValue(),
            node.get("kernel").intValue(),
            true,
            node.path("prunable").asBoolean(true));
      }
      case "depthwise" -> {
        layers.put(name, node);
        return builder.depthwise(name, inputs.getFirst(), node.get("kernel").intValue());
      }
      case "flatten" -> {
        return builder.flattened(inputs.getFirst(), node.get("positions").intValue());
      }
      case "add" -> {
        return builder.joined(inputs.getFirst(), inputs.getLast());
      }
      case "output", "mixing" -> {
        builder.fix(inputs.getFirst(), Obstacle.INPUT_OR_OUTPUT);
        return inputs.getFirst();
      }
      default -> {
        return inputs.getFirst();
      }
    }
  }

  private double[] importance(Units units) {
    double[] importance = new double[units.count()];
    for (Units.Layer layer : units.layers()) {
      JsonNode json = layers.get(layer.name());
      double[] before = JSON.convertValue(json.get("before"), double[].class);
      double[] change = JSON.convertValue(json.get("change"), double[].class);
      for (int i = 0; layer.read().length > 0 && i < before.length; i++) {
        int unit = layer.read()[i / layer.kernel() % layer.read().length];
        importance[unit] += before[i] * change[i] * (before[i] * change[i]);
      }
    }
    return importance;
  }
}
