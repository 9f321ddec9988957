# Alerts for one Lockstep installation. "page" means that records may be lost or that the standby is unusable; "ticket" can
# wait for the morning. `promtool test rules alerts_test.yml` tests them.
#
# Every runbook_url starts with the same placeholder. Point it at your copy of Lockstep's docs directory, in one step:
#
#   sed -i.bak 's|https://lockstep[.]example/docs|https://git.example.com/lockstep/blob/main/docs|' alerts.yml
#
# If your Alertmanager routes by the severities critical and warning:
#
#   sed -i.bak 's/{severity: page}/{severity: critical}/; s/{severity: ticket}/{severity: warning}/' alerts.yml
#
# The Helm chart has values for both. The scrape job must be named lockstep. docs/monitoring.md has an example.
#
# - A lane is reported by the node that copies it, so lanes are summed. Groups, topics, schemas and verification are reported
#   by the leader, and not at all for a link that has failed over or is idle.
# - An unknown value has no series, which is never the same as 0.
# - Alerts that only concern a failover exclude staging links.
# - An outage is one page: its consequences are suppressed while LockstepSourceDown or LockstepTargetDown fires. The rules read
#   ALERTS for that, so nothing is suppressed without the page. A rule that names itself keeps firing if it fired before the outage.
# - A counter of something that should not happen first appears with a value above 0, which increase() misses. Such rules
#   also match a series that is new, or whose process has just started. They repeat once if scrapes stop for over 10 minutes.
groups:
  - name: lockstep-data
    rules:
      - alert: LockstepSourceDown
        expr: |
          max by (link) (lockstep_link_cluster_up{side="source"}) == 0
            unless on (link) lockstep_link_failed_over > 0
            unless on (link) lockstep_link_staging
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.link }}: the source is down, or no Lockstep node can reach it"
          description: A network cut or a rejected login looks the same, so check the source from its own network before you fail over. lockstep status has the error and the next command.
          runbook_url: https://lockstep.example/docs/runbooks/source-down.md#the-source-is-down
      - alert: LockstepTargetDown
        expr: max by (link) (lockstep_link_cluster_up{side="target"}) == 0 unless on (link) lockstep_link_staging
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.link }}: the target is down, or no Lockstep node can reach it"
          description: Nothing is copied and no failover is possible. Repair it before the source's retention deletes uncopied records. lockstep status has the error.
          runbook_url: https://lockstep.example/docs/runbooks/target-down.md#the-target-is-down
      - alert: LockstepNoStandby
        expr: max by (link) (lockstep_link_failed_over) > 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }}: there has been no standby since the failover"
          description: New records exist on one cluster only. Once the old source responds, make it the standby with the failback that lockstep status prints. If it is retired, remove the link.
          runbook_url: https://lockstep.example/docs/runbooks/source-down.md#fail-back
      - alert: LockstepTopicsWithoutStandby
        expr: max by (link) (lockstep_topics_failed_over) > 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }}: {{ $value }} topics were failed over alone, and have no standby"
          description: Their new records exist on one cluster only, until the rest of the link has failed over and a failback has run. lockstep status has the commands.
          runbook_url: https://lockstep.example/docs/migration.md#go-back
      - alert: LockstepBehind
        expr: |
          max by (link) (lockstep_lane_lag_seconds) > 60 unless on (link) lockstep_link_staging
            unless on (link) last_over_time(ALERTS{alertname=~"LockstepSourceDown|LockstepTargetDown", alertstate="firing"}[5m])
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.link }} is {{ $value | humanizeDuration }} behind its source"
          description: This much would be missing if the source were lost now. 60 s is an example; set what you can afford to lose. lockstep lag shows the lanes, and lockstep status names their bottleneck.
          runbook_url: https://lockstep.example/docs/lag.md#why-a-lane-is-behind
      - alert: LockstepFailoverUnsafe
        expr: |
          min by (link) (lockstep_failover_safe) == 0
            unless on (link) (ALERTS{alertname="LockstepTargetDown", alertstate="firing"}
              unless on (link) ALERTS{alertname="LockstepFailoverUnsafe", alertstate="firing"})
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.link }}: a failover would not be safe now"
          description: A consumer would skip records, or records are missing for another reason than lag. lockstep status names each reason and the command that clears it.
          runbook_url: https://lockstep.example/docs/failover.md#the-verdict
      - alert: LockstepLagUnknown
        expr: |
          sum by (link) (lockstep_lanes_lag_unknown) > 0
            unless sum by (link) (lockstep_lanes_lag_unknown) <= sum by (link) (lockstep_lane_state{reason="source_deleted"})
            unless on (link) lockstep_link_staging
            unless on (link) ALERTS{alertname=~"LockstepSourceDown|LockstepTargetDown", alertstate="firing"}
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.link }}: the lag of {{ $value }} lanes is not known"
          description: Lockstep cannot fetch their end offsets, or the lanes have stopped. The source may be down or unreachable. lockstep status names the lanes and the reason.
          runbook_url: https://lockstep.example/docs/runbooks/README.md#runbooks
      - alert: LockstepNotMoving
        expr: |
          sum by (link) (delta(lockstep_lane_source_stable_offset[5m])) > 0
            and sum by (link) (lockstep_lane_lag_records) > 0
            unless sum by (link) (rate(lockstep_copied_records_total[5m])) > 0
            unless sum by (link) (rate(lockstep_rule_records_total[5m])) > 0
            unless on (link) lockstep_link_held > 0
            unless on (link) ALERTS{alertname=~"LockstepSourceDown|LockstepTargetDown", alertstate="firing"}
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.link }}: the source grows and nothing is copied"
          description: lockstep status names what the lanes wait for. If the target is down, repair it before the source's retention deletes uncopied records.
          runbook_url: https://lockstep.example/docs/lanes.md#temporary-conditions
      - alert: LockstepLanesStopped
        expr: sum by (link, reason) (lockstep_lane_state{state="stopped", reason!="source_deleted"}) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.link }}: {{ $value }} lanes have stopped ({{ $labels.reason }})"
          description: They do not resume until an operator acts. lockstep status prints the command.
          runbook_url: https://lockstep.example/docs/lanes.md#stopped-lanes
      - alert: LockstepLanesRetrying
        expr: |
          sum by (link, reason) (lockstep_lane_state{state="retrying"}) > 0
            unless on (link, reason) (lockstep_lane_state{reason=~"network|leader_unavailable"}
              and on (link) ALERTS{alertname="LockstepSourceDown", alertstate="firing"})
            unless on (link, reason) (lockstep_lane_state{reason=~"network|leader_unavailable|min_isr|state_topic|unsealed"}
              and on (link) ALERTS{alertname="LockstepTargetDown", alertstate="firing"})
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }}: {{ $value }} lanes have retried for ten minutes ({{ $labels.reason }})"
          description: They resume automatically once the cause is gone. lockstep lanes list --state retrying has the details.
          runbook_url: https://lockstep.example/docs/lanes.md#temporary-conditions
      - alert: LockstepLanesUnsealed
        expr: |
          sum by (link) (lockstep_lanes_unsealed) > 0
            unless on (link) ALERTS{alertname="LockstepTargetDown", alertstate="firing"}
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.link }}: {{ $value }} lanes wait for a seal"
          description: Nothing is copied to a target partition until its previous producer is fenced. Check that the partition has a leader and enough in-sync replicas for min.insync.replicas.
          runbook_url: https://lockstep.example/docs/lanes.md#temporary-conditions
      - alert: LockstepLinkHeld
        expr: |
          max by (link, reason) (lockstep_link_held{reason!~"paused|superseded"}) > 0
            or max by (link, reason) (lockstep_link_held{reason="superseded"}) > 0
            unless on (link) lockstep_lane_state{state="copying"} > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.link }} has stopped ({{ $labels.reason }})"
          description: lockstep links show prints the cause and the remedy.
          runbook_url: https://lockstep.example/docs/lanes.md#stopped-links
      - alert: LockstepLinkPausedForLong
        expr: max by (link) (lockstep_link_held{reason="paused"}) > 0 unless on (link) lockstep_link_staging
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }} has been paused for an hour"
          description: Records and committed offsets are not copied until you run lockstep links resume.
          runbook_url: https://lockstep.example/docs/lanes.md#stopped-links
      - alert: LockstepSplitBrain
        expr: max by (link) (lockstep_link_split_brain) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.link }}: a producer wrote to the old source after the failover"
          description: Stop that producer. lockstep failover status names the topic and the first such record, which no other cluster has. After an exercise, run lockstep failover discard instead.
          runbook_url: https://lockstep.example/docs/failover.md#afterwards
      - alert: LockstepRecordsLost
        expr: |
          sum by (link) (
            (lockstep_gap_records_total unless last_over_time(lockstep_gap_records_total[10m] offset 15m))
              or (lockstep_gap_records_total and on (job, instance) time() - process_start_time_seconds < 900)
              or increase(lockstep_gap_records_total[15m])
          ) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.link }}: {{ $value | humanize }} source offsets could not be copied"
          description: The source deleted them before they were fetched, or an operator skipped them. lockstep gaps has the ranges and the reasons. Raise retention.ms on the source if it was too short.
          runbook_url: https://lockstep.example/docs/lanes.md#gaps
      - alert: LockstepForeignWriter
        expr: |
          sum by (link, topic) (
            (lockstep_foreign_writer_total unless last_over_time(lockstep_foreign_writer_total[10m] offset 15m))
              or (lockstep_foreign_writer_total and on (job, instance) time() - process_start_time_seconds < 900)
              or increase(lockstep_foreign_writer_total[15m])
          ) > 0 unless on (link) lockstep_link_staging
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.link }}: another producer wrote to the mirror of {{ $labels.topic }}"
          description: The mirror has records that the source does not. Revoke that producer's WRITE ACL on the target. lockstep verify lists the records' offsets; then rebuild the lane or acknowledge them.
          runbook_url: https://lockstep.example/docs/verify.md#after-a-mismatch
      - alert: LockstepSourceTruncated
        expr: |
          sum by (link) (
            (lockstep_source_truncations_total unless last_over_time(lockstep_source_truncations_total[10m] offset 15m))
              or (lockstep_source_truncations_total and on (job, instance) time() - process_start_time_seconds < 900)
              or increase(lockstep_source_truncations_total[15m])
          ) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.link }}: the source lost records that had been copied"
          description: The cause is an unclean leader election or a lost disk. Those records now exist only on the target; lockstep gaps lists them.
          runbook_url: https://lockstep.example/docs/lanes.md#gaps
      - alert: LockstepOpenTransaction
        expr: |
          max by (link) (lockstep_open_transaction_seconds) > 900 unless on (link) lockstep_link_failed_over == 1
            unless on (link) last_over_time(ALERTS{alertname="LockstepSourceDown", alertstate="firing"}[5m])
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }}: a transaction on the source has been open for {{ $value | humanizeDuration }}"
          description: It holds the last stable offset, so later records cannot be copied. Find it with kafka-transactions.sh find-hanging, and abort it.
          runbook_url: https://lockstep.example/docs/lanes.md#temporary-conditions
      - alert: LockstepCutStale
        expr: |
          min by (link) (lockstep_cut_age_seconds) > 60 unless on (link) lockstep_link_failed_over == 1
            unless on (link) last_over_time(ALERTS{alertname=~"LockstepSourceDown|LockstepTargetDown", alertstate="firing"}[5m])
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }}: there is no recent cut of whole transactions"
          description: An unplanned failover would end at an old cut, or leave partial transactions. lockstep status says what the next cut waits for.
          runbook_url: https://lockstep.example/docs/whole-transactions.md#old-cuts
      - alert: LockstepNotWhole # the range joins the minutes in which a producer is named; it is shorter than "for", so one spell is not enough
        expr: |
          min by (link) (min_over_time(lockstep_cut_whole[15m])) == 0 unless on (link) lockstep_link_failed_over == 1
            unless on (link) (ALERTS{alertname=~"LockstepCutStale|LockstepSourceDown|LockstepTargetDown", alertstate="firing"}
              unless on (link) ALERTS{alertname="LockstepNotWhole", alertstate="firing"})
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }}: a failover may leave partial transactions"
          description: "The link has transactions: whole, but was not whole within the last 15 minutes. lockstep status prints the reason while it applies."
          runbook_url: https://lockstep.example/docs/runbooks/not-whole.md#a-link
      - alert: LockstepThrottled
        expr: sum by (link, side) (rate(lockstep_throttle_seconds_total[10m])) > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }} is throttled by a quota of the {{ $labels.side }}"
          description: Raise the quota of Lockstep's user or client ids, or expect lag at peaks.
          runbook_url: https://lockstep.example/docs/lag.md#why-a-lane-is-behind
      - alert: LockstepPositionsNotStored
        expr: |
          sum by (link, instance) (rate(lockstep_copied_records_total[3m])) > 0
            unless on (link, instance) time() - lockstep_state_saved_timestamp_seconds < 240
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.link }}: {{ $labels.instance }} copies records but cannot store its progress"
          description: Writes to the state topic on the target fail; check its leader, in-sync replicas and ACLs. Copied records are safe, but a lane stalls at its next transaction marker or compaction hole.
          runbook_url: https://lockstep.example/docs/runbooks/state-topic.md#the-state-topic-is-lost-or-damaged

  - name: lockstep-groups
    rules:
      - alert: LockstepGroupNotInStep
        expr: |
          count by (link, state) (max by (link, group, state) (lockstep_group_state{state=~"moved_on_target|exists_on_target|suspect_source|lane_held|target_unreadable|source_unreadable|not_authorized|type_conflict"}) > 0) unless on (link) lockstep_link_staging
            unless on (link, state) (lockstep_group_state{state="source_unreadable"} and on (link) ALERTS{alertname="LockstepSourceDown", alertstate="firing"})
            unless on (link, state) (lockstep_group_state{state="target_unreadable"} and on (link) ALERTS{alertname="LockstepTargetDown", alertstate="firing"})
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }}: {{ $value }} consumer groups are {{ $labels.state }}"
          description: Their committed offsets are not synced to the target. lockstep groups list shows which groups, and lockstep groups show why.
          runbook_url: https://lockstep.example/docs/groups.md#states
      - alert: LockstepGroupSkips
        expr: max by (link) (lockstep_failover_skipped_records) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }}: consumer groups would skip up to {{ $value }} records after a failover"
          description: The cause is not lag, and the groups may be synced. lockstep groups list shows which groups, and lockstep groups show the cause and the remedy.
          runbook_url: https://lockstep.example/docs/groups.md#what-a-group-will-read
      - alert: LockstepGroupsOld
        expr: |
          max by (link) (lockstep_group_checkpoint_age_seconds) > 60 unless on (link) lockstep_link_staging
            unless on (link) ALERTS{alertname=~"LockstepSourceDown|LockstepTargetDown", alertstate="firing"}
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.link }}: committed offsets were last fetched {{ $value | humanizeDuration }} ago"
          description: Groups would read that much again after a failover. Check the source's group coordinators; lockstep status shows the error.
          runbook_url: https://lockstep.example/docs/groups.md#states
      - alert: LockstepGroupAlarm
        expr: |
          max by (link, group, alarm) (lockstep_group_alarm{severity="critical"}) > 0
            unless on (link, group, alarm) (lockstep_group_alarm
              and on (link) last_over_time(ALERTS{alertname="LockstepSourceDown", alertstate="firing"}[5m])
              unless on (link, group, alarm) ALERTS{alertname="LockstepGroupAlarm", alertstate="firing"})
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }}: consumer group {{ $labels.group }} on the source: {{ $labels.alarm }}"
          description: This concerns the application that consumes from the source, not the copy. lockstep groups show lists its committed offsets and lag.
          runbook_url: https://lockstep.example/docs/lag.md#group-alarms

  - name: lockstep-topics
    rules:
      - alert: LockstepTopicsNotCopied
        expr: max by (link, state) (lockstep_topics{state=~"failed|target_lost"}) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.link }}: {{ $value }} topics are not copied ({{ $labels.state }})"
          description: lockstep topics list shows the cause and the remedy for each. A mirror that is target_lost needs lockstep lanes rebuild.
          runbook_url: https://lockstep.example/docs/topics.md#topics-configs-acls-and-quotas
      - alert: LockstepTopicsNotCompared
        expr: |
          time() - max by (link) (lockstep_topic_pass_timestamp_seconds) > 600 unless on (link) lockstep_link_held > 0
            unless on (link) last_over_time(ALERTS{alertname=~"LockstepSourceDown|LockstepTargetDown", alertstate="firing"}[5m])
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }}: topic configs and ACLs were last compared {{ $value | humanizeDuration }} ago"
          description: They should be compared every 30 seconds. Check that both clusters respond; lockstep status shows the error.
          runbook_url: https://lockstep.example/docs/topics.md#differences-between-the-clusters
      - alert: LockstepTopicsKeptPartly
        expr: |
          max by (link, kind, condition) (lockstep_topic_kind_condition{condition=~"partly|unavailable"}) > 0
            unless on (link, kind, condition) (lockstep_topic_kind_condition
              and on (link) ALERTS{alertname=~"LockstepSourceDown|LockstepTargetDown", alertstate="firing"}
              unless on (link, kind, condition) ALERTS{alertname="LockstepTopicsKeptPartly", alertstate="firing"})
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }}: {{ $labels.kind }} are not in sync ({{ $labels.condition }})"
          description: Some cannot be described or altered, often for lack of an ACL. lockstep topics diff names them and the remedy.
          runbook_url: https://lockstep.example/docs/topics.md#differences-between-the-clusters

  - name: lockstep-drills # lockstep_group_alarms exists only while a link is active, and others cannot be drilled
    rules:
      - alert: LockstepDrillOverdue
        expr: |
          time() - max by (link) (lockstep_last_drill_timestamp_seconds) > 90 * 86400
            and on (link) last_over_time(lockstep_group_alarms[5m])
            unless on (link) lockstep_link_staging
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }}: the last good drill of a failover was {{ $value | humanizeDuration }} ago"
          description: 90 days are an example, and a link that never had a good drill is not covered. Run lockstep drill run, or set links[].drill.every.
          runbook_url: https://lockstep.example/docs/drill.md#drills
      - alert: LockstepDrillFailed
        expr: |
          max by (link) (lockstep_last_drill_checks{result="failed"}) > 0
            and on (link) last_over_time(lockstep_group_alarms[5m])
            unless on (link) lockstep_link_staging
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }}: {{ $value }} checks of the newest drill failed"
          description: A failover would have the same problem. lockstep drill show names the groups, partitions and remedies.
          runbook_url: https://lockstep.example/docs/drill.md#drills

  - name: lockstep-verify
    rules:
      - alert: LockstepVerifyMismatch
        expr: max by (link) (last_over_time(lockstep_verify_mismatches{state="open"}[3m])) > 0 # outlasts a leader change
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.link }}: the target differs from the source in {{ $value }} records"
          description: The failover verdict is no. lockstep status names the offsets and the remedy.
          runbook_url: https://lockstep.example/docs/verify.md#after-a-mismatch
      - alert: LockstepVerifyOverdue
        expr: |
          (time() - max by (link) (lockstep_verify_last_success_timestamp_seconds) > 2 * max by (link) (lockstep_verify_interval_seconds) + 3600 or max by (link) (lockstep_verify_failed_lanes) > 0)
            unless on (link) (ALERTS{alertname=~"LockstepSourceDown|LockstepTargetDown", alertstate="firing"}
              unless on (link) ALERTS{alertname="LockstepVerifyOverdue", alertstate="firing"})
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }}: verification is overdue, or cannot read some lanes"
          description: lockstep status names a lane that cannot be read. If lockstep_verify_unverified_offsets grows, raise links[].verify.bytes_per_second.
          runbook_url: https://lockstep.example/docs/verify.md#on-a-schedule

  - name: lockstep-schemas
    rules:
      - alert: LockstepSchemasMissing
        expr: max by (link, state) (lockstep_schemas_versions{state=~"pending|refused"}) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }}: {{ $value }} schema versions are not in the target's registry ({{ $labels.state }})"
          description: Consumers on the target cannot decode records that use them. lockstep status names each subject and its remedy.
          runbook_url: https://lockstep.example/docs/schemas.md#ids
      - alert: LockstepSchemaSyncFailing
        expr: |
          max by (link) (lockstep_schemas_sync_failed) > 0
            unless on (link) (ALERTS{alertname=~"LockstepSourceDown|LockstepTargetDown", alertstate="firing"}
              unless on (link) ALERTS{alertname="LockstepSchemaSyncFailing", alertstate="firing"})
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }}: schema sync has failed for ten minutes"
          description: New schemas are not copied. lockstep status shows the error; check that both registries are reachable and accept the login.
          runbook_url: https://lockstep.example/docs/schemas.md#schema-registries
      - alert: LockstepSchemasNotCompared
        expr: |
          time() - max by (link) (lockstep_schemas_listed_timestamp_seconds) > 25 * 3600 unless on (link) lockstep_link_held > 0
            unless on (link) ALERTS{alertname=~"LockstepSourceDown|LockstepTargetDown", alertstate="firing"}
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.link }}: the registries were last compared {{ $value | humanizeDuration }} ago"
          description: The failover verdict relies on that comparison. 25 hours exceed any schemas.interval, so lower this to a few of yours. lockstep status shows the error.
          runbook_url: https://lockstep.example/docs/schemas.md#schema-registries

  - name: lockstep-archives # reported by the leader
    rules:
      - alert: LockstepArchiveStale
        expr: |
          min by (archive) (lockstep_archive_age_seconds) > 2 * max by (archive) (lockstep_archive_interval_seconds) + 60
            unless on (archive) (lockstep_archive_source_info
              and on (cluster) (lockstep_link_cluster_info and on (link, side) max by (link, side) (lockstep_link_cluster_up) == 0
                and on (link) ALERTS{alertname=~"LockstepSourceDown|LockstepTargetDown", alertstate="firing"})
              unless on (archive) ALERTS{alertname="LockstepArchiveStale", alertstate="firing"})
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "Archive {{ $labels.archive }} has no recent complete commit"
          description: A restore would lack the newest records. lockstep status has the cause; fix it before the source's retention deletes them. This also fires until a new archive has caught up.
          runbook_url: https://lockstep.example/docs/runbooks/archive-stale.md#an-archive-is-stale-or-has-a-gap
      - alert: LockstepArchiveCutStale # only while commits are complete; otherwise LockstepArchiveStale fires
        expr: |
          min by (archive) (lockstep_archive_cut_age_seconds) - min by (archive) (lockstep_archive_age_seconds)
            > 3 * max by (archive) (lockstep_archive_interval_seconds) + 60
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Archive {{ $labels.archive }} has no recent cut of whole transactions"
          description: A restore would end at an old cut, or have partial transactions. lockstep status says what the next cut waits for.
          runbook_url: https://lockstep.example/docs/runbooks/archive-stale.md#an-old-cut
      - alert: LockstepArchiveNotWhole # like LockstepNotWhole; not while commits are stale, for which there is a page
        expr: |
          min by (archive) (min_over_time(lockstep_archive_cut_whole[15m])) == 0
            unless on (archive) ((ALERTS{alertname="LockstepArchiveCutStale", alertstate="firing"}
                or min by (archive) (lockstep_archive_age_seconds) > 2 * max by (archive) (lockstep_archive_interval_seconds) + 60)
              unless on (archive) ALERTS{alertname="LockstepArchiveNotWhole", alertstate="firing"})
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "A restore of archive {{ $labels.archive }} may have partial transactions"
          description: "The archive has transactions: whole, but was not whole within the last 15 minutes. lockstep status prints the reason while it applies."
          runbook_url: https://lockstep.example/docs/runbooks/not-whole.md#an-archive
      - alert: LockstepArchiveUnselected
        expr: max by (archive) (lockstep_archive_topics_unselected) > 0 or max by (archive) (lockstep_archive_topics) == 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Archive {{ $labels.archive }} leaves topics without a backup"
          description: It selects no topic, or no longer archives one that the source still has. lockstep status names them. Their archived records expire after keep_for.
          runbook_url: https://lockstep.example/docs/runbooks/archive-stale.md#topics-without-a-backup
      - alert: LockstepArchiveGap # the count is stored in the archive, so it outlasts restarts and leader changes
        expr: |
          max by (archive) (lockstep_archive_gaps) > 0
            unless max by (archive) (lockstep_archive_gaps) <= max by (archive) (last_over_time(lockstep_archive_gaps[1d] offset 15m))
        labels: {severity: page}
        annotations:
          summary: "Archive {{ $labels.archive }} has a new gap"
          description: The source deleted records before they were archived. lockstep archive list shows the gaps. Raise retention.ms on the source if it was too short.
          runbook_url: https://lockstep.example/docs/runbooks/archive-stale.md#a-new-gap

  - name: lockstep-snapshots
    rules:
      - alert: LockstepSnapshotsOld
        expr: |
          max by (cluster) (lockstep_snapshot_age_seconds) > 2 * max by (cluster) (lockstep_snapshot_interval_seconds)
            unless on (cluster) (lockstep_link_cluster_info and on (link, side) max by (link, side) (lockstep_link_cluster_up) == 0
              and on (link) ALERTS{alertname=~"LockstepSourceDown|LockstepTargetDown", alertstate="firing"}
              unless on (cluster) ALERTS{alertname="LockstepSnapshotsOld", alertstate="firing"})
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "the newest good snapshot of {{ $labels.cluster }} is older than two intervals, or there is none"
          description: Committed offsets, topic configs and ACLs could only be restored as of then. Check that the leader can write to snapshots.store; its log has the error.
          runbook_url: https://lockstep.example/docs/snapshots.md#schedule-and-storage

  - name: lockstep-cluster
    rules:
      - alert: LockstepLanesUnassigned
        expr: max(lockstep_lanes_unassigned) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} lanes have no live node"
          description: They are not copied. lockstep cluster members shows the nodes; start those that are down, and undrain or fix those that get no lanes.
          runbook_url: https://lockstep.example/docs/cluster.md#failures
      - alert: LockstepNoLeader
        expr: max(lockstep_raft_leader_known) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: The nodes have no leader
          description: There is no quorum. Nodes keep copying their lanes, but none is reassigned, and topics and committed offsets are not synced. Start more nodes, or check the network between them.
          runbook_url: https://lockstep.example/docs/cluster.md#data-on-disk
      - alert: LockstepTwoLeaders
        expr: sum(lockstep_raft_is_leader) > 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} nodes are leaders"
          description: They belong to different clusters. Compare lockstep cluster members on each node, and fix cluster.peers. Two installations need one copy of these rules each.
          runbook_url: https://lockstep.example/docs/cluster.md#data-on-disk
      - alert: LockstepOutOfTouch
        expr: lockstep_raft_last_contact_seconds > 10
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has not heard from a leader for {{ $value | humanizeDuration }}"
          description: Check the network between the nodes, at the port of cluster.listen.
          runbook_url: https://lockstep.example/docs/cluster.md#failures
      - alert: LockstepElectionsOften
        expr: max(lockstep_raft_term) - max(min_over_time(lockstep_raft_term[15m])) > 5
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} elections in 15 minutes"
          description: Nodes miss each other's heartbeats. Check their CPU limits, their disks and the network between them.
          runbook_url: https://lockstep.example/docs/cluster.md#failures
      - alert: LockstepConfigConflict
        expr: max(lockstep_cluster_config_conflict) > 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "the nodes' configurations differ in {{ $value }} keys"
          description: The old configuration stays active. lockstep status names the keys; give all nodes the same file.
          runbook_url: https://lockstep.example/docs/cluster.md#changing-the-configuration
      - alert: LockstepDiverged
        expr: max(lockstep_cluster_diverged) > 0
        labels: {severity: page}
        annotations:
          summary: "the Raft state of {{ $value }} nodes differs from the leader's"
          description: This is a bug. Stop such a node, move its data directory away and start it. Report it with both logs and lockstep support-bundle.
          runbook_url: https://lockstep.example/docs/cluster.md#data-on-disk
      - alert: LockstepNodeNotScraped
        expr: max(lockstep_raft_peers) > count(up{job="lockstep"})
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "the cluster has {{ $value }} nodes, and Prometheus knows fewer"
          description: The lanes of the others are in no metric. Add them to the scrape configuration, or remove dead ones with lockstep cluster remove.
          runbook_url: https://lockstep.example/docs/cluster.md#running-several-nodes
      - alert: LockstepRaftLogLarge
        expr: lockstep_raft_log_bytes > 1e9
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }}: the Raft log has {{ $value | humanize1024 }}B"
          description: It does not grow with traffic, so this is a bug. Report it with lockstep support-bundle. To free the space, stop that node, move its data directory away and start it.
          runbook_url: https://lockstep.example/docs/cluster.md#data-on-disk

  - name: lockstep-process
    rules:
      - alert: LockstepDown
        expr: up{job="lockstep"} == 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} does not respond to scrapes"
          description: Check its log and start it. Other nodes, if there are any, copy its lanes; three nodes lose their quorum if a second one fails.
          runbook_url: https://lockstep.example/docs/cluster.md#failures
      - alert: LockstepAllDown
        expr: absent(up{job="lockstep"} == 1)
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "no Lockstep node responds to scrapes"
          description: Either nothing is copied or Prometheus cannot reach metrics.listen, and no other Lockstep alert can fire. Start the nodes; they resume from the state topic.
          runbook_url: https://lockstep.example/docs/cluster.md#failures
      - alert: LockstepConfigRejected
        expr: increase(lockstep_config_reload_failures_total[15m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} rejected its changed configuration"
          description: The previous one stays active, but a restart would stop what the errors concern, even after this alert has ended. lockstep validate lists the errors with their lines.
          runbook_url: https://lockstep.example/docs/configuration.md#configuration
      - alert: LockstepVersionsDiffer
        expr: count(count by (version) (lockstep_build_info)) > 1
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} versions of Lockstep have run side by side for an hour"
          description: Finish the rolling upgrade, one node at a time. lockstep cluster members shows each node's version.
          runbook_url: https://lockstep.example/docs/cluster.md#running-several-nodes
