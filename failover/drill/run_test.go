package drill

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

func (w *world) drill(ctx context.Context, o Options) (Report, error) {
	o.Link, o.Copied = "dr", func(topic string) bool { return topic == "orders" }
	o.StateRead = 100 * time.Millisecond
	return Run(ctx, w, w, o)
}

// results are a report's checks in a few words: those that are not ok, with what was found.
func results(r Report) string {
	var out []string
	for _, c := range r.Checks {
		if c.Result == OK && len(c.Findings) == 0 {
			continue
		}
		text := c.Name + ": " + string(c.Result)
		if len(c.Findings) == 0 {
			text += ", " + c.Detail
		}
		for _, f := range c.Findings {
			text += fmt.Sprintf(" [%s %s %s: %s]", f.Result, f.Group, f.Place, f.Detail)
		}
		out = append(out, text)
	}
	return strings.Join(out, "\n")
}

func TestRun_AllIsWell(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		r, err := w.drill(t.Context(), Options{})
		if err != nil || r.Result != OK || len(r.Checks) != 10 || results(r) != "" {
			t.Fatalf("%v, %s\n%s", err, r.Result, results(r))
		}
		// 100 ms for the state, 1 for the term, 3 lanes of 2 ms each, 1 for the groups.
		if s := *r.RTO.Seconds; math.Abs(s-0.108) > 1e-9 {
			t.Errorf("a failover would take %v s", s)
		}
		if len(w.made) > 0 || *r.RPO.Records != 0 {
			t.Errorf("left are %v; %+v", w.made, r.RPO)
		}
	})
}

// Each thing that can be wrong makes the drill end otherwise than ok, and says what it is about.
//
//lockstep:race
func TestRun_SaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	key := func(p int32) checkpoint.Key { return checkpoint.Key{Topic: "orders", Partition: p} }
	for name, c := range map[string]struct {
		hurt   func(*world)
		result Result
		says   []string
		not    string
	}{
		// The translation of one group is falsified: records around it differ, and its copy reads another one.
		"falsified translation": {func(w *world) {
			l := copied(t, model.Span{Src: 0, Dst: 13, N: 97})
			l.DstTopic = "copy-of-orders"
			w.lanes[key(0)] = l
		}, Failed, []string{"records: failed [failed billing orders/0: at source offset 50", "differ in their key", "groups: failed [failed billing orders/0: the copy of the group"}, "reports"},
		"records moved on the target":  {func(w *world) { w.shift++ }, Failed, []string{"billing", "reports"}, "write"},
		"partition that is not copied": {func(w *world) { delete(w.lanes, key(1)) }, Failed, []string{"translation: failed [failed reports orders/1: nothing of the partition"}, "billing"},
		"lane without a map":           {func(w *world) { w.lanes[key(1)] = Lane{Fault: errNoMap} }, Failed, []string{"cannot be translated: " + errNoMap.Error()}, "billing"},
		"ahead of the copy":            {func(w *world) { w.stands("reports", 1, 103) }, Warning, []string{"the group is 3 offsets ahead"}, "billing"},
		"never copied": {func(w *world) {
			w.lanes[key(0)] = Lane{DstTopic: "copy-of-orders", Map: copied(t, model.Span{Src: 60, Dst: 70, N: 40}).Map, SrcStart: 20}
		}, Warning, []string{"10 offsets from 50 on are on the source only"}, "reports"},
		"a group that cannot be read": {func(w *world) { w.groups.Failed = map[string]error{"audit": errors.New("no answer")} }, NotRun, []string{"translation: not_run [could not be run audit"}, "billing"},
		"groups that may be missing":  {func(w *world) { w.groups.Partial = errors.New("broker 3 is silent") }, NotRun, []string{"broker 3 is silent"}, "billing"},
		"no groups at all":            {func(w *world) { w.groups = checkpoint.Picture{} }, NotRun, []string{"translation: not_run, no group has a committed offset", "groups: not_run, there is no group", "rto: not_run"}, "records"},
		"commits are not allowed":     {func(w *world) { w.commitErr = fmt.Errorf("%w: denied", ErrNotTried) }, NotRun, []string{"groups: not_run [could not be run billing", "rto: not_run, not measured: commit groups"}, "cleanup"},
		"commits are refused":         {func(w *world) { w.commitErr = errors.New("no coordinator") }, Failed, []string{"groups: failed [failed billing"}, "write"},
		"topics may not be made":      {func(w *world) { w.writeErr = fmt.Errorf("%w: denied", ErrNotTried) }, NotRun, []string{"write: not_run", "seal: not_run", "rto: not_run"}, "cleanup"},
		"writes are refused":          {func(w *world) { w.writeErr = errors.New("too few replicas") }, Failed, []string{"write: failed", "too few replicas", "seal: not_run"}, "groups"},
		"nobody may seal":             {func(w *world) { w.sealErr = ErrNoSeal }, Warning, []string{"seal: warning"}, "rto"},
		"a partition is not sealed":   {func(w *world) { w.sealErr = errors.New("no leader") }, Failed, []string{"seal: failed"}, "groups:"},
		"not safe":                    {func(w *world) { w.unsafe = []string{"lane orders/2 stopped"} }, Warning, []string{"plan: warning [warning  : lane orders/2 stopped]"}, "rto"},
		"behind":                      {func(w *world) { w.lag = Lag{Lanes: 3, Records: 900, Took: time.Minute, Behind: 2} }, Warning, []string{"rpo: warning", "2 partitions did not catch up", "1m0s"}, "rto"},
		"ends are not known":          {func(w *world) { w.lag.Unknown = 1 }, NotRun, []string{"rpo: not_run [could not be run  : the end offsets of 1 of 3 partitions"}, "rto"},
		"a user is missing": {func(w *world) {
			w.ready = map[drift.Kind]drift.Outcome{drift.User: {Condition: drift.OK, Items: []drift.Item{{Kind: drift.User, Name: "shop", State: drift.Missing, Why: "x"}}}}
		}, Warning, []string{"promotion: warning [warning  users shop: it is missing on the target"}, "rto"},
		"permissions cannot be read": {func(w *world) {
			w.ready = map[drift.Kind]drift.Outcome{drift.ACL: {Condition: drift.Unreachable, Why: "denied"}}
		}, NotRun, []string{"promotion: not_run [could not be run  acls"}, "rto"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			c.hurt(w)
			r, err := w.drill(t.Context(), Options{})
			got := results(r)
			if err != nil || r.Result != c.result || strings.Contains(got, c.not) {
				t.Errorf("%v, %s, want %s and no %q", err, r.Result, c.result, c.not)
			}
			for _, s := range c.says {
				if !strings.Contains(got, s) {
					t.Errorf("no %q in:\n%s", s, got)
				}
			}
			if len(w.made) > 0 {
				t.Errorf("left are %v", w.made)
			}
		})
	}
}

