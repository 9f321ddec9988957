package model

import (
	"slices"
	"strconv"
)

// Automatic is the remedy of what needs no operator.
const Automatic = "by itself"

// Remedy is the sentence of LaneAdvice.
func Remedy(r Reason, l Lane) string { return LaneAdvice(r, l, 0).String() }

// LaneAdvice returns what an operator does about a reason. skipTo is LaneStatus.SkipTo.
func LaneAdvice(r Reason, l Lane, skipTo int64) Advice {
	retry := func(fix string) Advice { return CmdRetry.On(l).In(fix+" (kafka-configs.sh --alter), then ", "") }
	switch r {
	case ReasonNone:
		return nil
	case ReasonNotEmpty:
		return CmdAdoptMatch.On(l).In("if the target holds an earlier copy of the source, restart with run --adopt, or use ", "").
			And(CmdAdopt.On(l).In("otherwise ", " appends after its records, or topics.rename gives the mirror another name"))
	case ReasonOtherLink, ReasonCycle:
		return Say("leave the topic out of one of the two links with topics.exclude, or rename it with topics.rename; the lane resumes automatically")
	case ReasonRecreated:
		return CmdAcceptTopic.On(l).In("", " copies the new topic after the old topic's records")
	case ReasonTooLarge:
		return retry("raise max.message.bytes of the target topic").And(skip(l, skipTo).In("or skip the record: ", ""))
	case ReasonTimestampRefused:
		return retry("raise message.timestamp.before.max.ms or message.timestamp.after.max.ms of the target topic").And(skip(l, skipTo).In("or ", ""))
	case ReasonMissingKey, ReasonRefused:
		return retry("change the target topic's configs so that it accepts the record").And(skip(l, skipTo).In("or skip the record: ", ""))
	case ReasonCorrupt:
		return skip(l, skipTo).In("the batch is damaged where it is stored (kafka-dump-log.sh shows it); skip it: ", "")
	case ReasonTargetLost, ReasonPlanLost:
		return CmdRebuild.On(l).In("", " copies the partition again from the source")
	case ReasonDiverged, ReasonSourceTruncated:
		return CmdRebuild.On(l).In("compare the source and target offsets; ", " copies the partition again").And(skip(l, skipTo).In(", ", " resumes at another offset"))
	case ReasonNotAuthorized:
		return Say("grant the ACL or correct the login that the detail names; the lane resumes automatically")
	case ReasonMinISR:
		return Say("start the target brokers that are out of sync, or find out why they lag; the lane resumes automatically")
	case ReasonGap:
		return CmdRetry.On(l).In("", " resumes after the lost range, which is recorded as a gap")
	case ReasonSourceReplaced:
		return CmdAcceptSource.On(l).In("if this is the right source, ", " resumes with it")
	case ReasonSourceDeleted:
		return CmdRestorePlan.With(l.Link, l.Topic).In("the target keeps its copy until you delete it there; if that was a mistake, ", " shows how to restore it")
	case ReasonSuperseded:
		return Say("another instance owns the link; this one stops")
	case ReasonPaused:
		return CmdResumeLink.On(l).In("", "")
	case ReasonFailedOver:
		return CmdFailbackPlan.On(l).In("", " shows how the old source becomes the standby")
	case ReasonStateLost:
		return Say("restart the service with the flag --adopt, which compares records to find where each lane resumes; nothing is copied twice")
	case ReasonHangingTxn:
		return Say("wait for the transaction's timeout; if it outlasts that, save its records and abort it, as lockstep runbook 'failback#open-transactions' shows")
	case ReasonUnreadable:
		return skip(l, skipTo).In("fix the topic's rule or give it on_error: drop, and the lane resumes; or skip the record: ", "")
	case ReasonRules:
		return Say("fix the link's rules or its list of unmasked topics, and the lane resumes")
	case ReasonRegistry:
		return Say("check the cluster's schema_registry; the lane resumes automatically")
	case ReasonPadding:
		return CmdShowLane.On(l).In("wait: copying starts when the mirror has reached the source's start offset, and ", " shows the progress")
	case ReasonNetwork:
		return Say("check that the broker is running, and that this node can reach its advertised address; the lane resumes automatically")
	case ReasonLeaderUnavailable:
		return Say("check the brokers that hold the partition; the lane resumes automatically")
	case ReasonInternal:
		return CmdRetry.On(l).In("", ", and please report this with the log")
	}
	return Say(Automatic)
}

