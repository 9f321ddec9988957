package archive

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/schemas"
	"lockstep/snapshot"
)

// State is the result of all commits up to one. It is also the document of an object in state/.
type State struct {
	Head
	Hash       string    `json:"hash"`                 // of the commit
	CompleteAt time.Time `json:"complete_at,omitzero"` // of the newest commit without Problems
	Bytes      int64     `json:"bytes"`                // of all commits and their packs

	Topics   map[string]Topic        `json:"topics"`
	Runs     map[RunID]*Run          `json:"runs"` // of Topics
	LastRun  RunID                   `json:"last_run"`
	Offsets  map[OffsetKey]Committed `json:"offsets"`
	Settings Settings                `json:"settings"`
	Schemas  *schemas.Backup         `json:"schemas,omitempty"` // nil if no registry was ever read
	Gaps     []Gap                   `json:"gaps"`
	Periods  map[string][]Period     `json:"periods"` // by topic, oldest first

	Selection *config.ArchiveTopics `json:"selection,omitempty"` // nil after a commit of 0.5.0 or earlier

	Clock            clock       `json:"clock,omitzero"`
	Doubts           *doubts     `json:"doubts,omitempty"`               // nil without keep_for, and in a state that 0.5.0 or earlier stored
	KeyPeriods       []KeyPeriod `json:"key_periods,omitempty"`          // oldest first
	LastRunOfOldKeys RunID       `json:"last_run_of_old_keys,omitempty"` // LastRun before the newest of them

	lastState   int64 // the number of the newest stored state
	lastStateAt time.Time
	extents     int // since then

	oldest *State              // the stored state before the window; only readers have it
	hidden map[RunID][]offsets // see Skip
	cutFor *State              // the state that AtCut was given, if this is its result
	uncut  []OffsetKey         // the committed offsets of cutFor

	loss          *loss         // nil if no commit was left out
	twin          time.Time     // see Twin
	newestKeepFor time.Duration // of the archive's newest commit; only readers have it
}

// Topic is a topic of the source.
type Topic struct {
	ID       model.TopicID `json:"id,omitzero"`
	Replicas int           `json:"replicas"`
	Runs     []RunID       `json:"runs"` // by partition
	// Configs are set on the topic itself; nil if they were never read. Inherited are its exceptions from Settings.Defaults.
	Configs   map[string]string `json:"configs"`
	Inherited map[string]string `json:"inherited,omitempty"`
	Restores  []Restore         `json:"restores,omitempty"`
}

// RunID numbers the runs and copies of an archive from 1.
type RunID int64

// Run is one pass over a partition's log. A partition gets a new run when its offsets come to mean other records.
type Run struct {
	From  int64 `json:"from"`  // the first offset that can be read
	Start int64 `json:"start"` // the source's log start offset
	Next  int64 `json:"next"`  // the next offset to archive
	// Epoch is the leader epoch of the last batch, -1 if it is not known. CRC is its checksum, if the topic has no id.
	Epoch   int32  `json:"epoch"`
	CRC     uint32 `json:"crc,omitempty"`
	Records int64  `json:"records,omitempty"`
	Bytes   int64  `json:"bytes,omitempty"`
	MaxTime int64  `json:"max_time,omitempty"` // the highest timestamp

	Began    time.Time `json:"began"`
	CaughtUp time.Time `json:"caught_up,omitzero"` // the newest commit in which it was not behind

	Copies       Copies `json:"copies,omitzero"`
	OldKeysUntil int64  `json:"old_keys_until,omitempty"` // Next before the newest key period
}

func (r *Run) add(e extent) {
	r.Next, r.Epoch, r.CRC = e.to(), e.Epoch, e.CRC
	r.Records += e.Records
	r.Bytes += int64(e.Size)
	r.MaxTime = max(r.MaxTime, e.MinTime+e.Millis)
}

// OffsetKey names a committed offset.
type OffsetKey struct {
	Group, Topic string
	Partition    int32
}

// MarshalText returns topic/partition/group: only a group's name can hold a slash.
func (k OffsetKey) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%s/%d/%s", k.Topic, k.Partition, k.Group), nil
}

