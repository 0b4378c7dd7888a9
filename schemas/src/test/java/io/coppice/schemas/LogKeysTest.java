package io.coppice.schemas;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.apache.kafka.clients.producer.internals.BuiltInPartitioner;

class LogKeysTest {

  /** Kafka's own tools must put a command into the partition where its coordinator reads. */
  @Property
  void aRunHasThePartitionThatKafkaChoosesForItsId(
      @ForAll String runId, @ForAll @IntRange(min = 1) int partitions) {
    assertThat(LogKeys.runPartition(runId, partitions))
        .isEqualTo(BuiltInPartitioner.partitionForKey(runId.getBytes(UTF_8), partitions));
  }
}
