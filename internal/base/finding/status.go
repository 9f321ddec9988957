package finding

// The causes that only a status has.
var (
	SourceLogin = Status.add(Kind{Name: "source_login", Level: unsafe, Runbook: "platforms",
		Meaning: "The TLS handshake or the login to that cluster fails. It raises the same alert as an outage, but is no reason to fail over: the cluster may be working for its applications."}, "target_login")
	NotStarted = Status.add(Kind{Name: "not_started", Level: unsafe, Runbook: "lanes#stopped-links", Meaning: "The link [cannot start](lanes.md#stopped-links), so nothing is copied."})
	NotCopying = Status.add(Kind{Name: "not_copying", Level: unsafe, Runbook: "nodes#if-nothing-is-copied",
		Meaning: "No process has copied the link, or some of its lanes, for 30 seconds."})
	NoStandby  = Status.add(Kind{Name: "no_standby", Level: unsafe, Runbook: "source-down#fail-back", Meaning: "The link has failed over, so nothing is copied. The applications have no standby until you [fail back](failback.md)."})
	SplitBrain = Status.add(Kind{Name: "split_brain", Level: unsafe, Runbook: "failover#afterwards",
		Meaning: "A producer wrote to the old source [after the failover](failover.md#afterwards). Those records do not reach the cluster that the applications now use."})
	TopicsFailedOver = Status.add(Kind{Name: "topics_failed_over", Level: warning, Runbook: "migration#go-back",
		Meaning: "Some topics were [failed over alone](migration.md#move-a-wave), and have no standby."})
	RecordsLost        = Status.add(Kind{Name: "records_lost", Level: warning, Runbook: "failover#afterwards", Meaning: "A failover has [lost records](failover.md#afterwards). The link's `losses` has the count."})
	LossUnknown        = Status.add(Kind{Name: "loss_unknown", Level: note, Runbook: "failover#afterwards", Meaning: "The records that a failover has lost cannot be counted until the old source responds."})
	TopicNotCopied     = Status.add(Kind{Name: "topic_not_copied", Level: unsafe, Runbook: "topics", Meaning: "A topic that the link selects is not copied because of an error, which `lockstep topics list` shows."})
	NotInSync          = Status.add(Kind{Name: "not_in_sync", Level: warning, Runbook: "mirrormaker", Meaning: "Lockstep cannot update one of the [MirrorMaker 2 topics](from-mirrormaker2.md#programs-that-read-mirrormaker-2s-topics) that it writes for other programs."})
	_                  = Status.add(Kind{Name: "partitions_differ", Level: warning, Runbook: "topics#differences-between-the-clusters", Meaning: "A mirror's partitions or replicas differ from the source's."})
	Bottleneck         = Status.add(Kind{Name: "bottleneck", Level: warning, Runbook: "lag#why-a-lane-is-behind", Meaning: "Lanes are [behind](lag.md#why-a-lane-is-behind)."})
	GroupAlarm         = Status.add(Kind{Name: "group_alarm", Level: warning, Runbook: "lag#group-alarms", Meaning: "Consumers on the source are [behind](lag.md#group-alarms)."})
	Drill              = Status.add(Kind{Name: "drill", Level: warning, Runbook: "drill", Meaning: "The latest [drill](drill.md) did not pass."})
	VerificationFailed = Status.add(Kind{Name: "verification_failed", Level: warning, Runbook: "verify", Meaning: "A verification could not read some partitions."})
	StateTruncated     = Status.add(Kind{Name: "state_truncated", Level: warning, Runbook: "state-topic", Meaning: "The state topic has lost its newest records, as in an unclean election, so recorded gaps may be forgotten. The cause lasts until `lockstep verify` has run."})
	UnmatchedPattern   = Status.add(Kind{Name: "unmatched_pattern", Level: warning, Runbook: "topics", Meaning: "A pattern of `topics.include` matches no topic."})
	WithoutRule        = Status.add(Kind{Name: "without_rule", Level: warning, Runbook: "staging#finding-rules", Meaning: "A staging link does not copy a topic, because no rule matches it."})
	RulesChanged       = Status.add(Kind{Name: "rules_changed", Level: warning, Runbook: "staging#changing-rules", Meaning: "A staging link's mirror holds records that were copied before the rules or the mask key changed."})
	MaskUnmatched      = Status.add(Kind{Name: "mask_unmatched", Level: warning, Runbook: "masks#when-a-mask-misses", Meaning: "A mask has [matched no field](masks.md#when-a-mask-misses), so the data that it is meant for may be copied unmasked."})
	ContentUnread      = Status.add(Kind{Name: "content_unread", Level: note, Runbook: "masks#documents",
		Meaning: "A rule removed [content that a mask with `**` or a tag cannot search](masks.md#documents)."})
	OtherShape        = Status.add(Kind{Name: "other_shape", Level: note, Runbook: "masks#shapes", Meaning: "A rule removed a value instead of masking it, because the value has [another shape](masks.md#shapes) than the rule expects."})
	ArchiveFailing    = Status.add(Kind{Name: "archive_failing", Level: unsafe, Runbook: "archive-stale", Meaning: "An [archive](status.md#archives) is not being written."})
	ArchiveIncomplete = Status.add(Kind{Name: "archive_incomplete", Level: warning, Runbook: "archive-stale", Meaning: "The newest archive commit lacks something, so a restore of it would too. The cause says what."})
	ArchiveCutStale   = Status.add(Kind{Name: "archive_cut_stale", Level: warning, Runbook: "archive-stale", Meaning: "An archive has no recent cut of [whole transactions](whole-transactions.md). A restore would end at an old cut, or could split transactions."})
	ArchiveUnselected = Status.add(Kind{Name: "archive_unselected", Level: warning, Runbook: "archive-stale#topics-without-a-backup",
		Meaning: "An archive selects no topic, or no longer selects one that its source still has. New records of those topics have no backup."})
	ArchiveOtherWriter = Status.add(Kind{Name: "archive_other_writer", Level: warning, Runbook: "archive-stale#topics-without-a-backup",
		Meaning: "Another Lockstep process writes to the same archive `url`, and selects other topics."})
	ArchiveStale = Status.add(Kind{Name: "archive_stale", Level: unsafe, Runbook: "archive-stale", Meaning: "An archive has no recent archive commit that is complete. A restore would lack what was written since the last one."})
)

