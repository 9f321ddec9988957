package drift

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"lockstep/internal/statelog"
)

// partition simulates the broker: it keeps entries in order, and the test decides when each reader gets them.
type partition struct {
	entries []statelog.Entry
	lost    error // the response to writes, which are appended all the same
}

func (p *partition) Put(_ context.Context, entries ...statelog.Entry) error {
	p.entries = append(p.entries, entries...)
	return p.lost
}

type numbered struct {
	V int `json:"v"`
	N int `json:"n"`
}

type reader struct {
	*Journal[string, numbered]
	handle func(statelog.Entry) error
	next   int
}

func (r *reader) Handle(_ string, fn func(statelog.Entry) error) { r.handle = fn }

func newReader(p *partition) *reader {
	r := &reader{}
	r.Journal = NewJournal[string, numbered](r, p, Format[string]{Kind: "k", Shape: "NAME", Version: 1,
		Key:   func(name string) (string, int32) { return "k/" + name, 0 },
		Parse: func(key string) (string, bool) { return strings.CutPrefix(key, "k/") }})
	return r
}

func (r *reader) readTo(p *partition, end int) (err error) {
	for ; r.next < min(end, len(p.entries)); r.next++ {
		err = errors.Join(err, r.handle(p.entries[r.next]))
	}
	return err
}

// Nodes take turns. However late each reads its own writes back, and whichever responses are lost, it shows its newest
// write; and a node that has read to the end shows the newest write of any node.
func TestJournal_NewestWriteWins(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		p := &partition{}
		nodes := []*reader{newReader(p), newReader(p)}
		want := 0 // none
		check := func(r *reader, err error) {
			if got, ok := r.Get("a"); err != nil || got.N != want || ok != (want != 0) || r.All()["a"] != got {
				t.Fatalf("shows %v, %t and %v, want %d; %v", got, ok, r.All(), want, err)
			}
		}
		for range rapid.IntRange(1, 5).Draw(t, "turns") {
			r := nodes[rapid.IntRange(0, 1).Draw(t, "leader")]
			check(r, r.readTo(p, len(p.entries)))
			for range rapid.IntRange(0, 5).Draw(t, "writes") {
				var record *numbered
				if want = rapid.IntRange(0, 2).Draw(t, "value"); want != 0 {
					record = &numbered{V: 1, N: want}
				}
				p.lost = rapid.SampledFrom([]error{nil, nil, context.DeadlineExceeded}).Draw(t, "response")
				if err := r.Put(context.Background(), map[string]*numbered{"a": record}); err != nil {
					check(r, r.readTo(p, len(p.entries)))
				}
				check(r, r.readTo(p, r.next+rapid.IntRange(0, 2).Draw(t, "read")))
			}
		}
	})
}

func TestJournal_OwnWriteThatWasCompactedAway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := &partition{}
		a, b := newReader(p), newReader(p)
		err := errors.Join(a.Put(t.Context(), map[string]*numbered{"a": {V: 1, N: 1}}), b.Put(t.Context(), map[string]*numbered{"a": {V: 1, N: 2}}))
		<-time.After(2 * readBackTimeout)
		p.entries = p.entries[1:]
		err = errors.Join(err, a.readTo(p, 1))
		if got, _ := a.Get("a"); err != nil || got.N != 2 {
			t.Errorf("shows %v, want the other node's record; %v", got, err)
		}
	})
}
