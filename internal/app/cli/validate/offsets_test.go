package validate

import (
	"encoding/binary"
	"io"
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"
)

func TestOffsets_Outlook(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		facts partitionFacts
		want  outlook
		pad   int64
	}{
		"no mirror":              {partitionFacts{from: 100}, canBeEqual, 100},
		"emptied, below":         {partitionFacts{from: 100, dstStart: 40, dstEnd: 40}, canBeEqual, 60},
		"emptied, above":         {partitionFacts{from: 10, dstStart: 40, dstEnd: 40}, mirrorAhead, 0},
		"holds records":          {partitionFacts{from: 100, dstEnd: 40}, mirrorNotEmpty, 0},
		"holds padding":          {partitionFacts{from: 100, dstEnd: 40, padding: true}, canBeEqual, 60},
		"copied":                 {partitionFacts{from: 10, dstEnd: 40, started: true}, canBeEqual, 0},
		"no deletion":            {partitionFacts{from: 100, noDeleteRecords: true}, cannotPad, 0},
		"no deletion, from zero": {partitionFacts{noDeleteRecords: true}, canBeEqual, 0},
		"compacted":              {partitionFacts{compacted: true}, compacted, 0},
		"transactional":          {partitionFacts{from: 100, transactional: true}, transactional, 100},
		"holes are filled":       {partitionFacts{compacted: true, transactional: true, fills: true}, canBeEqual, 0},
		"too many holes":         {partitionFacts{compacted: true, fills: true, overBudget: true}, tooManyHoles, 0},
		"markers for padding":    {partitionFacts{from: 1_000_000, noDeleteRecords: true, fills: true}, canBeEqual, 0},
		"too far for markers":    {partitionFacts{from: 1_000_001, noDeleteRecords: true, fills: true}, cannotPad, 0},
		"unknown":                {partitionFacts{from: -1, err: io.EOF}, notChecked, 0},
	} {
		if got, pad := c.facts.outlook(), c.facts.toPad(); got != c.want || pad != c.pad {
			t.Errorf("%s: outlook %d and %d to pad, want %d and %d", name, got, pad, c.want, c.pad)
		}
	}
}

func TestHoleEstimate_FollowsTheBudget(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		offsets, holesPerTenRecords int64
		want                        bool
	}{{1e9, 0, false}, {1e9, 19, false}, {1e9, 21, true}, {2e6, 40, false}, {2e6, 1000, true}} {
		e, raw := holeEstimate{to: c.offsets}, kafkatest.NewBatch(-1, 0, 0, 10).Bytes()
		for i := range int64(holeSamples) {
			binary.BigEndian.PutUint64(raw, uint64(e.sampleAt(i)+c.holesPerTenRecords))
			e.add(i, raw)
		}
		if e.overBudget() != c.want {
			t.Errorf("%+v: %.0f markers are spent", c, e.spent)
		}
	}
}

func TestOffsets_PaddingTimeOnThreeBrokers(t *testing.T) {
	t.Parallel()
	const minute = 60 * paddedPerSecond
	for want, partitions := range map[string][]int64{
		"no padding": nil,
		"about 1s":   {5},
		"about 3m0s": {3 * minute, 1},
		"about 2m0s": {minute, minute, minute, minute, minute, minute},
	} {
		if got := paddingText(partitions, 3); !strings.Contains(got, want) {
			t.Errorf("%v: %q lacks %q", partitions, got, want)
		}
	}
}
