package linkstate

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// Command is a kind of command that some states rule out. Any unfinished run can be resumed.
type Command int

// The commands.
const (
	RunFailover Command = iota
	RunDrill
	RunFailback
	RunRestore // a failback of topics that were deleted on the source
	RunDiscard
	Carry
	RepairGroups
	SyncTopics
	AddAccess // adding the ACLs and quotas that were not synced before a failover
	Order     // any other command to a running link
	commands
)

// A cell allows a command, or refuses it with a next step.
type cell func(linkNames) (allowed bool, next model.Advice)

type linkNames struct{ link, source, target string }

// A row says when a command is allowed.
type row struct {
	phases [Idle + 1]cell
	// wave and restore are for a command that names a topic which such a run has stopped.
	wave, restore cell
	// waitsFor reports whether an unfinished run has to end first. refused says that a cell rules the command out too.
	waitsFor func(run model.FailoverRun, refused bool) bool
}

// A discard is allowed while the link copies, because a wave whose topics were all deleted may have left a fence. A failback can be
// repeated if the old source has lost the reverse link's state.
var table = [commands]row{
	//            Copying, InWaves, FailedOver, Reversed, Idle
	RunFailover:  {[...]cell{yes, yes, planFailback, no, no}, otherTopics, yes, unlessOnlyGroupsAreLeft},
	RunDrill:     {[...]cell{yes, yes, nothingToTest, no, no}, yes, yes, always},
	RunFailback:  {[...]cell{no, moveTheRest, yes, yes, no}, yes, yes, unlessPartlyDone},
	RunRestore:   {[...]cell{yes, yes, failBackAll, no, no}, moveTheRest, no, unlessPartlyDone},
	RunDiscard:   {[...]cell{yes, yes, yes, moveBack, no}, yes, yes, unlessPartlyDoneAndNoDiscard},
	Carry:        {[...]cell{no, yes, yes, no, no}, yes, yes, never},
	RepairGroups: {[...]cell{yes, yes, yes, no, no}, yes, yes, unlessPartlyDone},
	SyncTopics:   {[...]cell{yes, yes, afterFailover, no, no}, moveTheRest, yes, never},
	AddAccess:    {[...]cell{no, yes, yes, no, no}, yes, yes, unlessPartlyDoneAndNoDiscard},
	Order:        {[...]cell{yes, yes, afterFailover, no, no}, yes, yes, never},
}

func yes(linkNames) (bool, model.Advice) { return true, nil }
func no(linkNames) (bool, model.Advice)  { return false, nil }

func planFailback(n linkNames) (bool, model.Advice) {
	return false, model.CmdFailbackPlan.With(n.link).In("", " shows how to reverse it")
}

func nothingToTest(linkNames) (bool, model.Advice) {
	return false, model.Say("there is no failover left to test")
}

func otherTopics(linkNames) (bool, model.Advice) {
	return false, model.Say("name only other topics in --topics")
}

func moveTheRest(n linkNames) (bool, model.Advice) { return false, model.WaveAdvice(n.link) }

func failBackAll(n linkNames) (bool, model.Advice) {
	return false, model.CmdFailback.With(n.link).In("", " without --topics reverses the whole link, and recreates the missing topics")
}

func moveBack(n linkNames) (bool, model.Advice) {
	return false, model.Say(n.target + " is the active cluster, and a planned failover of the reverse link returns to " + n.source)
}

func afterFailover(n linkNames) (bool, model.Advice) {
	return false, model.CmdFailback.With(n.link).In("", " makes "+n.source+" the standby").
		And(model.CmdDiscard.With(n.link).In("", " undoes an exercise"), model.CmdCarry.With(n.link).In("", " carries over later commits"))
}

func always(model.FailoverRun, bool) bool { return true }
func never(model.FailoverRun, bool) bool  { return false }

// unlessPartlyDone lets a command pass a run that may never finish.
func unlessPartlyDone(run model.FailoverRun, _ bool) bool { return run.State != model.RunPartly }

