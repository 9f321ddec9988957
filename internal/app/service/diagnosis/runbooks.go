package diagnosis

import (
	"cmp"

	"lockstep/internal/model"
)

// restoredRunbook removes from the mirrors what a restore of the source has discarded. Its cause has the kind of a lost disk.
const restoredRunbook = "source-restored#to-keep-the-restored-state"

// runbookOf returns the most specific page for a cause. A note needs none.
func runbookOf(c *model.Cause) string {
	if c.Runbook == restoredRunbook || c.Runbook == "" && c.Severity == model.SeverityInfo {
		return c.Runbook
	}
	return cmp.Or(runbooks[c.Kind], c.Runbook)
}

// runbooks has the kinds of causes with a more specific page than the tables of lanes, groups and findings.
var runbooks = map[string]string{
	"source_deleted":     "topics-deleted",
	"recreated":          "topics-deleted",
	"source_truncated":   "disk-lost",
	"source_replaced":    "source-restored",
	"target_lost":        "target-down#when-the-target-returns",
	"min_isr":            "target-down",
	"below_min_isr":      "target-down",
	"no_leader":          "target-down",
	"no_controller":      "target-down",
	"state_lost":         "state-topic",
	"state_topic":        "state-topic",
	"other_link":         "two-links",
	"cycle":              "two-links",
	"suspect_source":     "offsets-lost",
	"group_suspect":      "offsets-lost",
	"source_unreadable":  "offsets-topic",
	"not_authorized":     "permissions#replication",
	"superseded":         "lanes#two-instances",
	"paused":             "lanes#pauses",
	"gap":                "lanes#gaps",
	"wrong_broker":       "lanes#brokers-that-respond-wrongly",
	"mismatch":           "verify#after-a-mismatch",
	"foreign_records":    "verify#after-a-mismatch",
	"split_brain":        "failover#afterwards",
	"later_commits":      "failover#afterwards",
	"discard":            "exercise",
	"group_on_source":    "failover#planned-failover",
	"left_behind":        "migration#move-a-wave",
	"group_blocked":      "failover#groups",
	"group_ahead":        "failover#groups",
	"topics_failed_over": "migration#go-back",
	"partial_failover":   "migration#go-back",
	"run_open":           "failover#interrupted-runs",
	"configs_differ":     "topics#differences-between-the-clusters",
	"acls_differ":        "topics#acls",
	"quotas_differ":      "topics#quotas",
}

// cautions precede a remedy that would make an accident permanent.
var cautions = map[string]string{
	"recreated":        "if it was deleted by mistake, stop its producers and restore it as the runbook says",
	"source_replaced":  "if it was restored from a backup, stop the producers and read the runbook first",
	"source_truncated": "the mirror may hold the only copy of what the source lost, and a rebuild deletes it",
	"suspect_source":   "if the offsets were lost, stop the consumers and restore them as the runbook says",
}
