package io.coppice.embedded;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.ConfluentSchemaRegistry;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.Topic;
import io.coppice.testing.RandomRecords;
import java.util.HashMap;
import java.util.Map;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.serialization.Deserializer;
import org.apache.kafka.common.serialization.Serializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Uses our serde and Confluent's own with the registry. */
@Tag("slow")
class SerdeOverRegistryTest {

  private static final String CONFLUENT = "io.confluent.kafka.serializers.";
  private static final int RECORDS = 10;

  private static EmbeddedRegistry registry;

  @BeforeAll
  static void start() {

    registry = EmbeddedRegistry.start(0);
  }

  @AfterAll
  static void stop() {
    registry.close();
  }

  @ParameterizedTest
  @EnumSource
  void writesTheSameBytesAsConfluentsSerializer(Topic topic) throws ReflectiveOperationException {
    checkBytes(topic.name(ClusterConfig.DEFAULT_TOPIC_PREFIX), topic.type());
  }

  private static <T extends SpecificRecord> void checkBytes(String topic, Class<T> type)
      throws ReflectiveOperationException {
    RecordSerde<T> ours =
        new RecordSerde<>(new ConfluentSchemaRegistry(registry.url(), Map.of()), type);
    try (Serializer<Object> serializer = serializer();
        Deserializer<Object> deserializer = deserializer()) {
      for (int seed = 0; seed < RECORDS; seed++) {
        T record = RandomRecords.of(type, seed);
        byte[] own = ours.serialize(topic, record);
        byte[] genuine = serializer.serialize(topic, record);
        assertThat(own).isEqualTo(genuine);
        assertThat(deserializer.deserialize(topic, own)).isEqualTo(record);
        assertThat(ours.deserialize(topic, genuine)).isEqualTo(record);
      }
    }
  }

  @SuppressWarnings("unchecked")
  private static Serializer<Object> serializer() throws ReflectiveOperationException {
    Serializer<Object> serializer =
        (Serializer<Object>)
            Class.forName(CONFLUENT + "KafkaAvroSerializer").getConstructor().newInstance();
    serializer.configure(settings(), false);
    return serializer;
  }

  @SuppressWarnings("unchecked")
  private static Deserializer<Object> deserializer() throws ReflectiveOperationException {
    Deserializer<Object> deserializer =
        (Deserializer<Object>)
            Class.forName(CONFLUENT + "KafkaAvroDeserializer").getConstructor().newInstance();
    deserializer.configure(settings(), false);
    return deserializer;
  }

  private static Map<String, Object> settings() {
    Map<String, Object> settings = new HashMap<>();
    settings.put("schema.registry.url", registry.url());
    settings.put("specific.avro.reader", true);
    // Like our serde, leaves Java's own properties out of the schema.
    settings.put("avro.remove.java.properties", true);
    return settings;
  }
}
