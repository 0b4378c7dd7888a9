package io.coppice.agent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Mask;
import io.coppice.common.model.RandomMask;
import io.coppice.protocol.log.UpdateRecords;
import io.coppice.run.ClientUpdate;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import io.coppice.schemas.Architecture;
import io.coppice.schemas.Basis;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.CostCoefficients;
import io.coppice.schemas.Encodings;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.SchemaRegistry.UnknownSchemaException;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedRecords;
import io.coppice.schemas.UpdateShard;
import io.coppice.testing.Definitions;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import org.apache.avro.Schema;
import org.junit.jupiter.api.Test;

/**
 * How many bytes an agent sends at a density of 10 %, all records of its transaction with their
 * keys.
 */
class UploadBytesTest {

  private static final ByteBuffer DIGEST = ByteBuffer.allocate(ContentDigest.BYTES);

  private static final double DENSITY = 0.1;
  private static final String AGENT = "agent-0";

  /**
   * More than what Kafka adds to a record's key and value: lengths, timestamp, offset and a batch
   * of its own.
   */
  private static final int KAFKA_BYTES_A_RECORD = 100;

  /** Figures of an upload, in bytes; the reference is the dense model in FLOAT32. */
  private record Upload(long payload, long sent, long dense) {

    double share() {
      return (double) sent / dense;
    }
  }

  @Test
  void anUpdateOfConv2IsATenthOfTheDenseModel() {
    Upload float32 = upload("conv2", 62, TensorEncoding.FLOAT32, TensorEncoding.FLOAT32, false);
    assertThat(float32.dense()).isEqualTo(4 * 6_603_710L);
    assertThat(float32.share()).isBetween(0.1, 0.102);

    Upload bfloat16 = upload("conv2", 62, TensorEncoding.BFLOAT16, TensorEncoding.BFLOAT16, false);
    assertThat(bfloat16.share()).isBetween(0.05, 0.052);
    Upload int8 = upload("conv2", 62, TensorEncoding.INT8, TensorEncoding.BFLOAT16, false);
    assertThat(int8.share()).isBetween(0.025, 0.027);
  }

  @Test
  void anUpdateOfConv2WithImportanceIsLessThanAThirdOfIt() {
    Upload all = upload("conv2", 62, TensorEncoding.INT8, TensorEncoding.UFLOAT8, true);
    assertThat(all.share()).isBetween(0.275, 0.28);
  }

  /**
   * Biases, which are always sent, and digests are a larger share of a small model than of a large
   * one.
   */
  @Test
  void anUpdateOfLeNet5IsATenthOfItsWeightsAndAllBiases() {
    Upload upload = upload("lenet5", 10, TensorEncoding.FLOAT32, TensorEncoding.FLOAT32, false);
    assertThat(upload.dense()).isEqualTo(4 * 61_706L);
    assertThat(upload.payload()).isEqualTo(4 * (6_147L + 236L));
    assertThat(upload.sent() - upload.payload()).isLessThan(800);
    assertThat(upload.share()).isBetween(0.103, 0.107);
  }

  private static Upload upload(
      String network,
      int classes,
      TensorEncoding delta,
      TensorEncoding importance,
      boolean reconfiguration) {
    TrustedRecords.register();
    TrainingPlan run = TrainingPlan.of(run(network, classes, delta, importance), 0);
    Mask mask = RandomMask.of(run.layout(), DENSITY, 1);
    ClientUpdate update =
        new ClientUpdate(
            100,
            4,
            100,
            0.5,
            0.25,
            new Values.Mean(new float[mask.activeParameters()]),
            reconfiguration ? Optional.of(new float[run.layout().size()]) : Optional.empty());
    UpdateRecords records =
        new UpdateEncoder(
                run,
                AGENT,
                new Basis(DIGEST, DIGEST, DIGEST, DIGEST, 0, DIGEST),
                Signatures.newKeyPair().getPrivate())
            .open(update, null);
    LogSerdes serdes = new LogSerdes(new FirstSchema());
    long sent = bytes(run.id(), serdes.submissions.serialize("submissions", records.submission()));
    long payload = 0;
    for (UpdateShard shard : records.shards()) {
      payload += shard.getValues().remaining();
      sent +=
          bytes(
              LogKeys.shard(run.id(), shard.getKind(), shard.getShard()),
              serdes.updates.serialize("updates", shard));
    }
    assertThat(records.submission().getPayloadBytes()).isEqualTo(payload);
    return new Upload(payload, sent, 4L * run.layout().size());
  }

  private static long bytes(String key, byte[] value) {
    return (long) key.length() + value.length + KAFKA_BYTES_A_RECORD;
  }

  private static TrainingRun run(
      String network, int classes, TensorEncoding delta, TensorEncoding importance) {
    int layers =
        new io.coppice.engine.nn.Architecture(network, 1, 28, 28, classes)
            .layout()
            .prunable()
            .size();
    TrainingRun.Builder run =
        Definitions.run("demo-20261123-120000")
            .setArchitecture(
                new Architecture(network, List.of(1, 28, 28), classes, null, null, null, false))
            .setShardValues(65_536)
            .setCost(new CostCoefficients("test", 1.0, 1.0, Collections.nCopies(layers, 1.0), null))
            .setEncoding(new Encodings(delta, importance, TensorEncoding.FLOAT32, 0));
    return run.build();
  }

  /** A registry that knows every schema under the id 1, which has as many bytes as any other. */
  private static final class FirstSchema implements SchemaRegistry {
    @Override
    public int idOf(String subject, Schema schema) {
      return 1;
    }

    @Override
    public Schema schemaOf(int id) {
      throw new UnknownSchemaException("Nothing is read here.", null);
    }
  }
}
