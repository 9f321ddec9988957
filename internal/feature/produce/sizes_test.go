package produce

import (
	"crypto/rand"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestFits_IsExactAtTheLimit(t *testing.T) {
	t.Parallel()
	// The record has 11 bytes around its value: its length (3), attributes, two deltas, a null key, the value's length (3), no headers.
	r := &kgo.Record{Value: make([]byte, 100_000)}
	_, _ = rand.Read(r.Value)
	if size := batchHeaderBytes + 100_011; !Fits(r, size) || Fits(r, size-1) {
		t.Errorf("fits %d: %v; fits one byte less: %v", size, Fits(r, size), Fits(r, size-1))
	}
}
