package offsetsync

import (
	"slices"

	"lockstep/internal/model"
)

// applyGap applies a gap record. A tombstone only forgets the key: the gap stays listed until its lane is retired.
//
// Duplicates are merged, because a retried write has a new nonce. A gap from a worker that had already been replaced is
// ignored: its successor may have copied those records before the source deleted them.
func (l *lane) applyGap(key string, r parsedKey, value []byte) error {
	if value == nil {
		l.gapKeys = slices.DeleteFunc(l.gapKeys, func(k string) bool { return k == key })
		return nil
	}
	l.gapKeys = append(l.gapKeys, key)
	var v gapValue
	if err := DecodeJSON(key, value, &v); err != nil {
		return err
	}
	if last := l.newest(); v.Opening > 0 && last != nil && last.N > v.Opening {
		return nil
	}
	g := model.Gap{Lane: r.lane, From: int64(r.id.n), To: v.To, Reason: v.Reason, At: v.At, DstFrom: v.DstFrom, DstTo: v.DstTo, Records: v.Records, Restored: v.Restored}
	same := func(o model.Gap) bool {
		return o.From == g.From && o.To == g.To && o.Reason == g.Reason && o.DstFrom == g.DstFrom && o.DstTo == g.DstTo
	}
	if i := slices.IndexFunc(l.gaps, same); i >= 0 {
		l.gapOpenings[i] = max(l.gapOpenings[i], v.Opening)
	} else {
		l.gaps = append(l.gaps, g)
		l.gapOpenings = append(l.gapOpenings, v.Opening)
	}
	return nil
}

// gapKey is lane/TOPIC/PARTITION/gap/FROM/NONCE. FROM takes the place of an opening's number, so it is parsed into id.n.
func gapKey(g model.Gap, nonce string) string {
	return laneKey(g.Lane, kindGap, itoa(g.From), nonce)
}

func (l *lane) checkAndApplyCursor(key string, id openingID, c cursorValue) error {
	if err := checkCursorRange(key, c.Cursor); err != nil {
		return err
	}
	l.applyCursor(id, c)
	return nil
}

// parseSealKey reads the parts of seal/TOPIC/PARTITION/TERM/NONCE.
func parseSealKey(link string, parts []string) (parsedKey, bool) {
	if len(parts) != 5 {
		return parsedKey{}, false
	}
	return parseLaneKey(link, []string{kindLane, parts[1], parts[2], kindSeal, parts[3], parts[4]})
}
