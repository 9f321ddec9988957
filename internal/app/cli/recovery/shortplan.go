package recovery

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"lockstep/api"
	"lockstep/failover"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// Notes are printed while a plan stays within these rows. Warnings are always printed.
const (
	healthyRows = 12
	planRows    = 20
)

// shortPlan is a plan for a person: the answer and its cost, then what needs attention.
type shortPlan struct {
	model.FailoverPlan
	link api.Link
}

// write prints the plan, and then ending, which has the next steps.
func (p shortPlan) write(w io.Writer, ending func(io.Writer)) {
	var notes, others []model.Cause
	for _, c := range p.Causes {
		switch {
		case c.Kind == finding.SourceAlive.Name, c.Kind == finding.SourceDown.Name && !c.Unsafe: // part of the answer
		case c.Severity == model.SeverityInfo:
			notes = append(notes, c)
		default:
			others = append(others, c)
		}
	}
	chosen := func(c model.Cause) bool {
		return c.Kind == finding.TopicExcluded.Name || c.Kind == finding.GroupExcluded.Name
	}
	notes = append(slices.DeleteFunc(slices.Clone(notes), chosen), xslices.Filter(notes, chosen)...) // what the configuration says is least news
	rows := planRows
	if p.Kind == model.KindFailover && len(others) == 0 && !withoutSource(p.FailoverPlan) {
		rows = healthyRows
	}
	for shown := min(len(notes), rows); ; shown-- {
		var text strings.Builder
		screen := ui.WithWidth(&text, ui.Width(w))
		p.writeAnswer(screen)
		p.writeBody(screen, slices.Concat(others, notes[:shown]))
		ending(screen)
		writeHidden(screen, notes[shown:])
		if shown == 0 || ui.Rows(text.String(), cmp.Or(ui.Width(w), ui.DefaultWidth)) <= rows {
			_, _ = io.WriteString(w, text.String()) // a closed terminal needs no output
			return
		}
	}
}

func (p shortPlan) writeAnswer(w io.Writer) {
	src, dst := p.link.Source, p.link.Target
	title, verb := src+" -> "+dst, "fail over"
	switch {
	case p.Kind == model.KindDiscard:
		title, verb = dst+" becomes the standby of "+src+" again", "discard failover "+p.Options.Discards
	case p.Kind == model.KindFailback && len(p.Options.Topics) > 0:
		title, verb = phrase.List(p.Options.Topics)+" from "+dst+" to "+src, "restore"
	case p.Kind == model.KindFailback:
		title, verb = src+" becomes the standby of "+dst, "fail back"
	case len(p.Options.Topics) > 0:
		title += ", only " + phrase.List(p.Options.Topics)
	}
	ui.Printf(w, "%s: %s\n", p.Link, title)
	ui.Printf(w, "%s\n", strings.TrimSpace(fmt.Sprintf("Safe to %s: %s. %s", verb, p.Safe, p.cost())))
	if text := p.sourceText(); text != "" {
		ui.Printf(w, "%s\n", text)
	}
	fmt.Fprintln(w)
}

// cost says what the run would lose.
func (p shortPlan) cost() string {
	records, exact := missing(p.FailoverPlan)
	count, verb := phrase.GroupedCount(records, "record"), " would be lost."
	if p.Kind != model.KindFailover {
		verb = " never reached " + p.link.Target + "."
	}
	uncounted := slices.ContainsFunc(p.RPO, func(r model.TopicRisk) bool { return r.Records == nil || r.AtLeast })
	switch {
	case !canStart(p.FailoverPlan) || len(p.RPO) == 0:
		return ""
	case p.Safe != "yes" && (p.Options.Planned || records == 0 && !uncounted): // the reasons say what it costs
		return ""
	case p.Options.Planned:
		return "It first waits until all records are copied."
	case uncounted && records == 0:
		return "It is not known how many records" + verb
	case uncounted:
		return "At least " + count + verb
	case exact && records == 0 && p.Kind == model.KindFailover:
		return "The copy is up to date."
	case exact && records > 0 && model.SumRisks(p.RPO).Count == model.CountAtMost:
		return "Up to " + count + verb
	case exact:
		return count + verb
	case records == 0:
		return "No loss is known so far."
	}
	return "About " + count + verb
}