// UnmarshalText is the inverse of MarshalText.
func (k *OffsetKey) UnmarshalText(text []byte) error {
	topic, rest, _ := strings.Cut(string(text), "/")
	number, group, _ := strings.Cut(rest, "/")
	partition, err := strconv.ParseUint(number, 10, 31)
	*k = OffsetKey{group, topic, int32(partition)}
	return err
}

// Committed is a committed offset.
type Committed struct {
	Offset   int64  `json:"offset"`
	Metadata string `json:"metadata,omitempty"`
}

// Settings belong to the whole cluster. A list is nil if it was never read.
type Settings struct {
	Defaults map[string]string `json:"defaults"` // of topic configs
	ACLs     []snapshot.ACL    `json:"acls"`
	Quotas   []snapshot.Quota  `json:"quotas"`
}

// Unread is something that could not be read for a commit. What earlier commits say of it still applies.
type Unread struct {
	Part snapshot.Part `json:"part"`
	Why  string        `json:"why"`
	// Optional is set if the user's ACLs or the brokers' version exclude it, and the commit counts as complete without it.
	Optional bool `json:"optional,omitempty"`
}

func (u Unread) String() string { return string(u.Part) + ": " + u.Why }

// GapDeleted is the reason of a gap whose records were below the log start offset before they were read. The other reason is
// [model.GapTombstones].
const GapDeleted = "deleted"

// GapUnnamed is the reason of a gap without a topic: up to its time, the archive may have records of topics whose names are lost.
const GapUnnamed = "unnamed"

// Gap is a range [From, To) of offsets from which the source removed records before they were archived.
type Gap struct {
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	Run       RunID     `json:"run"`
	From      int64     `json:"from"`
	To        int64     `json:"to"`
	Ranges    int       `json:"ranges"` // above 1, there may be archived records between them
	Reason    string    `json:"reason"`
	At        time.Time `json:"at"`
}

func (g Gap) String() string {
	if g.Reason == GapUnnamed {
		return fmt.Sprintf("topics that unusable commits introduced cannot be read as they were before %s, only as the source had them then", TimeText(g.At))
	}
	what := "were deleted"
	if g.Reason == model.GapTombstones {
		what = "may have held tombstones that expired"
	}
	offsets := "offsets"
	if g.Ranges > 1 {
		offsets = fmt.Sprintf("%d ranges within offsets", g.Ranges)
	}
	return fmt.Sprintf("%s/%d: %s %d to %d %s before they were archived", g.Topic, g.Partition, offsets, g.From, g.To-1, what)
}

