package diagnosis

import (
	"cmp"
	"slices"
	"time"

	"lockstep/api"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/model"
)

// Facts are what is known of a link.
type Facts struct {
	Link api.Link
	// Lanes and Groups may leave out the healthy ones.
	Lanes    []api.Lane
	Groups   []api.Group
	Findings []model.Finding
	// Source and Target are nil while that cluster responds.
	Source, Target *Outage
	// Err has stopped the link, or keeps it from starting.
	Err error
	// Uncopied is nil unless the link should copy, and no process does.
	Uncopied *Uncopied
	// Run is a failover or failback that is not over.
	Run *model.FailoverRun
	// Tail is what failovers have left on the old source.
	Tail linkstate.Tail
	// Renames says that mirrors have other names than their topics, as they must between two active clusters.
	Renames bool
	// ActiveActive says that another link is known to copy in the opposite direction.
	ActiveActive bool
	// Truncated is when the state topic last lost records; zero if no loss is known.
	Truncated time.Time
	// plan adds the notes that matter only to an operator who is about to fail over.
	plan bool
}

// diagnosis collects the causes of one link. Those that explain others are added first.
type diagnosis struct {
	Facts
	causes []*model.Cause
	// ofLane and ofGroup are the causes that name a lane (as topic/partition) or a group.
	ofLane, ofGroup map[string]*model.Cause
	// ofConfig is the cause of the lanes that the config in a finding has stopped.
	ofConfig map[*model.Finding]*model.Cause
}

// listedItems is how many items a cause lists.
const listedItems = 10

// Diagnose returns the causes, the worst first. Every unsafe finding is part of one with Unsafe set. The result is not nil.
func Diagnose(f Facts) []model.Cause {
	d := &diagnosis{Facts: f, ofLane: map[string]*model.Cause{}, ofGroup: map[string]*model.Cause{}, ofConfig: map[*model.Finding]*model.Cause{}}
	switch {
	case f.Link.Idle():
		d.unfinishedRun()
		d.Findings = xslices.Filter(f.Findings, func(f model.Finding) bool { return f.Kind == finding.NoArchive.Name })
		d.findings()
	case f.Link.State == api.LinkStateFailedOver:
		d.targetOutage()
		d.splitBrain()
		d.unfinishedRun()
		d.noStandby()
		d.findings()
	default:
		d.sourceOutage()
		d.targetOutage()
		d.unfinishedRun()
		d.wholeLink()
		d.uncopied()
		d.targetBrokers()
		d.waves()
		d.lanes()
		d.topics()
		d.groups()
		d.mismatches()
		d.truncatedState()
		d.schemas()
		d.findings()
		d.differences()
		d.alarms()
		d.bottlenecks()
		d.selection()
		d.drill()
	}
	d.losses()
	out := make([]model.Cause, len(d.causes))
	for i, c := range d.causes {
		c.Count, c.Items, c.Since = len(c.Items), slices.Clone(c.Items[:min(len(c.Items), listedItems)]), c.Since.UTC()
		for i, step := range c.Next {
			if step.Action != nil {
				c.Next[i].Action = new(*step.Action) // other goroutines read the advice
				c.Next[i].Action.Role = string(api.OrderRole(step.Action.Order))
			}
		}
		out[i] = *c
	}
	slices.SortStableFunc(out, Compare)
	return out
}

// Compare puts a source that does not respond first, and then orders by severity.
func Compare(a, b model.Cause) int {
	rank := func(c model.Cause) int {
		if c.Kind == sourceDown {
			return -1
		}
		return slices.Index([]model.Severity{model.SeverityCritical, model.SeverityWarning, model.SeverityInfo}, c.Severity)
	}
	return cmp.Compare(rank(a), rank(b))
}

var severities = map[model.Level]model.Severity{
	model.LevelUnsafe: model.SeverityCritical, model.LevelWarning: model.SeverityWarning, model.LevelNote: model.SeverityInfo,
}

// ofKind completes a cause from a row of the table. A cause that is named after a state keeps that name, and its runbook if it has one.
func ofKind(k finding.Kind, c model.Cause) model.Cause {
	c.Kind = cmp.Or(c.Kind, k.Name)
	c.Severity = severities[k.Level]
	c.Runbook = cmp.Or(finding.Named(c.Kind).Runbook, k.Runbook)
	return c
}

func (d *diagnosis) add(k finding.Kind, c model.Cause) *model.Cause {
	c = ofKind(k, c)
	d.causes = append(d.causes, &c)
	return &c
}

// steps returns the steps of a remedy, after the caution for its kind of cause.
func steps(kind string, advice model.Advice) []model.NextStep {
	return model.Say(finding.Named(kind).Caution).And(advice).Steps()
}

// find returns the first cause that has one of the kinds, or nil.
func (d *diagnosis) find(kinds ...string) *model.Cause {
	for _, c := range d.causes {
		if slices.Contains(kinds, c.Kind) {
			return c
		}
	}
	return nil
}

// summary says something of items: "lane a/0 stopped", "5 lanes stopped (a/0, a/1, a/2 and 2 more)".
func summary(noun string, items []string, text string) string {
	if len(items) == 1 {
		return noun + " " + items[0] + text
	}
	const oneLine = 70
	names := phrase.List(items)
	if len(names) > oneLine {
		names = phrase.ListUpTo(1, items)
	}
	return phrase.GroupedCount(len(items), noun) + text + " (" + names + ")"
}

// groupBy groups the items whose key is not "", in the order of each key's first item.
func groupBy[T any](items []T, key func(*T) string) (groups [][]*T) {
	index := make(map[string]int)
	for i := range items {
		k := key(&items[i])
		if k == "" {
			continue
		}
		if _, known := index[k]; !known {
			index[k], groups = len(groups), append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], &items[i])
	}
	return groups
}
