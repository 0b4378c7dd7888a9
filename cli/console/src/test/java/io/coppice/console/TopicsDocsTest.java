package io.coppice.console;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.mapping;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.aggregator.AggregatorConfig;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Entry;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

class TopicsDocsTest {

  private static final Path GUIDE = Repository.file("docs/kafka.md");

  /** If it fails, run it again with {@code -Dcoppice.write-docs}: it writes the table. */
  @Test
  void guideListsAllTopics() throws IOException {
    String[] around =
        Files.readString(GUIDE).split("(?s)(?<=TopicsDocsTest -->\n).*(?=<!-- end of topics)");
    String expected = around[0] + "\n" + table() + "\n" + around[1];
    if (System.getProperty("coppice.write-docs") != null) {
      Files.writeString(GUIDE, expected);
    }
    assertThat(GUIDE).hasContent(expected);
  }

  private static String table() {
    String prefix = ClusterConfig.DEFAULT_TOPIC_PREFIX;
    Map<String, String> namesByNeeds =
        AggregatorConfig.topics(prefix, _ -> {}).entries().stream()
            .collect(
                groupingBy(
                    TopicsDocsTest::needs,
                    LinkedHashMap::new,
                    mapping(topic -> "`" + topic.name() + "`", joining(", "))));
    return namesByNeeds.entrySet().stream()
        .map(row -> "| " + row.getValue() + " | " + row.getKey() + " |\n")
        .collect(joining("", "| topics | partitions | settings |\n|---|---|---|\n", ""));
  }

  /** Leaves out the settings for which Kafka's defaults will do. */
  private static String needs(Entry topic) {
    Map<String, String> settings = topic.retention().configs(Topic.MIN_RECORD_BYTES);
    settings.remove("max.message.bytes");
    if (topic.retention() != Topic.Retention.FOREVER) {
      settings.remove("retention.ms");
    }
    int partitions = Sizing.DEFAULT.partitions(topic.partitioning());
    return settings.entrySet().stream()
        .map(setting -> "`" + setting + "`")
        .collect(joining(", ", partitions + " | ", ""));
  }
}
