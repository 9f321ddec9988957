package claims

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"lockstep/internal/model"
)

// simLink runs the steps of a check one at a time, so that a test can interleave those of several links.
type simLink struct {
	name, src, dst string
	stored         claim
	seen           input
	step           int
}

// visible returns the claims in the state topics on a cluster, but for one link's.
func visible(links []*simLink, cluster string, except *simLink) peerClaims {
	s := peerClaims{claims: map[string][]linkClaim{}}
	for _, l := range links {
		if l != except && l.dst == cluster && (l.stored.State == held || l.stored.State == pending) {
			s.claims["t"] = append(s.claims["t"], linkClaim{l.name, l.stored})
		}
	}
	return s
}

// advance does the next of four steps: read, store, read again, store.
func (l *simLink) advance(links []*simLink, now time.Time) {
	if l.step%2 == 0 {
		l.seen = input{link: l.name, srcID: l.src, dstID: l.dst, announced: l.step%4 == 2,
			source: visible(links, l.src, l), target: visible(links, l.dst, l)}
	} else {
		l.seen.now = now
		l.stored, _ = l.seen.decide(Topic{Name: "t", Mirror: "t", Exists: true}, l.stored, false)
	}
	l.step++
}

// simulate interleaves the links at random, calls always after each step, and returns the reasons of the refused ones.
func simulate(seed uint64, links []*simLink, always func(holders int)) (reasons []model.Reason) {
	r, now := rand.New(rand.NewPCG(seed, 0)), time.UnixMilli(1e12)
	for range 1000 {
		now = now.Add(20 * time.Millisecond)
		links[r.IntN(len(links))].advance(links, now)
		holders := 0
		for _, l := range links {
			if l.stored.State == held {
				holders++
			}
		}
		always(holders)
	}
	for _, l := range links {
		if l.stored.State != held {
			reasons = append(reasons, model.ReasonNone)
			if l.stored.Refusal != nil {
				reasons[len(reasons)-1] = l.stored.Refusal.Reason
			}
		}
	}
	return reasons
}

func TestJudge_OneOfThreeWritersHoldsInEveryInterleaving(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		links := []*simLink{{name: "a", src: "A", dst: "T"}, {name: "b", src: "B", dst: "T"}, {name: "c", src: "C", dst: "T"}}
		reasons := simulate(seed, links, func(holders int) {
			if holders > 1 {
				t.Fatalf("seed %d: %d links hold one mirror", seed, holders)
			}
		})
		if fmt.Sprint(reasons) != "[other_link other_link]" {
			t.Fatalf("seed %d: the links without the claim have reasons %q", seed, reasons)
		}
	}
}

// All links have the same name, and the topic exists on every cluster before they start.
func TestJudge_RingNeverCloses(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		n := 2 + int(seed%4)
		var links []*simLink
		for i := range n {
			links = append(links, &simLink{name: "dr", src: fmt.Sprint(i), dst: fmt.Sprint((i + 1) % n)})
		}
		reasons := simulate(seed, links, func(holders int) {
			if holders == n {
				t.Fatalf("seed %d: all %d links of the ring hold their claims", seed, n)
			}
		})
		if fmt.Sprint(reasons) != "[cycle]" {
			t.Fatalf("seed %d, ring of %d: the links without the claim have reasons %q", seed, n, reasons)
		}
	}
}

//lockstep:race
func TestJudge_Cases(t *testing.T) {
	t.Parallel()
	now := time.UnixMilli(1e12)
	of := func(link, cluster string, s state, since int64) claim {
		return claim{Stored: true, Mirror: "t", State: s, Origins: []hop{{Cluster: cluster, Link: link, Pending: s == pending, Since: since}}}
	}
	only := func(c claim) peerClaims {
		return peerClaims{claims: map[string][]linkClaim{"t": {{c.lastHop().Link, c}}}}
	}
	unreadable := peerClaims{err: errors.New("no leader")}
	for name, c := range map[string]struct {
		was     claim
		f       input
		overdue bool
		want    state
		reason  model.Reason
	}{
		"held against a later holder":       {was: of("m", "A", held, 5), f: input{target: only(of("a", "C", held, 9))}, want: held},
		"held against an earlier holder":    {was: of("m", "A", held, 5), f: input{target: only(of("z", "C", held, 0))}, want: released, reason: model.ReasonOtherLink},
		"held, and failed over since":       {was: of("m", "A", held, 5), f: input{failovers: 1, target: only(of("z", "C", held, 9))}, want: released, reason: model.ReasonOtherLink},
		"held while the target is unread":   {was: of("m", "A", held, 5), f: input{target: unreadable}, want: held},
		"pending while the target is":       {was: of("m", "A", pending, 5), f: input{target: unreadable}, want: pending},
		"against a claim that stays":        {was: of("m", "A", pending, 5), f: input{target: only(of("z", "C", pending, 1))}, overdue: true, want: released, reason: model.ReasonOtherLink},
		"held, and a cycle is complete":     {was: of("m", "A", held, 5), f: input{source: only(of("z", "B", held, 9))}, want: released, reason: model.ReasonCycle},
		"reverse_of may copy back":          {was: of("m", "A", pending, now.UnixMilli()), f: input{reverse: true, source: only(of("z", "B", held, 1))}, want: held},
		"reverse_of has one writer as well": {f: input{reverse: true, target: only(of("z", "C", held, 1))}, want: released, reason: model.ReasonOtherLink},
	} {
		f := c.f
		f.link, f.srcID, f.dstID, f.now, f.announced = "m", "A", "B", now, true
		got, why := f.decide(Topic{Name: "t", Mirror: "t", Exists: true}, c.was, c.overdue)
		var reason model.Reason
		if r, ok := errors.AsType[*Refusal](why); ok {
			reason = r.Reason
		}
		if got.State != c.want || reason != c.reason || (why == nil) != (c.want == held) {
			t.Errorf("%s: the claim is %s (%v), want %s %s", name, got.State, why, c.want, c.reason)
		}
	}
}
