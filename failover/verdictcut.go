package failover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/config"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// cutStaleAfter is the age from which a cut is reported.
const cutStaleAfter = time.Minute

// Cut says whether an unplanned failover leaves whole transactions. It is nil unless the link has transactions: whole.
func (p *Picture) Cut() *model.LinkCut {
	if p.cut == nil {
		return nil
	}
	f := *p.cut
	f.doubt = cmp.Or(f.doubt, groupOffCut(f.offsets(), p.Groups))
	return f.report(p.At)
}

func (f *cutFacts) report(now time.Time) *model.LinkCut {
	c := &model.LinkCut{NotWhole: cmp.Or(f.fault, f.doubt), HeldBy: f.progress.HeldBy}
	c.Whole = c.NotWhole == ""
	c.Summary = "whole"
	if !c.Whole {
		c.Summary = "not whole: " + c.NotWhole
	}
	if f.fault == "" {
		c.At = f.cut.At
		c.AgeSeconds = max(0, now.Sub(c.At).Round(time.Second).Seconds())
		c.LeftOut = f.progress.LeftOut
		c.Uncovered = f.cut.Uncovered
		c.Summary += fmt.Sprintf("; the cut is of %s (%s old), and leaves out %s", timeText(c.At), time.Duration(c.AgeSeconds)*time.Second, leftOutText(c.LeftOut))
	}
	switch {
	case f.fault == "" || !f.cut.Promised():
	case f.cut.Passes:
		c.Summary += "; groups repeat their work since a lane stopped"
	case f.progress.ReadAt.After(f.cut.At):
		c.Summary += "; groups repeat their work since about " + timeText(f.cut.At)
	}
	if c.HeldBy != "" {
		c.Summary += "; the next cut waits: " + c.HeldBy
	}
	return c
}

func leftOutText(byTopic map[string]int64) string {
	var records int64
	for _, n := range byTopic {
		records += n
	}
	if records == 0 {
		return "no pending record"
	}
	return phrase.GroupedCount(records, "pending record") + " of " + phrase.List(slices.Sorted(maps.Keys(byTopic)))
}

// withCut adds a cut, which may be nil, to what a failover says about records at risk.
func withCut(t *model.Transactions, c *model.LinkCut) *model.Transactions {
	if c == nil || t == nil {
		return t
	}
	out := *t
	out.Cut = c
	switch {
	case !c.Whole && len(t.AtRisk) > 0 || !c.Whole && t.Incomplete:
		out.Summary = c.Summary + "; " + t.Summary
	case t.Incomplete:
		out.AtRisk = nil
		out.Summary = c.Summary + "; that does not cover " + phrase.ListUpTo(namedItems, t.IncompleteTopics) + ", which the link no longer copies"
	default:
		out.AtRisk = nil
		out.Summary = c.Summary
	}
	return &out
}

// planCut is withCut before the pending records are appended.
func (p *Picture) planCut(t *model.Transactions) *model.Transactions {
	t = withCut(t, p.Cut())
	if t != nil && t.Cut != nil && !t.Cut.Whole && p.cut.rest.Records > 0 {
		t.Summary += "; the run appends " + phrase.GroupedCount(p.cut.rest.Records, "more record") + " at risk"
	}
	return t
}

// checkCut names a cut that is missing or old. Only an old one needs a decision, since it costs records that the target has.
func (v *verdict) checkCut() {
	if c := v.Cut(); c != nil {
		v.checkWhole(c)
		v.checkCutAge(c)
	} else if v.options.Planned && v.Link.KeepsTransactions() && v.keptTail() != "" {
		v.Add(v.keptTailDraft())
	}
}

func (v *verdict) checkWhole(c *model.LinkCut) {
	if c.Whole || v.options.Transactions == config.TransactionsAll {
		return
	}
	e := finding.Draft{Kind: finding.NotWhole, Text: "an unplanned failover may leave transactions in part: " + c.NotWhole, Remedy: model.DenialAdvice(c.NotWhole + c.HeldBy)}
	switch {
	case c.NotWhole == v.keptTail():
		e = v.keptTailDraft()
	case v.cut.fault != "":
		e.Remedy = e.Remedy.Or(v.holderAdvice())
	case c.NotWhole == uncoveredText(c.Uncovered):
		e.Remedy = model.Say("give those producers a client with transaction version 2, such as Java's from 4.0 on, or copy their topics with another link")
	}
	if v.options.Transactions == config.TransactionsWhole {
		e.Kind.Level = model.LevelUnsafe
		e.Remedy = v.cutChoices(c)
	}
	v.Add(e)
}

// holderAdvice says how the transaction ends that the next cut waits for.
func (v *verdict) holderAdvice() model.Advice {
	if v.Source != nil {
		return nil
	}
	return v.cut.progress.Remedy
}

// cutChoices returns the commands that are not refused because of the cut, and where each ends.
func (v *verdict) cutChoices(c *model.LinkCut) model.Advice {
	const atLast = "to end at the last pending record, which can split transactions and makes applications write those after the cut again: "
	with := func(u model.Usage, transactions string) model.Command {
		o := v.options
		o.Transactions = transactions
		return v.commandWith(u, o)
	}
	all := with(model.CmdFailover, config.TransactionsAll).In("or, "+atLast, "")
	switch {
	case v.cut.fault != "":
		return model.Say("omit --transactions whole to end at the last pending record, which can split transactions; the run then exits with 5")
	case !v.costly(c):
		return model.Say("omit --transactions whole to end at the cut all the same; the run then exits with 5")
	case c.Whole:
		return with(model.CmdFailover, config.TransactionsWhole).In("to end at the cut, without those records: ", "").And(all)
	}
	return with(model.CmdForce, "").In("to end at the cut, although it is old and not whole: ", "").And(all)
}

// costly reports whether the cut leaves out so much that a run needs a decision.
func (v *verdict) costly(c *model.LinkCut) bool {
	return len(c.LeftOut) > 0 && v.cut.progress.ReadAt.Sub(c.At) > cutStaleAfter
}

func (v *verdict) keptTailDraft() finding.Draft {
	e := finding.Draft{Kind: finding.NotWhole, Text: "applications may not stay exact on the target: " + v.keptTail()}
	if v.Source == nil && len(v.FailedOver) == 0 { // otherwise the mirrors may be the only copy
		e.Remedy = model.CmdRebuildAll.On(model.Lane{Link: v.link}).In("before a failover, if applications have computed them again, delete those topics on the standby, cluster "+v.Link.Target+", and then run ", "")
	}
	return e
}

func (v *verdict) checkCutAge(c *model.LinkCut) {
	costly := v.costly(c)
	if !costly && (v.Source != nil || c.AgeSeconds <= cutStaleAfter.Seconds()) {
		return
	}
	e := finding.Draft{Kind: finding.CutStale, Remedy: v.holderAdvice(),
		Text: fmt.Sprintf("the newest cut of whole transactions is of %s, and so are the offsets of all groups; it leaves out %s", timeText(c.At), leftOutText(c.LeftOut))}
	if c.HeldBy != "" {
		e.Text += ": " + c.HeldBy
	}
	if costly && v.options.Transactions == "" {
		e.Kind.Level = model.LevelUnsafe
		if v.Source == nil {
			e.Remedy = e.Remedy.Or(model.Say("end what holds the cut back"))
		}
		e.Remedy = e.Remedy.And(v.cutChoices(c).Prefixed("if you must fail over now, "))
	}
	v.Add(e)
}
