package failover

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/internal/base/finding"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
)

// Judge accounts for everything that the source has: each topic, offset range, committed offset, topic config and ACL is
// either shown to be on the target or named in a finding. Unsafe findings come first. It is the one judgement behind the plan,
// status, drill, validate and the metric, and it is pure.
func Judge(p Picture, o model.FailoverOptions) []model.Finding { return judge(p, o).Findings() }

// JudgeGroups is [Judge], and also returns what the groups would skip and repeat. It leaves out those that do neither.
func JudgeGroups(p Picture, o model.FailoverOptions) ([]model.Finding, []outcome.Group) {
	v := judge(p, o)
	return v.Findings(), v.withUnset(byGroup(v.outcomes))
}

func judge(p Picture, o model.FailoverOptions) *verdict {
	p.Groups = withoutOverriddenSuspects(p.Groups)
	v := newVerdict(p, o)
	if v.link == "" && len(p.Lanes) > 0 {
		v.link = p.Lanes[0].Link
	}
	if p.Source != nil {
		v.WithoutSource = v.forceAdvice("without it, ")
	}
	v.checkTargetResponds() // first, since that causes most other findings
	v.Put(p.Problems...)
	v.checkTarget()
	v.checkLink()
	v.checkRequests()
	v.checkTopics()
	v.checkLanes()
	v.checkMismatches()
	v.checkOffsets()
	v.checkCut()
	v.checkGroups()
	v.checkPromotion()
	v.checkSchemas()
	v.checkEvidence()
	return v
}

// Dangers lists the reasons why an unplanned failover of the whole link would be unsafe. It is empty if there are none.
func Dangers(p Picture) []string {
	return model.Texts(Judge(p, model.FailoverOptions{}), model.LevelUnsafe)
}

// verdict collects the findings of one judgement.
type verdict struct {
	Picture
	finding.List
	options model.FailoverOptions
	link    string
	selects func(topic string) bool
	// leaderless are the lanes that checkTarget has named for lack of a leader.
	leaderless map[string]bool
	outcomes   []groupOffset // set by checkGroups
}

func newVerdict(p Picture, o model.FailoverOptions) *verdict {
	return &verdict{Picture: p, options: o, link: p.Link.Name, selects: selector(p.Link)}
}

// namedItems is how many items a sentence names.
const namedItems = finding.NamedItems

func (v *verdict) forceAdvice(before string) model.Advice {
	return v.command(model.CmdForce).In(before, " accepts it")
}

// command returns a failover command with the options that decide what it fails over, and how.
func (v *verdict) command(u model.Usage) model.Command { return v.commandWith(u, v.options) }

func (v *verdict) commandWith(u model.Usage, o model.FailoverOptions) model.Command {
	var flags []string
	for _, topic := range o.Topics {
		flags = append(flags, "--topics", topic)
	}
	if o.Transactions != "" {
		flags = append(flags, "--transactions", o.Transactions)
	}
	if o.Planned && v.Source == nil {
		flags = append(flags, "--planned")
		if o.Fence != "" {
			flags = append(flags, "--fence="+o.Fence)
		}
	}
	return u.With(v.link, strings.Join(flags, " "))
}

// covers reports whether the failover is about a source topic.
func (v *verdict) covers(topic string) bool {
	return linkstate.Scope{Topics: v.options.Topics, Excluded: v.scope.Excluded}.Has(topic)
}

// checkLink adds the link-wide findings, including how old the information about the source is.
func (v *verdict) checkLink() {
	if v.Link.StopAt != "" {
		v.Put(finding.StopAt.New("the link has stop_at "+v.Link.StopAt+": later records are not copied", v.forceAdvice("remove stop_at from the link; or ")))
	}
	if len(v.Lanes) == 0 && len(v.Hidden) == 0 {
		v.Put(finding.NoTopics.New("the target has no topic that this link selects", model.CmdValidate.With().In("", " shows what the link selects")))
	}
	if v.options.Planned && v.Source != nil {
		v.Put(finding.SourceNeeded.New("a planned failover needs the source: "+v.Source.Error(), v.command(model.CmdFailoverPlan).
			In("repeat this when "+v.Link.Source+" responds. Only if it is down for its applications too, ", " shows what a failover without it would lose")))
	}
	switch oldest, _ := v.asOf(); {
	case v.Source == nil && !v.options.Planned && !v.Running:
		v.Put(finding.SourceAlive.New("the source is reachable: stop its producers first, or what they write from now on is not copied; --planned waits for that", nil))
	case v.Source != nil && !oldest.IsZero():
		v.Put(finding.SourceDown.New(fmt.Sprintf("the source does not answer; its ends were seen last at %s, and what was written to it later is not counted", timeText(oldest)), nil))
	}
	if v.Source == nil && !v.Reported.IsZero() && !v.linkRunning() {
		v.Add(finding.Draft{Kind: finding.NotRunning, Text: "no lockstep node has reported on this link since " + timeText(v.Reported), Remedy: model.CmdRun.With().In("", " resumes copying")})
	}
	if v.Inventory.Topics == nil {
		v.Put(finding.NotListed.New("no list of the source's topics and groups is stored, so this plan cannot name those that never reached the target", nil))
	}
	if v.Unlisted != nil {
		v.Add(finding.Draft{Kind: finding.ListingFailed, Remedy: v.command(model.CmdFailoverPlan).In("", " lists them again"),
			Text: fmt.Sprintf("the source's topics and groups could not be listed (%v), so those created since lockstep last stored them are not named", v.Unlisted)})
	}
}

// asOf returns when the source reported the lanes' end offsets: the oldest and the newest of those times.
func (p *Picture) asOf() (oldest, newest time.Time) {
	for i := range p.Lanes {
		switch at := p.Lanes[i].AsOf; {
		case at.IsZero(), p.Lanes[i].deleted():
		case oldest.IsZero():
			oldest, newest = at, at
		case at.Before(oldest):
			oldest = at
		case at.After(newest):
			newest = at
		}
	}
	return oldest, newest
}

// LastSeen returns when the source last reported an end offset, or the zero time.
func (p *Picture) LastSeen() time.Time {
	_, newest := p.asOf()
	return newest
}

// SourceReplaced reports whether another cluster responds at the source's address.
func (p *Picture) SourceReplaced() bool { return errors.Is(p.Source, errOtherSource) }

// PauseOf returns the pause that holds a topic, the link's before its own.
func (p *Picture) PauseOf(topic string) (model.Pause, bool) {
	for _, name := range []string{"", topic} {
		if i := slices.IndexFunc(p.Pauses, func(pause model.Pause) bool { return pause.Topic == name }); i >= 0 {
			return p.Pauses[i], true
		}
	}
	return model.Pause{}, false
}

// runningFor is how long after its last report a link still counts as running. Nodes report at least every ten seconds.
const runningFor = 30 * time.Second

// linkRunning reports whether a lockstep node runs the link.
func (p *Picture) linkRunning() bool {
	return p.Running || !p.Silent && p.At.Sub(p.Reported) < runningFor
}

func timeText(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Descriptions explains every kind of finding of a failover's plan.
func Descriptions() []model.Description { return finding.Failover.Descriptions() }
