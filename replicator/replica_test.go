package replicator

import (
	"testing"
	"time"
)

// onFollower returns a lane at source offset 0 that has fetched from follower 2 since now. Its leader's log ended at 10 then.
func onFollower(t *testing.T) (*lane, time.Time) {
	t.Helper()
	m, l, _ := newOpenLane(t)
	now := m.now()
	l.fetch.via, l.fetch.next = &fetcher{pool: m.fetchers, broker: 2}, 0
	l.fetch.replica = replicaState{broker: 2, namedBy: 1, since: now, inUse: true}
	l.setSourceOffsets(0, 10, 10, now)
	return l, now
}

//lockstep:race
func TestReplica_LagComesFromTheLeader(t *testing.T) {
	t.Parallel()
	l, now := onFollower(t)
	l.m.fetchers.checkReplica(l, 842, now.Add(time.Second))
	l.noteFetchResponse(0, 10, 10, now.Add(2*time.Second))
	if s := l.status(now.Add(3 * time.Second)); s.Readable != 842 || s.SrcEnd != 842 || !s.Told.Equal(now.Add(time.Second)) {
		t.Errorf("readable %d and end %d as of %v, want the leader's 842 after 1s", s.Readable, s.SrcEnd, s.Told.Sub(now))
	}
	l.noteFetchResponse(0, 900, 900, now.Add(3*time.Second))
	if l.m.fetchers.checkReplica(l, 842, now.Add(3*time.Second)); l.status(now).Readable != 900 {
		t.Error("a late response of the leader is taken for a truncation")
	}
	l.source.forgetIfStale(now.Add(time.Minute))
	if l.noteFetchResponse(0, 10, 10, now.Add(time.Minute)); l.status(now).Readable != -1 {
		t.Error("a follower's offsets stand in for those of an unreachable leader")
	}
}

//lockstep:race
func TestReplica_LaneReturnsToTheLeader(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		next         int64 // the fetch offset at the second check
		after        time.Duration
		leaves, held bool
	}{
		"stalled":     {0, listOffsetsEvery, true, true},
		"progressing": {5, listOffsetsEvery, false, false},
		"caught up":   {10, listOffsetsEvery, false, false},
		"after long":  {10, replicaFor, true, false},
	} {
		l, now := onFollower(t)
		if l.m.fetchers.checkReplica(l, 10, now) {
			t.Errorf("%s: the lane leaves at the first check", name)
		}
		l.fetch.next = tc.next
		if leaves := l.m.fetchers.checkReplica(l, 10, now.Add(tc.after)); leaves != tc.leaves || l.fetch.wantsLeader(now) != tc.held {
			t.Errorf("%s: leaves %t, stays at the leader %t", name, leaves, l.fetch.wantsLeader(now))
		}
	}
}

//lockstep:race
func TestReplica_NotUsedOutsideTheISROrUnderAnotherLeader(t *testing.T) {
	t.Parallel()
	for leader, held := range map[int32]bool{1: true, 3: false} { // no metadata lists the follower as in sync
		l, now := onFollower(t)
		if got := l.m.fetchers.chooseBroker(l, leader); got != leader || l.fetch.usesReplica() || l.fetch.wantsLeader(now) != held {
			t.Errorf("with leader %d the lane fetches from broker %d; stays at the leader: %t", leader, got, l.fetch.wantsLeader(now))
		}
	}
}
