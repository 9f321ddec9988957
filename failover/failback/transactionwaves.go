package failback

import (
	"context"
	"maps"
	"slices"

	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/atrisk"
)

// waves says how a link's waves bear on its partial transactions.
type waves struct {
	moved map[string]bool // their topics
	// cutting has the observation from before each wave that may have left transactional records uncopied.
	cutting []atrisk.Observation
}

// readWaves looks for transactions in the tails of the waves' topics. Even a planned wave has some if a producer did not move.
func (j *job) readWaves(ctx context.Context) waves {
	w := waves{moved: j.state.WaveTopics()}
	lanes := xslices.Filter(j.observed.lanes, func(l *lane) bool { return w.moved[l.Topic] && !l.logGone() && l.tailOffsets() > 0 })
	uncopied := atrisk.TransactionalTails(ctx, xslices.Map(lanes, j.tailOf))
	for _, stop := range j.state.Failovers {
		if slices.ContainsFunc(stop.Topics, func(topic string) bool { return uncopied[topic] }) {
			w.cutting = append(w.cutting, j.Forth.Journal.ObservationBefore(stop.ID))
		}
	}
	return w
}

// firstAtRisk returns the source offset from which a lane's copied records can belong to a transaction that a wave has cut.
func (w waves) firstAtRisk(l *lane) (from int64, found bool) {
	if !l.hasState || l.state.Map == nil {
		return 0, false
	}
	for _, o := range w.cutting {
		if r := o.Range(l.Lane, l.state); r.Records > 0 && (!found || r.From < from) {
			from = r.From
			found = true
		}
	}
	return from, found
}

// unsearchableTopics returns the topics whose mirrors may lack part of a transaction that the search cannot find. named are those that
// the failovers were unsure of.
func (j *job) unsearchableTopics(w waves, named []string) []string {
	unsure := xslices.SetOf(slices.Concat(j.Forth.LackingWaveTopics(), named))
	for topic, lanes := range xslices.Group(j.observed.lanes, func(l *lane) string { return l.Topic }) {
		if w.moved[topic] && !slices.ContainsFunc(lanes, func(l *lane) bool { return l.goneFrom(l.From) }) {
			delete(unsure, topic)
		}
	}
	return slices.Sorted(maps.Keys(unsure))
}
