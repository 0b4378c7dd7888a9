package io.coppice.aggregator.records;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.schemas.ReleasedSchemas;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import java.util.List;
import org.apache.avro.Schema;
import org.apache.avro.message.BinaryMessageEncoder;
import org.apache.avro.specific.SpecificData;
import org.junit.jupiter.api.Test;

class StateCodecTest {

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
