package io.coppice.schemas;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.specific.SpecificData;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The logs of every version stay readable. */
class ReleasedSchemasTest {

  private final SortedMap<Integer, Schema> released = ReleasedSchemas.byId();

  /** Documentation may differ. */
  @Test
  void listHasEverySchemaOfTheProgram() throws IOException {
    SortedMap<Integer, Schema> wanted = new TreeMap<>(released);
    current().filter(s -> !released.containsValue(s)).forEach(s -> wanted.put(next(wanted), s));
    current().forEach(s -> wanted.replaceAll((id, known) -> known.equals(s) ? s : known));
    Path file = Files.createDirectories(Path.of("target")).resolve(ReleasedSchemas.FILE);
    Files.write(
        file, wanted.entrySet().stream().map(s -> s.getKey() + " " + s.getValue()).toList());
    assertThat(released.keySet())
        .as(
            "A schema has changed, so it needs a new id. In the repository's root:\n"
                + "  cp schemas/%s schemas/src/main/resources/io/coppice/schemas/",
            file)
        .isEqualTo(wanted.keySet());
  }

  private static int next(SortedMap<Integer, Schema> schemas) {
    return schemas.lastKey() + 1;
  }

  @ParameterizedTest
  @MethodSource("current")
  void todaysClassesReadEveryVersion(Schema current) {
    assertThat(
            released.values().stream().filter(s -> s.getFullName().equals(current.getFullName())))
        .allSatisfy(
            written ->
                assertThat(
                        SchemaCompatibility.checkReaderWriterCompatibility(current, written)
                            .getResult()
                            .getIncompatibilities())
                    .isEmpty());
  }

  static Stream<Schema> current() {
    return Arrays.stream(Topic.values())
        .map(Topic::type)
        .distinct()
        .map(type -> ConfluentSchemaRegistry.portable(SpecificData.get().getSchema(type)))
        .map(schema -> new Schema.Parser().parse(schema));
  }
}
