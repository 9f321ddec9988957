package replicator

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"testing"

	"lockstep/config"
	"lockstep/internal/model"
	"lockstep/internal/rules"
)

func rulesCase() featureCase {
	return featureCase{
		name: "rules", use: func(u *uses) { u.rules = true },
		reaches: []string{"masked record", "dropped record", "rules change while a lane copies", "rules change with a batch in flight",
			"rules change for a lane that they stopped", "copies under two rules"},
		faults: []fault{faultRulesNotApplied, faultOldRulesStay},
	}
}

// worldRule is one version of the link's rules. The judge works out what it does without the product's code.
type worldRule struct {
	secret  string // what a copy has in that field
	dropNth int64  // records whose id it divides are not kept; 0: all are
	onError string // "" if there are no rules

	set         *rules.Set
	fingerprint uint64
}

var worldRules = sync.OnceValue(func() []*worldRule {
	all := []*worldRule{{secret: clearSecret}, {secret: "one", dropNth: 3, onError: "stop"}, {secret: "two", dropNth: 2, onError: "drop"}, {secret: "three", onError: "drop"}}
	for _, r := range all[1:] {
		rule := config.Rule{Topics: []string{"orders"}, Format: "json", OnError: r.onError, Mask: []config.Mask{{Field: "value.secret", With: "constant", Value: r.secret}}}
		if r.dropNth > 0 {
			rule.Keep = fmt.Sprintf("int(value.id) %% %d != 0", r.dropNth)
		}
		set, err := rules.New(config.Link{Rules: []config.Rule{rule.Explicit()}}, rules.Options{})
		if err != nil {
			panic(err)
		}
		topic, err := set.For("orders", false)
		if err != nil {
			panic(err)
		}
		r.set, r.fingerprint = set, topic.Fingerprint()
	}
	return all
})

func (r *worldRule) drops(id int64) bool {
	if unreadable(id) {
		return r.onError == "drop"
	}
	return r.dropNth > 0 && id%r.dropNth == 0
}

func (r *worldRule) stopsAt(id int64) bool { return unreadable(id) && r.onError == "stop" }

// made reports whether a value is what the rule makes of a record.
func (r *worldRule) made(id int64, value []byte) bool {
	return !r.drops(id) && !r.stopsAt(id) && bytes.Equal(value, recordValue(id, r.secret))
}

// ruleChanges gives a link rules that drop and mask records, and changes them. Each process reloads at another time.
type ruleChanges struct {
	noFeature
	w          *world
	configured *worldRule
	loaded     map[*proc]*worldRule
	openings   [worldLanes][]storedOpening
	copiedBy   map[placed]*worldRule
}

func newRuleChanges(w *world) feature {
	r := &ruleChanges{w: w, loaded: make(map[*proc]*worldRule), copiedBy: make(map[placed]*worldRule)}
	r.configured, _ = pickOf(w, worldRules())
	return r
}

func (r *ruleChanges) steps() []worldStep {
	return []worldStep{{name: "rules change", weight: 7, do: r.stepChange}}
}

func (r *ruleChanges) configure(p *proc, opt *Options) {
	r.loaded[p] = r.configured
	if r.w.fault != faultRulesNotApplied {
		opt.Tuning.Rules = r.configured.set
	}
}

func (r *ruleChanges) change(to *worldRule) {
	r.w.rulesChanged = r.w.rulesChanged || to != r.configured
	r.configured = to
}

// stepChange changes the rules, often while a lane holds records that it has prepared under the old ones.
func (r *ruleChanges) stepChange(w *world) {
	next, _ := pickOf(w, worldRules())
	r.change(next)
	p, ok := w.pickProc(owns)
	if !ok || r.loaded[p] == r.configured {
		return
	}
	i := w.pickLane()
	for range w.choose.pick(3) {
		w.sources[i].append(-1, 2)
		p.fetch(i, 4)
		p.finishTask("plan")
		if p.send(i) {
			w.reach("rules change with a batch in flight")
		}
	}
	switch s := p.status(i); {
	case s.State == model.StateCopying:
		w.reach("rules change while a lane copies")
	case s.Reason == model.ReasonUnreadable:
		w.reach("rules change for a lane that they stopped")
	}
	r.round(p)
	if w.choose.pick(2) == 0 {
		p.work(i)
	}
}

