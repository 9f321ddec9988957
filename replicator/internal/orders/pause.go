package orders

import (
	"fmt"
	"slices"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// Pauses are the active pauses of a link. One with Topic "" applies to the whole link.
type Pauses []model.Pause

// Link returns the pause of the whole link.
func (ps Pauses) Link() (model.Pause, bool) { return ps.Find("") }

// Of returns the pause that applies to a topic's lanes: the topic's failover, else the link's pause, else the topic's own.
func (ps Pauses) Of(topic string) (model.Pause, bool) {
	if p, ok := ps.Link(); ok && !ps.Final(topic) {
		return p, true
	}
	return ps.Find(topic)
}

// Find returns a topic's own pause, a failover's before an operator's.
func (ps Pauses) Find(topic string) (model.Pause, bool) {
	final := ps.Final(topic)
	i := slices.IndexFunc(ps, func(p model.Pause) bool { return p.Topic == topic && p.Final == final })
	if i < 0 {
		return model.Pause{}, false
	}
	return ps[i], true
}

// Final reports whether a topic has failed over. Such a topic is no longer copied, whatever other pause it has.
func (ps Pauses) Final(topic string) bool {
	return slices.ContainsFunc(ps, func(p model.Pause) bool { return p.Final && p.Topic == topic })
}

// PauseReason is the reason that a paused lane shows.
func PauseReason(p model.Pause) model.Reason {
	if p.Final {
		return model.ReasonFailedOver
	}
	return model.ReasonPaused
}

// PauseText says when, by whom and why lanes were paused.
func PauseText(p model.Pause) string {
	text := "paused at "
	if p.Final {
		text = "failed over at "
	}
	text += p.At.UTC().Format(time.RFC3339)
	if p.By != "" {
		text += " by " + p.By
	}
	if p.Reason != "" {
		text += ": " + p.Reason
	}
	return text
}

// PlanPause describes the effect of pausing or resuming the link, or one of its topics. held is the active pause, or nil.
// lanes is the number of lanes that the command would stop or restart.
func PlanPause(o model.Order, subject string, held *model.Pause, lanes int) model.OrderStep {
	s := model.OrderStep{Subject: subject, State: "not paused", CanUndo: true}
	if held != nil {
		s.State = PauseText(*held)
	}
	switch pause := o.Kind == model.OrderPause; {
	case pause && held == nil:
		s.Does = fmt.Sprintf("stops %s cleanly; the pause lasts until it is resumed, even across restarts", phrase.Count(lanes, "lane"))
	case pause && lanes == 0:
		s.Does = "is paused already"
	case pause:
		s.Does = fmt.Sprintf("is paused already; stops %s that did not stop yet", phrase.Count(lanes, "lane"))
	case lanes == 0:
		s.Does = "lifts the pause; no lane is restarted"
	default:
		s.Does = fmt.Sprintf("restarts %s, each where it stopped", phrase.Count(lanes, "lane"))
	}
	if o.Kind == model.OrderResume && held == nil && lanes == 0 {
		s.Refused = "it is not paused"
	}
	return s
}