// sourceText says what the state of the source means for a failover.
func (p shortPlan) sourceText() string {
	src := p.link.Source
	outage, down := sourceOutage(p.FailoverPlan)
	switch {
	case down && outage.Since.IsZero():
		return src + " does not respond."
	case down:
		return fmt.Sprintf("%s does not respond; its records of the last %s are not counted.", src, max(0, p.At.Sub(outage.Since)).Round(time.Second))
	case !canStart(p.FailoverPlan), p.Options.Planned && p.Safe != "yes":
	case p.Options.Planned && len(p.Options.Topics) > 0:
		return "When the run starts, stop those topics' producers, then their consumers."
	case p.Options.Planned:
		return "When the run starts, stop the producers on " + src + ", then the consumers."
	case hasFinding(p.FailoverPlan, finding.SourceAlive):
		return src + " responds: what its producers write from now on would be lost."
	}
	return ""
}

func sourceOutage(p model.FailoverPlan) (model.Cause, bool) {
	if i := slices.IndexFunc(p.Causes, func(c model.Cause) bool { return c.Kind == finding.SourceDown.Name }); i >= 0 {
		return p.Causes[i], true
	}
	return model.Cause{}, false
}

// writeBody prints what the run would do, and the causes.
func (p shortPlan) writeBody(w io.Writer, causes []model.Cause) {
	var text strings.Builder
	body := ui.WithWidth(&text, ui.Width(w))
	if canStart(p.FailoverPlan) {
		p.writeEffects(body)
	}
	writeBriefly(body, p.FailoverPlan, causes)
	if text.Len() > 0 {
		fmt.Fprintln(w, text.String())
	}
}

func (p shortPlan) writeEffects(w io.Writer) {
	if m := p.Moves; m.Topics > 0 {
		ui.Printf(w, "%s and %s would move.\n", phrase.GroupedCount(m.Topics, "topic"), phrase.GroupedCount(m.Groups, "group"))
	}
	if lacking := xslices.Filter(p.RPO, model.TopicRisk.Lacks); len(lacking) > 0 {
		slices.SortStableFunc(lacking, func(a, b model.TopicRisk) int {
			return cmp.Compare(*cmp.Or(b.Records, new(int64)), *cmp.Or(a.Records, new(int64)))
		})
		ui.WriteHanging(w, "not copied: ", phrase.List(xslices.Map(lacking, func(r model.TopicRisk) string { return r.Topic + " (" + missingText(r) + ")" })))
	}
	if p.Kind == model.KindFailover && p.Options.Fence == failover.FenceQuota {
		ui.WriteHanging(w, "after an abort, ", failover.RestartThrottled)
	}
	writeUncounted(w, p.FailoverPlan)
	writeTail(w, model.FailoverRun{Plan: p.FailoverPlan})
	writePlannedGroups(w, p.FailoverPlan)
	writeTransactionsBriefly(w, p.Transactions)
}

// writeBriefly prints causes. Of many of one kind it prints the first, and names what the others are about.
func writeBriefly(w io.Writer, p model.FailoverPlan, causes []model.Cause) {
	const many = 3
	for causes = slices.Clone(causes); len(causes) > 0; {
		first := causes[0]
		alike := func(c model.Cause) bool {
			return c.Kind == first.Kind && label(c) == label(first) && c.Kind != string(p.Kind) // all reasons against a failback share its kind
		}
		ui.WriteBrief(w, strings.ToLower(label(first)), first, listed(p, first)...)
		causes = causes[1:]
		if others := xslices.Filter(causes, alike); len(others) >= many {
			var items []string
			for _, c := range others {
				items = append(items, c.Items...)
			}
			ui.WriteHanging(w, "  ", strings.TrimSuffix(fmt.Sprintf("and %d more of kind %s: %s", len(others), first.Kind, phrase.List(items)), ": "))
			causes = slices.DeleteFunc(causes, alike)
		}
	}
}

// writeHidden says where the details are, and names the notes that did not fit.
func writeHidden(w io.Writer, notes []model.Cause) {
	text := "--verbose"
	if len(notes) > 0 {
		kinds := xslices.SortedKeys(notes, func(c model.Cause) string { return c.Kind })
		text += ", with " + phrase.Count(len(notes), "more note") + " (" + phrase.ListUpTo(2, kinds) + ")"
	}
	ui.WriteHanging(w, "details: ", text)
}
