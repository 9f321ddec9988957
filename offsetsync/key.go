package offsetsync

import (
	"strconv"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// The parts of keys in the state topic. All keys of a lane start with kindLane, except those of its seals.
const (
	kindLane  = "lane"
	kindSeal  = "seal"
	kindClaim = "claim"
	kindBeat  = "beat"
	kindTerm  = "term"
	kindStop  = "stop"
	kindPause = "pause"

	kindOpening = "opening"
	kindPlan    = "plan"
	kindLand    = "land"
	kindCursor  = "cursor"
	kindEpochs  = "epochs"
	kindGap     = "gap"
	kindTrim    = "trim"

	suffixReleased = "released"
	suffixLifted   = "lifted"
)

// openingID identifies an opening within its lane. The nonce distinguishes competing openings with the same number.
type openingID struct {
	n     uint64
	nonce string
}

func laneKey(l model.Lane, kind string, rest ...string) string {
	return statelog.Key(append([]string{kindLane, l.Topic, itoa(int64(l.Partition)), kind}, rest...)...)
}

func openingKey(l model.Lane, kind string, id openingID) string {
	return laneKey(l, kind, strconv.FormatUint(id.n, 10), id.nonce)
}

func segmentKey(l model.Lane, kind string, id openingID, seg int) string {
	return laneKey(l, kind, strconv.FormatUint(id.n, 10), id.nonce, itoa(int64(seg)))
}

// parsedKey is a key of the form lane/TOPIC/PARTITION/KIND/NUMBER/NONCE[/SEGMENT].
type parsedKey struct {
	lane model.Lane
	kind string
	id   openingID // the number is the first offset for a gap, and the term for a seal
	seg  int
}

// parseLaneKey parses a lane's key. The caller has checked parts[0].
func parseLaneKey(link string, parts []string) (r parsedKey, ok bool) {
	if len(parts) != 6 && len(parts) != 7 {
		return r, false
	}
	partition, err := strconv.ParseInt(parts[2], 10, 32)
	if err != nil || partition < 0 {
		return r, false
	}
	n, err := strconv.ParseUint(parts[4], 10, 64)
	if err != nil {
		return r, false
	}
	r = parsedKey{lane: model.Lane{Link: link, Topic: parts[1], Partition: int32(partition)}, kind: parts[3], id: openingID{n, parts[5]}}
	segmented := r.kind == kindPlan || r.kind == kindLand
	if !segmented || len(parts) == 6 {
		return r, !segmented && len(parts) == 6
	}
	r.seg, err = strconv.Atoi(parts[6])
	return r, err == nil && r.seg >= 0
}

func itoa(n int64) string { return strconv.FormatInt(n, 10) }
