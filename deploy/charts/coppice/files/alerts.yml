# What each alert means and what to do: docs/metrics.md#alerts. Tested by alerts-test.yml.
groups:
  - name: instances
    rules:
      - alert: CoppiceHostDown
        expr: up{job="host"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The host {{ $labels.instance }} does not answer, so no run continues.

      - alert: CoppiceDiskNearlyFull
        expr: disk_free_bytes{job="host"} < clamp(disk_total_bytes / 5, 1e8, 5e9)
        labels: {severity: critical}
        annotations:
          summary: The log's disk has only {{ $value | humanize }}B free, and the host stops when it is full.

      - alert: CoppiceAggregatorDown
        expr: up{job="aggregator"} == 0 or (absent(up{job="aggregator"}) unless on () up{job="host"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: An aggregator instance does not answer, or there is none.

      - alert: CoppicePartitionsWithoutAggregator
        expr: >-
          (count(count by (partition) (coppice_shard_rounds_open)) or vector(0)) < max(coppice_aggregator_shard_partitions)
          unless on () up{job="host"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Only {{ $value }} partitions of the updates have an aggregator, so no round can be closed.

      - alert: CoppiceAggregatorNotRunning
        expr: coppice_aggregator_running == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The aggregator {{ $labels.instance }} has not processed anything for 5 minutes.

      - alert: CoppiceAggregatorFault
        expr: coppice_aggregator_faults > 0
        labels: {severity: critical}
        annotations:
          summary: The aggregator {{ $labels.instance }} cannot close a round; its /health says which and why.

      - alert: CoppiceThreadsReplaced
        expr: increase(coppice_aggregator_threads_replaced_total[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: Stream threads of {{ $labels.instance }} keep failing; broker or registry do not answer in time.

      - alert: CoppicePruningServiceDown
        expr: absent(up{job="pruning-service"} == 1) unless on () up{job="host"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No pruning service answers, so no mask is decided and no checkpoint written.

      - alert: CoppicePruningFault
        expr: coppice_pruning_faults > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The pruning service {{ $labels.instance }} cannot process a run; its /health says which and why.

      - alert: CoppiceAgentFailing
        expr: increase(coppice_agent_failures_total[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: Agent {{ $labels.agent }} keeps failing and starting over.

      - alert: CoppiceTooFewAgents
        expr: >-
          (count(up{job="agent"} == 1) or vector(0)) < max(coppice_round_quorum and on (run) coppice_run_phase{phase="round_open"} == 1)
          unless on () up{job="host"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Only {{ $value }} agents answer, fewer than an open round needs. (Only where Prometheus scrapes all agents.)

      - alert: CoppiceMemoryNearlyFull
        expr: jvm_gc_live_data_size_bytes / (jvm_gc_max_data_size_bytes > 0) > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 90 % of the heap of {{ $labels.job }} {{ $labels.instance }} is in use after collections.

  - name: rounds
    rules:
      - alert: CoppiceQuorumNotReached
        expr: >-
          increase(coppice_rounds_reopened_total[10m]) > 0
          or (coppice_round_admitted < coppice_round_quorum
          and time() > coppice_round_deadline_timestamp_seconds + 30
          and on (run) coppice_run_phase{phase="round_open"} == 1)
        labels: {severity: warning}
        annotations:
          summary: A round of run {{ $labels.run }} did not have its quorum at the deadline.

      - alert: CoppiceRoundStuck
        expr: time() - coppice_round_deadline_timestamp_seconds > 300 and on (run) coppice_run_phase{phase="round_open"} == 1
        labels: {severity: critical}
        annotations:
          summary: The open round of run {{ $labels.run }} is {{ $value | humanizeDuration }} past its deadline.

      - alert: CoppiceKeepersOverdue
        expr: coppice_run_phase{phase="unblinding"} == 1 and on (run) changes(coppice_round_number[5m]) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Run {{ $labels.run }} waits for its keepers to unblind a round.

      - alert: CoppiceRunNotStarted
        expr: coppice_run_phase{phase="starting"} == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Run {{ $labels.run }} has waited for its first round for 30 minutes.

      - alert: CoppiceMaskOverdue
        expr: coppice_run_phase{phase="waiting_for_mask"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Run {{ $labels.run }} has waited for a mask for 5 minutes.

      - alert: CoppiceModelBehind
        expr: coppice_round_behind > 3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The pruning service has not folded the last {{ $value }} closed rounds of run {{ $labels.run }}.

      - alert: CoppiceAccuracyFalling
        expr: coppice_evaluation_accuracy < max_over_time(coppice_evaluation_accuracy[2h]) - 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The accuracy of run {{ $labels.run }} is {{ $value | humanizePercentage }}, ten points below its best.

      - alert: CoppiceLossNotFinite
        expr: coppice_evaluation_loss != coppice_evaluation_loss or coppice_evaluation_loss == Inf
        labels: {severity: critical}
        annotations:
          summary: The loss of run {{ $labels.run }} is not finite, so its model is lost.

  - name: records
    rules:
      - alert: CoppiceRejectionsRising
        expr: >-
          sum by (run) (rate(coppice_updates_rejected_total[10m]))
          / (sum by (run) (rate(coppice_updates_rejected_total[10m])) + sum by (run) (rate(coppice_updates_admitted_total[10m]))) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the updates of run {{ $labels.run }} are rejected."

      - alert: CoppiceRecordsRejected
        expr: >-
          sum by (topic, reason) (increase(coppice_records_rejected_total[15m])) > 0
          or sum by (topic, reason) (coppice_records_rejected_total unless coppice_records_rejected_total offset 15m) > 0
        labels: {severity: info}
        annotations:
          summary: Records of {{ $labels.topic }} cannot be used ({{ $labels.reason }}); the topic rejects has them.

      - alert: CoppiceRecordsIgnored
        expr: >-
          sum by (job, topic, reason) (increase(coppice_records_ignored_total[15m])) > 0
          or sum by (job, topic, reason) (coppice_records_ignored_total unless coppice_records_ignored_total offset 15m) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} finds records of {{ $labels.topic }} that are invalid ({{ $labels.reason }}). Run an audit."

      - alert: CoppiceLagGrowing
        expr: >-
          sum by (job) (kafka_consumer_fetch_manager_records_lag{topic=~".+updates"}) > 100
          and deriv(sum by (job) (kafka_consumer_fetch_manager_records_lag{topic=~".+updates"})[10m:30s]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The aggregators are too slow; they are {{ $value }} records behind.

      - alert: CoppiceRebuildTooLong
        expr: increase(coppice_shard_reread_seconds_sum{cause="rebuild"}[15m]) > 60
        labels: {severity: warning}
        annotations:
          summary: Partition {{ $labels.partition }} needed {{ $value | humanizeDuration }} to rebuild its sums after a start or a rebalance.

      - alert: CoppiceRoundsReadAgain
        expr: sum by (partition) (increase(coppice_shard_reread_records_total{cause="close"}[30m])) > 1000
        labels: {severity: info}
        annotations:
          summary: Partition {{ $labels.partition }} reads updates twice, because its sums have no room on the heap or agents submit again.
