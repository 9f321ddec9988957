package trim

import (
	"time"

	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// Lane is a lane's stored identity and offset map.
type Lane struct {
	Identity model.Identity
	// Start is the first source offset in the map. Cursor is the target offset up to which everything is copied.
	Start, Cursor int64
	// Translate returns the target offset of the first copied record at or after a source offset; Cursor if there is none.
	Translate func(src int64) int64
}

// logOffsets are a source partition's log start offset and high watermark.
type logOffsets struct{ start, end int64 }

// observedStart is a log start offset of a source partition, and when it was first observed.
type observedStart struct {
	start   int64
	at      time.Time
	emptied bool // the log is empty, or has lost every record of the previous poll
}

// history holds the observed log start offsets of one source partition, in ascending order of time and offset.
type history struct {
	starts []observedStart
	end    int64 // the high watermark at the last poll
}

// maxHistory bounds the entries of a history.
const maxHistory = 32

// observe adds the result of a poll. A log start offset that has decreased, as after a restore or truncation, resets the history.
func (h history) observe(e logOffsets, now time.Time) history {
	first := len(h.starts) == 0
	isEmpty := e.start >= e.end
	lostAllSinceLastPoll := !first && e.start >= h.end
	s := observedStart{e.start, now, isEmpty || lostAllSinceLastPoll}
	switch {
	case first, e.start < h.starts[len(h.starts)-1].start:
		h.starts = []observedStart{{e.start, now, isEmpty}}
	case e.start == h.starts[len(h.starts)-1].start:
	case len(h.starts) < maxHistory:
		h.starts = append(h.starts, s)
	default: // full: replacing the newest entry can delay a trim, but never makes it early
		last := &h.starts[maxHistory-1]
		s.emptied = s.emptied || last.emptied
		*last = s
	}
	h.end = e.end
	return h
}

// due returns the newest log start offset whose hold has expired, as have those of all earlier ones, and the history from that
// entry on. ok is false if there is none.
func (h history) due(now time.Time, hold, emptied time.Duration) (start int64, rest history, ok bool) {
	for n, s := range h.starts {
		wait := hold
		if s.emptied {
			wait = max(hold, emptied)
		}
		if now.Sub(s.at) < wait {
			break
		}
		start, ok = s.start, true
		rest = history{h.starts[n:], h.end}
	}
	if !ok {
		return 0, h, false
	}
	return start, rest, true
}

// trimOffset returns the target offset below which a lane's records may be deleted, given the source's log start offset. It
// reports false if none may be. The offset before the cursor stays, because recovery reads it.
func trimOffset(t drift.Topic, l Lane, srcStart int64) (int64, bool) {
	now := model.Identity{DstTopic: t.Dst, Src: t.SrcID, Dst: t.DstID}
	if l.Identity.Differs(now) || srcStart <= l.Start {
		return 0, false
	}
	to := min(l.Translate(srcStart), l.Cursor-1)
	return to, to > 0
}
