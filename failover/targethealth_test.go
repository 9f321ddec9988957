package failover

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

//lockstep:race
func TestFaults_CountOnlyReplicasThatRespond(t *testing.T) {
	t.Parallel()
	listed := map[int32]string{1: "a:1", 2: "b:1", 3: "c:1"}
	all, two := []int32{1, 2, 3}, map[string]int{"orders": 2}
	for name, c := range map[string]struct {
		brokers brokerStates
		part    kafka.PartMeta
		minISRs map[string]int
		want    string
	}{
		"one broker restarts": {brokerStates{map[int32]string{1: "a:1", 2: "b:1"}, nil}, kafka.PartMeta{Leader: 1, Replicas: all, ISR: all[:2]}, two, ""},
		"old metadata": {brokerStates{listed, map[int32]error{2: errDead, 3: errDead}}, kafka.PartMeta{Leader: 1, Replicas: all, ISR: all}, two,
			"lane orders/0 below min ISR on the target, with 1 of 3 replicas in sync, and min.insync.replicas is 2: broker 2 at b:1 does not respond, broker 3 at c:1 does not respond"},
		"two replicas":            {brokerStates{map[int32]string{1: "a:1"}, nil}, kafka.PartMeta{Leader: 1, Replicas: all[:2], ISR: all[:1]}, two, "min.insync.replicas is 2: broker 2 is down"},
		"a follower lags":         {brokerStates{listed, nil}, kafka.PartMeta{Leader: 1, Replicas: all[:2], ISR: all[:1]}, two, "broker 2 at b:1 is out of sync"},
		"min ISR 1":               {brokerStates{listed, nil}, kafka.PartMeta{Leader: 1, Replicas: all, ISR: all[:1]}, map[string]int{"orders": 1}, ""},
		"min ISR above replicas":  {brokerStates{listed, nil}, kafka.PartMeta{Leader: 1, Replicas: all[:1], ISR: all[:1]}, two, ""},
		"min ISR is not readable": {brokerStates{listed, nil}, kafka.PartMeta{Leader: 1, Replicas: all, ISR: all[:1]}, nil, "assumed to be 2"},
		"a dead leader": {brokerStates{listed, map[int32]error{1: errDead}}, kafka.PartMeta{Leader: 1, Replicas: all, ISR: all}, two,
			"without a leader on the target, unsealed until there is one: broker 1 at a:1 does not respond"},
	} {
		p := picture(lane("orders", 0))
		p.Target = c.brokers.health([]writtenPartition{{c.part, RoleMirror, "orders", "orders"}}, c.minISRs)
		if got := strings.Join(Dangers(p), "\n"); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

//lockstep:race
func TestCoordinatorPartition_IsKafkas(t *testing.T) {
	t.Parallel()
	// Their hash codes in Java are 96354, the lowest int, 218747749 and, with a surrogate pair, 1772899.
	for id, want := range map[string]int32{"abc": 4, "polygenelubricants": 0, "lockstep.dr": 49, "😀": 49} {
		if got := coordinatorPartition(id, 50); got != want {
			t.Errorf("%q is in partition %d, want %d", id, got, want)
		}
	}
}

// kinds returns "level kind" of the findings about lanes, topics and groups.
func kinds(p Picture) (out []string) {
	for _, f := range Judge(p, model.FailoverOptions{}) {
		if len(f.Items) > 0 {
			out = append(out, string(f.Level)+" "+f.Kind)
		}
	}
	return out
}

//lockstep:race
func TestJudge_NamesALaneThatStalls(t *testing.T) {
	t.Parallel()
	long := t0.Add(-time.Minute)
	for name, c := range map[string]struct {
		seen   Sighting
		source error
		want   string
	}{
		"opening briefly":         {seen: Sighting{State: model.StateOpening, Since: t0.Add(-time.Second)}},
		"opening":                 {seen: Sighting{State: model.StateOpening, Since: long}, want: "unsafe lane_stalled"},
		"without a node":          {seen: Sighting{State: model.StateWaiting, Since: long}, want: "unsafe lane_stalled"},
		"retrying the target":     {seen: Sighting{State: model.StateRetrying, Reason: model.ReasonLeaderUnavailable, Since: long}, want: "unsafe lane_stalled"},
		"a source broker is down": {seen: Sighting{State: model.StateRetrying, Reason: model.ReasonNetwork, Since: long, AtSource: true}, want: "warning lane_stalled"},
		"the source is down":      {seen: Sighting{State: model.StateRetrying, Reason: model.ReasonNetwork, Since: long, AtSource: true}, source: errDead},
	} {
		p := Picture{At: t0, Running: true, Source: c.source, Lanes: []Lane{lane("orders", 0, func(l *Lane) { l.Seen = c.seen })}}
		if got := strings.Join(kinds(p), ", "); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestJudge_ALaneThatWaitsForTheStateTopic(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		reason model.Reason
		lasted time.Duration
		lag    int64
		want   string
	}{
		"briefly":                 {model.ReasonStateTopic, stalledAfter - time.Second, 5, ""},
		"for long":                {model.ReasonStateTopic, stalledAfter, 5, "unsafe lane_blocked"},
		"for long, without a lag": {model.ReasonStateTopic, stalledAfter, 0, "warning lane_stalled"},
		"briefly for an ACL":      {model.ReasonNotAuthorized, time.Second, 5, "unsafe lane_blocked"},
	} {
		l := lane("orders", 0)
		l.Seen = Sighting{State: model.StateRetrying, Reason: c.reason, Since: t0.Add(-c.lasted)}
		l.Readable = l.State.Cursor.Src + c.lag
		if got := strings.Join(kinds(Picture{At: t0, Running: true, Lanes: []Lane{l}}), ", "); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestJudge_AnUnreadOffsetIsNotAMissingOne(t *testing.T) {
	t.Parallel()
	for _, state := range []checkpoint.State{checkpoint.StateTargetUnreadable, checkpoint.StateSourceUnreadable, checkpoint.StatePending} {
		p := picture(lane("orders", 0))
		p.Groups = []checkpoint.Row{{Group: "billing", Key: checkpoint.Key{Topic: "orders"}, Source: 5, Target: -1, TargetUnknown: true, State: state}}
		if got := kinds(p); !slices.Equal(got, []string{"unsafe group_unknown"}) {
			t.Errorf("%s: %q", state, got)
		}
	}
}

//lockstep:race
func TestInventory_KeepsGroupsThatCouldNotBeRead(t *testing.T) {
	t.Parallel()
	key := checkpoint.Key{Topic: "orders"}
	was := Inventory{Groups: map[string]SourceGroup{"billing": {Unsynced: []SourceOffset{{Topic: "orders", Offset: 5}}}}}
	unstable := checkpoint.Group{Type: checkpoint.TypeClassic, Unstable: map[checkpoint.Key]error{key: kerr.UnstableOffsetCommit}}
	for name, now := range map[string]Inventory{
		"a partial listing":  was.WithGroups(checkpoint.Pass{At: t0, Partial: errDead}),
		"a failed fetch":     was.WithGroups(checkpoint.Pass{At: t0, Rows: []checkpoint.Row{{Group: "billing", State: checkpoint.StateSourceUnreadable}}}),
		"an unstable offset": was.withObserved(checkpoint.Picture{Groups: map[string]checkpoint.Group{"billing": unstable}}, nil, func(string) bool { return true }),
	} {
		if !now.Groups["billing"].equal(was.Groups["billing"]) {
			t.Errorf("%s: %+v", name, now.Groups)
		}
	}
}

//lockstep:race
func TestMarkDeleted_NeedsMoreThanAListing(t *testing.T) {
	t.Parallel()
	const deleted, uncopied = "note source_deleted", "unsafe never_copied, note end_unknown"
	for name, c := range map[string]struct {
		source, end error
		since       time.Time
		want        string
	}{
		"unknown to the source":       {end: kerr.UnknownTopicOrPartition, want: deleted},
		"hidden by an ACL":            {end: kerr.TopicAuthorizationFailed, want: uncopied},
		"not in the stored list":      {source: errDead, want: deleted},
		"opened as the source failed": {source: errDead, since: t0, want: uncopied},
	} {
		p := Picture{At: t0, Source: c.source, Inventory: Inventory{Topics: map[string]SourceTopic{}}, Lanes: []Lane{
			lane("brief", 0, func(l *Lane) { l.Found, l.Readable, l.Seen.Since = false, -1, c.since }), lane("orders", 0)}}
		p.markDeleted(map[kafka.Part]kafka.Offset{{Topic: "brief"}: {Err: c.end}})
		if got := strings.Join(kinds(p), ", "); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
