package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// differences returns what lockstep gaps lists for all links.
func (s *service) differences() []api.RecordDifference {
	s.t.Helper()
	var answer api.Differences
	decode(s.t, s.command("gaps", "-o", "json").want(s.t, 0), &answer)
	return answer.Differences
}

// onlyDifference wants lockstep gaps to list one range, with so many records on a cluster.
func (s *service) onlyDifference(cluster string, reason model.DifferenceReason, records int64, count model.CountKind) api.RecordDifference {
	s.t.Helper()
	s.command("gaps").show(s.t)
	got := s.differences()
	if len(got) != 1 || got[0].Cluster != cluster || got[0].Reason != reason || got[0].Records != records || got[0].Count != count {
		s.t.Fatalf("gaps lists %+v, want %d records (%s) on %s as %s", got, records, count, cluster, reason)
	}
	return got[0]
}

// wantExported checks that a file has exactly these records of a cluster, in any order.
func wantExported(t *testing.T, file, cluster string, records []*kgo.Record) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var got, want []string
	for line := range strings.Lines(string(text)) {
		var r struct {
			Cluster, Topic, Key, Value string
			Partition, Offset          int64
		}
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatal(err)
		}
		got = append(got, fmt.Sprintf("%s %s/%d@%d %s=%s", r.Cluster, r.Topic, r.Partition, r.Offset, r.Key, r.Value))
	}
	for _, r := range records {
		want = append(want, fmt.Sprintf("%s %s/%d@%d %s=%s", cluster, r.Topic, r.Partition, r.Offset, r.Key, r.Value))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("%s has %d records, want %d: %s", file, len(got), len(want), firstDifference(got, want))
	}
}

// writeToStandby starts a round, and lets another producer write n records to its standby. It returns them, and the first
// command that status advises.
func writeToStandby(t *testing.T, n int) (r *round, written []*kgo.Record, remedy string) {
	t.Helper()
	src, dst := pair(t)
	r, c := newRound(t, src, dst, 1)
	c.node = "first"
	r.write(src, 0, 20)
	r.s = newService(t, c).start()
	r.s.settled(src, r.topic)
	r.write(dst, 0, n)
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		status := r.s.command("status", "--verbose").stdout
		remedy = regexp.MustCompile(`lockstep (verify|lanes) .*`).FindString(status)
		return strings.Contains(status, fmt.Sprintf("differs from the source in %d records", n+1)), status // the alarm counts the aborted record too
	})
	r.s.command("status").show(t)
	return r, readSettled(t, dst, r.topic)[20:], remedy
}

// rebuildExports rebuilds partition 0 of a topic, and checks the file that the output names.
func (s *service) rebuildExports(t *testing.T, topic, cluster string, records []*kgo.Record) {
	t.Helper()
	out := s.command("lanes", "rebuild", s.laneName(topic, 0), "--yes").show(t).want(t, 0)
	files, err := filepath.Glob(filepath.Join(s.conf.dataDir, "*.jsonl"))
	if len(files) != 1 {
		t.Fatalf("the data directory has the exports %q (%v), want one", files, err)
	}
	out.says(t, fmt.Sprintf("exported %d records, in %s on node %s", len(records), files[0], s.conf.node))
	wantExported(t, files[0], cluster, records)
}

// Producers move one by one, so the standby has records that the source never gets.
func TestDifferences_StayListedThereAndBack(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	r, written, _ := writeToStandby(t, 30)
	s, back, exports := r.s, r.back(), t.TempDir()
	listed := func(saved string) {
		t.Helper()
		d := s.onlyDifference("backup", model.DiffersByProducer, 30, model.CountExact)
		if !d.First.Equal(written[0].Timestamp) || !d.Last.Equal(written[29].Timestamp) || d.Saved != saved {
			t.Errorf("gaps lists %+v, want the times %s to %s and the file %q", d, written[0].Timestamp, written[29].Timestamp, saved)
		}
	}
	r.write(r.src, 0, 10)
	s.settled(r.src, r.topic)
	listed("")
	r.turns("verify", s.link(), "--acknowledge", "--reason", "a producer moved early")
	listed("")
	r.turns("failover", "run", s.link(), "--planned", "--quiet", "0.5")
	listed("")

	file := filepath.Join(exports, "there.earlier.jsonl")
	r.turns("failback", "run", s.link(), "--quiet", "0.5", "--export", filepath.Join(exports, "there.jsonl")).says(t, "30 records", file)
	wantExported(t, file, "backup", written)
	listed(file)
	r.write(r.dst, 0, 10)
	back.settled(r.dst, r.topic)
	r.turns("failover", "run", back.link(), "--planned", "--quiet", "0.5").says(t, "it also lacks 30 older records")
	listed(file)
	r.turns("failback", "run", back.link(), "--quiet", "0.5", "--export", filepath.Join(exports, "back.jsonl"))
	listed(file)
	s.stop()
	listed(file)
	s.start()
	listed(file)
	s.stop()
}

