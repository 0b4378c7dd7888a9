package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.agent.SharedDevice;
import io.coppice.common.Diagnostic;
import io.coppice.consent.LocalDataSource;
import io.coppice.consent.PartnerHome;
import io.coppice.partner.models.ModelCollector;
import io.coppice.protocol.ledger.Phase;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.Topic;
import io.coppice.testing.Await;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerInterceptor;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The shortest story: three partners train in a private run, and get its model. */
@Tag("slow")
class FirstModelTest extends CoalitionStory {

  static final String HEAD = "age,crp,label";

  /** The age gives the label, with a wide gap between the two groups. */
  static List<String> patients(int site) {
    Random random = new Random(site);
    return IntStream.range(0, 120)
        .mapToObj(
            i ->
                (25 + 40 * (i % 2) + random.nextFloat(15))
                    + ","
                    + random.nextFloat()
                    + (i % 2 == 0 ? ",well" : ",ill"))
        .toList();
  }

  @Test
  void partnersGetItEvenIfTheyFindTheRunWhileItIsFinishing() throws Exception {
    write(operator.file("test.csv"), HEAD, patients(9));
    startHost();
    found(HEAD, FirstModelTest::patients, "north", "east", "west");
    start("--run stay-1 --rounds 4 --data " + operator.file("test.csv"));
    awaitEnd("stay-1");

    for (Machine hospital : joins.keySet()) {
      awaitChoice(hospital, "stay-1");
      assertThat(homeOf(hospital).file("current/model.onnx")).exists();
    }
    joins.values().forEach(Machine.Command::kill);
    restartWhileFinishing(joins.keySet().iterator().next());
  }

  /** The last round is closed, so the agent has no work, but the ledger has not ended yet. */
  private void restartWhileFinishing(Machine hospital) throws Exception {
    PartnerHome home = homeOf(hospital);
    for (String name : List.of("current", "models", "models.txt")) {
      Files.move(home.file(name), hospital.file(name));
    }
    Path settings = operator.file("coalition/cluster.properties");
    Files.writeString(
        settings, "\ninterceptor.classes=" + LateEnd.class.getName(), StandardOpenOption.APPEND);
    EventLog log = openLog();
    TrainingPlan run = TrainingPlans.find(log, Optional.of("stay-1")).orElseThrow();
    LateEnd.isHidden =
        record ->
            record.topic().equals(log.cluster().name(Topic.ROUNDS))
                && log.serdes().rounds.deserialize(record.topic(), record.value()).getEvent()
                    instanceof RunFinished;
    assertThat(log.state(run).phase()).isEqualTo(Phase.FINISHING);

    List<Diagnostic> said = new ArrayList<>();
    LocalDataSource data = new LocalDataSource(home, hospital.file("patients.csv"), said::add);
    ModelCollector models = new ModelCollector(home, log, new SharedDevice(1), data, said::add);
    models.onRuns(Set.of(run.id()), Set.of());
    models.computeNext();
    assertThat(home.file("current")).doesNotExist();

    LateEnd.isHidden = _ -> false;
    Await.until(
        "the partner has its model",
        () -> {
          models.computeNext();
          return Files.exists(home.file("current/model.onnx"));
        },
        said::toString);
  }

  /** Hides records from Kafka's consumers, as if they were not written yet. */
  public static final class LateEnd implements ConsumerInterceptor<String, byte[]> {

    private static volatile Predicate<ConsumerRecord<String, byte[]>> isHidden = _ -> false;

    @Override
    public ConsumerRecords<String, byte[]> onConsume(ConsumerRecords<String, byte[]> records) {
      Map<TopicPartition, List<ConsumerRecord<String, byte[]>>> visible = new HashMap<>();
      for (TopicPartition partition : records.partitions()) {
        visible.put(
            partition, records.records(partition).stream().filter(isHidden.negate()).toList());
      }
      return new ConsumerRecords<>(visible, records.nextOffsets());
    }

    @Override
    public void onCommit(Map<TopicPartition, OffsetAndMetadata> offsets) {}

    @Override
    public void configure(Map<String, ?> settings) {}

    @Override
    public void close() {}
  }
}
