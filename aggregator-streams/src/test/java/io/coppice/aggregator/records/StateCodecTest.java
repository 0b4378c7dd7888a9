package io.coppice.aggregator.records;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.aggregator.state.EarlyJoin;
import io.coppice.aggregator.state.Reference;
import io.coppice.run.ledger.Agent;
import io.coppice.run.ledger.Participant;
import io.coppice.run.ledger.RunProgress;
import io.coppice.schemas.ReleasedSchemas;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedRecords;
import io.coppice.testing.Definitions;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;
import org.apache.avro.Schema;
import org.apache.avro.SchemaNormalization;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.message.BinaryMessageEncoder;
import org.apache.avro.specific.SpecificData;
import org.apache.avro.util.RandomData;
import org.apache.kafka.common.utils.Utils;
import org.junit.jupiter.api.Test;

class StateCodecTest {

  /** If this fails, add the old schema to earlier-schemas.txt. Otherwise no host could upgrade. */
  @Test
  void schemasOfTheStateAreTheKnownOnes() {
    Stream<Schema> stored =
        Stream.of(
            Agent.getClassSchema(),
            Participant.getClassSchema(),
            RunProgress.getClassSchema(),
            EarlyJoin.getClassSchema(),
            Reference.getClassSchema());
    assertThat(stored.map(SchemaNormalization::parsingFingerprint64))
        .containsExactly(
            -8724698830064506740L,
            -7987082086542278290L,
            -418008613061223151L,
            7523724597480170196L,
            -5373713107882772682L);
  }

  @Test
  void readsTheProgressOfARunThatAnEarlierVersionHasBegun() throws IOException {
    TrustedRecords.register();
    Schema written = StateCodec.earlierStates().getFirst();
    assertThat(SchemaNormalization.parsingFingerprint64(written)).isEqualTo(-6877081124501903555L);
    Object old = new RandomData(written, 1, 1).iterator().next();
    byte[] stored =
        Utils.toArray(new BinaryMessageEncoder<>(GenericData.get(), written).encode(old));
    RunProgress read = StateCodec.decode(StateCodec.decoder(RunProgress.class), stored);
    assertThat(read.getJoined()).isEqualTo(((GenericRecord) old).get("joined"));
    assertThat(read.getSilentKeepers()).isEmpty();
  }

  @Test
  void readsDefinitionsInEveryReleasedSchema() {
    List<Schema> versions =
        ReleasedSchemas.byId().values().stream()
            .filter(schema -> schema.getName().equals("TrainingRun"))
            .toList();
    assertThat(versions).isNotEmpty();
    TrainingRun run = Definitions.run("run").build();
    SpecificData model = SpecificData.getForClass(TrainingRun.class);
    for (Schema written : versions) {
      byte[] stored = StateCodec.encode(new BinaryMessageEncoder<>(model, written), run);
      assertThat(StateCodec.decode(StateCodec.decoder(TrainingRun.class), stored)).isEqualTo(run);
    }
  }
}
