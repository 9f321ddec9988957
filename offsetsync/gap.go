package offsetsync

import (
	"slices"

	"lockstep/internal/model"
)

// applyGap takes a record of the gap ledger. A gap leaves it only with its lane, not by a tombstone. A writer that was not sure
// whether its record arrived writes it again, with another nonce. A worker that had been replaced when it wrote is not
// believed: its successor may still have read what the source lost since.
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
		l.gaps, l.gapOpenings = append(l.gaps, g), append(l.gapOpenings, v.Opening)
	}
	return nil
}

func gapKey(g model.Gap, nonce string) string {
	return laneKey(g.Lane, kindGap, itoa(g.From), nonce)
}

// checkAndApplyCursor takes a cursor whose numbers can be.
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
