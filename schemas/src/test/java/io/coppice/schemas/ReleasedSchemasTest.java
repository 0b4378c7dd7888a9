package io.coppice.schemas;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.testing.PinnedLines;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.SortedMap;
import java.util.stream.IntStream;
import org.apache.avro.Schema;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Schemas only grow. {@code deploy/release/extend-format} lets this test append the new ones. */
class ReleasedSchemasTest {

  private static final Path LIST =
      Repository.file("schemas/src/main/resources/io/coppice/schemas/" + ReleasedSchemas.FILE);

  @Test
  void schemasHaveOnlyGrownAndAreListed() throws IOException {
    SortedMap<Integer, Schema> released = ReleasedSchemas.byId();
    for (Schema old : released.values()) {
      List<Schema> same = current().stream().filter(s -> isSameRecord(s, old)).toList();
      assertThat(same).as("the topic of " + old.getName()).hasSize(1);
      assertThat(SchemaGrowth.faults(old, same.getFirst()))
          .as("changes that break stored logs; see CONTRIBUTING.md#a-change-of-format")
          .isEmpty();
    }
    for (Schema schema : current()) {
      if (PinnedLines.APPENDS && !released.containsValue(schema)) {
        released.put(released.lastKey() + 1, schema);
        Files.writeString(
            LIST, released.lastKey() + " " + schema + "\n", StandardOpenOption.APPEND);
      }
      assertThat(released.containsValue(schema))
          .withFailMessage("%s has grown: run deploy/release/extend-format.", schema.getName())
          .isTrue();
    }

    // Two branches that append the same id fail here, or in the pinned digests.
    List<String> lines = Files.readAllLines(LIST);
    int first = LogFormat.firstId(LogFormat.CURRENT);
    assertThat(lines.stream().map(line -> Integer.valueOf(line.split(" ", 2)[0])))
        .containsExactlyElementsOf(IntStream.range(first, first + lines.size()).boxed().toList());
    new PinnedLines("schemas/src/test/resources/released-schemas.sha256")
        .checkAll(
            lines.stream()
                .map(
                    line ->
                        Digests.sha256(line.getBytes(StandardCharsets.UTF_8))
                            + "  "
                            + line.split(" ", 2)[0])
                .toList());
  }

  /** Manifests hash the topics in this order, and readers find records by their partitioning. */
  @Test
  void topicsStay() throws IOException {
    assertThat(Topic.REJECTS.ordinal()).as("the last topic of the first version").isEqualTo(14);
    new PinnedLines("schemas/src/test/resources/released-topics.txt")
        .checkKept(
            Arrays.stream(Topic.values())
                .filter(topic -> !topic.isInternal())
                .map(
                    topic ->
                        "%d %s %s %s"
                            .formatted(
                                topic.ordinal(),
                                topic.suffix(),
                                topic.type().getSimpleName(),
                                topic.partitioning()))
                .toList());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          ]}]}                 | ]},{'name':'c','type':'int','default':0}]} |
          'Y'                  | 'Y','Z'                                    |
          'null',              | 'null','long',                             |
          ]}]}                 | ]},{'name':'c','type':'int'}]}             | R.c is new, but has no default
          'name':'a'           | 'name':'z'                                 | R has lost a
          'default':1          | 'default':2                                | R.a has another default
          ,'default':1         | ``                                         | R.a has another default
          'int'                | {'type':'int','logicalType':'date'}        | R.a has another type
          'X','Y'              | 'X'                                        | R.b has lost Y
          'X','Y'              | 'Y','X'                                    | R.b has another order
          'null',              | ``                                         | R.b has lost null
          'name':'E'           | 'name':'F'                                 | R.b has lost E
          """)
  void onlyAdditionsCountAsGrowth(String from, String to, String fault) {
    String old =
        "{'type':'record','name':'R','fields':[{'name':'a','type':'int','default':1},"
            + "{'name':'b','type':['null',{'type':'enum','name':'E','symbols':['X','Y']} ]}]}";
    assertThat(old).containsOnlyOnce(from);
    assertThat(SchemaGrowth.faults(parse(old), parse(old.replace(from, to))))
        .isEqualTo(fault == null ? List.of() : List.of(fault));
  }

  private static Schema parse(String text) {
    return new Schema.Parser().parse(text.replace('\'', '"'));
  }

  private static boolean isSameRecord(Schema one, Schema other) {
    return one.getFullName().equals(other.getFullName());
  }

  /** Schemas that differ only in their documentation are equal. */
  private static List<Schema> current() {
    return Arrays.stream(Topic.values())
        .map(topic -> new Schema.Parser().parse(ConfluentSchemaRegistry.portable(topic.schema())))
        .distinct()
        .toList();
  }
}
