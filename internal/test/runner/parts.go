package main

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// part is a named share of `make e2e` that takes under ten minutes on two cores.
type part struct {
	name string
	// tests are patterns for path.Match, separated by spaces. Each is a package's directory and a test's name without "Test".
	tests string
}

const (
	// racePart repeats tests of the gate with the race detector: some scenarios, for which Lockstep is built with it, and all others.
	racePart = "race"
	// soakTest is run by `make soak` only, which gives it a seed and a duration.
	soakTest = "TestSoak_Seed"
)

// parts lists the parts in the order in which they run. A test belongs to the first one that matches it.
func parts() []part {
	return []part{
		{"copy", `e2e/Copy_* e2e/FirstBatch_* e2e/Kill_* e2e/Restart_* e2e/Merge_* e2e/Translate_* e2e/Sequence_* e2e/Scale_*
			e2e/Gap_* e2e/Tombstones_* e2e/Tiered_* e2e/ForeignWriter_*`},
		{"brokers", `e2e/Broker_* e2e/Brokers_* e2e/Connection* e2e/Network_* e2e/ForgottenProducer e2e/Quota_*`},
		{"truncation", `e2e/Source_* e2e/Truncate_* e2e/Unclean_* e2e/Unsealed_*`},
		{"remedies", `e2e/Lost_* e2e/Orders_* e2e/WayOut_* internal/app/cli/OnCall_*`},
		{"links", `e2e/Care_* e2e/Claims_* e2e/Commands_* e2e/Ownership_* e2e/Refuse_* e2e/Reload_* e2e/Silence_* e2e/StateTopic_*
			e2e/TakeOver_* e2e/Wait_*`},
		{"topics", `e2e/ACLs_* e2e/Configs_* e2e/Renames_* e2e/Settings_* e2e/Topics_* topicsync/* topicsync/*/* config/*`},
		{"plants", `internal/app/cli/changetest/Changes_CatchPlantedFaults`},
		{"changes", `internal/app/cli/changetest/*`},
		{"groups", `e2e/Groups_* e2e/Pipelines_* e2e/TwoWay_*`},
		{"offsets", `e2e/Offsets_* e2e/Snapshot_* checkpoint/* checkpoint/*/* offsetsync/*`},
		{"preserve", `e2e/Preserve_*`},
		{"holes", `e2e/Holes_*`},
		{"reserve", `e2e/Reserve_*`},
		{"jobs", `e2e/PreserveJobs_*`},
		{"clients", `e2e/Failover_*CountsOn e2e/Failover_Spark* e2e/Failover_ParallelConsumer* e2e/Failover_LiveJava* e2e/RunningClients_*`},
		{"libraries", `e2e/Libraries_*`},
		{"iceberg", `e2e/Connect_Iceberg*`},
		{"connect", `e2e/Connect_*`},
		{"failover", `e2e/Failover_*`},
		{"transactions", `e2e/Transactions_*`},
		{"failback", `e2e/Failback_* e2e/Switchover_* e2e/Drill_* e2e/Verdict* failover/* failover/*/* internal/app/cli/Failback_*`},
		{"verify", `e2e/Verify* e2e/Differences_* e2e/Planted_* e2e/Rules_* e2e/Schemas_* e2e/Slice_* e2e/Staging_* internal/rules/*/* internal/schemas/*`},
		{"archive", `e2e/Archive_* internal/feature/archive/* internal/feature/archive/*/* internal/base/bucket/* internal/app/restore/* internal/app/cli/archives/*`},
		{"cuts", `e2e/Cuts_*`},
		{"exact", `e2e/Exact_*`},
		{"pending", `e2e/Pending_*`},
		{"outages", `e2e/Trio_All* e2e/Trio_Chaos e2e/Trio_CutOff* e2e/Trio_Frozen* e2e/Trio_Killed e2e/Trio_Two* e2e/Trio_Wiped*`},
		{"nodes", `e2e/Trio_* e2e/Upgrade_* e2e/Downgrade_* internal/test/releasetest/*`},
		{"migration", `e2e/Adopt_* e2e/MirrorMaker_* e2e/MM2File_*`},
		{"versions", `e2e/ByName_* e2e/Versions_* e2e/Requests_* e2e/Policy_* e2e/Probe_*`},
		{"access", `e2e/Login_* e2e/Permissions_* internal/base/grants/* internal/kafka/*`},
		{"platform", `internal/test/deploytest/Platform_*`},
		{"deploy", `e2e/Browser_* e2e/Console_* e2e/Demo_* e2e/Install_* internal/test/deploytest/* internal/app/service/*`},
		{"replicator", `replicator/* replicator/*/* internal/statelog/* internal/logscan/*`},
		{"kafka", `internal/test/kafkatest/*`},
		{"replicas", `e2e/Unhealthy_*Replicas e2e/Unhealthy_TargetLoses* e2e/Unhealthy_TargetWas* e2e/Unhealthy_Verdict* e2e/Unhealthy_Commands*`},
		{"unhealthy", `e2e/Unhealthy_*`},
		{"soak", `e2e/Soak_*`},
		{racePart, `e2e/Kill_AtEachFailPoint e2e/Copy_TransactionsInterleaved e2e/Groups_StandAtTheSameRecord e2e/Orders_SkipARecord
			e2e/Reload_RefusedLinkStopsAlone e2e/Trio_SharesAndOutlivesAWorker e2e/Failover_SourceGone`},
		{previousPart, ""}, // its tests are not in this tree
	}
}

func (p part) matches(t test) bool {
	name := t.dir + "/" + strings.TrimPrefix(t.name, "Test")
	return slices.ContainsFunc(strings.Fields(p.tests), func(pattern string) bool {
		ok, _ := path.Match(pattern, name) // a malformed pattern matches nothing, and its tests are reported as having no part
		return ok
	})
}

// assign returns the tests of each part by its name. It is an error if a test that the gate leaves out has no part.
func assign(tests []test, parts []part) (map[string][]test, error) {
	assigned := map[string][]test{}
	var missing []string
	for _, t := range tests {
		needsPart := (t.long || t.versioned) && t.name != soakTest
		for _, p := range parts {
			if (needsPart || p.name == racePart) && p.matches(t) {
				assigned[p.name] = append(assigned[p.name], t)
				needsPart = needsPart && p.name == racePart
			}
		}
		if needsPart {
			missing = append(missing, t.dir+"/"+t.name)
		}
	}
	if len(missing) > 0 {
		slices.Sort(missing)
		return nil, fmt.Errorf("no part of make e2e has %s: add a pattern to internal/test/runner/parts.go", strings.Join(missing, ", "))
	}
	return assigned, nil
}

// named returns the parts with the given names, which are separated by spaces or commas. No name means all parts.
func named(parts []part, names string) ([]part, error) {
	var known []string
	for _, p := range parts {
		known = append(known, p.name)
	}
	var chosen []part
	for _, name := range strings.Fields(strings.ReplaceAll(names, ",", " ")) {
		i := slices.Index(known, name)
		if i < 0 {
			return nil, fmt.Errorf("unknown part %q; the parts are: %s", name, strings.Join(known, " "))
		}
		chosen = append(chosen, parts[i])
	}
	if len(chosen) == 0 {
		return parts, nil
	}
	return chosen, nil
}
