# Run with: promtool test rules alerts_test.yml
#
# Each case lists every alert that has fired up to eval_time, so all others must have stayed quiet. Samples are a minute apart.
# No case depends on whether a range includes its left end, which changed in Prometheus 3.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: three healthy nodes, whose leader changes at minute 10
    interval: 1m
    input_series:
      - &up1 {series: 'up{job="lockstep", instance="n1"}', values: 1x70}
      - &up2 {series: 'up{job="lockstep", instance="n2"}', values: 1x70}
      - &up3 {series: 'up{job="lockstep", instance="n3"}', values: 1x70}
      - {series: 'lockstep_raft_is_leader{instance="n1"}', values: 1x10 0x59}
      - {series: 'lockstep_raft_is_leader{instance="n2"}', values: 0x9 1x60}
      - {series: 'lockstep_raft_leader_known{instance="n1"}', values: 1x10 0 1x58}
      - {series: 'lockstep_raft_term{instance="n1"}', values: 7x9 8x60}
      - {series: 'lockstep_raft_peers{instance="n1"}', values: 3x70}
      - {series: 'lockstep_raft_last_contact_seconds{instance="n3"}', values: 0x9 12 0x59}
      - {series: 'lockstep_raft_log_bytes{instance="n1"}', values: 30000000x70}
      - {series: 'lockstep_lanes_unassigned{instance="n2"}', values: 0x9 16 0x59}
      - {series: 'lockstep_cluster_config_conflict{instance="n2"}', values: 0x20 1 1 0x47}
      - {series: 'lockstep_cluster_diverged{instance="n2"}', values: 0x70}
      - {series: 'lockstep_config_reload_failures_total{instance="n1"}', values: 2x70}
      - {series: 'lockstep_build_info{instance="n1", version="1"}', values: 1x30 stale}
      - {series: 'lockstep_build_info{instance="n2", version="2"}', values: 1x70}
      - {series: 'lockstep_failover_safe{instance="n1", link="dr"}', values: 1x9 stale}
      - {series: 'lockstep_failover_safe{instance="n2", link="dr"}', values: _x10 0 1x59}
      - {series: 'lockstep_failover_skipped_records{instance="n2", link="dr"}', values: _x10 0x59}
      - {series: 'lockstep_failover_repeated_records{instance="n2", link="dr"}', values: _x10 0x59}
      - {series: 'lockstep_lane_lag_seconds{instance="n1", link="dr"}', values: 40x9 90 90 40x58}
      - {series: 'lockstep_lane_lag_seconds{instance="n2", link="dr"}', values: 40x70}
      - {series: 'lockstep_lane_lag_records{instance="n1", link="dr"}', values: 5x70}
      - {series: 'lockstep_lane_source_stable_offset{instance="n1", link="dr"}', values: 0+100x70}
      - {series: 'lockstep_copied_records_total{instance="n1", link="dr"}', values: 0+100x70}
      - {series: 'lockstep_state_saved_timestamp_seconds{instance="n1", link="dr"}', values: 0+60x70}
      - {series: 'lockstep_copied_records_total{instance="n2", link="dr"}', values: 0+100x9 900x60} # idle from minute 10
      - {series: 'lockstep_state_saved_timestamp_seconds{instance="n2", link="dr"}', values: 0+60x9 540x60}
      - {series: 'lockstep_lane_state{instance="n1", link="dr", state="retrying", reason="network"}', values: _x10 4x5 stale}
      - {series: 'lockstep_lanes_unsealed{instance="n2", link="dr"}', values: 0x9 16 0x59}
      - {series: 'lockstep_link_held{instance="n1", link="dr"}', values: 0x70}
      - {series: 'lockstep_link_split_brain{instance="n1", link="dr"}', values: 0x70}
      - {series: 'lockstep_open_transaction_seconds{instance="n1", link="dr"}', values: 0+60x14 0x55}
      - {series: 'lockstep_throttle_seconds_total{instance="n1", link="dr", side="source"}', values: 0+6x70}
      - {series: 'lockstep_group_state{instance="n2", link="dr", group="g", state="synced"}', values: _x10 1x60}
      - {series: 'lockstep_group_checkpoint_age_seconds{instance="n2", link="dr", group="g"}', values: _x10 70 2x59}
      - {series: 'lockstep_group_alarm{instance="n2", link="dr", group="g", alarm="lag", severity="warning"}', values: _x10 1x60}
      - {series: 'lockstep_topics{instance="n2", link="dr", state="skipped"}', values: _x10 9x60}
      - {series: 'lockstep_topic_pass_timestamp_seconds{instance="n1", link="dr"}', values: 0+60x9 stale}
      - {series: 'lockstep_topic_pass_timestamp_seconds{instance="n2", link="dr"}', values: _x10 600+60x60}
      - {series: 'lockstep_topic_kind_condition{instance="n2", link="dr", kind="acls", condition="off"}', values: _x10 1x60}
      - {series: 'lockstep_verify_mismatches{instance="n2", link="dr", state="acknowledged"}', values: _x10 3x60}
      - {series: 'lockstep_verify_last_success_timestamp_seconds{instance="n2", link="dr"}', values: -3000x70}
      - {series: 'lockstep_verify_interval_seconds{instance="n2", link="dr"}', values: 3600x70}
      - {series: 'lockstep_schemas_versions{instance="n2", link="dr", state="copied"}', values: _x10 50x60}
      - {series: 'lockstep_schemas_versions{instance="n2", link="dr", state="pending"}', values: _x10 2 2 0x58}
      - {series: 'lockstep_schemas_sync_failed{instance="n2", link="dr"}', values: _x10 1 0x59}
      - {series: 'lockstep_schemas_listed_timestamp_seconds{instance="n2", link="dr"}', values: _x10 -80000x60}
      - {series: 'lockstep_snapshot_age_seconds{instance="n2", cluster="primary"}', values: _x10 +Inf 0+60x59}
      - {series: 'lockstep_snapshot_interval_seconds{instance="n2", cluster="primary"}', values: _x10 3600x60}
    promql_expr_test:
      - {eval_time: 70m, expr: &fired 'group without (alertstate, job, severity) (last_over_time(ALERTS{alertstate="firing"}[1d]))'}

  - name: lanes in trouble, spread over the nodes
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_lane_lag_seconds{instance="n1", link="dr"}', values: 1x70}
      - {series: 'lockstep_lane_lag_seconds{instance="n2", link="dr"}', values: 0+60x70}
      - {series: 'lockstep_failover_safe{instance="n1", link="dr"}', values: 0x70}
      - {series: 'lockstep_lanes_lag_unknown{instance="n1", link="dr"}', values: 2x70}
      - {series: 'lockstep_lanes_lag_unknown{instance="n2", link="dr"}', values: 1x70}
      - {series: 'lockstep_lane_state{instance="n1", link="dr", state="stopped", reason="source_deleted"}', values: 2x70}
      - {series: 'lockstep_lane_state{instance="n1", link="dr", state="stopped", reason="too_large"}', values: 1x70}
      - {series: 'lockstep_lane_state{instance="n2", link="dr", state="stopped", reason="too_large"}', values: 1x70}
      - {series: 'lockstep_lane_state{instance="n2", link="dr", state="retrying", reason="unsealed"}', values: 4x70}
      - {series: 'lockstep_lanes_unsealed{instance="n2", link="dr"}', values: 4x70}
      - {series: 'lockstep_lane_source_stable_offset{instance="n2", link="dr"}', values: 0+100x70}
      - {series: 'lockstep_lane_lag_records{instance="n2", link="dr"}', values: 0+100x70}
      - {series: 'lockstep_copied_records_total{instance="n2", link="dr"}', values: 7x70}
      - {series: 'lockstep_open_transaction_seconds{instance="n2", link="dr"}', values: 0+60x70}
      - {series: 'lockstep_throttle_seconds_total{instance="n1", link="dr", side="target"}', values: 0+20x70}
      - {series: 'lockstep_throttle_seconds_total{instance="n2", link="dr", side="target"}', values: 0+20x70}
      - {series: 'lockstep_link_held{instance="n1", link="replaced", reason="source_replaced"}', values: 1x70}
    promql_expr_test:
      - eval_time: 30m
        expr: *fired
        exp_samples:
          - {value: 1, labels: '{alertname="LockstepBehind", link="dr"}'}
          - {value: 1, labels: '{alertname="LockstepFailoverUnsafe", link="dr"}'}
          - {value: 1, labels: '{alertname="LockstepLagUnknown", link="dr"}'}
          - {value: 1, labels: '{alertname="LockstepLanesStopped", link="dr", reason="too_large"}'}
          - {value: 1, labels: '{alertname="LockstepLanesRetrying", link="dr", reason="unsealed"}'}
          - {value: 1, labels: '{alertname="LockstepLanesUnsealed", link="dr"}'}
          - {value: 1, labels: '{alertname="LockstepNotMoving", link="dr"}'}
          - {value: 1, labels: '{alertname="LockstepOpenTransaction", link="dr"}'}
          - {value: 1, labels: '{alertname="LockstepThrottled", link="dr", side="target"}'}
          - {value: 1, labels: '{alertname="LockstepLinkHeld", link="replaced", reason="source_replaced"}'}

  - name: an instance may stand by while another one copies
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_link_held{instance="n1", link="dr", reason="superseded"}', values: 1x70}
      - {series: 'lockstep_lane_state{instance="n2", link="dr", state="copying", reason=""}', values: 4x10 stale}
    promql_expr_test:
      - {eval_time: 10m, expr: *fired}
      - eval_time: 15m
        expr: *fired
        exp_samples: [{value: 1, labels: '{alertname="LockstepLinkHeld", link="dr", reason="superseded"}'}]

  - name: a cluster is down only if no node reaches it, and the old source may stay down after a failover
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_link_cluster_up{instance="n1", link="dr", side="source"}', values: 1x4 0x65}
      - {series: 'lockstep_link_cluster_up{instance="n1", link="dr", side="target"}', values: 0x70}
      - {series: 'lockstep_link_cluster_up{instance="n2", link="dr", side="target"}', values: 1x70}
      - {series: 'lockstep_link_failed_over{instance="n1", link="dr"}', values: 0x70}
      - {series: 'lockstep_link_cluster_up{instance="n1", link="eu", side="source"}', values: 1 0 1x68}
      - {series: 'lockstep_link_cluster_up{instance="n1", link="eu", side="target"}', values: 1x4 0x65}
      - {series: 'lockstep_link_cluster_up{instance="n1", link="over", side="source"}', values: 0x70}
      - {series: 'lockstep_link_failed_over{instance="n1", link="over"}', values: 1x70}
      - {series: 'lockstep_link_cluster_up{instance="n1", link="stage", side="source"}', values: 0x70}
      - {series: 'lockstep_link_cluster_up{instance="n1", link="stage", side="target"}', values: 0x70}
      - {series: 'lockstep_link_staging{instance="n1", link="stage"}', values: 1x70}
    promql_expr_test:
      - {eval_time: 4m, expr: *fired}
      - eval_time: 7m
        expr: *fired
        exp_samples:
          - &source {value: 1, labels: '{alertname="LockstepSourceDown", link="dr"}'}
          - &target {value: 1, labels: '{alertname="LockstepTargetDown", link="eu"}'}
      - eval_time: 65m
        expr: *fired
        exp_samples: [*source, *target, {value: 1, labels: '{alertname="LockstepNoStandby", link="over"}'}]

  - name: topics were failed over alone
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_topics_failed_over{instance="n1", link="dr"}', values: 2x70}
      - {series: 'lockstep_topics_failed_over{instance="n1", link="eu"}', values: 0x70}
    promql_expr_test:
      - {eval_time: 55m, expr: *fired}
      - {eval_time: 65m, expr: *fired, exp_samples: [{value: 1, labels: '{alertname="LockstepTopicsWithoutStandby", link="dr"}'}]}

  - name: a deleted source topic has no lag, and pages no operator
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_lane_state{instance="n1", link="dr", state="stopped", reason="source_deleted"}', values: 3x70}
      - {series: 'lockstep_lanes_lag_unknown{instance="n1", link="dr"}', values: 3x70}
    promql_expr_test: [{eval_time: 30m, expr: *fired}]

  - name: n2 stops storing its progress and n3 never does, while n1 does
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_copied_records_total{instance="n1", link="dr"}', values: 0+100x70}
      - {series: 'lockstep_copied_records_total{instance="n2", link="dr"}', values: 0+100x70}
      - {series: 'lockstep_copied_records_total{instance="n3", link="dr"}', values: 0+100x70}
      - {series: 'lockstep_state_saved_timestamp_seconds{instance="n1", link="dr"}', values: 0+60x70}
      - {series: 'lockstep_state_saved_timestamp_seconds{instance="n2", link="dr"}', values: 0+60x4 240x65}
    promql_expr_test:
      - eval_time: 12m
        expr: *fired
        exp_samples:
          - {value: 1, labels: '{alertname="LockstepPositionsNotStored", link="dr", instance="n2"}'}
          - {value: 1, labels: '{alertname="LockstepPositionsNotStored", link="dr", instance="n3"}'}

  - name: a pause is reported after an hour, and not as a stall
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_link_held{instance="n1", link="dr", reason="paused"}', values: 1x70}
      - {series: 'lockstep_lane_source_stable_offset{instance="n1", link="dr"}', values: 0+100x70}
      - {series: 'lockstep_lane_lag_records{instance="n1", link="dr"}', values: 0+100x70}
      - {series: 'lockstep_topic_pass_timestamp_seconds{instance="n1", link="dr"}', values: 0x70}
      - {series: 'lockstep_schemas_listed_timestamp_seconds{instance="n1", link="dr"}', values: -100000x70}
    promql_expr_test:
      - {eval_time: 55m, expr: *fired}
      - {eval_time: 65m, expr: *fired, exp_samples: [{value: 1, labels: '{alertname="LockstepLinkPausedForLong", link="dr"}'}]}

  - name: counters that first appear, that grow, and that return with the same value after a restart
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_gap_records_total{job="lockstep", instance="n1", link="dr"}', values: _x30 500x40}
      - {series: 'lockstep_foreign_writer_total{job="lockstep", instance="n1", link="dr", topic="orders"}', values: _x30 1x40}
      - {series: 'lockstep_source_truncations_total{job="lockstep", instance="n1", link="dr"}', values: _x30 1x40}
      - {series: 'lockstep_gap_records_total{job="lockstep", instance="n2", link="grows"}', values: 5x49 6x20}
      - {series: 'lockstep_source_truncations_total{job="lockstep", instance="n3", link="restarts"}', values: 1x48 stale 1x20}
      - {series: 'process_start_time_seconds{job="lockstep", instance="n3"}', values: 0x48 stale 2970x20}
    promql_expr_test:
      - eval_time: 31m
        expr: &firing 'group without (alertstate, job, severity) (ALERTS{alertstate="firing"})'
        exp_samples:
          - {value: 1, labels: '{alertname="LockstepRecordsLost", link="dr"}'}
          - {value: 1, labels: '{alertname="LockstepForeignWriter", link="dr", topic="orders"}'}
          - {value: 1, labels: '{alertname="LockstepSourceTruncated", link="dr"}'}
      - eval_time: 52m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="LockstepRecordsLost", link="grows"}'}
          - {value: 1, labels: '{alertname="LockstepSourceTruncated", link="restarts"}'}

  - name: old counters do not page again 15 minutes after a failed scrape
    interval: 1m
    input_series:
      - {series: 'up{job="lockstep", instance="n1"}', values: 1x29 0 1x39}
      - {series: 'lockstep_gap_records_total{instance="n1", link="dr"}', values: 500x29 stale 500x39}
      - {series: 'lockstep_foreign_writer_total{instance="n1", link="dr", topic="orders"}', values: 1x29 stale 1x39}
      - {series: 'lockstep_source_truncations_total{instance="n1", link="dr"}', values: 1x29 stale 1x39}
    promql_expr_test: [{eval_time: 45m, expr: *firing}]

  - name: a staging link that is behind, paused, written to and filtered
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_link_staging{instance="n1", link="paused"}', values: 1x70}
      - {series: 'lockstep_link_held{instance="n1", link="paused", reason="paused"}', values: 1x70}
      - {series: 'lockstep_link_staging{instance="n1", link="qa"}', values: 1x70}
      - {series: 'lockstep_lane_lag_seconds{instance="n2", link="qa"}', values: 900x70}
      - {series: 'lockstep_lanes_lag_unknown{instance="n2", link="qa"}', values: 1x70}
      - {series: 'lockstep_lane_source_stable_offset{instance="n2", link="qa"}', values: 0+100x70}
      - {series: 'lockstep_lane_lag_records{instance="n2", link="qa"}', values: 5x70}
      - {series: 'lockstep_rule_records_total{instance="n2", link="qa", topic="users", outcome="filtered"}', values: 0+100x70}
      - {series: 'lockstep_foreign_writer_total{instance="n2", link="qa", topic="users"}', values: _x5 1+1x65}
      - {series: 'lockstep_group_state{instance="n1", link="qa", group="g", state="moved_on_target"}', values: 1x70}
      - {series: 'lockstep_group_checkpoint_age_seconds{instance="n1", link="qa", group="g"}', values: 900x70}
    promql_expr_test: [{eval_time: 70m, expr: *fired}]

  - name: a link that has failed over keeps its last values, and then a producer writes to the old source
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_link_failed_over{instance="n1", link="dr"}', values: 1x70}
      - {series: 'lockstep_open_transaction_seconds{instance="n1", link="dr"}', values: 1000x70}
      - {series: 'lockstep_state_saved_timestamp_seconds{instance="n1", link="dr"}', values: 0x70}
      - {series: 'lockstep_last_drill_timestamp_seconds{instance="n1", link="dr"}', values: -9000000x70}
      - {series: 'lockstep_last_drill_checks{instance="n1", link="dr", result="failed"}', values: 1x70}
      - {series: 'lockstep_link_split_brain{instance="n1", link="dr"}', values: 0x20 1x49}
    promql_expr_test:
      - {eval_time: 20m, expr: *fired}
      - {eval_time: 21m, expr: *fired, exp_samples: [{value: 1, labels: '{alertname="LockstepSplitBrain", link="dr"}'}]}

  - name: what only the leader reports is in trouble
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_group_state{instance="n1", link="dr", group="g", state="suspect_source"}', values: 1x70}
      - {series: 'lockstep_group_checkpoint_age_seconds{instance="n1", link="dr", group="g"}', values: 0+60x70}
      - {series: 'lockstep_group_alarm{instance="n1", link="dr", group="g", alarm="stalled", severity="critical"}', values: 1x70}
      - {series: 'lockstep_group_alarms{instance="n1", link="dr", severity="critical"}', values: 1x70}
      - {series: 'lockstep_topics{instance="n1", link="dr", state="failed"}', values: 1x70}
      - {series: 'lockstep_topic_pass_timestamp_seconds{instance="n1", link="dr"}', values: 0x70}
      - {series: 'lockstep_topic_kind_condition{instance="n1", link="dr", kind="acls", condition="partly"}', values: 1x70}
      - {series: 'lockstep_last_drill_timestamp_seconds{instance="n2", link="dr"}', values: -9000000x70}
      - {series: 'lockstep_last_drill_checks{instance="n2", link="dr", result="failed"}', values: 1x70}
      - {series: 'lockstep_verify_last_success_timestamp_seconds{instance="n1", link="dr"}', values: -11000x70}
      - {series: 'lockstep_verify_interval_seconds{instance="n1", link="dr"}', values: 3600x70}
      - {series: 'lockstep_verify_failed_lanes{instance="n1", link="unreadable"}', values: 1x70}
      - {series: 'lockstep_schemas_versions{instance="n1", link="dr", state="refused"}', values: 1x70}
      - {series: 'lockstep_schemas_sync_failed{instance="n1", link="dr"}', values: 1x70}
      - {series: 'lockstep_schemas_listed_timestamp_seconds{instance="n1", link="dr"}', values: -100000x70}
      - {series: 'lockstep_snapshot_age_seconds{instance="n1", cluster="primary"}', values: +Inf+0x70}
      - {series: 'lockstep_snapshot_interval_seconds{instance="n1", cluster="primary"}', values: 3600x70}
    promql_expr_test:
      - eval_time: 65m
        expr: *fired
        exp_samples:
          - {value: 1, labels: '{alertname="LockstepGroupNotInStep", link="dr", state="suspect_source"}'}
          - {value: 1, labels: '{alertname="LockstepGroupsOld", link="dr"}'}
          - {value: 1, labels: '{alertname="LockstepGroupAlarm", link="dr", group="g", alarm="stalled"}'}
          - {value: 1, labels: '{alertname="LockstepTopicsNotCopied", link="dr", state="failed"}'}
          - {value: 1, labels: '{alertname="LockstepTopicsNotCompared", link="dr"}'}
          - {value: 1, labels: '{alertname="LockstepTopicsKeptPartly", link="dr", kind="acls", condition="partly"}'}
          - {value: 1, labels: '{alertname="LockstepDrillOverdue", link="dr"}'}
          - {value: 1, labels: '{alertname="LockstepDrillFailed", link="dr"}'}
          - {value: 1, labels: '{alertname="LockstepVerifyOverdue", link="dr"}'}
          - {value: 1, labels: '{alertname="LockstepVerifyOverdue", link="unreadable"}'}
          - {value: 1, labels: '{alertname="LockstepSchemasMissing", link="dr", state="refused"}'}
          - {value: 1, labels: '{alertname="LockstepSchemaSyncFailing", link="dr"}'}
          - {value: 1, labels: '{alertname="LockstepSchemasNotCompared", link="dr"}'}
          - {value: 1, labels: '{alertname="LockstepSnapshotsOld", cluster="primary"}'}

  - name: a group would skip records until it is repaired, while others catch up or only read again
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_failover_skipped_records{instance="n1", link="dr"}', values: 30x9 stale}
      - {series: 'lockstep_failover_skipped_records{instance="n2", link="dr"}', values: _x10 30x19 0x40}
      - {series: 'lockstep_failover_skipped_records{instance="n1", link="catches-up"}', values: 240-20x12 0x57}
      - {series: 'lockstep_failover_skipped_records{instance="n1", link="repeats"}', values: 0x70}
      - {series: 'lockstep_failover_repeated_records{instance="n1", link="repeats"}', values: 899x70}
    promql_expr_test:
      - {eval_time: 14m, expr: *fired}
      - {eval_time: 16m, expr: *fired, exp_samples: &skips [{value: 1, labels: '{alertname="LockstepGroupSkips", link="dr"}'}]}
      - {eval_time: 31m, expr: 'ALERTS{alertstate="firing"}'}
      - {eval_time: 70m, expr: *fired, exp_samples: *skips}

  - name: a mismatch keeps firing while the leader changes, and ends once it is acknowledged
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_verify_mismatches{instance="n1", link="dr", state="open"}', values: 3x9 stale}
      - {series: 'lockstep_verify_mismatches{instance="n2", link="dr", state="open"}', values: _x11 3x8 0x9}
    promql_expr_test:
      - {eval_time: 10m, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="LockstepVerifyMismatch", link="dr"}'}]}
      - {eval_time: 20m, expr: *firing}

  - name: the leader n1 cannot be scraped, and n3 rejoins without its data
    interval: 1m
    input_series:
      - {series: 'up{job="lockstep", instance="n1"}', values: 0x70}
      - *up2
      - *up3
      - {series: 'lockstep_raft_is_leader{instance="n2"}', values: 0x70}
      - {series: 'lockstep_raft_leader_known{instance="n2"}', values: 1x70}
      - {series: 'lockstep_raft_term{instance="n2"}', values: 40x70}
      - {series: 'lockstep_raft_term{instance="n3"}', values: 40x9 0 40x59}
    promql_expr_test: [{eval_time: 30m, expr: *fired, exp_samples: [{value: 1, labels: '{alertname="LockstepDown", instance="n1"}'}]}]

  - name: nodes that lose their quorum, disagree, and then form two clusters
    interval: 1m
    input_series:
      - *up1
      - *up2
      - {series: 'lockstep_raft_peers{instance="n1"}', values: 3x70}
      - {series: 'lockstep_raft_leader_known{instance="n1"}', values: 0x9 1x60}
      - {series: 'lockstep_raft_is_leader{instance="n1"}', values: 0x9 1x60}
      - {series: 'lockstep_raft_is_leader{instance="n2"}', values: 0x9 1x60}
      - {series: 'lockstep_raft_last_contact_seconds{instance="n2"}', values: 0+60x9 0x60}
      - {series: 'lockstep_raft_term{instance="n1"}', values: 1+1x9 10x60}
      - {series: 'lockstep_raft_log_bytes{instance="n2"}', values: 2000000000x70}
      - {series: 'lockstep_lanes_unassigned{instance="n1"}', values: 16x70}
      - {series: 'lockstep_cluster_config_conflict{instance="n1"}', values: 1x70}
      - {series: 'lockstep_cluster_diverged{instance="n1"}', values: 1x70}
      - {series: 'lockstep_config_reload_failures_total{instance="n2"}', values: 0x9 1x60}
      - {series: 'lockstep_build_info{instance="n1", version="1"}', values: 1x70}
      - {series: 'lockstep_build_info{instance="n2", version="2"}', values: 1x70}
    promql_expr_test:
      - eval_time: 65m
        expr: *fired
        exp_samples:
          - {value: 1, labels: '{alertname="LockstepNodeNotScraped"}'}
          - {value: 1, labels: '{alertname="LockstepNoLeader"}'}
          - {value: 1, labels: '{alertname="LockstepTwoLeaders"}'}
          - {value: 1, labels: '{alertname="LockstepOutOfTouch", instance="n2"}'}
          - {value: 1, labels: '{alertname="LockstepElectionsOften"}'}
          - {value: 1, labels: '{alertname="LockstepRaftLogLarge", instance="n2"}'}
          - {value: 1, labels: '{alertname="LockstepLanesUnassigned"}'}
          - {value: 1, labels: '{alertname="LockstepConfigConflict"}'}
          - {value: 1, labels: '{alertname="LockstepDiverged"}'}
          - {value: 1, labels: '{alertname="LockstepConfigRejected", instance="n2"}'}
          - {value: 1, labels: '{alertname="LockstepVersionsDiffer"}'}

  - name: the only node disappears from service discovery
    interval: 1m
    input_series: [{series: 'up{job="lockstep", instance="n1"}', values: 1x9 stale}]
    promql_expr_test:
      - {eval_time: 9m, expr: *fired}
      - {eval_time: 12m, expr: *fired, exp_samples: [{value: 1, labels: '{alertname="LockstepAllDown"}'}]}

  - name: a healthy archive without links, whose leader changes at minute 30; its old gaps are reported only at first
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_archive_age_seconds{instance="n1", archive="vault"}', values: 5x29 stale}
      - {series: 'lockstep_archive_cut_age_seconds{instance="n1", archive="vault"}', values: 6x20 200x4 6x3 stale}
      - {series: 'lockstep_cut_age_seconds{instance="n1", link="dr"}', values: 2x20 +Inf+0x4 2x3 stale}
      - {series: 'lockstep_archive_age_seconds{instance="n2", archive="vault"}', values: _x30 +Inf 5x39}
      - {series: 'lockstep_archive_interval_seconds{instance="n1", archive="vault"}', values: 10x29 stale}
      - {series: 'lockstep_archive_interval_seconds{instance="n2", archive="vault"}', values: _x30 10x40}
      - {series: 'lockstep_archive_gaps{instance="n1", archive="vault"}', values: 2x29 stale}
      - {series: 'lockstep_archive_gaps{instance="n2", archive="vault"}', values: _x31 2x39}
    promql_expr_test:
      - {eval_time: 70m, expr: 'last_over_time(ALERTS{alertstate="firing"}[50m])'}

  - name: an archive that stalls, one that was never complete, and a gap after an outage
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_archive_age_seconds{instance="n1", archive="vault"}', values: 0+60x70}
      - {series: 'lockstep_archive_interval_seconds{instance="n1", archive="vault"}', values: 10x70}
      - {series: 'lockstep_archive_age_seconds{instance="n1", archive="new"}', values: +Inf+0x70}
      - {series: 'lockstep_archive_interval_seconds{instance="n1", archive="new"}', values: 10x70}
      - {series: 'lockstep_archive_cut_whole{instance="n1", archive="new"}', values: 0x70}
      - {series: 'lockstep_archive_gaps{instance="n1", archive="new"}', values: 0x70}
      - {series: 'lockstep_archive_gaps{instance="n1", archive="vault"}', values: 0x10 stale _x40 1x18}
    promql_expr_test:
      - eval_time: 65m
        expr: *fired
        exp_samples:
          - {value: 1, labels: '{alertname="LockstepArchiveStale", archive="vault"}'}
          - {value: 1, labels: '{alertname="LockstepArchiveStale", archive="new"}'}
          - {value: 1, labels: '{alertname="LockstepArchiveGap", archive="vault"}'}

  - name: an archive whose mistyped pattern is corrected within minutes
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_archive_topics{instance="n1", archive="vault"}', values: 3x9 0x4 3x55}
      - {series: 'lockstep_archive_topics_unselected{instance="n1", archive="vault"}', values: 0x9 3x4 0x55}
    promql_expr_test:
      - eval_time: 65m
        expr: *fired
        exp_samples: []

  - name: an archive that has dropped a topic, and one that selects none
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_archive_topics{instance="n1", archive="fine"}', values: 3x70}
      - {series: 'lockstep_archive_topics_unselected{instance="n1", archive="fine"}', values: 0x70}
      - {series: 'lockstep_archive_topics{instance="n1", archive="mistyped"}', values: 2x70}
      - {series: 'lockstep_archive_topics_unselected{instance="n1", archive="mistyped"}', values: 1x70}
      - {series: 'lockstep_archive_topics{instance="n1", archive="empty"}', values: 0x70}
      - {series: 'lockstep_archive_topics_unselected{instance="n1", archive="empty"}', values: 0x70}
    promql_expr_test:
      - eval_time: 65m
        expr: *fired
        exp_samples:
          - {value: 1, labels: '{alertname="LockstepArchiveUnselected", archive="mistyped"}'}
          - {value: 1, labels: '{alertname="LockstepArchiveUnselected", archive="empty"}'}

  - name: cuts that keep up, one that stalls, and none at all
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_archive_age_seconds{instance="n1", archive="fine"}', values: 5x70}
      - {series: 'lockstep_archive_interval_seconds{instance="n1", archive="fine"}', values: 10x70}
      - {series: 'lockstep_archive_cut_age_seconds{instance="n1", archive="fine"}', values: 6x70}
      - {series: 'lockstep_archive_age_seconds{instance="n1", archive="held"}', values: 5x70}
      - {series: 'lockstep_archive_interval_seconds{instance="n1", archive="held"}', values: 10x70}
      - {series: 'lockstep_archive_cut_age_seconds{instance="n1", archive="held"}', values: 0+60x70}
      - {series: 'lockstep_archive_age_seconds{instance="n1", archive="none"}', values: 5x70}
      - {series: 'lockstep_archive_interval_seconds{instance="n1", archive="none"}', values: 10x70}
      - {series: 'lockstep_archive_cut_age_seconds{instance="n1", archive="none"}', values: +Inf+0x70}
      - {series: 'lockstep_cut_age_seconds{instance="n1", link="fine"}', values: 2x70}
      - {series: 'lockstep_cut_age_seconds{instance="n1", link="held"}', values: 0+60x70}
      - {series: 'lockstep_cut_age_seconds{instance="n1", link="none"}', values: +Inf+0x70}
      - {series: 'lockstep_cut_whole{instance="n1", link="held"}', values: 1x70}
      - {series: 'lockstep_cut_whole{instance="n1", link="none"}', values: 0x70}
      - {series: 'lockstep_archive_cut_whole{instance="n1", archive="none"}', values: 0x70}
    promql_expr_test:
      - eval_time: 65m
        expr: *fired
        exp_samples:
          - {value: 1, labels: '{alertname="LockstepArchiveCutStale", archive="held"}'}
          - {value: 1, labels: '{alertname="LockstepArchiveCutStale", archive="none"}'}
          - {value: 1, labels: '{alertname="LockstepCutStale", link="held"}'}
          - {value: 1, labels: '{alertname="LockstepCutStale", link="none"}'}

  - name: not whole for good, for a minute in every twelve under two leaders, and only at the start
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_cut_whole{instance="n1", link="gap"}', values: 0x70}
      - {series: 'lockstep_cut_whole{instance="n1", link="rare"}', values: 0 1x10 0 1x10 stale}
      - {series: 'lockstep_cut_whole{instance="n2", link="rare"}', values: _x24 0 1x10 0 1x10 0 1x10 0 1x9}
      - {series: 'lockstep_cut_whole{instance="n1", link="start"}', values: 0x8 1x61}
      - {series: 'lockstep_cut_age_seconds{instance="n1", link="start"}', values: +Inf+0x8 2x61}
      - {series: 'lockstep_cut_whole{instance="n1", link="slow"}', values: 0x40 1x29}
      - {series: 'lockstep_cut_age_seconds{instance="n1", link="slow"}', values: +Inf+0x40 2x29}
      - {series: 'lockstep_cut_whole{instance="n1", link="over"}', values: 0x20 stale}
      - {series: 'lockstep_link_failed_over{instance="n1", link="over"}', values: 0x20 1x49}
      - {series: 'lockstep_archive_cut_whole{instance="n1", archive="gap"}', values: 0x70}
      - {series: 'lockstep_archive_cut_whole{instance="n1", archive="rare"}', values: 0 1x10 0 1x10 0 1x10 0 1x10 0 1x10 0 1x9}
      - {series: 'lockstep_archive_cut_whole{instance="n1", archive="start"}', values: 0x8 1x61}
    promql_expr_test:
      - eval_time: 65m
        expr: *fired
        exp_samples:
          - {value: 1, labels: '{alertname="LockstepNotWhole", link="gap"}'}
          - {value: 1, labels: '{alertname="LockstepNotWhole", link="rare"}'}
          - {value: 1, labels: '{alertname="LockstepCutStale", link="slow"}'}
          - {value: 1, labels: '{alertname="LockstepArchiveNotWhole", archive="gap"}'}
          - {value: 1, labels: '{alertname="LockstepArchiveNotWhole", archive="rare"}'}

  - name: links without a cut while a cluster is down
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_link_cluster_up{instance="n1", link="one", side="source"}', values: 0x40 1x29}
      - {series: 'lockstep_cut_whole{instance="n1", link="one"}', values: 0x42 1x27}
      - {series: 'lockstep_link_cluster_up{instance="n1", link="two", side="target"}', values: 0x70}
      - {series: 'lockstep_cut_whole{instance="n1", link="two"}', values: 0x70}
    promql_expr_test:
      - eval_time: 65m
        expr: *fired
        exp_samples:
          - {value: 1, labels: '{alertname="LockstepSourceDown", link="one"}'}
          - {value: 1, labels: '{alertname="LockstepTargetDown", link="two"}'}

  # TestAlerts_AnOutageIsOnePage runs the rules on all series of one node. These cases add other nodes, archives and other faults.
  - name: three nodes lose the source from minute 5 to 30
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_link_cluster_up{instance="n1", link="dr", side="source"}', values: 1x4 0x24 1x40}
      - {series: 'lockstep_link_cluster_up{instance="n2", link="dr", side="source"}', values: 1x4 0x24 1x40}
      - {series: 'lockstep_link_cluster_up{instance="n3", link="dr", side="source"}', values: 1x5 0x24 1x39}
      - {series: 'lockstep_lane_state{instance="n1", link="dr", state="retrying", reason="network"}', values: _x5 1x25 stale}
      - {series: 'lockstep_lane_state{instance="n2", link="dr", state="retrying", reason="network"}', values: _x5 1x25 stale}
      - {series: 'lockstep_lane_state{instance="n3", link="dr", state="retrying", reason="network"}', values: _x5 1x25 stale}
      - {series: 'lockstep_link_cluster_info{instance="n1", link="dr", side="source", cluster="a"}', values: 1x70}
      - {series: 'lockstep_group_state{instance="n1", link="dr", group="g", state="source_unreadable"}', values: _x5 1x25 stale}
      - {series: 'lockstep_group_checkpoint_age_seconds{instance="n1", link="dr", group="g"}', values: 0x4 30+60x25 0x39}
      - {series: 'lockstep_topic_kind_condition{instance="n1", link="dr", kind="configs", condition="unavailable"}', values: _x5 1x25 stale}
      - {series: 'lockstep_schemas_sync_failed{instance="n1", link="dr"}', values: 0x4 1x25 0x39}
      - {series: 'lockstep_lanes_lag_unknown{instance="n1", link="dr"}', values: 0x4 1x25 0x39}
      - {series: 'lockstep_lanes_lag_unknown{instance="n2", link="dr"}', values: 0x4 1x25 0x39}
      - {series: 'lockstep_lanes_lag_unknown{instance="n3", link="dr"}', values: 0x4 1x25 0x39}
      - {series: 'lockstep_group_alarm{instance="n1", link="dr", group="g", alarm="stalled", severity="critical"}', values: _x30 1 1 stale}
      - {series: 'lockstep_open_transaction_seconds{instance="n1", link="dr"}', values: 0x29 1500 0x39}
      - {series: 'lockstep_archive_source_info{instance="n1", archive="vault", cluster="a"}', values: 1x70}
      - {series: 'lockstep_archive_interval_seconds{instance="n1", archive="vault"}', values: 10x70}
      - {series: 'lockstep_archive_age_seconds{instance="n1", archive="vault"}', values: 0x4 30+60x25 0x39}
    promql_expr_test:
      - {eval_time: 7m, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="LockstepSourceDown", link="dr"}'}]}
      - {eval_time: 29m, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="LockstepSourceDown", link="dr"}'}]}
      - {eval_time: 60m, expr: *fired, exp_samples: [{value: 1, labels: '{alertname="LockstepSourceDown", link="dr"}'}]}

  - name: three nodes lose the target from minute 5 to 30, and catch up in five minutes
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_link_cluster_up{instance="n1", link="dr", side="target"}', values: 1x4 0x24 1x40}
      - {series: 'lockstep_link_cluster_up{instance="n2", link="dr", side="target"}', values: 1x4 0x24 1x40}
      - {series: 'lockstep_link_cluster_up{instance="n3", link="dr", side="target"}', values: 1x5 0x24 1x39}
      - {series: 'lockstep_lane_state{instance="n1", link="dr", state="retrying", reason="network"}', values: _x5 1x25 stale}
      - {series: 'lockstep_lane_state{instance="n2", link="dr", state="retrying", reason="network"}', values: _x5 1x25 stale}
      - {series: 'lockstep_lane_state{instance="n3", link="dr", state="retrying", reason="network"}', values: _x5 1x25 stale}
      - {series: 'lockstep_link_cluster_info{instance="n1", link="dr", side="target", cluster="b"}', values: 1x70}
      - {series: 'lockstep_group_state{instance="n1", link="dr", group="g", state="target_unreadable"}', values: _x5 1x25 stale}
      - {series: 'lockstep_group_checkpoint_age_seconds{instance="n1", link="dr", group="g"}', values: 0x4 30+60x25 0x39}
      - {series: 'lockstep_topic_kind_condition{instance="n1", link="dr", kind="configs", condition="unavailable"}', values: _x5 1x25 stale}
      - {series: 'lockstep_schemas_sync_failed{instance="n1", link="dr"}', values: 0x4 1x25 0x39}
      - {series: 'lockstep_failover_safe{instance="n1", link="dr"}', values: 1x4 0x25 1x39}
      - {series: 'lockstep_lanes_unsealed{instance="n2", link="dr"}', values: 0x9 1x20 0x39}
      - {series: 'lockstep_lane_lag_seconds{instance="n2", link="dr"}', values: 0x4 30+60x25 1200-300x4 0x34}
    promql_expr_test:
      - {eval_time: 7m, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="LockstepTargetDown", link="dr"}'}]}
      - {eval_time: 29m, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="LockstepTargetDown", link="dr"}'}]}
      - {eval_time: 60m, expr: *fired, exp_samples: [{value: 1, labels: '{alertname="LockstepTargetDown", link="dr"}'}]}

  - name: an outage from minute 20 hides no other fault, no earlier one, and no other link
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_link_cluster_up{instance="n1", link="dr", side="source"}', values: 1x19 0x50}
      - {series: 'lockstep_link_cluster_up{instance="n1", link="dr", side="target"}', values: 1x70}
      - {series: 'lockstep_link_cluster_info{instance="n1", link="dr", side="source", cluster="a"}', values: 1x70}
      - {series: 'lockstep_link_cluster_info{instance="n1", link="dr", side="target", cluster="b"}', values: 1x70}
      - {series: 'lockstep_failover_safe{instance="n1", link="dr"}', values: 1x24 0x45}
      - {series: 'lockstep_lane_state{instance="n1", link="dr", state="retrying", reason="min_isr"}', values: _x25 1x45}
      - {series: 'lockstep_group_state{instance="n1", link="dr", group="g", state="moved_on_target"}', values: _x25 1x45}
      - {series: 'lockstep_topic_kind_condition{instance="n1", link="dr", kind="acls", condition="partly"}', values: 1x70}
      - {series: 'lockstep_topic_kind_condition{instance="n1", link="dr", kind="configs", condition="unavailable"}', values: _x20 1x50}
      - {series: 'lockstep_lane_lag_seconds{instance="n1", link="eu"}', values: 0x24 60+60x45}
      - {series: 'lockstep_archive_source_info{instance="n1", archive="broken", cluster="a"}', values: 1x70}
      - {series: 'lockstep_archive_interval_seconds{instance="n1", archive="broken"}', values: 10x70}
      - {series: 'lockstep_archive_age_seconds{instance="n1", archive="broken"}', values: 0+60x70}
      - {series: 'lockstep_archive_source_info{instance="n1", archive="other", cluster="b"}', values: 1x70}
      - {series: 'lockstep_archive_interval_seconds{instance="n1", archive="other"}', values: 10x70}
      - {series: 'lockstep_archive_age_seconds{instance="n1", archive="other"}', values: 0x24 60+60x45}
    promql_expr_test:
      - eval_time: 50m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="LockstepSourceDown", link="dr"}'}
          - {value: 1, labels: '{alertname="LockstepFailoverUnsafe", link="dr"}'}
          - {value: 1, labels: '{alertname="LockstepLanesRetrying", link="dr", reason="min_isr"}'}
          - {value: 1, labels: '{alertname="LockstepGroupNotInStep", link="dr", state="moved_on_target"}'}
          - {value: 1, labels: '{alertname="LockstepTopicsKeptPartly", link="dr", kind="acls", condition="partly"}'}
          - {value: 1, labels: '{alertname="LockstepBehind", link="eu"}'}
          - {value: 1, labels: '{alertname="LockstepArchiveStale", archive="broken"}'}
          - {value: 1, labels: '{alertname="LockstepArchiveStale", archive="other"}'}

  - name: without the page of an outage, its consequences page
    interval: 1m
    input_series:
      - *up1
      - {series: 'lockstep_link_cluster_up{instance="n1", link="flaps", side="target"}', values: 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1}
      - {series: 'lockstep_lane_lag_seconds{instance="n1", link="flaps"}', values: 0+60x70}
      - {series: 'lockstep_link_cluster_up{instance="n1", link="cut", side="source"}', values: 0x70}
      - {series: 'lockstep_link_cluster_up{instance="n2", link="cut", side="source"}', values: 1x70}
      - {series: 'lockstep_lanes_lag_unknown{instance="n1", link="cut"}', values: 1x70}
      - {series: 'lockstep_link_cluster_up{instance="n1", link="stuck", side="target"}', values: 0x9 1x60}
      - {series: 'lockstep_lane_lag_seconds{instance="n1", link="stuck"}', values: 0+60x70}
    promql_expr_test:
      - eval_time: 18m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="LockstepBehind", link="flaps"}'}
          - {value: 1, labels: '{alertname="LockstepLagUnknown", link="cut"}'}
          - {value: 1, labels: '{alertname="LockstepBehind", link="stuck"}'}

  - name: an outage of hours leaves verifications and comparisons overdue
    interval: 1m
    input_series:
      - {series: 'up{job="lockstep", instance="n1"}', values: 1x150}
      - {series: 'lockstep_link_cluster_up{instance="n1", link="dr", side="source"}', values: 0x150}
      - {series: 'lockstep_verify_last_success_timestamp_seconds{instance="n1", link="dr"}', values: 0x150}
      - {series: 'lockstep_verify_interval_seconds{instance="n1", link="dr"}', values: 120x150}
      - {series: 'lockstep_topic_pass_timestamp_seconds{instance="n1", link="dr"}', values: 0x150}
      - {series: 'lockstep_schemas_listed_timestamp_seconds{instance="n1", link="dr"}', values: -86000x150}
    promql_expr_test: [{eval_time: 150m, expr: *fired, exp_samples: [*source]}]