func unlessPartlyDoneAndNoDiscard(run model.FailoverRun, _ bool) bool {
	return run.State != model.RunPartly || run.Plan.Kind == model.KindDiscard
}

func unlessOnlyGroupsAreLeft(run model.FailoverRun, refused bool) bool {
	return refused || run.State != model.RunPartly ||
		slices.ContainsFunc(run.Plan.Steps, func(s model.FailoverStep) bool { return s.State == model.RunPartly && s.Name != "groups" })
}

// Refusal says why a state rules a command out.
type Refusal struct {
	Cause      string
	Next       model.Advice // nil if there is nothing to do
	Topics     []string     // those of the command that are the cause
	Unfinished bool         // an unfinished run is the cause
}

// Error implements error.
func (r *Refusal) Error() string {
	if r.Next == nil {
		return r.Cause
	}
	return r.Cause + ": " + r.Next.String()
}

// Finding returns the refusal as a finding of a plan.
func (r *Refusal) Finding(k finding.Kind) model.Finding {
	switch {
	case r.Unfinished:
		k.Reason = finding.RunOpen.Name
	case len(r.Topics) > 0:
		k.Reason = "topic_state"
	default:
		k.Reason = finding.LinkState
	}
	return k.New(r.Cause, r.Next, r.Topics...)
}

// Unfinished returns the refusal because of an unfinished run.
func Unfinished(run model.FailoverRun) *Refusal {
	return &Refusal{Unfinished: true,
		Cause: fmt.Sprintf("run %s of link %s started at %s and is %s", run.ID, run.Plan.Link, run.Began.UTC().Format(time.RFC3339), run.State),
		Next:  model.CmdResumeRun.With(string(run.Plan.Kind.Command()), run.Plan.Link).In("", " finishes it")}
}

// Check returns why the state rules out a command, or nil. topics are those that the command names.
func (s State) Check(c Command, topics ...string) *Refusal {
	row := table[c]
	refusal := s.refusal(row, topics)
	if s.Open != nil && row.waitsFor(*s.Open, refusal != nil) {
		return Unfinished(*s.Open)
	}
	if refusal != nil {
		refusal.Next = s.Tail().Advise(refusal.Next, s.Link.Name)
	}
	return refusal
}

func (s State) refusal(r row, topics []string) *Refusal {
	names := linkNames{s.Link.Name, s.Link.Source, s.Link.Target}
	if allowed, next := r.phases[s.Phase](names); !allowed {
		return &Refusal{Cause: s.String(), Next: next}
	}
	moved := xslices.Filter(topics, func(topic string) bool { return s.named[topic] == Moving || s.named[topic] == Moved })
	if allowed, next := r.wave(names); !allowed && len(moved) > 0 {
		return &Refusal{Cause: s.describeWaves(moved), Next: next, Topics: moved}
	}
	restored := xslices.Filter(topics, func(topic string) bool { return s.named[topic] == Restoring })
	if allowed, next := r.restore(names); !allowed && len(restored) > 0 {
		return &Refusal{Cause: "another run is already restoring " + phrase.List(restored), Next: next, Topics: restored}
	}
	return nil
}

// String describes the phase in a sentence.
func (s State) String() string {
	link := "link " + s.Link.Name
	switch s.Phase {
	case InWaves:
		return s.describeWaves(slices.Sorted(maps.Keys(s.WaveTopics())))
	case FailedOver:
		return fmt.Sprintf("%s was failed over to %s at %s (run %s)", link, s.Link.Target, s.Stop.At.UTC().Format(time.RFC3339), s.Stop.ID)
	case Reversed:
		return fmt.Sprintf("%s is idle while the link in the other direction copies, since a failback has followed failover %s", link, s.Stop.ID)
	case Idle:
		return link + " was not failed over, and is idle until a failback of the other direction"
	default:
		return link + " was not failed over: cluster " + s.Link.Target + " is still its target"
	}
}

func (s State) describeWaves(topics []string) string {
	return fmt.Sprintf("%s (%s) already failed over to %s with --topics", phrase.Count(len(topics), "topic"), phrase.List(topics), s.Link.Target)
}
