package io.coppice.schemas;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.testing.Definitions;
import io.coppice.testing.LaterVersion;
import io.coppice.testing.RandomRecords;
import java.io.IOException;
import java.nio.ByteBuffer;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.apache.avro.generic.GenericRecord;
import org.apache.kafka.common.errors.SerializationException;

class NewerSchemaTest {

  private final InMemoryRegistry registry = new InMemoryRegistry();
  private final LogSerdes serdes = new LogSerdes(registry);

  private byte[] written(GenericRecord record) throws IOException {
    byte[] content = LaterVersion.encode(record);
    int id = registry.idOf("t-value", record.getSchema());
    return ByteBuffer.allocate(5 + content.length).put((byte) 0).putInt(id).put(content).array();
  }

  @Property(tries = 30)
  void recordsThatUseNothingNewAreReadUnchanged(@ForAll long seed) throws IOException {
    TrainingRun run = RandomRecords.of(TrainingRun.class, seed);
    LedgerEntry entry = RandomRecords.of(LedgerEntry.class, seed);
    assertThat(serdes.runs.deserialize("t", written(LaterVersion.of(run)))).isEqualTo(run);
    assertThat(serdes.rounds.deserialize("t", written(LaterVersion.of(entry)))).isEqualTo(entry);
  }

  @Example
  void aDefinitionNamesWhatItUses() throws IOException {
    GenericRecord run = LaterVersion.of(Definitions.run("a").build());
    LaterVersion.useSetting(run);
    assertNeedsNewer(serdes.runs, written(run), "training.mixup");
    LaterVersion.useLoss(run);
    assertNeedsNewer(serdes.runs, written(run), "loss FOCAL, training.mixup");
  }

  @Example
  void aLedgerEntryNamesItsEvent() throws IOException {
    GenericRecord entry = LaterVersion.of(RandomRecords.of(LedgerEntry.class, 1));
    LaterVersion.useEvent(entry);
    assertNeedsNewer(serdes.rounds, written(entry), "event RunPaused");
  }

  /** In a log without a registry of its own, only the later version has its schemas. */
  @Example
  void aLaterFixedIdIsNewerButNoOtherUnknownId() {
    assertNeedsNewer(serdes.runs, withId(1_002_250), "schema 1002250");
    for (int id : new int[] {77, 1_002_000}) {
      assertThatThrownBy(() -> serdes.runs.deserialize("t", withId(id)))
          .isExactlyInstanceOf(SerializationException.class);
    }
  }

  private static byte[] withId(int id) {
    return ByteBuffer.allocate(9).putInt(1, id).array();
  }

  private static void assertNeedsNewer(RecordSerde<?> serde, byte[] bytes, String unknown) {
    assertThatThrownBy(() -> serde.deserialize("t", bytes))
        .isInstanceOfSatisfying(
            NewerRecordException.class,
            newer ->
                assertThat(newer.sentence("a"))
                    .startsWith("Run a needs a newer Coppice")
                    .endsWith(" its " + unknown + "."));
  }
}