// TimeText returns the time of a commit so exactly that it selects this commit.
func TimeText(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

func emptyState() *State {
	return &State{Topics: map[string]Topic{}, Runs: map[RunID]*Run{}, Offsets: map[OffsetKey]Committed{}, Periods: map[string][]Period{}}
}

// Config returns the effective value of a topic's config, "" if it is not known.
func (s Settings) Config(t Topic, key string) string {
	return cmp.Or(t.Configs[key], t.Inherited[key], s.Defaults[key])
}

// Lacking describes the partitions of a topic that lack records which the source had.
func (s *State) Lacking(topic string) (out []string) {
	for partition, id := range s.Topics[topic].Runs {
		if why := s.Lacks(id); why != "" {
			out = append(out, fmt.Sprintf("%s/%d: %s", topic, partition, why))
		}
	}
	return out
}

// FoundDeleted reports whether the commit is behind in a run only because the topic was gone when its offsets were listed.
// Commits store only the text of the error.
func (s *State) FoundDeleted(id RunID) bool {
	why := s.Behind[id]
	gone := strings.Contains(why, kerr.UnknownTopicOrPartition.Message) || strings.Contains(why, kerr.UnknownTopicID.Message)
	fetching := strings.HasPrefix(why, "read ") // so it had listed records that it did not get
	return gone && !fetching
}

// GapsOf returns the gaps in the present runs of some topics, which are sorted.
func (s *State) GapsOf(topics []string) []Gap {
	return xslices.Filter(s.Gaps, func(g Gap) bool {
		_, selected := slices.BinarySearch(topics, g.Topic)
		return selected && s.Runs[g.Run] != nil
	})
}

// unread describes what the commit could not read and needs.
func (s *State) unread() (out []string) {
	for _, u := range s.Unread {
		if !u.Optional {
			out = append(out, u.String())
		}
	}
	return out
}

// Problems says why the commit is not complete.
func (s *State) Problems() []string {
	out := s.unread()
	if len(s.Behind)+len(s.Open) > 0 {
		for _, topic := range slices.Sorted(maps.Keys(s.Topics)) {
			out = append(out, s.Lacking(topic)...)
		}
	}
	return out
}

// apply advances the state by the next commit. After an error it must not be used.
func (s *State) apply(c *commit) error {
	if err := c.follows(s.Hash); err != nil {
		return err
	}
	if !slices.Equal(s.Keys, c.Keys) {
		s.beginKeyPeriod(c)
	}
	expired, previous := c.Kept.After != s.Kept.After, s.Time
	s.Head, s.Hash, s.lastState = c.Head, c.hash, max(s.lastState, c.LastState)
	s.Bytes += c.size
	for _, b := range c.Blocks {
		s.Bytes += b.Size
	}
	if err := s.applyRuns(c); err != nil {
		return err
	}
	s.applyTopics(c, previous)
	if c.Selection != nil || c.Writer == "" { // 0.5.0 stores neither
		s.Selection = c.Selection
	}
	if applyChanges(s.Offsets, c.Offsets); c.Settings != nil {
		s.Settings = *c.Settings
	}
	s.Schemas = s.Schemas.Apply(c.Schemas)
	s.addGaps(c.Gaps)
	if err := s.validate(); err != nil {
		return err
	}
	if s.extendPeriods(); expired {
		s.forgetExpired()
	}
	s.applyTime(previous)
	s.settleKeyPeriod()
	return nil
}

func (s *State) applyRuns(c *commit) error {
	for id, r := range c.Runs {
		s.Runs[id], s.LastRun = &r, max(s.LastRun, id)
	}
	copies := make(map[RunID]bool)
	for id, now := range c.Copies {
		if r := s.Runs[id]; r != nil {
			copies[r.Copies.Open.ID], copies[now.Open.ID], r.Copies = true, true, now
		}
	}
	s.LastRun = max(s.LastRun, c.LastRun)
	for _, e := range c.Extents {
		r := s.Runs[e.Run]
		if r == nil && copies[e.Run] {
			continue
		}
		if r == nil || r.Next != e.From {
			return fmt.Errorf("%w: offset %d does not continue run %d", ErrDamaged, e.From, e.Run)
		}
		r.add(e)
	}
	s.extents += len(c.Extents)
	for id, r := range s.Runs {
		if start, ok := c.Starts[id]; ok {
			r.Start = start
		}
		if _, behind := c.Behind[id]; !behind {
			r.CaughtUp = c.Time
		}
	}
	return nil
}

// addGaps keeps one gap for each run and reason, from its first to its last offset. A topic with a very short retention has
// a new one in many commits, and the state must not grow with them. The commits have each range.
func (s *State) addGaps(gaps []Gap) {
	for _, g := range gaps {
		if i := slices.IndexFunc(s.Gaps, func(old Gap) bool { return old.Run == g.Run && old.Reason == g.Reason }); i >= 0 {
			s.Gaps[i].To, s.Gaps[i].At = g.To, g.At
			s.Gaps[i].Ranges++
		} else {
			s.Gaps = append(s.Gaps, g)
		}
	}
}

// validate rejects a state whose references lead nowhere.
func (s *State) validate() error {
	ok := s.Topics != nil && s.Runs != nil && s.Offsets != nil && s.Periods != nil
	for _, r := range s.Runs {
		ok = ok && r != nil && 0 <= r.From && r.From <= r.Start && r.Start <= r.Next && r.Copies.valid(r)
	}
	for name, t := range s.Topics {
		ok = ok && len(s.Periods[name]) > 0 && !slices.ContainsFunc(t.Runs, func(id RunID) bool { return s.Runs[id] == nil })
	}
	if !ok {
		return fmt.Errorf("%w: its topics and runs do not match", ErrDamaged)
	}
	return nil
}
