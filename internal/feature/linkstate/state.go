// Package linkstate derives the state of a link and of its topics from the stops and runs in its state topic, and says what each
// command may do in that state. It does no I/O. Read state.go first, then commands.go.
//
// A failover is in effect from its stop until that is lifted: by an abort, a discard, or the failback of the reverse link.
package linkstate

import (
	"maps"
	"slices"

	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// Phase is the state of a link as a whole.
type Phase int

// The phases.
const (
	Copying    Phase = iota
	InWaves          // some topics are failed over, and the link copies the others
	FailedOver       // the target has taken over, and nothing is copied
	Reversed         // a failback has let the link in the other direction copy
	Idle             // a reverse link before its first failback
)

// Name returns the phase as a plan states it.
func (p Phase) Name() model.LinkPhase {
	return [...]model.LinkPhase{model.PhaseCopying, model.PhaseInWaves, model.PhaseFailedOver, model.PhaseReversed, model.PhaseIdle}[p]
}

// TopicState is the state of one source topic.
type TopicState int

// The states of a topic.
const (
	Copied    TopicState = iota
	Excluded             // the link does not select it, or its failover has left it alone
	Moving               // a failover has stopped it, and is not done
	Moved                // it belongs to the target
	Restoring            // a failback copies its mirror back into it
)

// Records are what a state is derived from. Stops and Runs have the oldest first.
type Records struct {
	Link  config.Link
	Stops []offsetsync.Stop
	Runs  []model.FailoverRun
	Open  *model.FailoverRun // the newest run that can be resumed, if any
}

// Journal holds a link's runs.
type Journal interface {
	Runs() []model.FailoverRun
	Open() (model.FailoverRun, bool)
}

// Read returns the state of a link as far as its state topic has been read.
func Read(link config.Link, view *offsetsync.View, journal Journal) State {
	r := Records{Link: link, Stops: view.Stops(), Runs: journal.Runs()}
	if run, ok := journal.Open(); ok {
		r.Open = &run
	}
	return Of(r)
}

// Failover is a failover that is in effect. Run is zero if the journal no longer has it.
type Failover struct {
	offsetsync.Stop
	Run model.FailoverRun
}

// IsWave reports whether it has moved only some topics.
func (f Failover) IsWave() bool { return len(f.Topics) > 0 }

func (f Failover) topicState() TopicState {
	if f.Run.ID == "" || f.Run.State == model.RunDone {
		return Moved
	}
	return Moving
}

// State is the state of a link and of its topics.
type State struct {
	Records
	Phase Phase
	// Stop is the oldest stop that holds the whole link, or nil.
	Stop *offsetsync.Stop
	// Failovers are those in effect, the oldest first.
	Failovers []Failover
	// Whole is the newest of them that is no wave, or nil. Only a forced run follows another.
	Whole *Failover

	named map[string]TopicState // the topics that waves and restores have stopped
}

// Of derives a state.
func Of(r Records) State {
	s := State{Records: r, named: make(map[string]TopicState)}
	for _, stop := range r.Stops {
		if !stop.Lifted {
			s.add(stop)
		}
	}
	switch {
	case s.Stop != nil && s.Stop.ID == offsetsync.BirthStop, r.Link.ReverseOf != "" && len(r.Stops) == 0:
		s.Phase = Idle
	case s.Stop != nil && Returning(r.Runs, *s.Stop):
		s.Phase = Reversed
	case s.Stop != nil:
		s.Phase = FailedOver
	case len(s.Failovers) > 0:
		s.Phase = InWaves
	}
	return s
}

func (s *State) add(stop offsetsync.Stop) {
	f := Failover{Stop: stop}
	if i := slices.IndexFunc(s.Runs, func(r model.FailoverRun) bool { return r.ID == stop.ID }); i >= 0 {
		f.Run = s.Runs[i]
	}
	if s.Stop == nil && !f.IsWave() {
		s.Stop = &stop
	}
	state := Restoring
	if !stop.Restores && stop.ID != offsetsync.BirthStop {
		state = f.topicState()
		s.Failovers = append(s.Failovers, f)
		if !f.IsWave() {
			s.Whole = &f
		}
	}
	for _, topic := range stop.Topics {
		if s.named[topic] != Moved { // a forced run may name it again
			s.named[topic] = state
		}
	}
}

// Returning reports whether a failback has started to release the reverse link since a stop.
func Returning(runs []model.FailoverRun, stop offsetsync.Stop) bool {
	return slices.ContainsFunc(runs, func(r model.FailoverRun) bool { return returns(r, stop) })
}

// stepRelease is the step of a failback that lets the reverse link copy.
const stepRelease = "release"

func returns(r model.FailoverRun, stop offsetsync.Stop) bool {
	return r.Reverses() && !r.Began.Before(stop.At) && r.Started(stepRelease)
}

// LacksStandby reports whether the whole link is failed over, and no failback has finished releasing the reverse link. If a failback
// is interrupted in that step, both links may be idle.
func (s State) LacksStandby() bool {
	released := func(r model.FailoverRun) bool {
		return returns(r, *s.Stop) && r.Step(stepRelease).State == model.RunDone
	}
	return s.Phase == FailedOver || s.Phase == Reversed && !slices.ContainsFunc(s.Runs, released)
}

// Rests reports whether the link copies nothing because the link in the other direction is the active one.
func (s State) Rests() bool { return s.Phase == Reversed || s.Phase == Idle }

// InEffect reports whether a run is a failover that is in effect.
func (s State) InEffect(run string) bool {
	return slices.ContainsFunc(s.Failovers, func(f Failover) bool { return f.ID == run })
}

// Topic returns the state of a source topic. That of a wave does not depend on what the link selects.
func (s State) Topic(name string) TopicState {
	if state, ok := s.named[name]; ok {
		return state
	}
	switch selected, _ := s.Link.Selects(name); {
	case !selected, s.Whole != nil && !ScopeOf(s.Whole.Run.Plan).Has(name):
		return Excluded
	case s.Whole != nil:
		return s.Whole.topicState()
	}
	return Copied
}

// Excludes reports whether a topic is [Excluded].
func (s State) Excludes(topic string) bool { return s.Topic(topic) == Excluded }

// IsFailedOver reports whether a topic is [Moving] or [Moved], whether or not it has lanes.
func (s State) IsFailedOver(topic string) bool {
	state := s.Topic(topic)
	return state == Moving || state == Moved
}

// Promoted returns those of some topics that have failed over; none means all, here and in the result. It reports false if there is
// no such topic, or if the state rules out [AddAccess].
func (s State) Promoted(topics []string) ([]string, bool) {
	if allowed := s.Check(AddAccess) == nil; !allowed || s.Whole != nil {
		return topics, allowed
	}
	moved := xslices.Filter(slices.Sorted(maps.Keys(s.WaveTopics())), Scope{Topics: topics}.Has)
	return moved, len(moved) > 0
}

// Stopped returns the topics that a wave or a restore has stopped. The link must leave them alone.
func (s State) Stopped() map[string]bool { return s.namedIn(Moving, Moved, Restoring) }

// WaveTopics returns the topics that waves have stopped.
func (s State) WaveTopics() map[string]bool { return s.namedIn(Moving, Moved) }

// HandedOver returns the topics of the waves that are done, so that no run has anything left to do in them.
func (s State) HandedOver() map[string]bool { return s.namedIn(Moved) }

func (s State) namedIn(states ...TopicState) map[string]bool {
	topics := make(map[string]bool)
	for topic, state := range s.named {
		if slices.Contains(states, state) {
			topics[topic] = true
		}
	}
	return topics
}