// A link that syncs no groups can pass a drill: the last records of its lanes are compared.
//
//lockstep:race
func TestRun_WithoutGroups(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	r, err := w.drill(t.Context(), Options{NoGroups: true})
	if err != nil || r.Result != OK || !strings.Contains(r.Checks[2].Detail, "6 records equal on both clusters, around 3 of 3") {
		t.Errorf("%v, %s: %s\n%+v", err, r.Result, results(r), r.Checks)
	}
}

// Whenever it is interrupted, everything is removed.
//
//lockstep:race
func TestRun_InterruptedLeavesNothing(t *testing.T) {
	t.Parallel()
	for _, s := range newDrill(nil, nil, Options{}, time.Now()).steps() {
		w := newWorld(t)
		ctx, cancel := context.WithCancelCause(t.Context())
		reason := errors.New("somebody pressed Ctrl-C")
		r, err := w.drill(ctx, Options{Progress: func(what string) {
			if what == s.progress {
				cancel(reason)
			}
		}})
		cancel(nil)
		if !errors.Is(err, reason) || len(w.made) > 0 || r.Checks[len(r.Checks)-1].Name != CheckCleanup || r.Checks[len(r.Checks)-1].Result != OK {
			t.Errorf("at %s: %v, left are %v\n%s", s.name, err, w.made, results(r))
		}
	}
}

// What a killed drill left behind is removed by a later one, but not what another one uses now, nor what only looks like it.
//
//lockstep:race
func TestRun_RemovesLeftovers(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	id, now := newID(time.Now().Add(-2*time.Hour)), newID(time.Now().Add(-time.Minute))
	others := []string{TopicPrefix + now, GroupPrefix + now + "-billing", TopicPrefix + "state", TopicPrefix + id + ".state", GroupPrefix + "of-ours"}
	w.old = append([]string{TopicPrefix + id, GroupPrefix + id + "-billing"}, others...)
	r, err := w.drill(t.Context(), Options{})
	if err != nil || r.Result != OK || strings.Join(w.old, " ") != strings.Join(others, " ") {
		t.Errorf("%v, %s; left are %q", err, results(r), w.old)
	}
}

//lockstep:race
func TestRun_NamesWhatItCouldNotRemove(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	old := TopicPrefix + newID(time.Now().Add(-2*time.Hour))
	w.old, w.removeErr = []string{old}, map[string]error{old: errors.New("denied")}
	r, _ := w.drill(t.Context(), Options{})
	if r.Result != Failed || len(r.LeftBehind) != 1 || r.LeftBehind[0] != old || !strings.Contains(results(r), "cleanup: failed [failed  "+old) {
		t.Errorf("left behind %q\n%s", r.LeftBehind, results(r))
	}
}

// A sample of many offsets covers every group if it can, and is the same for the same seed.
//
//lockstep:race
func TestChoose(t *testing.T) {
	t.Parallel()
	var ps []groupOffset
	for g := range 50 {
		for p := range int32(40) {
			ps = append(ps, groupOffset{fmt.Sprintf("g%02d", g), checkpoint.Key{Topic: "orders", Partition: p}, 1})
		}
	}
	a, b, c := sample(ps, 7, 100), sample(ps, 7, 100), sample(ps, 8, 100)
	if len(a) != 100 || len(byGroup(a)) != 50 || fmt.Sprint(a) != fmt.Sprint(b) || fmt.Sprint(a) == fmt.Sprint(c) {
		t.Errorf("%d positions of %d groups", len(a), len(byGroup(a)))
	}
	if got := sample(ps, 7, 30); len(got) != 30 || len(byGroup(got)) != 30 {
		t.Errorf("%d positions of %d groups", len(got), len(byGroup(got)))
	}
	if got := sample(ps, 7, 5000); len(got) != len(ps) {
		t.Errorf("%d of %d positions", len(got), len(ps))
	}
}
