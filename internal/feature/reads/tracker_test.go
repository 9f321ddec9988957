package reads

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/statelog"
)

var (
	busy, quiet = kafka.Part{Topic: "orders"}, kafka.Part{Topic: "orders", Partition: 1}
	link        = config.Link{Name: "dr", Topics: config.Topics{Include: []string{"orders"}}, Groups: config.Groups{Sync: true, Include: []string{".*"}}}
)

// scene is a source with one group, app, that is assigned both partitions of orders and one that the link does not copy.
type scene struct {
	*testing.T
	Tracker
	now       time.Time
	offsets   map[kafka.Part]kafka.Offset // the ends, and a share group's starts
	listed    checkpoint.Picture
	describes int
	groups    map[string]Group
}

func newScene(t *testing.T) *scene {
	s := &scene{T: t, now: time.Unix(1e9, 0), offsets: map[kafka.Part]kafka.Offset{busy: {Offset: 9}, quiet: {Offset: 4}, {Topic: "other"}: {}}}
	s.list("Stable", busy)
	return s
}

func (s *scene) Assignments(_ context.Context, types map[string]string) map[string]kafka.Assigned {
	if len(types) == 0 {
		return nil
	}
	s.describes++
	return map[string]kafka.Assigned{"app": {Parts: []kafka.Part{busy, quiet, {Topic: "other"}}}}
}

func (s *scene) ShareStarts(_ context.Context, groups []string) map[string]map[kafka.Part]kafka.Offset {
	if len(groups) == 0 {
		return nil
	}
	return map[string]map[kafka.Part]kafka.Offset{"app": s.offsets}
}

func (s *scene) ListOffsets(context.Context, []kafka.Part, int64, bool) map[kafka.Part]kafka.Offset {
	return s.offsets
}

func (s *scene) Metadata(context.Context, ...string) (kafka.Meta, error) {
	parts := make([]kafka.PartMeta, len(s.offsets)-1) // all but that of the other topic
	return kafka.Meta{Topics: map[string]kafka.TopicMeta{"orders": {Parts: parts}}}, nil
}

func (s *scene) list(state string, committed ...kafka.Part) {
	g := checkpoint.Group{Type: checkpoint.TypeClassic, State: state, Offsets: map[checkpoint.Key]checkpoint.Committed{}}
	for _, p := range committed {
		g.Offsets[checkpoint.Key{Topic: p.Topic, Partition: p.Partition}] = checkpoint.Committed{Offset: 1}
	}
	s.listed = checkpoint.Picture{Groups: map[string]checkpoint.Group{"app": g}}
}

// after reads the source some time later, and checks the offsets by partition of orders.
func (s *scene) after(d time.Duration, want map[int32]int64) {
	s.Helper()
	s.now = s.now.Add(d)
	s.groups = s.ReadSource(s.Context(), s, link, s.groups, s.listed, s.now)
	var got map[int32]int64
	for _, p := range s.groups["app"].Partitions {
		if got == nil {
			got = map[int32]int64{}
		}
		got[p.Partition] = p.Offset
	}
	if diff := cmp.Diff(want, got); diff != "" || len(s.groups) != min(1, len(want)) {
		s.Fatalf("%d groups; offsets (-want +got):\n%s", len(s.groups), diff)
	}
}

func TestTracker_KeepsTheFirstEndUntilACommit(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.after(0, map[int32]int64{1: 4})
	s.offsets[quiet] = kafka.Offset{Offset: 7}
	s.after(time.Minute, map[int32]int64{1: 4})
	s.offsets[quiet] = kafka.Offset{Err: kerr.TopicAuthorizationFailed}
	s.after(time.Minute, map[int32]int64{1: 4})
	s.list("Empty", busy)
	s.after(2*keepGone, map[int32]int64{1: 4})
	s.list("Empty", busy, quiet)
	s.after(time.Second, nil)
}

func TestTracker_KeepsAPartitionUntilItsFirstCommitIsStored(t *testing.T) {
	t.Parallel()
	s, bases := newScene(t), map[checkpoint.Key]checkpoint.Base{}
	s.Bases = func() map[string]map[checkpoint.Key]checkpoint.Base {
		return map[string]map[checkpoint.Key]checkpoint.Base{"app": bases}
	}
	s.after(0, map[int32]int64{1: 4})
	s.list("Stable", busy, quiet)
	s.after(describeEvery, map[int32]int64{1: 4})
	bases[checkpoint.Key{Topic: quiet.Topic, Partition: quiet.Partition}] = checkpoint.Base{}
	s.after(time.Second, nil)
}

func TestTracker_FollowsARecreatedOrDeletedTopic(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.after(0, map[int32]int64{1: 4})
	s.offsets[quiet] = kafka.Offset{}
	s.after(describeEvery, map[int32]int64{1: 0})
	s.offsets[quiet] = kafka.Offset{Err: kerr.UnknownTopicOrPartition}
	s.after(describeEvery, nil)
}

