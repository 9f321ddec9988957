package offsetsync

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// Claim says which Lockstep instance (a single node or a cluster) owns a link, so that two instances do not both run it. It is
// written once; its release is a record of its own.
type Claim struct {
	ID            string    `json:"id"`   // unique
	Prev          string    `json:"prev"` // the claim that it follows, "" for the link's first
	Owner         string    `json:"owner"`
	Link          string    `json:"link"`
	SourceCluster string    `json:"source_cluster"` // cluster ids, not names
	TargetCluster string    `json:"target_cluster"`
	At            time.Time `json:"at"`
	Released      bool      `json:"released,omitempty"` // the owner has given the link up
	// AcceptedTerm is the newest term at the time when an operator last accepted a replaced source cluster. Lanes that were copied
	// in that term or earlier are compared with the current source. Later claims inherit the value.
	AcceptedTerm uint64 `json:"accepted_term,omitempty"`
}

// Beat is a heartbeat from one node of the link's owner.
type Beat struct {
	Claim string    `json:"claim"` // the claim that the node acts under
	Owner string    `json:"owner"`
	Node  string    `json:"node"`
	Seq   uint64    `json:"seq"` // grows with each beat of the node's process
	At    time.Time `json:"at"`  // by the node's clock; for display only
	// Idle says that the node copies nothing, although the link may have lanes.
	Idle bool `json:"idle,omitempty"`
	// Seen is when this process read the beat, by its own clock. Liveness checks use Seen, because machines' clocks differ.
	Seen time.Time `json:"-"`
}

// follows reports whether b was read after o. Beats that were read together are ordered by their own times.
func (b Beat) follows(o Beat) bool { return cmp.Or(b.Seen.Compare(o.Seen), b.At.Compare(o.At)) > 0 }

// Seal records that a lane's older terms are fenced, or are about to be, by a transaction marker of Term.
type Seal struct {
	Lane      model.Lane `json:"-"`
	Term      model.Term `json:"term"`
	DstTopic  string     `json:"dst_topic"`
	Confirmed bool       `json:"confirmed"` // false: the marker may not have been written yet
	Marker    int64      `json:"marker"`    // offset of the marker in the target's log, -1 before it is confirmed
	// LeaderEpoch is that of the target partition when the marker was confirmed: after an unclean election the marker
	// may be gone. -1 when not known.
	LeaderEpoch int32     `json:"leader_epoch"`
	Way         string    `json:"way"` // how the marker is written: direct, transaction, none or off
	At          time.Time `json:"at"`
}

// Stop stops a link, or some of its topics: every node that reads it stops their lanes, group sync and topic sync. A failover
// writes a Stop before it takes a term.
type Stop struct {
	ID     string    `json:"id"`
	Topics []string  `json:"topics,omitempty"` // on the source; empty is the whole link
	By     string    `json:"by"`
	Reason string    `json:"reason"`
	At     time.Time `json:"at"`
	Lifted bool      `json:"lifted,omitempty"`
	// Reversed says that a failback has handed the mirrors to the reverse link. It is set only if the link renames topics.
	Reversed bool `json:"reversed,omitempty"`
	// Restores says that the stop is no failover's: a failback has stopped the topics until they are restored.
	Restores bool `json:"restores,omitempty"`
}

// BirthStop is the id of the initial stop that keeps a reverse link idle until its first failback. No other link has it.
const BirthStop = "reverse"

// claimValue and the types below are the stored forms of the records. V is the format version.
type claimValue struct {
	V int `json:"v"`
	Claim
}

// releaseValue releases a claim, or lifts a stop or a pause.
type releaseValue struct {
	V  int       `json:"v"`
	At time.Time `json:"at"`
}

type beatValue struct {
	V int `json:"v"`
	Beat
}

type termValue struct {
	V int `json:"v"`
	model.Term
}

type sealValue struct {
	V int `json:"v"`
	Seal
}

type stopValue struct {
	V int `json:"v"`
	Stop
}

type pauseValue struct {
	V int `json:"v"`
	model.Pause
}

// claims is the chain of ownership: in the order of the log the first claim that names the newest valid one as its
// predecessor is valid, all others are void.
type claims struct {
	valid    []Claim
	released map[string]bool // by claim id
}

func (c *claims) add(n Claim) {
	prev := ""
	if i := len(c.valid) - 1; i >= 0 {
		prev = c.valid[i].ID
	}
	if n.Prev == prev && n.ID != prev {
		c.valid = append(c.valid, n)
	}
}

func (c *claims) newest() (Claim, bool) {
	if len(c.valid) == 0 {
		return Claim{}, false
	}
	n := c.valid[len(c.valid)-1]
	for _, v := range c.valid {
		n.AcceptedTerm = max(n.AcceptedTerm, v.AcceptedTerm)
	}
	n.Released = n.Released || c.released[n.ID]
	return n, true
}

// linkState holds the state records that belong to the link rather than to a lane.
type linkState struct {
	claims claims
	beats  map[string]Beat // by key
	busy   map[string]Beat // by key: the last beat that was not Idle
	terms  map[string]model.Term
	stops  map[string]Stop
	pauses map[string]model.Pause
	lifted map[string]bool // ids of stops and pauses
}

