package bucket

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
)

// probeWriters is the number of concurrent writes of a probe.
const probeWriters = 8

const probeFolder = "probe/"

// Probe returns ErrUnsafe unless exactly one of several concurrent creates of a key succeeds and a later one changes
// nothing. In S3 it also chooses the checksum. It leaves objects of one byte under probe/, so it needs no permission to delete.
func (b *Bucket) Probe(ctx context.Context) error {
	if err := b.probeConditions(ctx); err != nil {
		return err
	}
	if s, ok := b.backend.(*s3Store); ok {
		s.probeCRC32C(ctx)
	}
	return nil
}

func (b *Bucket) probeConditions(ctx context.Context) error {
	key := probeFolder + rand.Text()
	var errs [probeWriters]error
	var wg sync.WaitGroup
	for i := range errs {
		wg.Go(func() { errs[i] = b.Create(ctx, key, []byte{byte(i)}) })
	}
	wg.Wait()
	var winners []byte
	for i, err := range errs {
		if err == nil {
			winners = append(winners, byte(i))
		} else if !errors.Is(err, ErrExists) {
			return err
		}
	}
	if len(winners) != 1 {
		return fmt.Errorf("%s: %w: %d of %d concurrent creates of one key succeeded", b, ErrUnsafe, len(winners), probeWriters)
	}
	later := b.Create(ctx, key, []byte{probeWriters})
	if later != nil && !errors.Is(later, ErrExists) {
		return later
	}
	stored, err := b.Read(ctx, key, 0, 2)
	if err == nil && (later == nil || !bytes.Equal(stored, winners)) {
		return fmt.Errorf("%s: %w: an existing object was overwritten", b, ErrUnsafe)
	}
	return err
}