// round has a process reload the rules.
func (r *ruleChanges) round(p *proc) {
	r.w.logf("%s has the rules %q", p.name, r.configured.secret)
	r.loaded[p] = r.configured
	switch r.w.fault {
	case faultRulesNotApplied:
	case faultOldRulesStay:
		t := p.m.tuning()
		t.Rules = r.configured.set
		p.m.tuned.Store(&t)
	default:
		p.m.SetRules(r.configured.set)
	}
}

func (r *ruleChanges) restless(p *proc, _ int) string {
	if r.loaded[p] != r.configured {
		return p.name + " has not reloaded the rules"
	}
	return ""
}

// sent checks that nothing leaves a process under other rules than those that it loaded last.
func (r *ruleChanges) sent(p *proc, t *target, b stored) {
	for id, c := range b.contents {
		if rule := r.loaded[p]; !rule.made(id, c.value) {
			r.w.failf("%s: %s sends a record that its rules %q do not give", t.lane, p.name, rule.secret)
		}
	}
}

func (r *ruleChanges) opened(t *target, o storedOpening) {
	r.openings[t.part.Partition] = append(r.openings[t.part.Partition], o)
}

// ruleAt returns the rules that the state topic names for a source offset, and nil before the lane's first opening.
func (r *ruleChanges) ruleAt(l model.Lane, off int64) *worldRule {
	for _, o := range slices.Backward(r.openings[l.Partition]) {
		if o.Origin.Src <= off {
			return worldRules()[slices.IndexFunc(worldRules(), func(x *worldRule) bool { return x.fingerprint == o.Rules })]
		}
	}
	return nil
}

// appended checks each copy against the rules that its opening names, which later comparisons rely on.
func (r *ruleChanges) appended(t *target, b stored) {
	for _, x := range b.recs {
		tr := r.w.truths[x.id]
		rule := r.ruleAt(t.lane, tr.off)
		if rule == nil || !rule.made(x.id, b.contents[x.id].value) {
			r.w.failf("%s: offset %d holds %s, which the rules of its opening do not give", t.lane, x.off, b.contents[x.id].value)
			return
		}
		if rule.set != nil {
			r.w.reach("masked record")
		}
		if other := r.copiedBy[t.copies[0]]; other != nil && other != rule {
			r.w.reach("copies under two rules")
		}
		r.copiedBy[placed{tr, x.off}] = rule
	}
}

func (r *ruleChanges) omits(tr *truth) bool {
	rule := r.ruleAt(tr.lane, tr.off)
	if rule == nil || !rule.drops(tr.id) {
		return false
	}
	r.w.reach("dropped record")
	return true
}

func (r *ruleChanges) ends(p *proc, _ int, s model.LaneStatus) bool {
	return s.State == model.StateStopped && s.Reason == model.ReasonUnreadable && slices.ContainsFunc(r.w.truths, func(tr *truth) bool {
		return tr.lane == s.Lane && tr.off == s.SkipTo-1 && r.loaded[p].stopsAt(tr.id)
	})
}

// A process crashes before it stores its cursor, and the next one has other rules, so it cannot compare the copies. The stored epochs
// rule out a truncation. After an earlier release they do not: the copies are listed as a gap, and the records are copied again.
func TestCase_RulesChangeAfterACrashAndElections(t *testing.T) {
	t.Parallel()
	for lateEpochs, gaps := range map[bool]int{false: 0, true: 1} {
		w := newWorld(newShared(t), second{}, noFault, traits{lateEpochs: lateEpochs, uses: uses{rules: true}})
		t.Cleanup(w.close)
		s, p := w.sources[0], w.opened("a")
		s.elect()
		s.append(-1, 3)
		p.work(0)
		p.end("crash before the cursor was stored")
		s.elect()
		s.elect()
		w.features[0].(*ruleChanges).change(worldRules()[3])
		w.mustRest(t)
		if n := len(w.truths[1].landed); n != 1+gaps || len(w.targets[0].orphans) != gaps {
			t.Fatalf("late epochs %v: the record was copied %d times, with gaps %v\n%s", lateEpochs, n, w.targets[0].orphans, w.story())
		}
	}
}
