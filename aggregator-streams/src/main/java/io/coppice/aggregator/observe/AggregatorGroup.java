package io.coppice.aggregator.observe;

import io.coppice.aggregator.records.InputRecords;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.Topic;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListOffsetsOptions;
import org.apache.kafka.clients.admin.ListOffsetsResult.ListOffsetsResultInfo;
import org.apache.kafka.clients.admin.MemberDescription;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.GroupIdNotFoundException;

/**
 * How the aggregators of a cluster share their work. Only the brokers are asked, so a stuck
 * instance shows, too.
 *
 * @param instances sorted by their names
 * @param unassigned the partitions that no instance has, such as during a rebalance
 */
public record AggregatorGroup(List<Instance> instances, Instance unassigned) {

  /** Shares cover this time before the newest update, so that slow rounds have them, too. */
  private static final Duration WINDOW = Duration.ofMinutes(1);

  /**
   * An aggregator with all its threads. Counts are differences of offsets, so they include the
   * markers of transactions.
   *
   * @param name its {@code --instance-id}, or else its address and the start of its process id
   * @param shardPartitions in which it sums updates
   * @param runPartitions whose runs it coordinates
   * @param share of the last minute's updates, the part that is in its partitions, from 0 to 1
   * @param lag records in all its inputs that it has not processed yet
   */
  public record Instance(
      String name,
      List<Integer> shardPartitions,
      List<Integer> runPartitions,
      double share,
      long lag) {}

  /**
   * Reads the present state. It needs the right to describe the group and its topics.
   *
   * @throws ExecutionException if the brokers refuse, or do not answer
   */
  public static AggregatorGroup read(Admin admin, ClusterConfig cluster, String applicationId)
      throws ExecutionException, InterruptedException {
    List<String> names =
        Stream.concat(InputRecords.BY_SHARD.stream(), InputRecords.BY_RUN.stream())
            .map(cluster::name)
            .toList();
    List<TopicPartition> inputs = new ArrayList<>();
    for (TopicDescription topic : admin.describeTopics(names).allTopicNames().get().values()) {
      topic.partitions().forEach(p -> inputs.add(new TopicPartition(topic.name(), p.partition())));
    }
    Backlog backlog =
        new Backlog(
            cluster,
            lags(admin, applicationId, inputs),
            shares(admin, of(cluster.name(Topic.UPDATES), inputs)));
    Map<String, List<TopicPartition>> owners = new TreeMap<>();
    List<TopicPartition> free = new ArrayList<>(inputs);
    for (MemberDescription thread : members(admin, applicationId)) {
      owners
          .computeIfAbsent(name(thread), _ -> new ArrayList<>())
          .addAll(thread.assignment().topicPartitions());
      free.removeAll(thread.assignment().topicPartitions());
    }
    return new AggregatorGroup(
        owners.entrySet().stream()
            .map(owner -> backlog.instance(owner.getKey(), owner.getValue()))
            .toList(),
        backlog.instance("unassigned", free));
  }

  private record Backlog(
      ClusterConfig cluster, Map<TopicPartition, Long> lags, Map<TopicPartition, Double> shares) {
    Instance instance(String name, List<TopicPartition> own) {
      return new Instance(
          name,
          numbers(Topic.UPDATES, own),
          numbers(Topic.RUNS, own),
          own.stream().mapToDouble(p -> shares.getOrDefault(p, 0.0)).sum(),
          own.stream().mapToLong(p -> lags.getOrDefault(p, 0L)).sum());
    }

    private List<Integer> numbers(Topic topic, List<TopicPartition> own) {
      return of(cluster.name(topic), own).stream().map(TopicPartition::partition).sorted().toList();
    }
  }

  private static List<TopicPartition> of(String topic, List<TopicPartition> partitions) {
    return partitions.stream().filter(p -> p.topic().equals(topic)).toList();
  }

  private static Collection<MemberDescription> members(Admin admin, String group)
      throws ExecutionException, InterruptedException {
    try {
      return admin.describeConsumerGroups(List.of(group)).all().get().get(group).members();
    } catch (ExecutionException e) {
      if (e.getCause() instanceof GroupIdNotFoundException) {
        return List.of();
      }
      throw e;
    }
  }

  /** Streams appends a thread's number to the instance id, and puts a UUID into the client id. */
  private static String name(MemberDescription thread) {
    String process =
        thread
            .clientId()
            .replaceFirst("-StreamThread-.*", "")
            .replaceFirst(".*-(\\p{XDigit}{8})-[-\\p{XDigit}]{27}$", "$1");
    return thread
        .groupInstanceId()
        .map(id -> id.replaceFirst("-\\d+$", ""))
        .orElse(thread.host().replaceFirst(".*/", "") + "/" + process);
  }

  private static Map<TopicPartition, Long> lags(
      Admin admin, String group, List<TopicPartition> inputs)
      throws ExecutionException, InterruptedException {
    var starts = offsets(admin, inputs, OffsetSpec.earliest());
    var ends = offsets(admin, inputs, OffsetSpec.latest());
    var committed = admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
    Map<TopicPartition, Long> lags = new HashMap<>();
    for (TopicPartition input : inputs) {
      OffsetAndMetadata done = committed.get(input);
      long next = Math.max(starts.get(input).offset(), done == null ? 0 : done.offset());
      // A single offset at the end is the marker of the last transaction.
      lags.put(input, Math.max(0, ends.get(input).offset() - next - 1));
    }
    return lags;
  }

  private static Map<TopicPartition, Double> shares(Admin admin, List<TopicPartition> updates)
      throws ExecutionException, InterruptedException {
    long newest =
        admin.listOffsets(request(updates, OffsetSpec.maxTimestamp())).all().get().values().stream()
            .mapToLong(ListOffsetsResultInfo::timestamp)
            .max()
            .orElse(0);
    var starts =
        offsets(admin, updates, OffsetSpec.forTimestamp(Math.max(0, newest - WINDOW.toMillis())));
    var ends = offsets(admin, updates, OffsetSpec.latest());
    Map<TopicPartition, Double> shares = new HashMap<>();
    starts.forEach(
        (partition, start) -> {
          if (start.offset() >= 0) {
            shares.put(partition, (double) (ends.get(partition).offset() - start.offset()));
          }
        });
    double total = shares.values().stream().mapToDouble(Double::doubleValue).sum();
    shares.replaceAll((_, records) -> records / Math.max(1, total));
    return shares;
  }

  private static Map<TopicPartition, ListOffsetsResultInfo> offsets(
      Admin admin, List<TopicPartition> partitions, OffsetSpec which)
      throws ExecutionException, InterruptedException {
    return admin
        .listOffsets(
            request(partitions, which), new ListOffsetsOptions(IsolationLevel.READ_COMMITTED))
        .all()
        .get();
  }

  private static Map<TopicPartition, OffsetSpec> request(
      List<TopicPartition> partitions, OffsetSpec which) {
    return partitions.stream().collect(Collectors.toMap(p -> p, _ -> which));
  }
}
