package io.coppice.testing;

import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Privacy;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedKey;
import java.nio.ByteBuffer;
import java.security.KeyPair;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;

/** The partners of private runs. Each has a key, vouches for agents and runs a keeper. */
public final class Partners {

  private static final int UNTIL = Math.toIntExact(LocalDate.of(2999, 1, 1).toEpochDay());
  private static final int MIN_SAMPLES = 50;
  private static final double RANGE = 1.6;

  private final SortedMap<String, KeyPair> keys = new TreeMap<>();

  public Partners(String... names) {
    this(_ -> Signatures.newKeyPair(), List.of(names));
  }

  public Partners(Function<String, KeyPair> keyOf, List<String> names) {
    names.forEach(name -> keys.put(name, keyOf.apply(name)));
  }

  public List<String> names() {
    return List.copyOf(keys.keySet());
  }

  public KeyPair key(String partner) {
    return keys.get(partner);
  }

  /** The public keys of all partners. */
  public Map<String, ByteBuffer> known() {
    Map<String, ByteBuffer> known = new TreeMap<>();
    keys.forEach((name, key) -> known.put(name, Signatures.encode(key.getPublic())));
    return known;
  }

  /** The key of an agent with a partner's voucher. */
  public TrustedKey vouchFor(String agentId, ByteBuffer agentKey, String partner) {
    return new TrustedKey(
        agentId,
        agentKey,
        partner,
        Signatures.sign(
            ContentDigest.ofValues("Voucher", agentId, agentKey, UNTIL), key(partner).getPrivate()),
        UNTIL);
  }

  /**
   * Makes a run private. If it would upload importance, it prunes nothing instead.
   *
   * @param agents public keys by agent; the agents belong to the partners in turn
   */
  public TrainingRun.Builder makePrivate(
      TrainingRun.Builder run, SortedMap<String, ByteBuffer> agents) {
    List<TrustedKey> trusted = new ArrayList<>();
    agents.forEach(
        (id, key) -> trusted.add(vouchFor(id, key, names().get(trusted.size() % keys.size()))));
    List<Partner> partners = new ArrayList<>();
    known().forEach((name, key) -> partners.add(new Partner(name, key)));
    if (run.getPruning().getPolicy().equals("prunefl")) {
      run.getPruning().setPolicy("none");
    }
    run.getTraining().setBatchSize(MIN_SAMPLES);
    run.getTraining().setServerMomentum(0);
    run.getTraining().setServerOptimiser(ServerOptimiser.PLAIN);
    run.getTraining().setServerLearningRate(1);
    run.getEncoding().setDelta(TensorEncoding.INT32);
    run.getEncoding().setImportance(TensorEncoding.INT64);
    return run.setTrustedKeys(trusted)
        .setPrivacy(
            new Privacy(
                partners,
                names(),
                Math.min(3, keys.size()),
                RANGE,
                null,
                null,
                false,
                null,
                0,
                0,
                null));
  }

  /** Lets noise protect the records of a private run. */
  public static TrainingRun withNoise(TrainingRun run, double epsilon) {
    run.getPrivacy().setEpsilon(epsilon);
    run.getPrivacy().setRange(1000 * run.getTraining().getLearningRate());
    run.getTraining().setLocalSteps(1);
    run.getTraining().setBatchSize(1);
    run.getPruning().setPolicy("none");
    return run;
  }
}
