package linkstate

import (
	"slices"

	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// Tail is what is known of the records that failovers have left on the old source. It decides whether a failback must rebuild that
// cluster: applications compute the transactions among them again, so keeping or forwarding those doubles them.
type Tail struct {
	Failovers []model.FailoverRun // those in effect
	Option    bool                // the link has transactions: whole now
	// Transactional are the topics in which the link has seen transactions.
	Transactional map[string]bool
	// Counted says that Risks has all records up to the failover, and SplitBrain that later ones are not in it.
	Counted, SplitBrain bool
	Risks               []model.TopicRisk
}

// Tail returns what the state alone says of the tail.
func (s State) Tail() Tail {
	return Tail{Failovers: xslices.Map(s.Failovers, func(f Failover) model.FailoverRun { return f.Run }), Option: s.Link.KeepsTransactions()}
}

// Promised reports whether the link is to keep exactly-once applications exact.
func (t Tail) Promised() bool { return t.Option || t.cutShort() }

// cutShort reports whether a failover of a link with transactions: whole was unplanned.
func (t Tail) cutShort() bool {
	return slices.ContainsFunc(t.Failovers, func(r model.FailoverRun) bool { return r.Step("complete") != nil })
}

// NeedsRebuild reports whether any other failback doubles records, or may.
func (t Tail) NeedsRebuild() bool {
	return len(t.Doubled()) > 0 || !t.Counted && t.cutShort() || t.SplitBrain && t.Promised() && len(t.Transactional) > 0
}

// Doubled returns the counts of the topics in which any other failback doubles records.
func (t Tail) Doubled() []model.TopicRisk {
	return xslices.Filter(t.Risks, func(r model.TopicRisk) bool {
		return r.Tally().Records > 0 && t.Promised() && (t.Transactional[r.Topic] || t.leftOut(r.Topic))
	})
}

// leftOut reports whether a cut has left out records of a topic. They may be its first transaction, which no lane has reported.
func (t Tail) leftOut(topic string) bool {
	return slices.ContainsFunc(t.Failovers, func(r model.FailoverRun) bool {
		ts := r.Plan.Transactions
		return ts != nil && ts.Cut != nil && ts.Cut.LeftOut[topic] > 0
	})
}

// Advise returns advice that names the failback's plan instead of its run, if the choice of --tail depends on what the plan finds.
func (t Tail) Advise(a model.Advice, link string) model.Advice {
	a = slices.Clone(a)
	for i, c := range a {
		if t.Promised() && c.Command == model.CmdFailback.With(link) {
			a[i] = model.CmdFailbackPlan.With(link).In(c.Before, " shows how to fail back without doubled records")[0]
		}
	}
	return a
}
