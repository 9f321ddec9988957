package schemas

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/google/uuid"

	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/internal/rules/format"
)

const (
	partKey   = "key"
	partValue = "value"

	// A use keeps one example of up to largestExample bytes, and up to maxExamples of smallExample bytes.
	largestExample = 64 << 10
	smallExample   = 1 << 10
	maxExamples    = 4
	// maxLookedUp bounds the ids that are remembered from the lookups of rules.
	maxLookedUp = 100_000
)

// useKey is what looks like a schema id or GUID in the keys or values of a source topic.
type useKey struct {
	topic, part string
	id          int32
	guid        [16]byte
	inHeader    bool
}

// use is what is known of a useKey. Until it is confirmed it may be bytes of a record, which no log, error or status may show.
type use struct {
	useKey
	partition int32
	offset    int64    // of the newest record that was seen with it; -1 if only rules have looked it up
	examples  [][]byte // none if it cannot be a coincidence
	numeric   bool     // each example has the length of a long, a double or a UUID

	confirmed bool      // it is a schema of the source
	schema    contextID // if confirmed
	unlisted  []version // its versions, if the source's listing lacks them
	// context is set if consumers cannot find the schema by the topic's name, and so have the context in their configuration.
	context string

	checkedIn int        // the number of the pass that last asked the target
	listed    targetItem // what the target listed under the id then
	problem   *model.SchemaProblem
}

func (k useKey) compare(o useKey) int {
	return cmp.Or(cmp.Compare(k.id, o.id), cmp.Compare(k.topic, o.topic), cmp.Compare(k.part, o.part), bytes.Compare(k.guid[:], o.guid[:]))
}

// ref returns what a consumer of the topic with that name asks its registry for.
func (u *use) ref(topic string) format.Ref {
	return format.Ref{ID: u.id, GUID: u.guid, Subject: cmp.Or(u.context, topic+"-"+u.part)}
}

func (u *use) addExample(data []byte) {
	u.numeric = (u.numeric || len(u.examples) == 0) && (len(data) == 8 || len(data) == 16)
	if len(u.examples) == 0 && len(data) <= largestExample || len(u.examples) < maxExamples && len(data) <= smallExample {
		u.examples = append(u.examples, bytes.Clone(data))
	}
}

func (u *use) record() model.SchemaRecord {
	r := model.SchemaRecord{Part: u.part, Partition: u.partition, Offset: u.offset, InHeader: u.inHeader, Context: strings.Trim(u.context, ":")}
	if u.id == 0 {
		r.GUID = uuid.UUID(u.guid).String()
	}
	return r
}

// uses are the schemas that a link's records are known to need.
type uses map[useKey]*use

func (all uses) sorted() []*use {
	return slices.SortedFunc(maps.Values(all), func(a, b *use) int { return a.compare(b.useKey) })
}

// restore adds the uses that a stored status names as missing, since a later sample may not have their records.
func (all uses) restore(problems []model.SchemaProblem) {
	for _, p := range problems {
		r := p.Record
		k := useKey{topic: p.Topic, part: r.Part, id: p.ID, inHeader: r.InHeader}
		if guid, err := uuid.Parse(r.GUID); err == nil {
			k.guid = guid
		}
		if r.Part != "" && r.Offset >= 0 && all[k] == nil {
			all[k] = &use{useKey: k, partition: r.Partition, offset: r.Offset, context: contextNamed(r.Context), problem: &p}
		}
	}
}

// lookedUp collects the schemas that rules have found on the source. The rules see every record, unlike a sample.
type lookedUp struct {
	mu   sync.Mutex
	seen map[useKey]bool
	list []useKey // only grows
}

func (l *lookedUp) add(k useKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.seen == nil {
		l.seen = make(map[useKey]bool)
	}
	if !l.seen[k] && len(l.list) < maxLookedUp {
		l.seen[k], l.list = true, append(l.list, k)
	}
}

func (l *lookedUp) addRef(ref format.Ref) {
	for _, part := range []string{partKey, partValue} {
		if topic, ok := strings.CutSuffix(ref.Subject, "-"+part); ok {
			l.add(useKey{topic: topic, part: part, id: ref.ID, guid: ref.GUID, inHeader: ref.ID == 0})
		}
	}
}

func (l *lookedUp) all() []useKey {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.list
}

// Learn takes note of the schemas that rules from OpenRules have looked up, and reports whether any is new to the sync.
func (s *Syncer) Learn(set *rules.Set) (isNew bool) {
	source, ok := set.Schemas().(*sourceSchemas)
	if !ok {
		return false
	}
	if s.learnsFrom != source {
		s.learnsFrom, s.learned = source, 0
	}
	all := source.lookedUp.all()
	for _, k := range all[s.learned:] {
		if u := s.uses[k]; u == nil {
			s.uses[k], isNew = &use{useKey: k, offset: -1, numeric: k.part == partKey && !k.inHeader}, true // rules may guess a key's format
		}
	}
	s.learned = len(all)
	return isNew
}
