package replicator

import (
	"sync"

	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// landingState is what the target has acknowledged, and how much of that is stored in the state topic.
type landingState struct {
	mu *sync.Mutex // lane.mu

	cursor     model.Cursor
	exact      bool                                      // the lane has stopped, and no batch can be written after the cursor
	unsaved    []model.Landing                           // jumps of target offsets that are not stored yet
	saved      model.Cursor                              // the cursor that was stored last
	savedClean bool                                      // saved is marked as a clean end
	copied     struct{ records, bytes, sinceSave int64 } // by this process; sinceSave is in bytes
	forms      [formCount]int64                          // acknowledged batches, by form
}

// resetLocked sets the cursor to the origin of an opening, which is stored.
func (s *landingState) resetLocked(at model.Cursor) {
	s.cursor = at
	s.saved = at
	s.savedClean = false
	s.exact = false
	s.unsaved = nil
	s.copied.sinceSave = 0
}

// advanceLocked moves the cursor past a batch that the target has written at offset base, and counts it.
func (s *landingState) advanceLocked(o *outgoing, base int64) {
	s.cursor = model.Cursor{Src: o.srcEnd, Dst: base + o.n, Count: o.count + o.n, SrcEpoch: o.srcEpoch}
	s.copied.records += o.n
	s.copied.bytes += int64(len(o.raw))
	s.copied.sinceSave += int64(len(o.raw))
	s.forms[o.form]++
}

// storedLocked records that a cursor and its landings are durable.
func (s *landingState) storedLocked(p offsetsync.Progress) {
	s.unsaved = s.unsaved[len(p.Landings):]
	s.saved, s.savedClean = p.Cursor, p.Clean
	s.copied.sinceSave = 0
}

func (s *landingState) countForms(into *[formCount]int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for f := range formCount {
		into[f] += s.forms[f]
	}
}
