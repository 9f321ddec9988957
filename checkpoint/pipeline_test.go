package checkpoint

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/model"
)

var changelog = Key{"app-counts-changelog", 0}

// newPipelineRig has a Streams application at source offset 110, which is 100 on the target, with all of its output copied.
func newPipelineRig(t *testing.T) logRig {
	t.Helper()
	r := withLogs(newRig(t))
	r.logs.topics[changelog.Topic], r.logs.topics["excluded"] = sourceTopic{partitions: 1}, sourceTopic{partitions: 1}
	r.sides.ends[Key{"excluded", 0}] = 5
	r.lanes[changelog] = fullLane(t, changelog.Topic, 100)
	r.sides.ends[changelog] = 100
	r.sides.put("src", "app", 110)
	r.pass()
	r.wants("app", StateSynced, 100)
	return r
}

// processes lets the application read n records, write as many, and commit.
func (l logRig) processes(n int64) {
	l.sides.ends[changelog] += n
	l.sides.put("src", "app", l.sides.at("src", "app")+n)
}

func TestPipeline_WaitsForItsOutput(t *testing.T) {
	t.Parallel()
	r := newPipelineRig(t)
	r.processes(50)
	r.sides.put("src", "plain", 160)
	held, _ := r.pass().HeldOffsets()
	r.wants("plain", StateSynced, 150)
	s := r.wants("app", StateSynced, 100)
	if row := s.Rows[0]; row.Source != 160 || row.ResumeAt() != 110 || row.Again != 50 || !row.Pipeline || r.store.of["app"][orders].Source != 110 || held[orders] != 110 {
		t.Errorf("row %+v, stored %+v, held %v", row, r.store.of["app"], held)
	}
	if want := "app-counts-changelog/0 to be copied up to offset 150 (copied up to 100)"; s.Waits() != want {
		t.Errorf("waits for %q, want %q", s.Waits(), want)
	}
	r.copied(changelog, 49)
	r.pass()
	r.wants("app", StateSynced, 100)
	r.copied(changelog, 1)
	held, _ = r.pass().HeldOffsets()
	if s := r.wants("app", StateSynced, 150); s.Waits() != "" || len(held) > 0 {
		t.Errorf("still waits for %q, held %v", s.Waits(), held)
	}
	r.sides.asked = nil
	if r.pass(); len(r.sides.asked) > 0 {
		t.Errorf("with nothing held it asks for %v", r.sides.asked)
	}
	r.logged("WARN", 0)
}

// The lag is ten times what the waiting observations would cover without thinning.
//
//lockstep:race
func TestPipeline_SteadyLagStarvesNothing(t *testing.T) {
	t.Parallel()
	const lag = 10 * maxObservations
	r := newPipelineRig(t)
	for i := int64(1); i <= 5*lag; i++ {
		r.processes(1)
		if i > lag {
			r.copied(changelog, 1)
		}
		r.pass()
		if at, copied := r.sides.at("dst", "app"), mapEnd(r.lanes[changelog]); at > copied || at < copied-lag/4 {
			t.Fatalf("pass %d: the target's offset is %d, the output is copied up to %d", i, at, copied)
		}
		if n := len(r.cache.pipelines.waiting); n > maxObservations {
			t.Fatalf("%d observations wait", n)
		}
	}
}

//lockstep:race
func TestPipeline_WhatHolds(t *testing.T) {
	t.Parallel()
	other := Key{"other", 0}
	lane := func(r logRig, change func(*Lane)) { r.lanes[other] = fullLane(t, "other", 10).with(change) }
	for want, arrange := range map[string]func(r logRig){
		"its lane has not started":      func(r logRig) { delete(r.lanes, other) },
		"other/1 to be copied":          func(r logRig) { r.logs.topics["other"], r.sides.ends[Key{"other", 1}] = sourceTopic{partitions: 2}, 1 },
		"its lane is stopped: diverged": func(r logRig) { lane(r, func(l *Lane) { l.Held = model.ReasonDiverged }) },
		"high watermark of other/0":     func(r logRig) { delete(r.sides.ends, other) },
		"other/0 on the source":         func(r logRig) { r.sides.ends[other] = 9 }, // truncated, and the lane has not noticed
		"the topic was recreated": func(r logRig) {
			lane(r, func(l *Lane) { l.SrcID = model.TopicID{1} })
			r.logs.topics["other"] = sourceTopic{model.TopicID{2}, 1}
		},
	} {
		r := newPipelineRig(t)
		r.logs.topics["other"], r.sides.ends[other] = sourceTopic{partitions: 1}, 10
		lane(r, func(*Lane) {})
		arrange(r)
		r.processes(5)
		r.copied(changelog, 5)
		r.passes()
		if s := r.wants("app", StateSynced, 100); !strings.Contains(s.Waits(), want) {
			t.Errorf("waits for %q, want %q", s.Waits(), want)
		}
		delete(r.logs.topics, "other") // what is deleted cannot be waited for
		r.pass()
		r.wants("app", StateSynced, 105)
	}
}

