package io.coppice.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import org.junit.jupiter.api.Test;

class DataSpecTest {

  @Test
  void refusesAListInOneSentence() {
    assertThatThrownBy(() -> DataSpec.read(new ObjectMapper().readTree("[]")))
        .hasMessage("The description of the data must be a group.");
  }

  @Test
  void readsWhatItWrites() {
    DataSpec table =
        new DataSpec(
            Optional.of("ill"),
            List.of("no", "yes"),
            List.of(0.9, 0.1),
            List.of(
                new Feature.Number("age", 40, 10, OptionalDouble.of(3)),
                new Feature.Category("work", List.of("home", "1"))),
            List.of("id"),
            List.of(),
            List.of(),
            0.2,
            Optional.of(new ImageFormat(List.of(64, 32), ImageFormat.Colours.GREY, null)),
            Optional.empty(),
            null,
            null);
    assertThat(DataSpec.read(table.toJson())).isEqualTo(table);
    DataSpec price = DataSpec.ofClasses(List.of()).predicting(new Target(5, 2, "EUR"));
    assertThat(DataSpec.read(price.toJson())).isEqualTo(price);
  }
}
