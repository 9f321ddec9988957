package verify

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"math"
	"strconv"
	"strings"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// The parts of keys in the state topic. DESIGN.md lists the records.
const (
	keyVerify   = "verify"
	keyRun      = "run"
	keyPosition = "position"
	keyMismatch = "mismatch"
	keyAck      = "ack"
)

// The kinds that only stored mismatches have.
const (
	kindSeveral    Kind = "several"    // findings of any kind within the ranges, for which a list had no room
	kindUnreadable Kind = "unreadable" // the stored record is damaged, or from a newer release
)

// Mismatch is a stored finding.
type Mismatch struct {
	Lane model.Lane `json:"-"`
	Finding
	// Opening is the lane's newest opening at the time of the finding. The mismatch is void once the mirror holds none of it.
	Opening uint64    `json:"opening"`
	At      time.Time `json:"at"`
	// Ack is nil while the mismatch is open.
	Ack *Ack `json:"-"`
	// Hole says that an adoption found the records missing, and Foreign that the lane saw another producer's records.
	Hole    bool `json:"-"`
	Foreign bool `json:"foreign,omitempty"`

	id   string
	read uint64 // the value of Results.reads when its record was read
	// emptied is the target offset below which a rebuild or a discard had deleted these records; 0 for other records.
	emptied int64
}

// Ack is an operator's acknowledgement of a mismatch.
type Ack struct {
	By     string    `json:"by"`
	Reason string    `json:"reason"`
	At     time.Time `json:"at"`
}

type positionValue struct {
	Position
	Opening uint64 `json:"opening"`
}

// newMismatch gives a finding an id that every process derives alike.
func newMismatch(l model.Lane, f Finding, opening uint64, at time.Time) Mismatch {
	h := fnv.New64a()
	fmt.Fprintln(h, f.Kind, f.Source.From, f.Source.To, f.Target.From, f.Target.To, f.Records, opening)
	return Mismatch{Lane: l, Finding: f, Opening: opening, At: at, id: strconv.FormatUint(h.Sum64(), 16)}
}

// decodeMismatch never fails: skipping a record would turn the failover verdict to yes.
func (r *Results) decodeMismatch(e statelog.Entry) (*Mismatch, error) {
	if e.Value == nil {
		return nil, nil
	}
	m, _ := statelog.Lenient[Mismatch](e)
	if m == nil || m.Records < 1 {
		all := Range{0, math.MaxInt64}
		m = &Mismatch{Finding: Finding{Kind: kindUnreadable, Source: all, Target: all, Records: 1}, Opening: math.MaxUint64, At: e.Time}
	}
	m.read = r.reads
	return m, nil
}

// String names the lane, the kind and the offsets.
func (m Mismatch) String() string {
	return fmt.Sprintf("%s/%d: %s", m.Lane.Topic, m.Lane.Partition, m.Detail())
}

// Detail names the kind and the offsets.
func (m Mismatch) Detail() string {
	what := string(m.Kind)
	switch m.Kind {
	case kindUnreadable:
		return "a stored mismatch that this release cannot read"
	case kindSeveral:
		what = "more differing"
	}
	var where []string
	for i, r := range []Range{m.Source, m.Target} {
		side := []string{"source", "target"}[i]
		if r.Len() == 1 {
			where = append(where, fmt.Sprintf("%s offset %d", side, r.From))
		} else if r.Len() > 1 {
			where = append(where, fmt.Sprintf("%s offsets %d to %d", side, r.From, r.To-1))
		}
	}
	text := phrase.Count(m.Records, what+" record") + " at " + strings.Join(where, " and ")
	switch {
	case m.Hole:
		text += ", which the adopted copy lacks"
	case m.Foreign:
		text += ", written by another producer"
	}
	return text
}

// Deleted reports whether a mirror with this log start offset has deleted the place of the mismatch.
func (m Mismatch) Deleted(targetStart int64) bool {
	return targetStart > max(m.Target.From, m.Target.To-1)
}

func (m Mismatch) compare(o Mismatch) int {
	return cmp.Or(m.Lane.Compare(o.Lane), cmp.Compare(m.Target.From, o.Target.From), cmp.Compare(m.Source.From, o.Source.From), cmp.Compare(m.id, o.id))
}

// AcknowledgeCommand returns the command that acknowledges the open mismatches of some topics, or of all.
func AcknowledgeCommand(link string, topics []string) string {
	only := ""
	if len(topics) > 0 {
		only = "--topics " + phrase.ShellWord(strings.Join(topics, ","))
	}
	return model.CmdAcknowledge.With(link, only).Line
}

// Remedy says how an open mismatch of a lane is removed. The acknowledgement is limited to topics, unless that is empty.
func Remedy(l model.Lane, topics []string) string { return Mismatch{Lane: l}.Remedy(topics) }

// Remedy is [Remedy] for this mismatch.
func (m Mismatch) Remedy(topics []string) string { return m.Advice(topics).String() }

// Advice is Remedy as data.
func (m Mismatch) Advice(topics []string) model.Advice {
	repair := model.CmdRebuild.On(m.Lane).In("", " copies the partition again")
	switch {
	case m.emptied > 0:
		repair = model.Say(fmt.Sprintf("a lane that copies deletes them again; otherwise delete the records below target offset %d with kafka-delete-records.sh", m.emptied))
	case m.Kind == Extra && m.Foreign:
		return keepAdvice(m.Lane, topics).Prefixed("stop that producer; then ")
	case m.Kind == Extra:
		return keepAdvice(m.Lane, topics)
	}
	return repair.And(model.Command{Line: AcknowledgeCommand(m.Lane.Link, topics)}.In("or ", " accepts the difference"))
}

// keepAdvice is for records that only the target has. Its first choice keeps them.
func keepAdvice(l model.Lane, topics []string) model.Advice {
	return model.Command{Line: AcknowledgeCommand(l.Link, topics)}.In("", " accepts the records, which stay on the target").
		And(model.CmdRebuild.On(l).In("or ", " copies the partition again, after it has exported and deleted them"))
}

// laneKey is the key of one of a lane's records. A position has no id.
type laneKey struct {
	lane model.Lane
	id   string
}

func (m Mismatch) key() laneKey { return laneKey{m.Lane, m.id} }

// laneKeys returns the keys verify/KIND/TOPIC/PARTITION/ID.
func laneKeys(link, kind string) statelog.Keys[laneKey] {
	prefix, n := statelog.Key(keyVerify, kind, ""), 3
	if kind == keyPosition {
		n = 2
	}
	return statelog.Keys[laneKey]{
		Format: func(k laneKey) (string, int32) {
			parts := []string{k.lane.Topic, strconv.Itoa(int(k.lane.Partition)), k.id}
			return prefix + statelog.Key(parts[:n]...), statelog.PartitionOf(k.lane.Topic, k.lane.Partition)
		},
		Parse: func(key string) (laneKey, bool) {
			rest, ok := strings.CutPrefix(key, prefix)
			parts, _ := statelog.SplitKey(rest)
			if !ok || len(parts) != n {
				return laneKey{}, false
			}
			partition, err := strconv.ParseInt(parts[1], 10, 32)
			return laneKey{model.Lane{Link: link, Topic: parts[0], Partition: int32(partition)}, strings.Join(parts[2:], "")}, err == nil
		},
	}
}