// Clients are redirected before the failover, so the standby has the only copy of their records.
func TestDifferences_RebuildExportsBeforeItDeletes(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	r, written, remedy := writeToStandby(t, 50)
	s := r.s
	if !strings.Contains(remedy, "--acknowledge") {
		t.Fatalf("the first remedy is %q, want one that keeps the records", remedy)
	}
	r.turns(strings.Fields(remedy)[1:]...)
	s.onlyDifference("backup", model.DiffersByProducer, 50, model.CountExact)

	s.rebuildExports(t, r.topic, "backup", written)
	s.equal(r.src, r.dst, r.topic)
	s.comparesEqual(r.src, r.topic)
	if got := s.differences(); len(got) > 0 {
		t.Errorf("after the rebuild gaps lists %+v", got)
	}
	s.stop()
}

// A failback of 0.5.0 stores no list of the tail that it keeps.
func TestUpgrade_KeptTailIsListedAndExported(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	r, c := newRound(t, src, dst, 1)
	c.node = "first"
	r.s = newService(t, c)
	released := func(args ...string) {
		t.Helper()
		p := startBinary(t, program050(t), filepath.Join(t.TempDir(), "log"), nil, append(args, "-c", r.s.file)...)
		if code, ended := p.wait(commandPatience); !ended || code != 0 {
			t.Fatalf("%v has exit code %d: %s", args, code, p.log())
		}
	}
	r.write(src, 0, 20)
	released("run", "--once")
	r.write(src, 0, 40)
	released("failover", "run", r.s.link(), "--yes")
	r.write(dst, 0, 10)
	released("failback", "run", r.s.link(), "--yes", "--quiet", "0.5", "--export", t.TempDir())
	tail := readSettled(t, src, r.topic)[20:60]

	r.s.start()
	back := r.back()
	back.settled(dst, r.topic)
	back.onlyDifference("primary", model.DiffersUnknown, 40, model.CountAtMost)

	r.write(src, 0, 2) // only a lane with a mismatch can be rebuilt while it runs
	back.compared(1)
	back.rebuildExports(t, r.topic, "primary", slices.Concat(tail, readSettled(t, src, r.topic)[70:]))
	back.equal(dst, src, r.topic)
	if got := back.differences(); len(got) > 0 {
		t.Errorf("after the rebuild gaps lists %+v", got)
	}
	r.s.stop()
}

// The failover leaves out a transaction before the cursor and three after it, and only the pending topic can supply them.
func TestPending_LeftOutRecordsAreListedAndExportedWithoutTheSource(t *testing.T) {
	kafkatest.Long(t)
	a := newAccounts(t)
	s := newService(t, a.link()).start()
	release := a.interleave(s)
	for i := range 3 {
		a.open(fmt.Sprint("held-", i), transfer)()
	}
	s.awaitCutThat(func(c *model.LinkCut) bool { return c.LeftOut["debits"] == 4 && c.LeftOut["credits"] == 3 })
	committed := slices.Concat(readSettled(t, a.src, "debits"), readSettled(t, a.src, "credits"))
	a.src.Kill(t, 1)
	s.command("failover", "run", s.link(), "--yes").show(t).want(t, 0).says(t, "transactions are whole")
	copied := balancesOn(t, a.dst, a.prefix)
	lost := slices.DeleteFunc(committed, func(r *kgo.Record) bool { _, ok := copied[string(r.Key)]; return ok })
	if len(lost) != 7 {
		t.Fatalf("the target lacks %d records, want 7: it has %v", len(lost), copied)
	}

	s.command("gaps").show(t)
	listed := s.differences()
	for _, r := range lost {
		if !slices.ContainsFunc(listed, func(d api.RecordDifference) bool {
			return d.Cluster == "primary" && d.Topic == r.Topic && d.Partition == r.Partition && d.From <= r.Offset && r.Offset < d.To
		}) {
			t.Errorf("gaps lacks offset %d of %s/%d: %+v", r.Offset, r.Topic, r.Partition, listed)
		}
	}
	file := filepath.Join(t.TempDir(), "lost.jsonl")
	s.command("gaps", s.link(), "--export", file).show(t).says(t, "exported 7 records")
	wantExported(t, file, "primary", lost)
	s.command("failover", "status", s.link()).show(t)
	after := s.aftermath()
	if ofRun := model.SumRisks(after.Run.Plan.RPO).Records; ofRun < 7 || after.Loss == nil || after.Loss.Offsets < ofRun {
		t.Errorf("the run counts %d of 7 records, and its status %+v", ofRun, after.Loss)
	}

	a.src.Restart(t, 1)
	release()
	s.command("failover", "discard", s.link(), "--yes", "--quiet", "0.5").show(t).want(t, 0)
	s.settled(a.src, "debits", "credits", "slow")
	kafkatest.MustEqual(t, a.src, a.dst, []kafkatest.Pair{{Src: "debits", Dst: a.prefix + "debits"}, {Src: "credits", Dst: a.prefix + "credits"}})
	s.command("gaps").show(t)
	if got := s.differences(); len(got) > 0 {
		t.Errorf("after the new copy gaps lists %+v", got)
	}
}
