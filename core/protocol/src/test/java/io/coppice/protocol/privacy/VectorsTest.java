package io.coppice.protocol.privacy;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.aggregation.IntegerSum;
import io.coppice.common.encoding.Encoding;
import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.yaml.snakeyaml.Yaml;

/**
 * Compares the cryptography with docs/privacy/vectors.json: a round of two agents and two keepers.
 * {@code docs/privacy/private_round.py} computes the same from the description of the protocol.
 */
class VectorsTest {

  private static final Path FILE = Repository.file("docs/privacy/vectors.json");
  private static final HexFormat HEX = HexFormat.of();
  private static final List<String> AGENTS = List.of("agent-0", "agent-1");
  private static final List<String> KEEPERS = List.of("east", "west");
  private static final int ROUND = 7;
  private static final int SHARD = 1;

  private final RunDefinition run = definition();

  /** The input: keys, secrets and updates. */
  private record Input(
      ByteBuffer definition,
      Map<String, RunKeys> keys,
      Map<String, KeeperKeys> published,
      Map<String, Map<String, ByteBuffer>> encapsulations,
      Map<String, Map<ShardKind, float[]>> updates) {}

  private static RunDefinition definition() {
    TreeMap<String, ByteBuffer> agents = new TreeMap<>();
    AGENTS.forEach(
        agent -> agents.put(agent, Signatures.encode(Signatures.newKeyPair().getPublic())));
    return RunDefinition.stated(
        new Partners("east", "west").makePrivate(Definitions.run("run"), agents).build(), 0);
  }

  @Test
  void reproducesTheVectors() throws Exception {
    Map<String, Object> vectors = new Yaml().load(Files.readString(FILE));
    Map<String, Object> expected = new LinkedHashMap<>(vectors);
    assertThat(vectors(read(vectors))).isEqualTo(expected);
  }

  @Test
  @EnabledIfSystemProperty(
      named = "coppice.vectors",
      matches = "new",
      disabledReason = "It replaces the stored vectors; run it with -Dcoppice.vectors=new.")
  void write() throws Exception {
    Map<String, RunKeys> keys = new LinkedHashMap<>();
    Map<String, KeeperKeys> published = new LinkedHashMap<>();
    for (String keeper : KEEPERS) {
      keys.put(keeper, RunKeys.create());
      published.put(
          keeper, keys.get(keeper).publish(run, keeper, Signatures.newKeyPair().getPrivate()));
    }
    ByteBuffer definition = ByteBuffer.wrap(new byte[32]);
    Map<String, Map<String, ByteBuffer>> encapsulations = new LinkedHashMap<>();
    Map<String, Map<ShardKind, float[]>> updates = new LinkedHashMap<>();
    for (String agent : AGENTS) {
      encapsulations.put(agent, new LinkedHashMap<>());
      for (String keeper : KEEPERS) {
        var context =
            new PadSecret.Context(definition, ROUND, agent, keeper, published.get(keeper));
        encapsulations.get(agent).put(keeper, PadSecret.create(context).encapsulation());
      }
      float first = agent.equals("agent-0") ? 0.015625f : -1.25f;
      updates.put(
          agent,
          Map.of(
              ShardKind.DELTA, new float[] {first, 0.001f, -0.002f, 3, 0},
              ShardKind.IMPORTANCE, new float[] {first * first, 1e-6f, 1000}));
    }
    write(vectors(new Input(definition, keys, published, encapsulations, updates)));
  }

  private static void write(Map<String, Object> vectors) throws IOException {
    Files.writeString(FILE, json(vectors, "\n") + "\n");
  }

  private static String json(Object value, String line) {
    String inner = line + "  ";
    return switch (value) {
      case Map<?, ?> map ->
          map.entrySet().stream()
              .map(e -> inner + '"' + e.getKey() + "\": " + json(e.getValue(), inner))
              .collect(Collectors.joining(",", "{", line + "}"));
      case List<?> list ->
          list.stream().map(String::valueOf).collect(Collectors.joining(", ", "[", "]"));
      case String text -> '"' + text + '"';
      default -> String.valueOf(value);
    };
  }

  // Names that both directions use

  private Input read(Map<String, Object> vectors) throws GeneralSecurityException {
    Map<String, RunKeys> keys = new LinkedHashMap<>();
    Map<String, KeeperKeys> published = new LinkedHashMap<>();
    Map<String, Map<String, ByteBuffer>> encapsulations = new LinkedHashMap<>();
    Map<String, Map<ShardKind, float[]>> updates = new LinkedHashMap<>();
    for (var keeper : group(vectors, "keepers").entrySet()) {
      Map<String, Object> of = map(keeper.getValue());
      ByteBuffer x25519 = bytes(of.get("x25519"));
      ByteBuffer mlKem = bytes(of.get("mlKem"));
      published.put(keeper.getKey(), new KeeperKeys(x25519, mlKem, ByteBuffer.allocate(0)));
      keys.put(
          keeper.getKey(),
          new RunKeys(
              pair("X25519", x25519, of.get("x25519Private")),
              pair("ML-KEM", mlKem, of.get("mlKemPrivate"))));
    }
    for (var update : group(vectors, "updates").entrySet()) {
      Map<String, Object> of = map(update.getValue());
      Map<String, ByteBuffer> secrets = new LinkedHashMap<>();
      group(of, "encapsulations").forEach((keeper, hex) -> secrets.put(keeper, bytes(hex)));
      encapsulations.put(update.getKey(), secrets);
      updates.put(
          update.getKey(),
          Map.of(
              ShardKind.DELTA, floats(of.get("delta")),
              ShardKind.IMPORTANCE, floats(of.get("upload"))));
    }
    return new Input(bytes(vectors.get("definition")), keys, published, encapsulations, updates);
  }

