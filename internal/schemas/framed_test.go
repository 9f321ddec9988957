package schemas

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"lockstep/replicator/batch"
)

func TestFramed_TellsSchemaIDsFromOtherData(t *testing.T) {
	t.Parallel()
	const now = 1_800_000_000_000
	be, text, random := binary.BigEndian, []byte("an order"), rand.NewChaCha8([32]byte{})
	confluent := func(id int) []byte { return append(be.AppendUint32([]byte{0}, uint32(id)), text...) }
	glue := func(compression byte) []byte {
		return slices.Concat([]byte{3, compression}, []byte("\xb7\xb4\xa7\xf0\x9c\x96\x4e\x4a\xa6\x87\xfb\x5d\xe9\xef\x0c\x63"), text)
	}
	for name, c := range map[string]struct {
		value func(i int) []byte
		want  bool
	}{
		"Confluent":           {func(int) []byte { return confluent(7) }, true},
		"several schemas":     {func(i int) []byte { return confluent(100_001 + i%9) }, true},
		"with tombstones":     {func(i int) []byte { return [][]byte{confluent(7), nil, nil}[i%3] }, true},
		"Glue":                {func(int) []byte { return glue(0) }, true},
		"compressed Glue":     {func(int) []byte { return glue(5) }, true},
		"text":                {func(int) []byte { return text }, false},
		"UTF-16":              {func(int) []byte { return []byte("\x00a\x00n\x00 \x00o\x00r") }, false},
		"ints":                {func(i int) []byte { return be.AppendUint32(nil, uint32(i)) }, false},
		"longs":               {func(i int) []byte { return be.AppendUint64(nil, 1<<30+uint64(i)) }, false},
		"doubles":             {func(i int) []byte { return be.AppendUint64(nil, math.Float64bits(float64(i))) }, false},
		"a counter first":     {func(i int) []byte { return append(be.AppendUint32(nil, uint32(i)), text...) }, false},
		"a customer first":    {func(i int) []byte { return append(be.AppendUint32(nil, uint32(i%50)), text...) }, false},
		"a time first":        {func(i int) []byte { return append(be.AppendUint64(nil, now-uint64(i)), "order"...) }, false},
		"a length first":      {func(int) []byte { return append(be.AppendUint32(nil, uint32(len(text))), text...) }, false},
		"heartbeats":          {func(i int) []byte { return be.AppendUint64([]byte{0, 0}, now+uint64(i)) }, false},
		"3 in little-endian":  {func(int) []byte { return append([]byte{3}, make([]byte, 30)...) }, false},
		"a few among others":  {func(i int) []byte { return [][]byte{confluent(7), text, text}[i%3] }, false},
		"random after a zero": {func(int) []byte { v := make([]byte, 40); _, _ = random.Read(v[1:]); return v }, false},
	} {
		f := Framed{scores: make(map[string]int), seen: make(map[useKey]bool)}
		for i := range 200 {
			f.count("orders", batch.Record{Timestamp: now, Value: c.value(i)})
		}
		if got := f.scores["orders"] > 0; got != c.want {
			t.Errorf("%s has score %d", name, f.scores["orders"])
		}
	}
}
