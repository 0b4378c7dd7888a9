package io.coppice.run.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.PixelScaling;
import io.coppice.data.Preprocessing;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.schemas.Architecture;
import io.coppice.schemas.DataDefinition;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedKey;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.time.LocalDate;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Agents and keepers refuse private runs whose sums could show single people. */
class DisclosureLimitsTest {

  private static final Partners PARTNERS = new Partners("east", "north", "west");

  private static TrainingRun privateRun(Consumer<TrainingRun.Builder> change) {
    TreeMap<String, ByteBuffer> agents = new TreeMap<>();
    List.of("a", "b", "c")
        .forEach(id -> agents.put(id, Signatures.encode(Signatures.newKeyPair().getPublic())));
    TrainingRun.Builder run = PARTNERS.makePrivate(Definitions.run("run"), agents);
    run.getTraining().setLearningRateDecay(1);
    change.accept(run);
    return run.build();
  }

  private static void refuses(String part, Consumer<TrainingRun.Builder> change) {
    assertThat(DefinitionValidator.refusal(privateRun(change)))
        .hasValueSatisfying(sentence -> assertThat(sentence).contains(part));
  }

  @Test
  void sumsMustNotShowSinglePeople() {
    assertThat(DefinitionValidator.refusal(privateRun(run -> {}))).isEmpty();
    refuses("training.batch is 49;", run -> samples(run, 7, 7));
    refuses("asks all agents", run -> run.getParticipation().setParticipants(2));
    refuses(
        "server-optimiser is adam;",
        run -> run.getTraining().setServerOptimiser(ServerOptimiser.ADAM));
    refuses("training.batch is 9;", run -> samples(run, 6, 9));
    refuses("data.shares goes from 0.00100 to 0.999", DisclosureLimitsTest::withARareClass);
  }

  private static void withARareClass(TrainingRun.Builder run) {
    run.getTraining().setClassWeights(true);
    run.setData(
        DataDefinition.newBuilder()
            .setClasses(List.of("no", "yes"))
            .setMeans(List.of())
            .setDeviations(List.of())
            .setShares(List.of(0.999, 0.001))
            .build());
  }

  private static void samples(TrainingRun.Builder run, int steps, int batch) {
    run.getTraining().setLocalSteps(steps);
    run.getTraining().setBatchSize(batch);
  }

  @Test
  void scalingMustFitTheData() {
    assertThat(scaling("mlp", 0.4, 0.3)).isEmpty();
    assertThat(scaling("lenet5", 0.8, 0.001)).get().asString().contains("check its unit");
    // Most values are near 0, so the others count hundreds of times as much.
    assertThat(scaling("mlp", 0.38, 0.01)).get().asString().contains("mean 0 and deviation 1");
    // All samples are nearly the same.
    assertThat(scaling("mlp", 1.5, 0.3)).isPresent();
    assertThat(scaling("lenet5", 1.5, 0.3)).isEmpty();
    // Words need no scaling, even if nearly all samples have the same.
    Dataset words = ages(1, 1, 1, 1, 1, 1, 1, 1, 1, 0);
    assertThat(DisclosureLimits.scalingFault(words, Definitions.run("words").build())).isEmpty();
  }

  private static Optional<String> scaling(String network, double mean, double deviation) {
    Dataset ages = ages(0.1f, 0.2f, 0.3f, 0.9f);
    TrainingRun run =
        Definitions.run("ages")
            .setArchitecture(
                new Architecture(network, List.of(1, 28, 28), 2, null, null, null, false))
            .build();
    return DisclosureLimits.scalingFault(
        new Preprocessing(scaledBy(mean, deviation)).apply(ages), run);
  }

  private static Dataset ages(float... values) {
    float[][] images = new float[values.length][];
    Arrays.setAll(images, i -> new float[] {values[i]});
    return Dataset.ofFloats(new Dataset.Shape(1, 1, 1, 2), images, new int[values.length]);
  }

  private static DataSpec scaledBy(double mean, double deviation) {
    return DataSpec.numbered(2).scaledBy(new PixelScaling(List.of(mean), List.of(deviation)));
  }

  @Test
  void vouchersEnd() {
    TrainingRun run = privateRun(r -> {});
    assertThat(Voucher.fault(run, LocalDate.of(2026, 12, 22))).isEmpty();
    assertThat(Voucher.fault(run, LocalDate.of(2999, 1, 2)))
        .get()
        .asString()
        .contains("expired on 2999-01-01", "date is 2999-01-02", "Check the clocks");
    TrustedKey longer = run.getTrustedKeys().getFirst();
    longer.setVouchedUntil(longer.getVouchedUntil() + 1);
    assertThat(Voucher.fault(run, LocalDate.of(2026, 12, 22)))
        .get()
        .asString()
        .contains("was not signed by partner");
  }
}
