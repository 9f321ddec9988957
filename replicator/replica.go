package replicator

import (
	"context"
	"log/slog"
	"time"

	"lockstep/internal/kafka"
)

// With a rack, a source leader may name a follower to fetch from. A follower keeps responding when it has stopped replicating, and
// its high watermark is its own. So such a lane gets the source's offsets from the leader, and returns there when the follower
// fails, stalls or leaves the ISR.

const (
	// replicaFor is how long a lane fetches from a follower before it lets the leader choose again.
	replicaFor = 5 * time.Minute
	// leaderFor is how long a lane stays at the leader after a follower failed it. The leader would name the same one again.
	leaderFor = time.Minute
	// replicaStall is how long a follower may withhold records that the leader has. It learns the high watermark with its next
	// fetch, which takes up to replica.fetch.wait.max.ms.
	replicaStall = 1500 * time.Millisecond
)

// replicaState is a lane's use of a preferred read replica.
type replicaState struct {
	broker      int32 // the follower that the leader named; -1: none
	namedBy     int32 // that leader
	since       time.Time
	inUse       bool      // the lane's fetcher reads from a follower
	leaderUntil time.Time // until then the lane wants no follower
	behindAt    int64     // the fetch offset at behindSince
	behindSince time.Time // when the leader was seen to have records from that offset on; zero: it had none
}

// readFrom moves a lane to the follower that the fetcher's broker named.
func (f *fetcher) readFrom(l *lane, replica int32) {
	now := f.pool.now()
	f.pool.followers.Store(true)
	l.mu.Lock()
	r := &l.fetch.replica
	stayAtLeader := now.Before(r.leaderUntil)
	if stayAtLeader && f.rack == "" { // redirected although no rack was sent: a custom replica selector leaves no choice
		stayAtLeader = false
		l.fetch.pauseLocked(now)
	}
	if r.broker != replica && !stayAtLeader {
		r.broker = replica
		r.namedBy = f.broker
		r.since = now
		r.behindSince = time.Time{}
	}
	l.mu.Unlock()
	f.pool.spawn(func(context.Context) { f.pool.place(l) })
}

// leaveReplica sends a lane back to the leader, and reports whether it was fetching from a follower.
func (fs *fetchers) leaveReplica(l *lane, why string) bool {
	l.mu.Lock()
	was := l.fetch.replica.broker >= 0
	if was {
		fs.leaveReplicaLocked(l, why)
	}
	l.mu.Unlock()
	if was {
		fs.spawn(func(context.Context) { fs.place(l) })
	}
	return was
}

func (fs *fetchers) leaveReplicaLocked(l *lane, why string) {
	r := &l.fetch.replica
	fs.logLimited(event{slog.LevelInfo, "fetching from the leader instead of a follower", "why", why},
		"topic", l.id.Topic, "partition", l.id.Partition, "broker", r.broker, "why", why)
	r.broker = -1
	r.leaderUntil = fs.now().Add(leaderFor)
}

// chooseBroker returns the broker that the lane is to fetch from, given the partition's leader.
func (fs *fetchers) chooseBroker(l *lane, leader int32) int32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := &l.fetch.replica
	switch {
	case r.broker < 0:
	case r.namedBy != leader || fs.now().Sub(r.since) >= replicaFor:
		r.broker = -1
	case !fs.srcLeaders.InSync(l.srcPart(), r.broker):
		fs.leaveReplicaLocked(l, "the follower is not in the ISR")
	}
	r.inUse = r.broker >= 0 && r.broker != leader
	if r.inUse {
		return r.broker
	}
	return leader
}

// watchReplicas lists the leaders' readable ends for lanes that fetch from followers, with one request for each leader.
func (fs *fetchers) watchReplicas(ctx context.Context) {
	if !fs.followers.Load() {
		return
	}
	lanes, parts := byPart(fs.all(), (*lane).srcPart, func(l *lane) bool { return l.fetch.usesReplica() && l.currentPhase() != phaseClosed })
	if replaced := fs.source.replacement(); len(parts) == 0 || replaced != nil {
		return
	}
	ctx, cancel := context.WithTimeout(kafka.SkipSilent(ctx), requestTimeout)
	defer cancel()
	for p, end := range fs.src.ListOffsets(ctx, parts, kafka.AtEnd, !fs.opt.ReadUncommitted) {
		switch l := lanes[p]; {
		case end.Err != nil:
			l.source.forgetIfStale(fs.now())
		case fs.checkReplica(l, end.Offset, fs.now()):
			fs.place(l)
		}
	}
}

// checkReplica records the leader's readable end. It reports whether the lane is to leave its follower.
func (fs *fetchers) checkReplica(l *lane, readable int64, now time.Time) (leave bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := &l.fetch.replica
	if !r.inUse {
		return false
	}
	if s := l.source; s.end >= 0 { // else listSourceOffsets lists all three offsets
		if !fs.opt.ReadUncommitted {
			s.stable = max(s.stable, readable)
		}
		// The follower may have reported higher offsets since the request. A truncation comes with another leader.
		if l.source.setLocked(s.start, s.stable, max(s.end, readable), now) {
			l.endTxnFaultLocked(now)
		}
	}
	switch {
	case r.broker < 0:
	case l.fetch.next >= readable || !l.fetchingLocked(now):
		r.behindSince = time.Time{}
	case r.behindSince.IsZero() || r.behindAt != l.fetch.next:
		r.behindAt, r.behindSince = l.fetch.next, now
	case now.Sub(r.behindSince) >= replicaStall:
		fs.leaveReplicaLocked(l, "the follower does not send records that the leader has")
	}
	return r.broker < 0 || now.Sub(r.since) >= replicaFor
}
