package claims

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// settleTime is how long a claim that could close a cycle stays pending, so that the links upstream can update their origins.
// They do so with their next pass over the topics, within two seconds each.
const settleTime = 5 * time.Second

// Topic is a source topic that a link is to copy.
type Topic struct {
	Name, Mirror string
	Exists       bool // the mirror exists on the target
}

// input holds everything that the decision on a claim depends on.
type input struct {
	link             string
	reverse          bool   // the link has reverse_of, and may copy back
	srcID, dstID     string // cluster ids
	srcName, dstName string
	failovers        int // of the whole link so far; see claim.Stops
	source, target   peerClaims
	now              time.Time
	// announced says that the pending claims were stored before the state topics were read.
	announced bool
}

// decide returns the next state of a link's claim. Unless that is held, the error is a *Refusal or the reason for waiting.
// overdue says that the wait for other links' pending claims has timed out. It is pure.
func (in input) decide(t Topic, was claim, overdue bool) (claim, error) {
	own := hop{Cluster: in.srcID, Link: in.link, Pending: true, Since: in.now.UnixMilli()}
	continued := was.State != released && was.Mirror == t.Mirror && was.Stops == in.failovers
	if continued {
		own.Pending = was.State == pending
		own.Since = was.lastHop().Since
	}
	upstream := in.upstream(t, was)
	origins, cycle := in.splitCycle(append(slices.Clone(upstream), own))
	next := claim{Mirror: t.Mirror, State: held, Stops: in.failovers, Origins: origins}
	rival, contested := winningClaim(in.target.claims[t.Mirror])
	if !own.Pending {
		switch {
		case contested && rival.State == held && older(rival.lastHop(), own):
			return refuse(t, in.otherWriterRefusal(t, rival))
		case len(cycle) > 0 && !slices.ContainsFunc(cycle, func(h hop) bool { return h.Pending }):
			return refuse(t, in.cycleRefusal(t, cycle))
		}
		return next, nil
	}
	next.State, next.Refusal = pending, was.Refusal
	overdue = overdue || was.State == released && was.Refusal != nil
	newerPendingInCycle := slices.ContainsFunc(cycle, func(h hop) bool { return h.Pending && older(own, h) })
	switch {
	case contested && (rival.State == held || overdue || was.Refusal != nil && rival.link < in.link):
		return refuse(t, in.otherWriterRefusal(t, rival))
	case len(cycle) > 0 && (overdue || !newerPendingInCycle):
		return refuse(t, in.cycleRefusal(t, cycle))
	case len(cycle) > 0:
		return next, fmt.Errorf("links %s claim a cycle at the same time; the last one withdraws", linkNames(cycle))
	case contested && rival.link < in.link:
		return claim{Mirror: t.Mirror, State: released}, fmt.Errorf("link %s claims target topic %s at the same time", rival.link, t.Mirror)
	case contested:
		return next, fmt.Errorf("link %s claims target topic %s at the same time, and is to withdraw", rival.link, t.Mirror)
	case in.target.err != nil || in.source.err != nil:
		return next, cmp.Or(in.target.err, in.source.err)
	case !continued || !in.announced:
		return next, errAnnouncing
	case t.Exists && len(upstream) > 0 && !in.reverse && next.age(in.now).Abs() < settleTime:
		return next, fmt.Errorf("topic %s is itself a mirror, and %s exists on the target: checking for a cycle", t.Name, t.Mirror)
	}
	next.State, next.Refusal = held, nil
	next.Origins[len(next.Origins)-1].Pending = false
	return next, nil
}

// upstream returns the links that a source topic came through. While a state topic of the source cannot be read, it falls back
// on the stored origins.
func (in input) upstream(t Topic, was claim) []hop {
	if c, ok := winningClaim(in.source.claims[t.Name]); ok {
		return c.Origins
	}
	if (in.source.err != nil || len(in.source.warnings) > 0) && len(was.Origins) > 0 {
		return was.Origins[:len(was.Origins)-1]
	}
	return nil
}

// splitCycle finds the last hop of a topic's path that reads from this link's target. The cycle starts at that hop; a reverse
// link has none. The origins to store start after it, so that they do not grow endlessly around a cycle.
func (in input) splitCycle(path []hop) (origins, cycle []hop) {
	for i, h := range slices.Backward(path) {
		if h.Cluster != in.dstID {
			continue
		}
		origins = slices.Clone(path[min(i+1, len(path)-1):])
		if in.reverse {
			return origins, nil
		}
		return origins, path[i:]
	}
	return path, nil
}

// winningClaim picks among the claims on one mirror: the oldest held one, else that of the first link by name.
func winningClaim(cs []linkClaim) (best linkClaim, ok bool) {
	for _, c := range cs {
		if !ok || c.State == held && (best.State != held || older(c.lastHop(), best.lastHop())) {
			best, ok = c, true
		}
	}
	return best, ok
}

// older reports whether claim a was made before b. Link and cluster break ties, so that every link gets the same order.
func older(a, b hop) bool {
	return cmp.Or(cmp.Compare(a.Since, b.Since), cmp.Compare(a.Link, b.Link), cmp.Compare(a.Cluster, b.Cluster)) < 0
}

func refuse(t Topic, r *Refusal) (claim, error) {
	return claim{Mirror: t.Mirror, State: released, Refusal: r}, r
}

func (in input) otherWriterRefusal(t Topic, rival linkClaim) *Refusal {
	detail := fmt.Sprintf("link %s already writes target topic %s", rival.link, t.Mirror)
	if rival.State == pending {
		detail = fmt.Sprintf("link %s has claimed target topic %s and has not started to write it; it may not be running", rival.link, t.Mirror)
	}
	return &Refusal{Reason: model.ReasonOtherLink, Detail: detail, Remedy: fmt.Sprintf(
		"add the topic to topics.exclude of link %s or %s, or set topics.rename; if link %[2]s is no longer used: lockstep links remove %[2]s --target %s",
		in.link, rival.link, in.dstName)}
}

func (in input) cycleRefusal(t Topic, cycle []hop) *Refusal {
	detail := fmt.Sprintf("topic %s came from cluster %s (id %s) through link %s; link %s would copy it back there",
		t.Name, in.dstName, in.dstID, linkNames(cycle[:len(cycle)-1]), in.link)
	if len(cycle) == 1 {
		detail = fmt.Sprintf("clusters %s and %s share the cluster id %s; separate clusters each need their own (CLUSTER_ID)", in.srcName, in.dstName, in.dstID)
	}
	return &Refusal{Reason: model.ReasonCycle, Detail: detail, Remedy: fmt.Sprintf("add %s to topics.exclude of link %s", t.Name, in.link)}
}

// secondWriterWarning returns a warning if another link writes a mirror that this link has held for longer.
func (in input) secondWriterWarning(t Topic) (Warning, bool) {
	rival, ok := winningClaim(in.target.claims[t.Mirror])
	if !ok || rival.State != held {
		return Warning{}, false
	}
	return Warning{
		Detail: fmt.Sprintf("link %s writes target topic %s too: it is of an older release, or may not read this link's state topic", rival.link, t.Mirror),
		Remedy: fmt.Sprintf("add the topic to topics.exclude of link %s, then check the mirror for its records", rival.link),
	}, true
}

func linkNames(hops []hop) string {
	out := xslices.Map(hops, func(h hop) string { return h.Link })
	return strings.Join(out, ", then ")
}
