package repartition

import (
	"bytes"
	"encoding/json"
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
	want := progress{V: 1, Identity: model.Identity{DstTopic: "staging.customers", Src: model.TopicID{1}, Dst: model.TopicID{2}},
		Cursors: map[int32]cursor{0: {Next: 42}, 1: {Next: 7, Reached: 1769846400000}}}
	j, key := &Journal{topics: make(map[string]progress)}, statelog.Key(kind, "prod.customers")
	if err := j.read(statelog.Entry{Key: key, Value: stored}); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(map[string]progress{"prod.customers": want}, j.topics); diff != "" {
		t.Errorf("read (-want +got):\n%s", diff)
	}
	if written, err := json.Marshal(want); err != nil || !bytes.Equal(written, bytes.TrimSpace(stored)) {
		t.Errorf("written as %s, %v", written, err)
	}
	if _, ok := errors.AsType[*offsetsync.NewerFormatError](j.read(statelog.Entry{Key: key, Value: []byte(`{"v":2}`)})); !ok {
		t.Error("a newer format is not reported")
	}
	if err := j.read(statelog.Entry{Key: key}); err != nil || len(j.Topics()) > 0 {
		t.Errorf("after a tombstone: %v, %v", j.Topics(), err)
	}
}
