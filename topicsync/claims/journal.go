package claims

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// The keys: mirror/TOPIC for the claim of a source topic, and one record for all warnings.
const (
	kindClaim    = "mirror"
	kindWarnings = "mirror-warnings"
)

type warningsRecord struct {
	Warnings []Warning `json:"warnings"`
}

// Journal holds the claims and warnings in a link's state topic. Its methods may be called from any goroutine.
type Journal struct {
	view *offsetsync.View
	log  *statelog.Log

	claims   *statelog.Table[string, claim] // by source topic
	warnings *statelog.Table[statelog.Only, warningsRecord]
	changes  atomic.Int64 // counts changes of claims, each after it is visible
}

var claimKeys = statelog.Spread(kindClaim)

// NewJournal returns the journal of the view's link. Call it before the view runs; it is complete after the view's first
// Barrier.
func NewJournal(view *offsetsync.View, log *statelog.Log) *Journal {
	j := &Journal{view: view, log: log, claims: statelog.NewTable(claimKeys, decodeClaim),
		warnings: statelog.NewTable(statelog.Single(kindWarnings), statelog.Strict[warningsRecord](offsetsync.DecodeJSON))}
	view.Handle(kindClaim, j.readClaim)
	view.Handle(kindWarnings, j.warnings.Read)
	return j
}

// decodeClaim treats a tombstone as a released claim.
func decodeClaim(e statelog.Entry) (*claim, error) {
	c := &claim{State: released, Stored: e.Value != nil}
	if !c.Stored {
		return c, nil
	}
	return c, offsetsync.DecodeJSON(e.Key, e.Value, c)
}

func (j *Journal) readClaim(e statelog.Entry) error {
	topic, ok := claimKeys.Parse(e.Key)
	if !ok {
		return fmt.Errorf("read state record %s: %w: want %s/TOPIC", e.Key, offsetsync.ErrMalformed, kindClaim)
	}
	was, known := j.claims.Get(topic)
	if err := j.claims.Read(e); err != nil {
		return err
	}
	if now, _ := j.claims.Get(topic); !known || !was.equal(now) {
		j.changes.Add(1)
	}
	return nil
}

// Warnings returns the conflicts that the link could not rule out at its last check.
func (j *Journal) Warnings() []Warning {
	r, _ := j.warnings.Get(statelog.Only{})
	return slices.Clone(r.Warnings)
}

// Refused returns why the link may not copy a source topic, and the mirror in question. The refusal is nil when there is none.
func (j *Journal) Refused(topic string) (r *Refusal, mirror string) {
	c, _ := j.claims.Get(topic)
	return c.Refusal, c.Mirror
}

// Held returns the mirrors that the link holds a claim on, by source topic.
func (j *Journal) Held() map[string]string {
	mirrors := make(map[string]string)
	for topic, c := range j.all() {
		if c.State == held {
			mirrors[topic] = c.Mirror
		}
	}
	return mirrors
}

// Changes counts the changes of claims that the journal has read.
func (j *Journal) Changes() int { return int(j.changes.Load()) }

// all returns the stored claims, and a held one for each topic that has lanes and no claim: an older release copied it.
func (j *Journal) all() map[string]claim {
	out := j.claims.All()
	owner, _ := j.view.Claim()
	for _, id := range j.view.Lanes() {
		if _, ok := out[id.Topic]; ok {
			continue
		}
		if st, ok := j.view.Lane(id); ok {
			out[id.Topic] = claim{Mirror: st.Opening.Identity.DstTopic, State: held, Origins: []hop{{Cluster: owner.SourceCluster, Link: j.log.Link()}}}
		}
	}
	return out
}

// failovers counts the failovers of the whole link, and reports whether one is active.
func (j *Journal) failovers() (n int, active bool) {
	for _, s := range j.view.Stops() {
		if len(s.Topics) == 0 {
			n++
			active = active || !s.Lifted
		}
	}
	return n, active
}

// put stores claims, and the warnings if they have changed. It returns once the journal has read them back.
func (j *Journal) put(ctx context.Context, claims map[string]claim, warnings []Warning) error {
	var changes []statelog.Change
	for topic, c := range claims {
		changes = append(changes, j.claims.Set(topic, c))
	}
	if !slices.Equal(warnings, j.Warnings()) {
		changes = append(changes, j.warnings.Set(statelog.Only{}, warningsRecord{warnings}))
	}
	return statelog.Commit(ctx, j.log, j.view, "", changes...)
}
