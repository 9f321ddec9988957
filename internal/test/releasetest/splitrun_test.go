package releasetest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockstep/failover"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/topicsync/quota"
)

// With their long names, these topics make a run too large for one record, and these users' quotas its fence.
const (
	splitTopics, splitUsers = 3200, 40
	splitFile               = "features/split.json" // []stateRecord, of the run only
)

func splitTopic(n int) string { return fmt.Sprintf("%0249d", n) }

func recordSplitRun(t *testing.T, program, out string) {
	t.Helper()
	r := &recording{t: t, program: program, dir: t.TempDir(), out: out}
	r.src, r.dst = kafkatest.FakePair(t)
	for n := range splitTopics {
		kafkatest.CreateTopic(t, r.src, kafkatest.TopicOptions{Name: splitTopic(n)})
	}
	for n := range splitUsers {
		setQuota(t, r.src, fmt.Sprintf("%030000d", n))
	}
	writeFile(t, filepath.Join(r.dir, "n1.yaml"), fmt.Appendf(nil, `
node: {data_dir: n1}
api: {listen: %q}
clusters: {primary: {brokers: [%q]}, backup: {brokers: [%q]}}
links: [{name: %s, source: primary, target: backup, topics: {include: [".*"]}}]
`, kafkatest.Address(t), r.src.Brokers()[0], r.dst.Brokers()[0], link))
	r.lockstep("run", "--once")
	r.lockstep("failover", "run", link, "--planned", "--fence", "quota", "--quiet", "0.5", "--yes", "--force")
	saveJSON(t, filepath.Join(out, splitFile), slices.DeleteFunc(readState(t, r.dst, link), func(s stateRecord) bool { return !strings.HasPrefix(s.Key, "run/") }))
}

func testSplitRun(t *testing.T, dir string) {
	records := loadJSON[stateRecord](t, filepath.Join(dir, splitFile))
	view, log := restoredView(t, link, records)
	journal := failover.NewJournal(view, log)
	follow(t, view)
	if runs := journal.Runs(); len(runs) != 1 || len(field(t, newest(t, records, "run/state/"), "lists")) == 0 {
		t.Fatalf("%d runs, want one whose lists are stored apart", len(runs))
	}
	run := journal.Runs()[0]
	equal(t, "state", run.State, model.RunDone)
	equal(t, "topics", len(run.Plan.RPO), splitTopics)
	for n, risk := range run.Plan.RPO {
		if risk.Topic != splitTopic(n) || risk.Records == nil || *risk.Records != 0 {
			t.Fatalf("topic %d is %+v", n, risk)
		}
	}
	var fence struct{ Limits []quota.Slowed }
	parts := journal.Kept(run.ID, "fenced")
	check(t, json.Unmarshal(bytes.Join(parts, nil), &fence))
	equal(t, "records of the fence, and its quotas with both defaults", []int{len(parts), len(fence.Limits)}, []int{2, splitUsers + 2})
}
