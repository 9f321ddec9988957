package repartition

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

func TestProgress_StoredForm(t *testing.T) {
	t.Parallel()
	stored, err := os.ReadFile("testdata/progress-v1.json")
	if err != nil {
		t.Fatal(err)
	}
	want := progress{Identity: model.Identity{DstTopic: "staging.customers", Src: model.TopicID{1}, Dst: model.TopicID{2}},
		Cursors: map[int32]cursor{0: {Next: 42}, 1: {Next: 7, Reached: 1769846400000}}}
	log := statelog.New(nil, "staging", statelog.Options{})
	j, key := NewJournal(offsetsync.NewView(log), log), statelog.Key(kind, "prod.customers")
	if err := j.topics.Read(statelog.Entry{Key: key, Value: stored}); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(map[string]progress{"prod.customers": want}, j.topics.All()); diff != "" {
		t.Errorf("read (-want +got):\n%s", diff)
	}
	if c := j.topics.Set("prod.customers", want); c.Key != key || c.Partition != 0 || !bytes.Equal(c.Value, bytes.TrimSpace(stored)) {
		t.Errorf("written as %s %s in partition %d", c.Key, c.Value, c.Partition)
	}
	if _, ok := errors.AsType[*offsetsync.NewerFormatError](j.topics.Read(statelog.Entry{Key: key, Value: []byte(`{"v":2}`)})); !ok {
		t.Error("a newer format is not reported")
	}
	if err := j.topics.Read(statelog.Entry{Key: key}); err != nil || len(j.Topics()) > 0 {
		t.Errorf("after a tombstone: %v, %v", j.Topics(), err)
	}
}
