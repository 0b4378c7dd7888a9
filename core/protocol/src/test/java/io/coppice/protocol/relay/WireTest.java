package io.coppice.protocol.relay;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.log.RecordSource.Fetched;
import io.coppice.protocol.relay.Wire.FormatException;
import io.coppice.protocol.relay.Wire.Written;
import io.coppice.schemas.Topic;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class WireTest {

  private static final Place ROUNDS = new Place(Topic.ROUNDS, 1);
  private static final Place MASKS = new Place(Topic.MASKS, 0);

  @Test
  void recordsArriveAsTheyWereRead() throws IOException {
    Fetched sent =
        new Fetched(
            List.of(
                new Entry(Topic.MASKS, 0, 7, 1000, "run", new byte[] {1, 2}),
                new Entry(Topic.ROUNDS, 1, 17, 2000, null, null)),
            Map.of(ROUNDS, 18L, MASKS, 9L),
            3);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    Wire.write(sent, Wire::digest, out);
    Fetched read = Wire.index(out.toByteArray(), true, Map.of()).fetched();
    assertThat(read).usingRecursiveComparison().isEqualTo(sent);
  }

  @Test
  void brokenListsOfRecordsAreRefused() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.write(Wire.head(new Written(ROUNDS, "run", new byte[100])));
    out.write(new byte[100]);
    byte[] whole = out.toByteArray();
    assertThat(Wire.written(new ByteArrayInputStream(whole)))
        .singleElement()
        .usingRecursiveComparison()
        .isEqualTo(new Written(ROUNDS, "run", new byte[100]));
    for (int length = 1; length < whole.length; length++) {
      byte[] part = Arrays.copyOf(whole, length);
      assertThatThrownBy(() -> Wire.written(new ByteArrayInputStream(part)))
          .isInstanceOf(FormatException.class);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"", "rounds", "rounds-1", "rounds-1@", "rounds--1@3", "internal.ticks-0@1"})
  void wrongOffsetsAreRefused(String text) {
    assertThatThrownBy(() -> Wire.offsets(text)).isInstanceOf(FormatException.class);
  }
}
