package finding

import "lockstep/internal/model"

// The reasons that a reader of findings decides by.
const (
	Restored         = "source_restored"   // a gap's records were discarded when the source was restored
	NotTrimmed       = "not_trimmed"       // Lockstep lacks DELETE on a mirror
	RetentionLimited = "retention_limited" // the target's policy forbids a standby's unlimited retention
	LinkState        = "link_state"        // the state of the whole link rules the command out, whatever else is found
)

// The findings of a failover's plan.
var (
	// The link, and the failover itself.
	NoTopics = Failover.add(Kind{Name: "no_topics", Level: unsafe,
		Meaning: "The target has no topic that this link selects.",
		Action:  "Check that you named the right link and target. `lockstep validate` shows what the link selects."})
	StopAt = Failover.add(Kind{Name: "stop_at", Level: unsafe,
		Meaning: "The link copies only a [slice](staging.md#slices), so later records are missing.",
		Action:  "Remove `stop_at` from the link, and let it catch up."})
	StateTopic = Failover.add(Kind{Name: "state_topic", Level: unsafe, Runbook: "state-topic",
		Meaning: "The link's state topic is missing, damaged or misconfigured.",
		Action:  "Follow [its runbook](runbooks/state-topic.md)."})
	SourceNeeded = Failover.add(Kind{Name: "source_needed", Level: unsafe,
		Meaning: "You gave `--planned`, but the source does not respond.",
		Action:  "Wait for the source, or fail over without `--planned`."})
	RunOpen = Failover.add(Kind{Name: "run_open", Level: unsafe, Runbook: "failover#interrupted-runs",
		Meaning: "An earlier run of this link is unfinished.",
		Action:  "[Resume or abort it](failover.md#interrupted-runs)."})
	FailedOver = Failover.add(Kind{Name: "failed_over", Level: unsafe,
		Meaning: "The link, or a topic in `--topics`, has failed over already.",
		Action:  "[Fail back](failback.md), or name only other topics."})
	OfDiscard = Failover.add(Kind{Name: "discard", Level: unsafe, Runbook: "exercise",
		Meaning: "Only in the plan of a [discard](runbooks/exercise.md), whose reasons, warnings and notes share this kind.",
		Action:  "Apply the remedy in its text. A discard cannot be forced."})
	InputsOld = Failover.add(Kind{Name: "inputs_old", Level: unsafe, Restore: unsafe,
		Meaning: "The state topic cannot be read to its end, or the node's checks are overdue.",
		Action:  "Start the target's brokers if they are down, and run `lockstep failover plan`."})
	PartialFailover = Failover.add(Kind{Name: "partial_failover", Level: warning, Runbook: "migration#go-back",
		Meaning: "The topics in `--topics` will have no standby, and cannot fail back alone.",
		Action:  "Read [migration in waves](migration.md) first."})
	LeftBehind = Failover.add(Kind{Name: "left_behind", Level: warning, Runbook: "migration#move-a-wave",
		Meaning: "A group or a user of the topics in `--topics` also uses topics that stay on the source, such as a Kafka Streams application's changelog.",
		Action:  "If one application needs them all, add them to `--topics`."})
	NoArchive = Failover.add(Kind{Name: "no_archive", Level: warning, AtFailover: true, Runbook: "failover#archives",
		Meaning: "Topics have an archive on the source, and none on the cluster that takes over. After the failover, its result and `status` say so too.",
		Action:  "Add [the printed lines](failover.md#archives) under `archives`."})
	FollowsSource = Failover.add(Kind{Name: "follows_source", Level: note,
		Meaning: "These ACLs and quotas of a wave's applications are not on its topics alone, so the link still compares them with the source's.",
		Action:  "Nothing. Changes that could take access from the applications are [held](migration.md#tidy-up-after-a-wave)."})
	GroupOnSource = Failover.add(Kind{Name: "group_on_source", Level: warning, Runbook: "failover#planned-failover",
		Meaning: "With `--planned`: a group has members on the source, and would read again on the target what they read after the failover.",
		Action:  "Stop them after the producers. The run [waits for them](failover.md#planned-failover)."})
	LaterCommits = Failover.add(Kind{Name: "later_commits", Level: warning, Runbook: "failover#afterwards",
		Meaning: "Only in `status`: a group has committed on the old source since a failover, and would read those records again on the target.",
		Action:  "Stop it, and [carry its offsets over](failover.md#afterwards)."})
	GroupHeld = Failover.add(Kind{Name: "group_held", Level: warning,
		Meaning: "With `--planned`: a [pipeline](groups.md#pipelines-and-kafka-streams) would resume before its committed offsets, because a topic that may have its output is not being copied.",
		Action:  "Resume or fix the lane that the finding names, or accept the repeats."})
	FenceTooWide = Failover.add(Kind{Name: "fence_too_wide", Level: warning,
		Meaning: "`--fence quota` also throttles the producers of topics that are not in `--topics`, until a failback.",
		Action:  "Use `--fence acl`, or stop the producers yourself."})

	// The target's brokers.
	TargetDown = Failover.add(Kind{Name: "target_down", Level: unsafe, Runbook: "target-down",
		Meaning: "No broker of the target responds.",
		Action:  "[Repair the target](runbooks/target-down.md)."})
	NoController = Failover.add(Kind{Name: "no_controller", Level: unsafe, Runbook: "target-down",
		Meaning: "No broker of the target reaches an active controller, so configs and ACLs cannot be changed, and new mirrors wait.",
		Action:  "After a controller hangs, brokers take up to 30 seconds (`controller.socket.timeout.ms`) to turn to the next one. If it lasts longer, restore the controller quorum."})
	NoLeader = Failover.add(Kind{Name: "no_leader", Level: unsafe, Runbook: "target-down",
		Meaning: "A partition that the failover [writes to](failover.md#what-the-target-must-accept) has no leader.",
		Action:  "Start its broker. If it is a mirror's, you can also force the rest, and resume later."})
	BelowMinISR = Failover.add(Kind{Name: "below_min_isr", Level: unsafe, Runbook: "target-down",
		Meaning: "A partition that the failover [writes to](failover.md#what-the-target-must-accept) has too few in-sync replicas.",
		Action:  "Bring the named brokers back in sync, or lower the topic's `min.insync.replicas`."})
	WrongBroker = Failover.add(Kind{Name: "wrong_broker", Level: unsafe, Runbook: "lanes#brokers-that-respond-wrongly",
		Meaning: "A broker's [address leads to another broker](lanes.md#brokers-that-respond-wrongly), so groups and offsets may be missing.",
		Action:  "Give each broker an advertised address that reaches only it."})
	NoSeal = Failover.add(Kind{Name: "no_seal", Level: unsafe,
		Meaning: "Lockstep may not seal the target, so a frozen Lockstep process could still write after the failover. It is a warning if the target [offers no seal](platforms.md#without-a-seal), or the link has `markers: none`.",
		Action:  "Grant the [ACLs](permissions.md#replication) that `lockstep validate` prints. Otherwise stop all Lockstep processes before you fail over."})
	MarkersDelivered = Failover.add(Kind{Name: "markers_delivered", Level: warning, Runbook: "applications#markers",
		Meaning: "A group's client library [delivers markers as records](applications.md#markers). It is a note if the libraries that would read a large reserve are not known. Only the plan and `validate` check this.",
		Action:  "Upgrade the library, drop those records in the application, or weigh `markers: none`."})
	SharedAddress = Failover.add(Kind{Name: "shared_address", Level: warning,
		Meaning: "Several brokers advertise one address, as behind a proxy. Lockstep cannot check that it lists all groups.",
		Action:  "Check that `lockstep groups list` has every group that you need."})
	NotOffered = Failover.add(Kind{Name: "not_offered", Level: note, Minor: true,
		Meaning: "A cluster [does not offer a request](platforms.md#missing-requests), which weakens the guarantee that the finding names.",
		Action:  "Nothing; it is a limit of the platform."})

	// Topics and records.
	TopicMissing = Failover.add(Kind{Name: "topic_missing", Level: unsafe,
		Meaning: "A selected topic, or some of its partitions, is not on the target.",
		Action:  "`lockstep topics list` shows the cause. Fix that, or add the topic to `topics.exclude`."})
	MirrorMissing = Failover.add(Kind{Name: "mirror_missing", Level: unsafe,
		Meaning: "The target does not show a mirror: it was deleted, or Lockstep may not describe it.",
		Action:  "Grant DESCRIBE, or copy it again with `lockstep lanes rebuild`."})
	NeverCopied = Failover.add(Kind{Name: "never_copied", Level: unsafe,
		Meaning: "A partition has a mirror, but copying has never started.",
		Action:  "Start `lockstep run`, or see in `lockstep status` what the link waits for."})
	LaneStopped = Failover.add(Kind{Name: "lane_stopped", Level: unsafe, Runbook: "lanes#stopped-lanes",
		Meaning: "A lane has stopped and needs an operator.",
		Action:  "Apply the [remedy for its reason](lanes.md#stopped-lanes)."})
	LaneBlocked = Failover.add(Kind{Name: "lane_blocked", Level: unsafe, Runbook: "lanes#temporary-conditions",
		Meaning: "A lane is behind and retries for a reason other than an outage or a quota, such as a missing ACL. Retries for `state_topic` count after 20 seconds.",
		Action:  "Remove [the cause](lanes.md#temporary-conditions); the lane resumes automatically."})
	LaneStalled = Failover.add(Kind{Name: "lane_stalled", Level: unsafe,
		Meaning: "A lane has been `waiting`, `opening` or `retrying` for 20 seconds. It is a warning if the source or a quota is the cause.",
		Action:  "`lockstep lanes show` has the details."})
	CursorUnknown = Failover.add(Kind{Name: "cursor_unknown", Level: unsafe,
		Meaning: "A mirror's log cannot be read or contradicts the state topic, so the last copied offset is not known.",
		Action:  "Plan again. If it stays, `lockstep lanes show` names the remedy; or force the rest, and resume later."})
	Paused = Failover.add(Kind{Name: "paused", Level: unsafe, Runbook: "lanes#pauses", Minor: true,
		Meaning: "A paused topic has uncopied records. It is unsafe with `--planned`, which would wait for them, and otherwise a note.",
		Action:  "[Resume it](lanes.md#pauses), or a failover loses those records."})
	RecordsDeleted = Failover.add(Kind{Name: "records_deleted", Level: unsafe,
		Meaning: "The mirror has deleted records that the source still has.",
		Action:  "`lockstep lanes rebuild` copies the partition again."})
	RecordsChanged = Failover.add(Kind{Name: "records_changed", Level: unsafe,
		Meaning: "The mirror holds records that [rules](staging.md) or rewritten schema ids changed under an earlier configuration.",
		Action:  "Copy the topics again into empty mirrors."})
	Mismatch = Failover.add(Kind{Name: "mismatch", Level: unsafe, Runbook: "verify#after-a-mismatch",
		Meaning: "Records differ between source and target, or an adopted copy has a hole.",
		Action:  "[Rebuild the partition, or acknowledge the difference](verify.md#after-a-mismatch)."})
	ForeignRecords = Failover.add(Kind{Name: "foreign_records", Level: unsafe, Runbook: "verify#after-a-mismatch",
		Meaning: "Another producer wrote to a mirror. It is a warning while the source is down, since applications may have moved already.",
		Action:  "Stop that producer, and run `lockstep verify` for [your choices](verify.md#after-a-mismatch)."})
	Padding = Failover.add(Kind{Name: "padding", Level: unsafe, Runbook: "same-offsets#padding",
		Meaning: "A mirror is being [padded](same-offsets.md#padding) up to the source's start offset, and has no copied record yet.",
		Action:  "Wait. `lockstep status` shows the progress."})
	OffsetsShifted = Failover.add(Kind{Name: "offsets_shifted", Level: unsafe, Runbook: "same-offsets#shifts",
		Meaning: "With `offsets: preserve`, a topic has [other offsets](same-offsets.md#shifts) on the target. It is a note once acknowledged, and a warning in a restore or if the next transactions absorb it.",
		Action:  "[Make the mirror equal](same-offsets.md#turning-it-on), or accept the shift with `lockstep topics acknowledge`."})
	ReserveShort = Failover.add(Kind{Name: "reserve_short", Level: warning, Runbook: "same-offsets#the-reserve",
		Meaning: "With `offsets: preserve`, [the reserve](same-offsets.md#the-reserve) may not cover the source: it would take too long, the source's rate is not known, a partition has no copy, or the target gets no markers. Only the plan checks this.",
		Action:  "Pass `--reserve`, or grant ALTER on the cluster. Otherwise [translate](offsets.md#translating-offsets) the jobs' stored offsets after the run."})
	OffsetsEqualFrom = Failover.add(Kind{Name: "offsets_equal_from", Level: warning, Runbook: "same-offsets#shifts",
		Meaning: "With `offsets: preserve`, only a topic's newer records have their source offsets.",
		Action:  "Translate lower offsets that are stored outside Kafka."})
	Gap = Failover.add(Kind{Name: "gap", Level: warning, Runbook: "lanes#gaps",
		Meaning: "The mirror differs from the source in a recorded [gap](lanes.md#gaps), usually records that the source deleted unread. It is a note if an operator chose that.",
		Action:  "`lockstep gaps` lists the offsets. Tell the owners of the topic's consumers."})
	MorePartitions = Failover.add(Kind{Name: "more_partitions", Level: warning,
		Meaning: "A mirror has more partitions than its source topic, so producers would send keys to other partitions.",
		Action:  "If the order per key matters, delete the mirror and run `lockstep lanes rebuild`."})
	TopicExcluded = Failover.add(Kind{Name: "topic_excluded", Level: note,
		Meaning: "The link does not select a source topic, so the target lacks it or its newer records.",
		Action:  "If applications need it, change `topics.include` or `topics.exclude`."})
	SourceDeleted = Failover.add(Kind{Name: "source_deleted", Level: note, Runbook: "topics-deleted",
		Meaning: "A topic was deleted on the source, and the target keeps what was copied.",
		Action:  "[Restore](runbooks/topics-deleted.md) or [retire](topics.md#retire-a-topic) it."})
	TopicNew = Failover.add(Kind{Name: "topic_new", Level: note, Minor: true,
		Meaning: "A topic or partition was created on the source seconds ago, and is not copied yet.",
		Action:  "If the source is up, plan again in a few seconds."}, "lane_new")
	StartedLater = Failover.add(Kind{Name: "started_later", Level: note,
		Meaning: "A lane started after the source's log start, so older records were never copied.",
		Action:  "If you need them, delete the mirror; `lockstep lanes rebuild` then copies its whole partitions."})
	RecordsExpired = Failover.add(Kind{Name: "records_expired", Level: note, Minor: true,
		Meaning: "A mirror has deleted records that the source still has, by a retention of its own or while its cluster was the source.",
		Action:  "If you need them, raise [its retention](topics.md#retention) and rebuild the lane."})
	AdoptedUnmapped = Failover.add(Kind{Name: "adopted_unmapped", Level: note,
		Meaning: "An adopted mirror has older records that another program copied and Lockstep has not compared.",
		Action:  "Nothing if you trust that copy. Otherwise delete the mirror, and run `lockstep lanes rebuild`."})
	RecordsLeft = Failover.add(Kind{Name: "records_left", Level: note, Runbook: "lanes#differences",
		Meaning: "Only the source has these records, since before the last failback: a kept tail, or what another producer wrote to the standby.",
		Action:  "`lockstep gaps` lists them, with their export. To get them to the target, produce them again."})
	MismatchAcknowledged = Failover.add(Kind{Name: "mismatch_acknowledged", Level: note,
		Meaning: "Records differ, and an operator has accepted that.",
		Action:  "Nothing; the finding names who did, and why."})
	ReplicasMissing = Failover.add(Kind{Name: "replicas_missing", Level: note, Restore: unsafe,
		Meaning: "A mirror or the state topic has too few replicas, so it survives fewer broker failures than the source's topics.",
		Action:  "`lockstep topics repair` [adds them](topics.md#replicas)."})
	ReplicasLimited = Failover.add(Kind{Name: "replicas_limited", Level: note, Restore: unsafe, Minor: true,
		Meaning: "The target cannot give a topic as many replicas as the source has, as with fewer brokers.",
		Action:  "Add brokers if the standby must survive as many failures."})

	// Consumer groups.
	GroupNotSynced = Failover.add(Kind{Name: "group_not_synced", Level: unsafe, Runbook: "groups#states",
		Meaning: "A group has no committed offset on the target for some partition, so `auto.offset.reset` would decide where it starts.",
		Action:  "`lockstep groups show` has the cause. If the group has members on the target, stop them."})
	GroupUnreadable = Failover.add(Kind{Name: "group_unreadable", Level: unsafe,
		Meaning: "A group's committed offsets were never read from the source.",
		Action:  "`lockstep groups show` has the cause. Fix that, or add the group to `groups.exclude`."})
	GroupsUnread = Failover.add(Kind{Name: "groups_unread", Level: unsafe, Runbook: "groups#states",
		Meaning: "The source's groups have never been read. It is a warning if the source failed just after the link's first start.",
		Action:  "Grant the ACLs that `lockstep validate` prints, or set `groups.sync: false`."})
	GroupUnknown = Failover.add(Kind{Name: "group_unknown", Level: unsafe,
		Meaning: "A group's committed offsets on the target cannot be read, also after 10 seconds of retries.",
		Action:  "Check the group's coordinator and Lockstep's ACLs on the target."})
	GroupSkips = Failover.add(Kind{Name: "group_skips", Level: unsafe,
		Meaning: "A group's committed offset on the target is ahead of the source's, and it is not known to have [read that far](failover.md#groups).",
		Action:  "Move it back with the printed `groups accept` or `offsets reset`. If its consumers did read that far on the target, let them run there during the failover."})
	GroupSuspect = Failover.add(Kind{Name: "group_suspect", Level: unsafe, Runbook: "offsets-lost",
		Meaning: "A group's source offset moved far back or vanished, and no operator has [accepted that](groups.md#suspect-offsets).",
		Action:  "Add `--suspect hold` to keep the previous offset, or `--suspect follow` to use the new one."})
	GroupRecordsDeleted = Failover.add(Kind{Name: "group_records_deleted", Level: unsafe,
		Meaning: "A group has yet to read records that the mirror has deleted.",
		Action:  "Let it catch up on the source, or run `lockstep lanes rebuild`."})
	GroupBlocked = Failover.add(Kind{Name: "group_blocked", Level: warning, Runbook: "failover#groups",
		Meaning: "A group has members on the target, so Kafka rejects its newer offsets, and the run would exit with 5.",
		Action:  "[Stop those members](failover.md#groups) until the failover is done."})
	GroupAhead = Failover.add(Kind{Name: "group_ahead", Level: warning, Runbook: "failover#groups",
		Meaning: "A group has members on the target and is ahead of the source. Lockstep cannot tell whether they read or skipped the records between.",
		Action:  "Compare the offsets in `lockstep groups show` with what the application has processed."})
	GroupMisses = Failover.add(Kind{Name: "group_misses", Level: warning, Runbook: "groups#what-a-group-will-read",
		Meaning: "A group would [never read](groups.md#what-a-group-will-read) records that only one cluster has, that it passed while its offset was lost, or that a test has read with its id.",
		Action:  "If the target has them, `lockstep groups repair` moves the group before them, and `lockstep groups accept` lets it skip them. `lockstep gaps` exports the others."})
	GroupRepeats = Failover.add(Kind{Name: "group_repeats", Level: warning, Runbook: "groups#what-a-group-will-read",
		Meaning: "A group would read records again, because it keeps an earlier commit on the target. It is a note if the repeat is intended, or cannot be avoided.",
		Action:  "`lockstep groups repair` moves it forward, also while the source is down."})
	ResultsLeft = Failover.add(Kind{Name: "results_left", Level: warning, Runbook: "groups#what-a-group-will-read",
		Meaning: "The last failback left records on the source that may be a pipeline's results. On the target, the pipeline would not write them again.",
		Action:  "Export them with `lockstep gaps`, and produce those that are needed again."})
	GroupUnsupported = Failover.add(Kind{Name: "group_unsupported", Level: warning, Runbook: "failover#share-groups",
		Meaning: "A group, such as a share group, has no committed offsets that could be synced.",
		Action:  "Choose its starting point on the target yourself. For a [share group](failover.md#share-groups), the plan prints the command."})
	GroupUnmapped = Failover.add(Kind{Name: "group_unmapped", Level: warning,
		Meaning: "A group is before the offset map of an adopted topic, so it would resume at the mirror's log start and read records again.",
		Action:  "Let it catch up on the source, or accept the repeats."})
	GroupBeforeStart = Failover.add(Kind{Name: "group_before_start", Level: warning,
		Meaning: "A group has yet to read records that were never copied because the lane started later, or that the target deleted while it was the source.",
		Action:  "Let it catch up on the source, or delete the mirror and run `lockstep lanes rebuild`."})
	GroupBeforeHole = Failover.add(Kind{Name: "group_before_hole", Level: note,
		Meaning: "A group has yet to read records that an adopted copy lacks.",
		Action:  "Let it catch up on the source, or [repair the hole](verify.md#after-a-mismatch)."})
	GroupActive = Failover.add(Kind{Name: "group_active", Level: note,
		Meaning: "A group has members on the target, and what they commit there stays.",
		Action:  "Nothing if you moved them on purpose."})
	GroupReadAhead = Failover.add(Kind{Name: "group_read_ahead", Level: note,
		Meaning: "A group's consumers have [read further on the target](failover.md#groups) than on the source, and their offsets stay.",
		Action:  "Nothing if you moved them on purpose."})
	GroupWaiting = Failover.add(Kind{Name: "group_waiting", Level: note,
		Meaning: "A group has committed offsets in partitions that are not copied yet, where `auto.offset.reset` would decide.",
		Action:  "If the source is up, plan again once those lanes copy."})
	GroupExcluded = Failover.add(Kind{Name: "group_excluded", Level: note,
		Meaning: "The link does not select a group, so `auto.offset.reset` would decide where it starts.",
		Action:  "If it must resume, change `groups.include` or `groups.exclude`."})
	GroupsOff = Failover.add(Kind{Name: "groups_off", Level: note,
		Meaning: "`groups.sync` is false, so no committed offsets are on the target.",
		Action:  "Turn it on, or set the consumers' offsets yourself with [`lockstep translate`](offsets.md)."})
	MetadataDropped = Failover.add(Kind{Name: "metadata_dropped", Level: note,
		Meaning: "A group's [commit metadata](groups.md#commit-metadata) is not copied, because offsets do not map one to one.",
		Action:  "Expect its consumers to repeat finished work."})
	GroupNoOffset = Failover.add(Kind{Name: "group_no_offset", Level: warning, Runbook: "failover#partitions-without-a-commit",
		Meaning: "A group reads a partition [without a committed offset](failover.md#partitions-without-a-commit), and would skip records there if it starts at the latest offset. It is a note if the group has only just joined, or never commits.",
		Action:  "Set the offset with `lockstep groups repair`, or start the group on the target before the producers."})

	// Configs, ACLs, quotas and schemas.
	PromotionBlocked = Failover.add(Kind{Name: "promotion_blocked", Level: unsafe, Restore: warning,
		Meaning: "The topic configs, ACLs or quotas of the target cannot be read or written.",
		Action:  "`lockstep topics diff` lists them, and `lockstep validate` prints missing ACLs."})
	ConfigsDiffer = Failover.add(Kind{Name: "configs_differ", Level: unsafe, Restore: unsafe, Runbook: "topics#differences-between-the-clusters",
		Meaning: "A mirror's config would differ from the source's after a failover. It is unsafe only if it would delete records that the source keeps.",
		Action:  "`lockstep topics diff` has [its state and remedy](topics.md#differences-between-the-clusters)."})
	ACLsDiffer = Failover.add(Kind{Name: "acls_differ", Level: warning, Restore: warning, Runbook: "topics#acls",
		Meaning: "An ACL on the target would differ from the source's after a failover.",
		Action:  "`lockstep topics diff` has [its state and remedy](topics.md#differences-between-the-clusters)."})
	QuotasDiffer = Failover.add(Kind{Name: "quotas_differ", Level: warning, Restore: warning, Runbook: "topics#quotas",
		Meaning: "A quota on the target would differ from the source's after a failover.",
		Action:  "`lockstep topics diff` has [its state and remedy](topics.md#differences-between-the-clusters)."})
	UsersDiffer = Failover.add(Kind{Name: "users_differ", Level: warning, Runbook: "topics#differences-between-the-clusters",
		Meaning: "The target lacks a SCRAM user of the source. Passwords cannot be read, so Lockstep cannot create it.",
		Action:  "Create the user on the target."})
	SyncLimited = Failover.add(Kind{Name: "sync_limited", Level: warning, Restore: warning,
		Meaning: "A cluster does not offer or allow all that is needed to sync topic configs, ACLs or quotas.",
		Action:  "Set the rest on the target with [the platform's tools](platforms.md)."})
	ACLsOff = Failover.add(Kind{Name: "acls_off", Level: note,
		Meaning: "No ACLs are synced: Lockstep cannot compare them, or a cluster has no authorizer despite `acls.sync`. It is a warning if the target lacks some.",
		Action:  "Turn `acls.sync` on, or create the applications' ACLs on the target."})
	ConsumerQuota = Failover.add(Kind{Name: "consumer_quota", Level: warning,
		Meaning: "A consumer's quota is too small for [batches that may have been merged earlier](performance.md#merged-batches). Only the plan checks this.",
		Action:  "If such a consumer stalls on the target, raise its `consumer_byte_rate` to the printed value."})
	SchemaMissing = Failover.add(Kind{Name: "schema_missing", Level: unsafe, Runbook: "schemas",
		Meaning: "The target's [registry](schemas.md) lacks the named schema or has another under its id, or lacks that many in all, so consumers cannot decode their records.",
		Action:  "Let the link copy them with `schemas.sync`; `lockstep status` names a conflict that prevents it."}, "schemas_missing")
	SchemasUnknown = Failover.add(Kind{Name: "schemas_unknown", Level: unsafe,
		Meaning: "The registries were never synced. It is a warning if a registry's response was not understood, or comparisons have failed for several intervals while the source takes records.",
		Action:  "Let the link finish its first sync; `lockstep validate` checks both registries."})
	SchemasDiffer = Failover.add(Kind{Name: "schemas_differ", Level: warning, Runbook: "schemas",
		Meaning: "Some versions cannot be copied, because the source's registry hides soft-deleted ones or the target cannot take their context. Or the target's registry is in a mode in which producers cannot register schemas.",
		Action:  "Register those versions on the target if records still use them. Set its mode to READWRITE when the producers move."})
	SchemasStale = Failover.add(Kind{Name: "schemas_stale", Level: warning, Runbook: "schemas",
		Meaning: "The last comparison of the registries is old or failed, so newer schemas are not counted.",
		Action:  "Check the registries, and register any newer schemas on the target."})
	SchemasUnchecked = Failover.add(Kind{Name: "schemas_unchecked", Level: warning,
		Meaning: "Records have schema ids, but [a cluster has no `schema_registry`](schemas.md#what-records-need). Or they were not sampled in time, or a registry hides their schemas.",
		Action:  "Configure both registries, let the link finish its sample, and let its users read the subjects."})
	SchemasImporting = Failover.add(Kind{Name: "schemas_importing", Level: note, Minor: true,
		Meaning: "Subjects on the target may be in IMPORT mode.",
		Action:  "Nothing; the failover ends that mode."})

	// Applications.
	ConnectOffsetsAhead = Failover.add(Kind{Name: "connect_offsets_ahead", Level: warning, AtFailover: true, Runbook: "connect",
		Meaning: "A source connector's stored offset may cover records that the target lacks: after an unplanned failover, or if `--topics` separates Connect's offsets topic from other topics. Only the plan checks this.",
		Action:  "Use `--planned` and move those topics together, or [rewind the connector](runbooks/connect.md#rewind-a-source-connector) afterwards."})
	SinkRenamed = Failover.add(Kind{Name: "sink_renamed", Level: warning,
		Meaning: "The link once synced the group of a Connect sink. It renames the sink's config topic, so by default it does not.",
		Action:  "Set [`groups.connect_sinks`](groups.md#kafka-connect) to `true` if that Connect cluster fails over, and otherwise to `false`."})
	SinkOffsetsOutside = Failover.add(Kind{Name: "sink_offsets_outside", Level: warning, AtFailover: true, Runbook: "connect",
		Meaning: "A Connect sink is not known to be safe from other offsets, and its topics have those on the target. It is a note where that is only possible. Only the plan checks this.",
		Action:  "[Translate them](runbooks/connect.md#sinks-that-store-offsets-outside-kafka) before the workers start on the target. If the sink does not depend on offsets, run `lockstep topics acknowledge`."})
	ConnectUnchecked = Failover.add(Kind{Name: "connect_unchecked", Level: note,
		Meaning: "Not all mirrors were searched for Connect's offsets and sinks: there are more than the 100 likeliest compacted ones, or a read failed.",
		Action:  "If you run Connect, act as for `connect_offsets_ahead` and `sink_offsets_outside`."})
	NotWhole = Failover.add(Kind{Name: "not_whole", Level: warning, Runbook: "not-whole",
		Meaning: "The link has `transactions: whole`, but a failover [may leave one in part](whole-transactions.md#is-it-whole). Unsafe with `--transactions whole`.",
		Action:  "Let the link catch up, or use `--planned` if the source is up."})
	CutStale = Failover.add(Kind{Name: "cut_stale", Level: warning,
		Meaning: "The newest cut of whole transactions is [over a minute old](whole-transactions.md#old-cuts). Unsafe if it leaves out more than a minute of pending records.",
		Action:  "End what holds it back, or choose with `--transactions whole` or `all`."})
	TransactionHangs = Failover.add(Kind{Name: "transaction_hangs", Level: warning, Runbook: "failback#open-transactions",
		Meaning: "A transaction hangs on the source, so a planned failover would stop at its `drain` step. Only the plan checks this.",
		Action:  "[Save its records and abort it](failback.md#open-transactions) before you stop the producers."})
	TransactionalTopics = Failover.add(Kind{Name: "transactional_topics", Level: note,
		Meaning: "Topics are written in transactions, and an unplanned failover can leave [part of one](transactions.md) on the target.",
		Action:  "Use `--planned` if the source is up."})
	StreamsRepeats = Failover.add(Kind{Name: "streams_repeats", Level: note,
		Meaning: "A Kafka Streams application would process some input again, also with `exactly_once_v2`.",
		Action:  "Use `--planned`, or expect [counts that are too high](runbooks/jobs.md#kafka-streams)."})
	RestartConsumers = Failover.add(Kind{Name: "restart_consumers", Level: warning, subject: model.OfGroup, Runbook: "failover#clients",
		Meaning: "A group uses `group.protocol=consumer`, and cannot get that protocol on the target. Its [running members](failover.md#clients) would fail there.",
		Action:  "Restart them. On a target before Kafka 4.0 they need `group.protocol=classic`."})
	RestartProducers = Failover.add(Kind{Name: "restart_producers", Level: warning, AtFailover: true, Runbook: "failover#clients",
		Meaning: "A [running producer](failover.md#clients) could share its id with another on the target, and lose records without an error.",
		Action:  "Restart the idempotent producers when they move."})

	// How current the plan's data is.
	NotRunning = Failover.add(Kind{Name: "not_running", Level: warning,
		Meaning: "No node has reported on the link for 30 seconds, so nothing is being copied.",
		Action:  "Start `lockstep run`, and let it catch up."})
	ListingFailed = Failover.add(Kind{Name: "listing_failed", Level: warning,
		Meaning: "The source's topics and groups could not be listed, so the newest are not named.",
		Action:  "Plan again; `lockstep validate` checks the source."})
	GroupsStale = Failover.add(Kind{Name: "groups_stale", Level: warning,
		Meaning: "Some of the source's groups cannot be read now, and would resume at the offsets that were synced last.",
		Action:  "Check [the source's coordinators](runbooks/offsets-topic.md), or expect more repeats."})
	SourceAlive = Failover.add(Kind{Name: "source_alive", Level: note,
		Meaning: "The source responds, so what its producers write from now on would be lost.",
		Action:  "Stop them first, and use `--planned`."})
	SourceDown = Failover.add(Kind{Name: "source_down", Level: note, Runbook: "source-down",
		Meaning: "The source does not respond, so records written since it was last seen are not counted.",
		Action:  "Make sure that it is [down for its applications too](runbooks/source-down.md)."})
	EndUnknown = Failover.add(Kind{Name: "end_unknown", Level: note, Minor: true,
		Meaning: "A partition's end offset on the source is not known, so neither is its loss.",
		Action:  "Once the source responds, `lockstep failover status` counts it."})
	NotListed = Failover.add(Kind{Name: "not_listed", Level: note,
		Meaning: "No list of the source's topics and groups is stored yet, so the plan cannot name those that never reached the target.",
		Action:  "Check `lockstep topics list` and `lockstep groups list` against what you expect."})
	OtherLinksUnknown = Failover.add(Kind{Name: "other_links_unknown", Level: note,
		Meaning: "Another link may [write the same mirrors](runbooks/two-links.md): one of the two cannot read the other's state topic.",
		Action:  "Apply the printed remedy, usually READ on that topic."})
)
