package archive

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"time"

	"lockstep/config"
	"lockstep/internal/schemas"
)

// Head is what every commit says in full.
type Head struct {
	Archive   string `json:"archive"` // random, the same in all commits
	Number    int64  `json:"number"`  // from 1
	ClusterID string `json:"cluster_id"`
	Writer    string `json:"writer,omitempty"` // its host and process id
	// Time was taken after offsets and settings had been read, so the commit holds nothing newer.
	Time  time.Time     `json:"time"`
	Every time.Duration `json:"every_ns"`
	// Behind says for each run why it lacks records that the source had at Time.
	Behind map[RunID]string `json:"behind,omitempty"`
	Unread []Unread         `json:"unread,omitempty"`

	KeepFor time.Duration `json:"keep_for_ns,omitempty"` // 0 is forever
	Kept    Window        `json:"kept,omitzero"`

	Open map[RunID]OpenTransaction `json:"open,omitempty"`
	// OpenFor is the archive's open_transactions: see Lacks.
	OpenFor time.Duration `json:"open_for_ns,omitempty"`
	// Again has the runs of which a new copy is due, and why.
	Again    map[RunID]copyReason `json:"again,omitempty"`
	ByRepair bool                 `json:"by_repair,omitempty"` // and not by a writer that keeps running
	SetBack  []ClockStep          `json:"set_back,omitempty"`  // those that have not expired
	Keys     []string             `json:"keys,omitempty"`      // see KeyPeriod

	Transactions *Transactions `json:"transactions,omitempty"` // nil without transactions: whole
}

// Tolerance is how long after its time a commit counts as the source's state: three intervals, and at least a minute.
func (h Head) Tolerance() time.Duration { return max(3*h.Every, time.Minute) }

// version is the lowest that has everything in the document. A reader of version 1 would take expired objects for damage, and a
// writer would lose the copies.
func (h Head) version() byte {
	if h.KeepFor == 0 && h.Kept.After == 0 {
		return 1
	}
	return Version
}

func (c commit) version() byte {
	if len(c.Copies) > 0 {
		return Version
	}
	return c.Head.version()
}

func (s State) version() byte {
	for _, r := range s.Runs {
		if r.Copies != (Copies{}) {
			return Version
		}
	}
	return s.Head.version()
}

// commit is the document of an object in log/: what changed since the commit before. In its maps, null removes an entry.
type commit struct {
	Head
	Previous  string `json:"previous"`           // the hash of the commit before
	LastRun   RunID  `json:"last_run,omitempty"` // the highest ID, if the commit gives out any
	LastState int64  `json:"last_state"`         // the newest object in state/, 0 if there is none

	Selection *config.ArchiveTopics `json:"selection,omitempty"`
	Reasons   map[string]Reason     `json:"reasons,omitempty"` // of the topics that are added or removed

	Topics   map[string]*Topic        `json:"topics,omitempty"`
	Runs     map[RunID]Run            `json:"runs,omitempty"`   // new ones
	Starts   map[RunID]int64          `json:"starts,omitempty"` // log start offsets
	Copies   map[RunID]Copies         `json:"copies,omitempty"`
	Offsets  map[OffsetKey]*Committed `json:"offsets,omitempty"`
	Settings *Settings                `json:"settings,omitempty"`
	Schemas  *schemas.Backup          `json:"schemas,omitempty"`
	Gaps     []Gap                    `json:"gaps,omitempty"`
	Blocks   []block                  `json:"blocks,omitempty"`
	Extents  []extent                 `json:"extents,omitempty"`

	// The last patch of a repair has the faults that it has dealt with, and names the patches that this relies on.
	Repaired []repaired `json:"repaired,omitempty"`
	Patches  []string   `json:"patches,omitempty"`

	stored
}

// block is a byte range of an object that holds batches, and is encrypted separately.
type block struct {
	Pack   string `json:"pack,omitempty"` // the random part of the pack's name; "" if the block follows the commit's document
	At     int64  `json:"at"`
	Size   int64  `json:"size"`
	Zstd   bool   `json:"zstd,omitempty"`
	SHA256 string `json:"sha256"`
}

// extent holds the committed batches of a run's offsets [From, From+Offsets). The extents of a run leave no offset out.
type extent struct {
	Run     RunID `json:"r"`
	From    int64 `json:"f"`
	Offsets int64 `json:"o"`
	Records int64 `json:"n,omitempty"`
	// Block is an index in the commit's blocks, whose content is its extents' batches in their order. Size is 0 if there are none.
	Block int32 `json:"b,omitempty"`
	Size  int32 `json:"s,omitempty"`
	// MinTime and MinTime+Millis are the lowest and highest maximum timestamp of the batches.
	MinTime int64 `json:"t,omitempty"`
	Millis  int64 `json:"m,omitempty"`
	// Epoch and CRC become those of the run.
	Epoch int32  `json:"e,omitempty"`
	CRC   uint32 `json:"c,omitempty"`
}

func (e extent) to() int64 { return e.From + e.Offsets }

// location is a block, and the object in which its At counts from the first byte.
type location struct {
	object string
	block
}

func (c *commit) locations() []location {
	out := make([]location, len(c.Blocks))
	for i, b := range c.Blocks {
		if out[i] = (location{packName(c.Number, b.Pack), b}); b.Pack == "" {
			out[i].object, out[i].At = c.object, c.size+b.At
		}
	}
	return out
}

func packName(number int64, random string) string {
	return objectName(packFolder, number) + "-" + random
}

// validate rejects numbers and names that are not safe to use.
func (c *commit) validate() error {
	if c.Kept.After < 0 || c.Kept.After >= max(c.Number, 1) {
		return fmt.Errorf("%w: it declares itself expired", ErrDamaged)
	}
	for i, b := range c.Blocks {
		if b.At < 0 || b.Size <= 0 || max(b.At, b.Size) > math.MaxInt32 || strings.ContainsAny(b.Pack, `/\.`) {
			return fmt.Errorf("%w: block %d is not valid", ErrDamaged, i)
		}
	}
	for i, e := range c.Extents {
		if e.From < 0 || e.to() <= e.From || e.Size < 0 || e.Size > 0 && (e.Block < 0 || int(e.Block) >= len(c.Blocks)) {
			return fmt.Errorf("%w: extent %d is not valid", ErrDamaged, i)
		}
	}
	return nil
}

// follows checks that c was written after the commit with that hash. A writer that could not read that commit names none.
// The error blames the earlier commit, since the later ones vouch for c.
func (c *commit) follows(hash string) error {
	if c.Previous != hash && c.Previous != "" {
		return inObject(objectName(commitFolder, c.Number-1), fmt.Errorf("%w: the next commit does not follow it, so one of the two was replaced", ErrDamaged))
	}
	return nil
}

// changes returns what applyChanges needs to turn was into now.
func changes[K comparable, V Topic | Committed](was, now map[K]V) map[K]*V {
	out := make(map[K]*V)
	for k := range was {
		if _, ok := now[k]; !ok {
			out[k] = nil
		}
	}
	for k, v := range now {
		if old, ok := was[k]; !ok || !reflect.DeepEqual(old, v) {
			out[k] = new(v)
		}
	}
	return out
}

func applyChanges[K comparable, V Topic | Committed](m map[K]V, changed map[K]*V) {
	for k, v := range changed {
		if delete(m, k); v != nil {
			m[k] = *v
		}
	}
}
