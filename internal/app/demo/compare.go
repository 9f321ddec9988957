package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/base/xslices"
)

// comparison is what two clusters hold of a partition.
type comparison struct {
	both         []*kgo.Record // as A has them; on B each is there once too, and in the same order
	onlyA, onlyB []*kgo.Record // that only one of them has
}

// explained checks that B has nothing of its own, and that what only A has is what was exported, and all of it.
func (c comparison) explained(exported map[int64]bool) error {
	if len(c.onlyB) > 0 {
		return fmt.Errorf("%q is on the backup alone", c.onlyB[0].Value)
	}
	for _, r := range c.onlyA {
		if !exported[r.Offset] {
			return fmt.Errorf("%q is on the primary alone, and was not exported", r.Value)
		}
	}
	if len(c.onlyA) != len(exported) {
		return fmt.Errorf("%d records were exported, and %d are on the primary alone", len(exported), len(c.onlyA))
	}
	return nil
}

// compareSides compares all committed records of two clusters, partition by partition.
func compareSides(ctx context.Context, a, b []string) (map[demoPart]comparison, error) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	ofA, err := readAll(ctx, a)
	if err != nil {
		return nil, err
	}
	ofB, err := readAll(ctx, b)
	if err != nil {
		return nil, err
	}
	out := make(map[demoPart]comparison)
	for _, p := range allParts() {
		if out[p], err = compareRecords(ofA[p], ofB[p]); err != nil {
			return nil, fmt.Errorf("%s: %w", p, err)
		}
	}
	return out, nil
}

func compareRecords(a, b []*kgo.Record) (comparison, error) {
	bothA, onlyA := split(a, b)
	bothB, onlyB := split(b, a)
	if !slices.EqualFunc(bothA, bothB, func(x, y *kgo.Record) bool { return identity(x) == identity(y) }) {
		return comparison{}, errors.New("the records that both clusters hold are not in the same order, or some are there twice")
	}
	return comparison{bothA, onlyA, onlyB}, nil
}

// split parts records by whether the other side has them too.
func split(records, others []*kgo.Record) (both, only []*kgo.Record) {
	there := xslices.Set(others, identity)
	for _, r := range records {
		if there[identity(r)] {
			both = append(both, r)
		} else {
			only = append(only, r)
		}
	}
	return both, only
}

// identity is all that a record consists of but its place.
func identity(r *kgo.Record) string {
	return fmt.Sprintf("%q %q %d %q", r.Key, r.Value, r.Timestamp.UnixMilli(), r.Headers)
}

// readAll reads the committed records of every partition up to the present ends.
func readAll(ctx context.Context, brokers []string) (map[demoPart][]*kgo.Record, error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics(ordersTopic, paymentsTopic), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.KeepControlRecords())
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	ends, err := endsOf(ctx, brokers)
	if err != nil {
		return nil, err
	}
	out := make(map[demoPart][]*kgo.Record)
	for left := len(allParts()); left > 0; {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err0(); err != nil {
			return nil, err
		}
		fetches.EachRecord(func(r *kgo.Record) {
			p := demoPart{r.Topic, r.Partition}
			if r.Offset == ends[p]-1 {
				left--
			}
			if r.Offset < ends[p] && !r.Attrs.IsControl() {
				out[p] = append(out[p], r)
			}
		})
	}
	return out, nil
}

// endsOf returns up to where consumers can read.
func endsOf(ctx context.Context, brokers []string) (map[demoPart]int64, error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	ends, err := kadm.NewClient(cl).ListCommittedOffsets(ctx, ordersTopic, paymentsTopic)
	if err != nil {
		return nil, err
	}
	out := make(map[demoPart]int64)
	ends.Each(func(o kadm.ListedOffset) { out[demoPart{o.Topic, o.Partition}] = o.Offset })
	return out, ends.Error()
}
