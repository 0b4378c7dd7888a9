package io.coppice.protocol.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.TrustedRecords;
import io.coppice.testing.RandomRecords;
import java.util.List;
import org.apache.avro.Schema;
import org.apache.avro.specific.SpecificData;
import org.apache.avro.specific.SpecificRecord;
import org.junit.jupiter.api.Test;

class LedgerEventTest {

  /**
   * The compiler finds code that does not handle an event. This test finds events without a type.
   */
  @Test
  @SuppressWarnings("unchecked")
  void knowsEveryEventOfTheSchema() {
    TrustedRecords.register();
    List<Schema> events = LedgerEntry.getClassSchema().getField("event").schema().getTypes();
    assertThat(events).hasSameSizeAs(LedgerEvent.class.getPermittedSubclasses());
    for (Schema schema : events) {
      Class<?> type = SpecificData.get().getClass(schema);
      Object event = RandomRecords.of((Class<? extends SpecificRecord>) type, 1);
      assertThat(LedgerEvent.of(new LedgerEntry("run", event))).isNotNull();
    }
  }
}
