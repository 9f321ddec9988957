package demo

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// reader is a consumer group of one member, which commits whatever it has read.
type reader struct {
	demoGroup
	cl   *kgo.Client
	rest context.CancelFunc
	done chan struct{}
	err  error // why it ended, once it is done

	mu          sync.Mutex // guards the fields below
	first, last map[demoPart]*kgo.Record
}

// memberTimeout is how long a member may be silent before its cluster takes it for dead: as short as Kafka allows.
const memberTimeout = 6 * time.Second

func startReader(brokers []string, g demoGroup) (*reader, error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumerGroup(g.name), kgo.ConsumeTopics(g.topic),
		kgo.SessionTimeout(memberTimeout), kgo.DisableAutoCommit(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return nil, err
	}
	r := &reader{demoGroup: g, cl: cl, done: make(chan struct{}), first: map[demoPart]*kgo.Record{}, last: map[demoPart]*kgo.Record{}}
	ctx, cancel := context.WithCancel(context.Background())
	r.rest = cancel
	go func() {
		defer close(r.done)
		r.err = r.read(ctx)
	}()
	return r, nil
}

// read reads until ctx ends. Only the last commit has to succeed: what one leaves out, such as while the group rebalances, is in the
// next.
func (r *reader) read(ctx context.Context) (err error) {
	for ctx.Err() == nil {
		r.note(r.cl.PollFetches(ctx))
		err = r.cl.CommitUncommittedOffsets(context.WithoutCancel(ctx))
	}
	if err != nil {
		return fmt.Errorf("group %s: commit: %w", r.name, err)
	}
	return nil
}

func (r *reader) note(fetches kgo.Fetches) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fetches.EachRecord(func(rec *kgo.Record) {
		p := demoPart{rec.Topic, rec.Partition}
		if r.first[p] == nil {
			r.first[p] = rec
		}
		r.last[p] = rec
	})
}

// pause has the group work on what it has read: it has committed that, reads no more, and stays a member.
func (r *reader) pause() error {
	r.rest()
	<-r.done
	return r.err
}

// committed returns where the group has committed, once it is paused.
func (r *reader) committed() map[demoPart]int64 {
	at := make(map[demoPart]int64)
	for p, last := range r.last {
		at[p] = last.Offset + 1
	}
	return at
}

// awaitFirst returns the first record of each partition that the group has read here.
func (r *reader) awaitFirst(ctx context.Context) (map[demoPart]*kgo.Record, error) {
	err := poll(ctx, "group "+r.name+" reads", func() (bool, error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		return len(r.first) == len(demoParts(r.topic)), nil
	})
	return r.first, err
}

func (r *reader) close() {
	r.rest()
	r.cl.Close()
	<-r.done
}

// numberOf returns the number that the writer gave to a record.
func numberOf(r *kgo.Record) int {
	n, err := strconv.Atoi(string(r.Value[bytes.LastIndexByte(r.Value, ' ')+1:]))
	if err != nil {
		return -1
	}
	return n
}
