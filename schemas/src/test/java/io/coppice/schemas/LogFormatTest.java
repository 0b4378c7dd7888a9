package io.coppice.schemas;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.OptionalInt;
import org.apache.avro.Schema;
import org.junit.jupiter.api.Test;

class LogFormatTest {

  private final SchemaRegistry registry = new InMemoryRegistry();

  private OptionalInt ofId(int id) {
    return LogFormat.ofRun(ByteBuffer.allocate(9).putInt(1, id), registry);
  }

  @Test
  void aFixedIdTellsItsFormat() {
    assertThat(ofId(1_000_037)).hasValue(1);
    assertThat(ofId(1_002_099)).hasValue(21);
    assertThat(ofId(1_002_200)).hasValue(22);
    assertThat(ReleasedSchemas.byId().keySet())
        .allSatisfy(id -> assertThat(ofId(id)).hasValue(LogFormat.CURRENT));
  }

  @Test
  void aRegisteredSchemaTellsItsFormat() {
    String current = ConfluentSchemaRegistry.portable(TrainingRun.getClassSchema());
    String unnumbered = current.replace(",\"format\":" + LogFormat.CURRENT, "");
    assertThat(ofId(registry.idOf("a", new Schema.Parser().parse(current))))
        .hasValue(LogFormat.CURRENT);
    assertThat(ofId(registry.idOf("b", new Schema.Parser().parse(unnumbered)))).hasValue(1);
  }

  @Test
  void otherBytesHaveNoFormat() {
    assertThat(ofId(registry.idOf("a", Tick.getClassSchema()))).isEmpty();
    assertThat(ofId(77)).isEmpty();
    assertThat(LogFormat.ofRun(ByteBuffer.allocate(2), registry)).isEmpty();
  }
}