  private Map<String, Object> vectors(Input in) throws GeneralSecurityException {
    Map<String, Object> keepers = new LinkedHashMap<>();
    Map<String, Object> updates = new LinkedHashMap<>();
    Map<ShardKind, IntegerSum> sums = new TreeMap<>();
    for (ShardKind kind : ShardKind.values()) {
      int count = in.updates.get(AGENTS.getFirst()).get(kind).length;
      sums.put(kind, new IntegerSum(count, FixedPoint.of(run, ROUND, kind).bytesPerValue()));
    }
    for (String agent : AGENTS) {
      Map<String, Object> of = new LinkedHashMap<>();
      Map<String, Object> secrets = new LinkedHashMap<>();
      in.encapsulations.get(agent).forEach((keeper, secret) -> secrets.put(keeper, hex(secret)));
      of.put("encapsulations", secrets);
      for (ShardKind kind : ShardKind.values()) {
        float[] values = in.updates.get(agent).get(kind);
        of.put(name(kind), list(values));
        IntegerSum blinded = new IntegerSum(values.length, bytesPerValue(kind));
        blinded.add(FixedPoint.of(run, ROUND, kind).encode(run, values, 0, values.length, 0));
        for (String keeper : KEEPERS) {
          blinded.add(pad(in, agent, keeper, kind, values.length));
        }
        of.put("blinded " + name(kind), hex(blinded.toBytes()));
        sums.get(kind).add(blinded.toBytes());
      }
      updates.put(agent, of);
    }
    for (String keeper : KEEPERS) {
      Map<String, Object> of = new LinkedHashMap<>();
      RunKeys keys = in.keys.get(keeper);
      of.put("x25519", hex(in.published.get(keeper).getX25519()));
      of.put("x25519Private", HEX.formatHex(keys.x25519().getPrivate().getEncoded()));
      of.put("mlKem", hex(in.published.get(keeper).getMlKem()));
      of.put("mlKemPrivate", HEX.formatHex(keys.mlKem().getPrivate().getEncoded()));
      for (ShardKind kind : ShardKind.values()) {
        IntegerSum part = new IntegerSum(sums.get(kind).size(), bytesPerValue(kind));
        for (String agent : AGENTS) {
          part.subtract(pad(in, agent, keeper, kind, part.size()));
        }
        of.put("unblinds " + name(kind), hex(part.toBytes()));
        sums.get(kind).add(part.toBytes());
      }
      keepers.put(keeper, of);
    }
    Map<String, Object> vectors = new LinkedHashMap<>();
    vectors.put("definition", hex(in.definition));
    vectors.put("round", ROUND);
    vectors.put("shard", SHARD);
    vectors.put("range", run.definition().getPrivacy().getRange());
    vectors.put("keepers", keepers);
    vectors.put("updates", updates);
    sums.forEach(
        (kind, sum) -> {
          int divisor = kind == ShardKind.DELTA ? AGENTS.size() : 1;
          float[] result = sum.times(FixedPoint.of(run, ROUND, kind).unit(), divisor);
          assertThat(sum.isWithin(FixedPoint.of(run, ROUND, kind).limit())).isTrue();
          vectors.put(
              "aggregated " + name(kind), hex(Encoding.FLOAT32.encode(result, 0, result.length)));
        });
    return vectors;
  }

  private ByteBuffer pad(Input in, String agent, String keeper, ShardKind kind, int count)
      throws GeneralSecurityException {
    var context =
        new PadSecret.Context(in.definition, ROUND, agent, keeper, in.published.get(keeper));
    return PadSecret.open(context, in.keys.get(keeper), in.encapsulations.get(agent).get(keeper))
        .pad(kind, SHARD, count * bytesPerValue(kind));
  }

  private int bytesPerValue(ShardKind kind) {
    return FixedPoint.of(run, ROUND, kind).bytesPerValue();
  }

  private static String name(ShardKind kind) {
    return kind == ShardKind.DELTA ? "delta" : "upload";
  }

  private static KeyPair pair(String algorithm, ByteBuffer publicKey, Object privateKey)
      throws GeneralSecurityException {
    return new KeyPair(
        HybridKem.key(algorithm, publicKey),
        KeyFactory.getInstance(algorithm)
            .generatePrivate(new PKCS8EncodedKeySpec(HEX.parseHex((String) privateKey))));
  }

  private static ByteBuffer bytes(Object hex) {
    return ByteBuffer.wrap(HEX.parseHex((String) hex));
  }

  private static String hex(ByteBuffer bytes) {
    byte[] copy = new byte[bytes.remaining()];
    bytes.duplicate().get(copy);
    return HEX.formatHex(copy);
  }

  private static List<Object> list(float[] values) {
    List<Object> list = new ArrayList<>();
    for (float value : values) {
      list.add((double) value);
    }
    return list;
  }

  private static float[] floats(Object list) {
    List<?> values = (List<?>) list;
    float[] floats = new float[values.size()];
    for (int i = 0; i < floats.length; i++) {
      floats[i] = ((Number) values.get(i)).floatValue();
    }
    return floats;
  }

  @SuppressWarnings("unchecked")
  private static Map<String, Object> map(Object value) {
    return (Map<String, Object>) value;
  }

  private static Map<String, Object> group(Map<String, Object> of, String name) {
    return map(of.get(name));
  }
}