func TestTracker_DescribesOnAChangeOfStateOrWhenDue(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	for _, step := range []struct {
		state string
		later time.Duration
		want  int
	}{{"PreparingRebalance", 0, 1}, {"Stable", time.Second, 2}, {"Stable", describeEvery - time.Second, 2}, {"Stable", time.Second, 3}, {"Empty", time.Minute, 3}} {
		s.list(step.state, busy)
		if s.after(step.later, map[int32]int64{1: 4}); s.describes != step.want {
			t.Fatalf("%d requests after %+v", s.describes, step)
		}
	}
}

func TestTracker_DescribesWhenTheSelectionChanges(t *testing.T) {
	t.Parallel()
	noTopic, noGroup := link, link
	noTopic.Topics.Exclude, noGroup.Groups.Exclude = []string{"orders"}, []string{"app"}
	for _, before := range []config.Link{noTopic, noGroup} {
		s := newScene(t)
		s.groups = s.ReadSource(t.Context(), s, before, nil, s.listed, s.now)
		if len(s.groups) > 0 {
			t.Fatalf("reads of what is excluded: %+v", s.groups)
		}
		s.after(time.Second, map[int32]int64{1: 4})
	}
}

func TestTracker_KeepsAStoppedGroupsPartitionsThroughAnExclusion(t *testing.T) {
	t.Parallel()
	noTopic, noGroup := link, link
	noTopic.Topics.Exclude = []string{"orders"}
	noGroup.Groups.Exclude = []string{"app"}
	for _, meanwhile := range []config.Link{noTopic, noGroup} {
		s := newScene(t)
		s.after(0, map[int32]int64{1: 4})
		s.list("Empty", busy)
		s.groups = s.ReadSource(t.Context(), s, meanwhile, s.groups, s.listed, s.now)
		s.after(time.Second, map[int32]int64{1: 4})
	}
}

func TestTracker_DropsExcludedTopicsFromAFullList(t *testing.T) {
	t.Parallel()
	s, excluded := newScene(t), make([]Partition, MaxPartitions)
	for i := range excluded {
		excluded[i] = Partition{Topic: "clicks", Partition: int32(i)}
	}
	s.groups = map[string]Group{"app": {Partitions: excluded}}
	s.after(0, map[int32]int64{1: 4})
}

func TestTracker_ListsAPartitionAddedJustBeforeAStop(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.after(0, map[int32]int64{1: 4})
	s.offsets[kafka.Part{Topic: "orders", Partition: 2}] = kafka.Offset{}
	s.list("Empty", busy)
	s.after(time.Second, map[int32]int64{1: 4, 2: 0})
	s.offsets[kafka.Part{Topic: "orders", Partition: 3}] = kafka.Offset{} // the stopped group was never assigned this one
	s.after(describeEvery, map[int32]int64{1: 4, 2: 0})
}

func TestTracker_DropsAGroupAnHourAfterItVanished(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.after(0, map[int32]int64{1: 4})
	s.listed = checkpoint.Picture{Partial: errors.New("a broker is down")}
	s.after(time.Second, map[int32]int64{1: 4})
	s.after(2*keepGone, map[int32]int64{1: 4})
	s.listed.Partial = nil
	s.after(time.Second, map[int32]int64{1: 4})
	s.after(keepGone-time.Second, map[int32]int64{1: 4})
	s.after(time.Second, nil)
}

func TestTracker_SettlesOnlyWhileTheGroupHasMembers(t *testing.T) {
	t.Parallel()
	s, both := newScene(t), map[int32]int64{0: 9, 1: 4}
	s.list("Stable")
	s.after(0, both)
	s.listed = checkpoint.Picture{}
	s.after(time.Minute, both)
	s.list("Stable")
	s.after(time.Minute, both)
	if s.after(settleAfter-time.Second, both); s.groups["app"].Settled {
		t.Error("a group that has just joined is settled")
	}
	if s.after(time.Second, both); !s.groups["app"].Settled {
		t.Error("the group is not settled")
	}
}

func TestTracker_FollowsTheStartsOfAShareGroup(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.listed.Groups["app"] = checkpoint.Group{Type: checkpoint.TypeShare, State: "Empty"}
	s.after(0, map[int32]int64{0: 9, 1: 4})
	s.offsets[busy], s.offsets[quiet] = kafka.Offset{Offset: 20}, kafka.Offset{Err: kerr.CoordinatorNotAvailable}
	s.after(describeEvery, map[int32]int64{0: 20, 1: 4})
}

func TestLog_IgnoresDamagedAndNewerRecords(t *testing.T) {
	t.Parallel()
	l := NewLog(statelog.Named("source", "reads"), nil, nil)
	for name, value := range map[string]string{"damaged": `{`, "newer": `{"v":2}`, "good": `{"v":1,"partitions":[{"t":"orders","p":1,"o":4}],"settled":true}`} {
		if err := l.Read(statelog.Entry{Key: "source/reads/" + name, Value: []byte(value)}); err != nil {
			t.Fatal(err)
		}
	}
	want := map[string]Group{"good": {Partitions: []Partition{{Topic: "orders", Partition: 1, Offset: 4}}, Settled: true}}
	if diff := cmp.Diff(want, l.All()); diff != "" {
		t.Errorf("groups (-want +got):\n%s", diff)
	}
}