func TestPipeline_RestartKeepsTheStoredOffset(t *testing.T) {
	t.Parallel()
	r := newPipelineRig(t)
	r.processes(50)
	r.pass()
	r.restart()
	r.passes()
	if s := r.wants("app", StatePending, 100); !strings.Contains(s.Detail, changelog.String()) || r.store.of["app"][orders].Source != 110 {
		t.Errorf("%q, stored %+v", s.Detail, r.store.of["app"])
	}
	r.processes(10)
	r.copied(changelog, 50)
	r.pass()
	r.wants("app", StateSynced, 150)
}

// named is a filter with groups.pipelines.
type named struct{ prefixed }

func (named) Pipeline(group string) bool { return group == "enrich" }

//lockstep:race
func TestPipeline_FirstOffsetWaits(t *testing.T) {
	t.Parallel()
	r := newPipelineRig(t)
	r.set.Filter = named{}
	r.Tune(r.set)
	r.sides.ends[changelog]++
	r.sides.put("src", "enrich", 60)
	held, _ := r.pass().HeldOffsets()
	if s := r.wants("enrich", StatePending, -1); s.Rows[0].Source != 60 || s.Rows[0].ResumeAt() != -1 || len(held) != 1 || held[orders] != 0 {
		t.Errorf("%+v, held %v", s.Rows[0], held)
	}
	r.copied(changelog, 1)
	r.pass()
	r.wants("enrich", StateSynced, 50)
}

// A rewind is followed at once. What the group then rereads is held again, whatever was observed before.
//
//lockstep:race
func TestPipeline_Rewind(t *testing.T) {
	t.Parallel()
	r := newPipelineRig(t)
	r.processes(50)
	r.pass()
	r.sides.put("src", "app", 30)
	r.pass()
	r.wants("app", StateSynced, 20)
	r.processes(200)
	r.copied(changelog, 50)
	r.pass()
	r.wants("app", StateSynced, 20)
	r.copied(changelog, 200)
	r.pass()
	r.wants("app", StateSynced, 220)
}

//lockstep:race
func TestPipeline_AcceptStopsAtTheHeldOffset(t *testing.T) {
	t.Parallel()
	r := newPipelineRig(t)
	r.processes(50)
	r.sides.put("dst", "app", 900)
	r.pass()
	r.wants("app", StateMovedOnTarget, 900)
	if steps, err := r.Accept(t.Context(), []string{"app"}, false); err != nil || len(steps) != 1 || !steps[0].Done {
		t.Fatalf("%+v, %v", steps, err)
	}
	r.wants("app", StateSynced, 100)
	if steps, err := r.Accept(t.Context(), []string{"app"}, false); err != nil || !strings.Contains(steps[0].Refused, changelog.String()) {
		t.Errorf("%+v, %v", steps, err)
	}
}

// With exactly-once processing the offset is often in an open transaction. The one before is released all the same.
//
//lockstep:race
func TestPipeline_UnstableOffset(t *testing.T) {
	t.Parallel()
	r := newPipelineRig(t)
	r.processes(50)
	r.pass()
	r.sides.src["app"] = Group{Name: "app", Type: TypeClassic, State: "Stable", Unstable: map[Key]error{orders: kerr.UnstableOffsetCommit}}
	r.pass()
	r.wants("app", StateSynced, 100)
	r.copied(changelog, 50)
	r.pass()
	r.wants("app", StateSynced, 150)
}
