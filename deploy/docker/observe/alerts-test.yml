# promtool test rules deploy/docker/observe/alerts-test.yml
rule_files: [../../charts/coppice/files/alerts.yml]
evaluation_interval: 15s

tests:
  - name: a run that goes well raises nothing
    interval: 15s
    input_series:
      - {series: 'up{job="aggregator", instance="a:8084"}', values: '1x240'}
      - {series: 'up{job="pruning-service", instance="p:8082"}', values: '1x240'}
      - {series: 'up{job="agent", instance="e:8083"}', values: '1x240'}
      - {series: 'up{job="agent", instance="f:8083"}', values: '1x240'}
      - {series: 'coppice_shard_rounds_open{instance="a:8084", partition="0"}', values: '1x240'}
      - {series: 'coppice_shard_rounds_open{instance="a:8084", partition="1"}', values: '1x240'}
      - {series: 'coppice_aggregator_shard_partitions{instance="a:8084"}', values: '2x240'}
      - {series: 'coppice_aggregator_running{instance="a:8084"}', values: '1x240'}
      - {series: 'coppice_aggregator_faults{instance="a:8084"}', values: '0x240'}
      - {series: 'coppice_run_phase{run="r", phase="round_open"}', values: '1x240'}
      - {series: 'coppice_run_phase{run="r", phase="waiting_for_mask"}', values: '0x240'}
      - {series: 'coppice_round_deadline_timestamp_seconds{run="r"}', values: '60+15x240'}
      - {series: 'coppice_round_admitted{run="r"}', values: '1x240'}
      - {series: 'coppice_round_quorum{run="r"}', values: '2x240'}
      - {series: 'coppice_rounds_reopened_total{run="r"}', values: '0x240'}
      - {series: 'coppice_updates_admitted_total{run="r"}', values: '0+10x240'}
      - {series: 'coppice_updates_rejected_total{run="r", reason="late"}', values: '0+1x240'}
      - {series: 'coppice_evaluation_accuracy{run="r"}', values: '0.1+0.003x240'}
      - {series: 'coppice_evaluation_loss{run="r"}', values: '2-0.001x240'}
      - {series: 'coppice_round_behind{run="r"}', values: '1x240'}
      - {series: 'kafka_consumer_fetch_manager_records_lag{topic="coppice.updates", job="aggregator", instance="a:8084"}', values: '150x240'}
      - {series: 'jvm_gc_live_data_size_bytes{job="aggregator", instance="a:8084"}', values: '50x240'}
      - {series: 'jvm_gc_max_data_size_bytes{job="aggregator", instance="a:8084"}', values: '100x240'}
      - {series: 'coppice_shard_reread_seconds_sum{partition="0", cause="rebuild"}', values: '10x240'}
    alert_rule_test: &silent
      - {eval_time: 50m, alertname: CoppiceAggregatorDown}
      - {eval_time: 50m, alertname: CoppicePartitionsWithoutAggregator}
      - {eval_time: 50m, alertname: CoppiceAggregatorNotRunning}
      - {eval_time: 50m, alertname: CoppiceAggregatorFault}
      - {eval_time: 50m, alertname: CoppicePruningServiceDown}
      - {eval_time: 50m, alertname: CoppiceTooFewAgents}
      - {eval_time: 50m, alertname: CoppiceMemoryNearlyFull}
      - {eval_time: 50m, alertname: CoppiceQuorumNotReached}
      - {eval_time: 50m, alertname: CoppiceRoundStuck}
      - {eval_time: 50m, alertname: CoppiceMaskOverdue}
      - {eval_time: 50m, alertname: CoppiceModelBehind}
      - {eval_time: 50m, alertname: CoppiceAccuracyFalling}
      - {eval_time: 50m, alertname: CoppiceLossNotFinite}
      - {eval_time: 50m, alertname: CoppiceRejectionsRising}
      - {eval_time: 50m, alertname: CoppiceRecordsRejected}
      - {eval_time: 50m, alertname: CoppiceRecordsIgnored}
      - {eval_time: 50m, alertname: CoppiceLagGrowing}
      - {eval_time: 50m, alertname: CoppiceRebuildTooLong}

  - name: services are missing
    interval: 15s
    input_series:
      - {series: 'up{job="aggregator", instance="a:8084"}', values: '1x20 0x40'}
      - {series: 'coppice_shard_rounds_open{instance="a:8084", partition="0"}', values: '1x60'}
      - {series: 'coppice_aggregator_shard_partitions{instance="a:8084"}', values: '2x60'}
      - {series: 'coppice_aggregator_running{instance="a:8084"}', values: '0x60'}
      - {series: 'coppice_aggregator_faults{instance="a:8084"}', values: '0x20 1x40'}
      - {series: 'up{job="pruning-service", instance="p:8082"}', values: '0x60'}
      - {series: 'up{job="agent", instance="e:8083"}', values: '1x60'}
      - {series: 'coppice_run_phase{run="r", phase="round_open"}', values: '1x60'}
      - {series: 'coppice_round_quorum{run="r"}', values: '2x60'}
      - {series: 'coppice_aggregator_threads_replaced_total{instance="a:8084"}', values: '0+1x60'}
      - {series: 'coppice_pruning_faults{instance="p:8082"}', values: '2x60'}
      - {series: 'coppice_agent_failures_total{agent="agent-1"}', values: '0+1x60'}
      - {series: 'jvm_gc_live_data_size_bytes{job="aggregator", instance="a:8084"}', values: '95x60'}
      - {series: 'jvm_gc_max_data_size_bytes{job="aggregator", instance="a:8084"}', values: '100x60'}
    alert_rule_test:
      - eval_time: 12m
        alertname: CoppiceAggregatorDown
        exp_alerts:
          - exp_labels: {severity: critical, job: aggregator, instance: 'a:8084'}
            exp_annotations: {summary: 'An aggregator instance does not answer, or there is none.'}
      - eval_time: 12m
        alertname: CoppicePartitionsWithoutAggregator
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: 'Only 1 partitions of the updates have an aggregator, so no round can be closed.'}
      - eval_time: 12m
        alertname: CoppiceAggregatorNotRunning
        exp_alerts:
          - exp_labels: {severity: warning, instance: 'a:8084'}
            exp_annotations: {summary: 'The aggregator a:8084 has not processed anything for 5 minutes.'}
      - eval_time: 12m
        alertname: CoppiceAggregatorFault
        exp_alerts:
          - exp_labels: {severity: critical, instance: 'a:8084'}
            exp_annotations: {summary: 'The aggregator a:8084 cannot close a round; its /health says which and why.'}
      - eval_time: 12m
        alertname: CoppiceThreadsReplaced
        exp_alerts:
          - exp_labels: {severity: warning, instance: 'a:8084'}
            exp_annotations: {summary: 'Stream threads of a:8084 keep failing; broker or registry do not answer in time.'}
      - eval_time: 12m
        alertname: CoppicePruningServiceDown
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: 'No pruning service answers, so no mask is decided and no checkpoint written.'}
      - eval_time: 12m
        alertname: CoppicePruningFault
        exp_alerts:
          - exp_labels: {severity: critical, instance: 'p:8082'}
            exp_annotations: {summary: 'The pruning service p:8082 cannot process a run; its /health says which and why.'}
      - eval_time: 12m
        alertname: CoppiceAgentFailing
        exp_alerts:
          - exp_labels: {severity: warning, agent: agent-1}
            exp_annotations: {summary: 'Agent agent-1 keeps failing and starting over.'}
      - eval_time: 12m
        alertname: CoppiceTooFewAgents
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: 'Only 1 agents answer, fewer than an open round needs. (Only where Prometheus scrapes all agents.)'}
      - eval_time: 12m
        alertname: CoppiceMemoryNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, job: aggregator, instance: 'a:8084'}
            exp_annotations: {summary: 'More than 90 % of the heap of aggregator a:8084 is in use after collections.'}

  - name: a host that is well raises nothing, although no agent or added aggregator is scraped
    interval: 15s
    input_series:
      - {series: 'up{job="host", instance="h:8084"}', values: '1x240'}
      - {series: 'coppice_shard_rounds_open{instance="h:8084", partition="0"}', values: '1x240'}
      - {series: 'coppice_aggregator_shard_partitions{instance="h:8084"}', values: '4x240'}
      - {series: 'coppice_run_phase{run="r", phase="round_open"}', values: '1x240'}
      - {series: 'coppice_round_quorum{run="r"}', values: '2x240'}
    alert_rule_test: *silent

  - name: a host whose disk fills up while its runs stand still
    interval: 15s
    input_series:
      - {series: 'up{job="host", instance="h:8084"}', values: '1x160 0x20'}
      - {series: 'disk_total_bytes{job="host", instance="h:8084"}', values: '100e9x160'}
      - {series: 'disk_free_bytes{job="host", instance="h:8084"}', values: '6e9x20 4e9x140'}
      - {series: 'coppice_run_phase{run="kept", phase="unblinding"}', values: '1x160'}
      - {series: 'coppice_round_number{run="kept"}', values: '3x160'}
      - {series: 'coppice_run_phase{run="busy", phase="unblinding"}', values: '1x160'}
      - {series: 'coppice_round_number{run="busy"}', values: '0+1x160'}
      - {series: 'coppice_run_phase{run="new", phase="starting"}', values: '1x160'}
    alert_rule_test:
      - {eval_time: 4m, alertname: CoppiceDiskNearlyFull}
      - eval_time: 6m
        alertname: CoppiceDiskNearlyFull
        exp_alerts:
          - exp_labels: {severity: critical, job: host, instance: 'h:8084'}
            exp_annotations: {summary: "The log's disk has only 4GB free, and the host stops when it is full."}
      - eval_time: 11m
        alertname: CoppiceKeepersOverdue
        exp_alerts:
          - exp_labels: {severity: critical, run: kept, phase: unblinding}
            exp_annotations: {summary: 'Run kept waits for its keepers to unblind a round.'}
      - eval_time: 31m
        alertname: CoppiceRunNotStarted
        exp_alerts:
          - exp_labels: {severity: warning, run: new, phase: starting}
            exp_annotations: {summary: 'Run new has waited for its first round for 30 minutes.'}
      - eval_time: 44m
        alertname: CoppiceHostDown
        exp_alerts:
          - exp_labels: {severity: critical, job: host, instance: 'h:8084'}
            exp_annotations: {summary: 'The host h:8084 does not answer, so no run continues.'}

  - name: no aggregator at all
    interval: 15s
    input_series:
      - {series: 'coppice_pruning_runs{instance="p:8082"}', values: '1x20'}
    alert_rule_test:
      - eval_time: 4m
        alertname: CoppiceAggregatorDown
        exp_alerts:
          - exp_labels: {severity: critical, job: aggregator}
            exp_annotations: {summary: 'An aggregator instance does not answer, or there is none.'}

  - name: rounds that do not go on
    interval: 15s
    input_series:
      - {series: 'coppice_run_phase{run="stuck", phase="round_open"}', values: '1x120'}
      - {series: 'coppice_round_deadline_timestamp_seconds{run="stuck"}', values: '60x120'}
      - {series: 'coppice_round_admitted{run="stuck"}', values: '1x120'}
      - {series: 'coppice_round_quorum{run="stuck"}', values: '2x120'}
      - {series: 'coppice_rounds_reopened_total{run="again"}', values: '0x20 1x100'}
      - {series: 'coppice_run_phase{run="waits", phase="waiting_for_mask"}', values: '1x120'}
      - {series: 'coppice_round_deadline_timestamp_seconds{run="waits"}', values: 'NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN'}
      - {series: 'coppice_round_behind{run="waits"}', values: '5x120'}
      - {series: 'coppice_evaluation_accuracy{run="falls"}', values: '0.9x40 0.75x80'}
      - {series: 'coppice_evaluation_loss{run="falls"}', values: '1x40 NaN NaN NaN NaN NaN NaN NaN NaN'}
    alert_rule_test:
      - eval_time: 2m
        alertname: CoppiceQuorumNotReached
        exp_alerts:
          - exp_labels: {severity: warning, run: stuck}
            exp_annotations: {summary: 'A round of run stuck did not have its quorum at the deadline.'}
      - eval_time: 6m
        alertname: CoppiceQuorumNotReached
        exp_alerts:
          - exp_labels: {severity: warning, run: stuck}
            exp_annotations: {summary: 'A round of run stuck did not have its quorum at the deadline.'}
          - exp_labels: {severity: warning, run: again}
            exp_annotations: {summary: 'A round of run again did not have its quorum at the deadline.'}
      - eval_time: 10m
        alertname: CoppiceRoundStuck
        exp_alerts:
          - exp_labels: {severity: critical, run: stuck}
            exp_annotations: {summary: 'The open round of run stuck is 9m 0s past its deadline.'}
      - eval_time: 4m
        alertname: CoppiceRoundStuck
      - eval_time: 6m
        alertname: CoppiceMaskOverdue
        exp_alerts:
          - exp_labels: {severity: critical, run: waits, phase: waiting_for_mask}
            exp_annotations: {summary: 'Run waits has waited for a mask for 5 minutes.'}
      - eval_time: 6m
        alertname: CoppiceModelBehind
        exp_alerts:
          - exp_labels: {severity: warning, run: waits}
            exp_annotations: {summary: 'The pruning service has not folded the last 5 closed rounds of run waits.'}
      - eval_time: 25m
        alertname: CoppiceAccuracyFalling
        exp_alerts:
          - exp_labels: {severity: warning, run: falls}
            exp_annotations: {summary: 'The accuracy of run falls is 75%, ten points below its best.'}
      - eval_time: 12m
        alertname: CoppiceLossNotFinite
        exp_alerts:
          - exp_labels: {severity: critical, run: falls}
            exp_annotations: {summary: 'The loss of run falls is not finite, so its model is lost.'}

  - name: records that do not hold, and too many of them
    interval: 15s
    input_series:
      - {series: 'coppice_updates_admitted_total{run="r"}', values: '0+3x120'}
      - {series: 'coppice_updates_rejected_total{run="r", reason="late"}', values: '0+1x120'}
      - {series: 'coppice_records_rejected_total{topic="updates", reason="undecodable"}', values: '_x80 1x40'}
      - {series: 'coppice_records_ignored_total{job="agent", topic="masks", reason="malformed"}', values: '_x80 1x40'}
      - {series: 'kafka_consumer_fetch_manager_records_lag{topic="coppice.updates", job="aggregator", instance="a:8084"}', values: '0+10x120'}
      - {series: 'coppice_shard_reread_seconds_sum{partition="0", cause="rebuild"}', values: '0x20 120x100'}
      - {series: 'coppice_shard_reread_records_total{partition="0", cause="close"}', values: '0+20x120'}
    alert_rule_test:
      - eval_time: 25m
        alertname: CoppiceRejectionsRising
        exp_alerts:
          - exp_labels: {severity: warning, run: r}
            exp_annotations: {summary: '25% of the updates of run r are rejected.'}
      - eval_time: 25m
        alertname: CoppiceRecordsRejected
        exp_alerts:
          - exp_labels: {severity: info, topic: updates, reason: undecodable}
            exp_annotations: {summary: 'Records of updates cannot be used (undecodable); the topic rejects has them.'}
      - eval_time: 25m
        alertname: CoppiceRecordsIgnored
        exp_alerts:
          - exp_labels: {severity: warning, job: agent, topic: masks, reason: malformed}
            exp_annotations: {summary: 'agent finds records of masks that are invalid (malformed). Run an audit.'}
      - eval_time: 25m
        alertname: CoppiceLagGrowing
        exp_alerts:
          - exp_labels: {severity: warning, job: aggregator}
            exp_annotations: {summary: 'The aggregators are too slow; they are 1000 records behind.'}
      - eval_time: 10m
        alertname: CoppiceRebuildTooLong
        exp_alerts:
          - exp_labels: {severity: warning, partition: '0', cause: rebuild}
            exp_annotations: {summary: 'Partition 0 needed 2m 0s to rebuild its sums after a start or a rebalance.'}
      - eval_time: 30m
        alertname: CoppiceRoundsReadAgain
        exp_alerts:
          - exp_labels: {severity: info, partition: '0'}
            exp_annotations: {summary: 'Partition 0 reads updates twice, because its sums have no room on the heap or agents submit again.'}