// The reasons of lanes and the states of groups that have a runbook of their own. Their level depends on the lane's state, and
// docs/lanes.md and docs/groups.md explain them.
var (
	_               = State.add(Kind{Name: "recreated", Runbook: "topics-deleted", Caution: "if it was deleted by mistake, stop its producers and restore it as the runbook says"})
	SourceTruncated = State.add(Kind{Name: "source_truncated", Runbook: "disk-lost", Caution: "the mirror may hold the only copy of what the source lost, and a rebuild deletes it"})
	_               = State.add(Kind{Name: "source_replaced", Runbook: "source-restored", Caution: "if it was restored from a backup, stop the producers and read the runbook first"})
	_               = State.add(Kind{Name: "target_lost", Runbook: "target-down#when-the-target-returns"})
	_               = State.add(Kind{Name: "min_isr", Runbook: "target-down"})
	_               = State.add(Kind{Name: "state_lost", Runbook: "state-topic"})
	_               = State.add(Kind{Name: "other_link", Runbook: "two-links"})
	_               = State.add(Kind{Name: "cycle", Runbook: "two-links"})
	_               = State.add(Kind{Name: "suspect_source", Runbook: "offsets-lost", Caution: "if the offsets were lost, stop the consumers and restore them as the runbook says"})
	_               = State.add(Kind{Name: "source_unreadable", Runbook: "offsets-topic"})
	_               = State.add(Kind{Name: "not_authorized", Runbook: "permissions#replication"})
	_               = State.add(Kind{Name: "superseded", Runbook: "lanes#two-instances"})
	// SourceRestored has the name of a lost disk. Its runbook removes from the mirrors what a restore of the source has discarded.
	SourceRestored = State.add(Kind{Name: "source_truncated", Runbook: "source-restored#to-keep-the-restored-state"})
)