func newLinkState() linkState {
	return linkState{
		claims: claims{released: map[string]bool{}},
		beats:  map[string]Beat{}, busy: map[string]Beat{}, terms: map[string]model.Term{}, stops: map[string]Stop{}, pauses: map[string]model.Pause{}, lifted: map[string]bool{},
	}
}

// apply applies a record whose key has these parts; a nil value is a tombstone. It reports false for an unknown key.
func (s *linkState) apply(key string, parts []string, value []byte, now time.Time) (bool, error) {
	switch {
	case parts[0] == kindClaim && len(parts) == 2:
		return true, s.applyClaim(key, value)
	case parts[0] == kindClaim && len(parts) == 3 && parts[2] == suffixReleased:
		var v releaseValue
		return true, applyValue(key, value, &v, func() error { s.claims.released[parts[1]] = true; return nil }, func() {})
	case parts[0] == kindBeat && len(parts) == 3:
		var v beatValue
		set := func() error {
			v.Beat.Seen = now
			s.beats[key] = v.Beat
			if !v.Idle {
				s.busy[key] = v.Beat
			}
			return nil
		}
		remove := func() {
			delete(s.beats, key)
			delete(s.busy, key)
		}
		return true, applyValue(key, value, &v, set, remove)
	case parts[0] == kindTerm && len(parts) == 3:
		var v termValue
		return true, applyValue(key, value, &v, func() error { s.terms[key] = v.Term; return nil }, func() { delete(s.terms, key) })
	case parts[0] == kindStop && len(parts) == 2:
		var v stopValue
		set := func() error {
			v.Restores = v.Restores || strings.HasPrefix(v.By, "failback ") // as releases up to 0.5.0 stored it
			s.stops[key] = v.Stop
			return nil
		}
		return true, applyValue(key, value, &v, set, func() { delete(s.stops, key) })
	case parts[0] == kindPause && len(parts) == 2:
		var v pauseValue
		return true, applyValue(key, value, &v, func() error { s.pauses[key] = v.Pause; return nil }, func() { delete(s.pauses, key) })
	case (parts[0] == kindStop || parts[0] == kindPause) && len(parts) == 3 && parts[2] == suffixLifted:
		var v releaseValue
		return true, applyValue(key, value, &v, func() error { s.lifted[parts[1]] = true; return nil }, func() {})
	}
	return false, nil
}

// applyClaim applies a claim. Tombstones are ignored, because later claims name their predecessors.
func (s *linkState) applyClaim(key string, value []byte) error {
	var v claimValue
	return applyValue(key, value, &v, func() error { s.claims.add(v.Claim); return nil }, func() {})
}

// applyValue decodes value into v and calls set. For a tombstone it only calls remove.
func applyValue(key string, value []byte, v any, set func() error, remove func()) error {
	if value == nil {
		remove()
		return nil
	}
	if err := DecodeJSON(key, value, v); err != nil {
		return err
	}
	return set()
}

// lastBeat returns the most recently read beat under the newest valid claim.
func (s *linkState) lastBeat() (Beat, bool) {
	claim, ok := s.claims.newest()
	var last Beat
	found := false
	for _, b := range s.beats {
		if !ok || b.Claim != claim.ID || found && !b.follows(last) {
			continue
		}
		last, found = b, true
	}
	return last, found
}

// sortedTerms returns all terms, the newest last.
func (s *linkState) sortedTerms() []model.Term {
	return sortedValues(s.terms, func(a, b model.Term) int {
		return cmp.Or(cmp.Compare(a.N, b.N), cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.Owner, b.Owner))
	})
}

func (s *linkState) sortedStops() []Stop {
	out := sortedValues(s.stops, func(a, b Stop) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.ID, b.ID)) })
	for i := range out {
		out[i].Lifted = s.lifted[out[i].ID]
	}
	return out
}

// activePauses returns the pauses that were not lifted, oldest first, then one with Final set for each topic that an active
// stop names.
func (s *linkState) activePauses() []model.Pause {
	all := sortedValues(s.pauses, func(a, b model.Pause) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.ID, b.ID)) })
	all = slices.DeleteFunc(all, func(p model.Pause) bool { return s.lifted[p.ID] })
	for _, st := range s.sortedStops() {
		for _, t := range st.Topics {
			if !st.Lifted {
				all = append(all, model.Pause{ID: st.ID, Topic: t, By: st.By, Reason: st.Reason, At: st.At, Final: true, Restores: st.Restores})
			}
		}
	}
	return all
}

func sortedValues[K comparable, V any](m map[K]V, less func(a, b V) int) []V {
	out := slices.AppendSeq(make([]V, 0, len(m)), maps.Values(m))
	slices.SortFunc(out, less)
	return out
}

func claimKey(c Claim) string {
	if c.Released {
		return statelog.Key(kindClaim, c.ID, suffixReleased)
	}
	return statelog.Key(kindClaim, c.ID)
}
