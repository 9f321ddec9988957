package archive

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/feature/cut"
	"lockstep/internal/test/kafkatest"
)

// newCutRig has a first cut of empty topics. kfake keeps no log of committed offsets, so the tests write one as a coordinator would.
func newCutRig(t *testing.T) *rig {
	t.Helper()
	r := newRig(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "in", "out", "slow", "app-repartition", cut.OffsetsTopic))
	r.must(r.src.CreateTopic("users", 1, map[string]string{"cleanup.policy": "compact"}))
	r.cfg.Transactions = config.TransactionsWhole
	r.cfg.Every = config.Duration(200 * time.Millisecond)
	r.w = r.writer()
	r.wantFresh(r.cutStep())
	return r
}

func valueIn(topic, value string) *kgo.Record {
	return &kgo.Record{Topic: topic, Key: []byte("key"), Value: []byte(value)}
}

// offsetRecord is a commit of the group "app".
func offsetRecord(topic string, offset int64) *kgo.Record {
	return &kgo.Record{Topic: cut.OffsetsTopic, Key: (&kmsg.OffsetCommitKey{Version: 1, Group: "app", Topic: topic}).AppendTo(nil),
		Value: (&kmsg.OffsetCommitValue{Version: 4, Offset: offset}).AppendTo(nil)}
}

// open writes records in the transaction of a new producer.
func (r *rig) open(records ...*kgo.Record) (commit func()) {
	r.Helper()
	cl := kafkatest.NewClient(r, r.src, kgo.TransactionalID(rand.Text()), kgo.TransactionTimeout(5*time.Minute))
	r.must(cl.BeginTransaction())
	r.must(cl.ProduceSync(r.Context(), records...).FirstErr())
	return func() { r.must(cl.EndTransaction(r.Context(), kgo.TryCommit)) }
}

func (r *rig) transact(records ...*kgo.Record) {
	r.Helper()
	r.open(records...)()
}

// process commits a transaction of "app" that has consumed a topic up to an offset.
func (r *rig) process(topic string, offset int64, output ...*kgo.Record) {
	r.Helper()
	r.transact(append(output, offsetRecord(topic, offset))...)
	r.commit("app", topic, offset)
}

func (r *rig) write(record *kgo.Record) {
	r.Helper()
	kafkatest.Produce(r, r.src, record.Topic, 0, []*kgo.Record{record})
}

// cutStep makes a commit, and returns what a restore of it reads.
func (r *rig) cutStep() *State {
	r.Helper()
	return r.atCut(r.step())
}

func (r *rig) atCut(s *State) *State {
	r.Helper()
	s, err := r.w.archive.AtCut(r.Context(), s)
	r.must(err)
	return s
}

func (r *rig) wantFresh(s *State) {
	r.Helper()
	if c := s.Cut(); !c.Whole || c.HeldBy != "" || s != s.Selected() {
		r.Fatalf("commit %d has no cut of its own round: %+v", s.Selected().Number, c)
	}
}

func (r *rig) wantHeld(s *State, by string) {
	r.Helper()
	if got := s.Cut().HeldBy; !strings.Contains(got, by) {
		r.Errorf("the cut is held by %q, want %q", got, by)
	}
}

func (r *rig) wantValues(s *State, topic, want string) {
	r.Helper()
	records, err := archived(r.Context(), r.w.archive, s, topic)
	r.must(err)
	var values []string
	for _, record := range records[0] {
		_, value, _ := strings.Cut(record, "=")
		values = append(values, value)
	}
	if got := strings.Join(values, " "); got != want {
		r.Errorf("commit %d has %q in %s, want %q", s.Number, got, topic, want)
	}
}

// wantOffset takes -1 for none.
func (r *rig) wantOffset(s *State, topic string, want int64) {
	r.Helper()
	if got, ok := s.Offsets[OffsetKey{"app", topic, 0}]; ok != (want >= 0) || ok && got.Offset != want {
		r.Errorf("commit %d has the offsets %v, want %d in %s", s.Number, s.Offsets, want, topic)
	}
}

// beforeListing calls f once, after the next round has read the groups.
func (r *rig) beforeListing(f func()) {
	now := r.w.source.now
	r.w.source.now = func() time.Time {
		r.w.source.now = now
		f()
		return now()
	}
}