func skip(l Lane, to int64) Command {
	if to == 0 {
		return CmdSkip.On(l)
	}
	c := CmdSkip.On(l, strconv.FormatInt(to, 10))
	c.Action.Order.To = to
	return c
}

// UnmatchedAdvice is for a lane whose target records could not be matched with the source's.
func UnmatchedAdvice(l Lane) Advice {
	return CmdAdoptAll.On(l).In("to copy the topic from the start, stop the service and delete the target topic; to keep its records, ",
		" appends all of the source after them, or set topics.rename")
}

// RejectedAdvice is for a repartitioned topic whose mirror rejects records. Those cannot be skipped.
func RejectedAdvice(l Lane) Advice {
	return CmdRetry.On(l).In("change the target topic's configs so that it accepts the records (kafka-configs.sh --alter), then ", "")
}

// HistoryAdvice returns how to copy the records from before a lane's start.
func HistoryAdvice(l Lane) Advice {
	return recreateAdvice(l).Prefixed("to copy the older records, and lose any that only the target has, ")
}

// recreateAdvice returns how to copy a running lane again. Only a stopped one is rebuilt.
func recreateAdvice(l Lane) Advice {
	return CmdRebuildAll.On(l).In("delete the mirror of "+l.Topic+" on the target (kafka-topics.sh --delete); when its lanes have stopped as target_lost, run ", "")
}

// GapAdvice returns how to repair the mirror after a gap, or nil.
func GapAdvice(g Gap) Advice {
	switch g.Reason {
	case GapMissing:
		return CmdRebuild.On(g.Lane).In("while the source has these records, copy the partition again: ", "")
	case GapTombstones: // Kafka deletes no records of a compacted topic on demand
		return recreateAdvice(g.Lane)
	}
	return nil
}

// WaveAdvice says how topics that were failed over alone get a standby again.
func WaveAdvice(link string) Advice {
	return CmdFailover.With(link, "--planned").In("a topic cannot fail back alone; once the rest of the link can move too: ", "").
		And(CmdFailback.With(link).In("then make the old source the standby: ", ""))
}

// CarryAdvice says what to do about offsets that were committed on the old source after a failover.
func CarryAdvice(link string) Advice {
	return CmdCarry.With(link).In("stop its members on both clusters, and carry over what it committed on the old source: ", "")
}

// RemovalAdvice is for ACLs or quotas whose removal is held.
func RemovalAdvice(link, kind string, count int) Advice {
	return CmdSyncRemovals.With(link, kind, strconv.Itoa(count)).In("", " removes them, if that is right")
}

// Advice says how the pause is lifted.
func (p Pause) Advice(link string) Advice {
	switch {
	case p.Restores:
		return CmdResumeRun.With(string(KindFailback), link).In("the topic is being restored: ", " finishes that")
	case p.Final:
		return WaveAdvice(link)
	case p.Topic == "":
		return LaneAdvice(ReasonPaused, Lane{Link: link}, 0)
	}
	return CmdResumeTopic.On(Lane{Link: link, Topic: p.Topic}).In("", "")
}

// Remedy is the sentence of Advice.
func (p Pause) Remedy(link string) string { return p.Advice(link).String() }

// RefreshInstead returns a lane's advice for a staging link, where a rebuild would copy what lies before the start of a slice.
func RefreshInstead(a Advice, l Lane) Advice {
	a = slices.Clone(a)
	for i, c := range a {
		if c.Orders(OrderRebuild) {
			a[i] = Clause{c.Before, CmdRefreshTopic.With(l.Link, l.Topic), " empties the mirror and copies the topic again"}
		}
	}
	return a
}
