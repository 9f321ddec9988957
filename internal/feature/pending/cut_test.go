package pending

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"lockstep/internal/feature/cut"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

func compressed(t testing.TB, text string) []byte {
	t.Helper()
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, err := w.Write([]byte(text))
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// Version 1 of the stored formats. Every later release has to read these.
const (
	storedCut = `{"v":1,"at":"2027-01-02T10:00:00Z","selection":"s","partitions":[{"t":"a","p":1,"from":2,"limit":4,"end":9,"left_out":[{"from":4,"to":6,"records":2}]}],` +
		`"ignored":["old"],"offsets":[{"g":"app","t":"a","p":1,"o":3,"m":"note","at_least":true}],"pending":{"writer":"w","from":5,"to":8}}`
	firstPiece  = `{"v":1,"w":"w","t":"a","p":1,"from":2,"to":9,"size":3}`
	secondPiece = `{"v":1,"w":"w","t":"a","p":1,"from":2,"to":9,"at":2,"size":3}`
)

//lockstep:race
func TestDecode_ReadsVersion1(t *testing.T) {
	t.Parallel()
	want := &Cut{At: time.Date(2027, 1, 2, 10, 0, 0, 0, time.UTC), Selection: "s", Ignored: []string{"old"}, Pending: Span{Writer: "w", From: 5, To: 8},
		Partitions: []Partition{{Topic: "a", Number: 1, From: 2, Limit: 4, End: 9, LeftOut: []cut.Range{{From: 4, To: 6, Records: 2}}}},
		Offsets:    []Offset{{"app", "a", 1, 3, "note", true}}}
	if got := Decode(compressed(t, storedCut)); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
	for _, bad := range [][]byte{nil, compressed(t, storedCut)[:40], compressed(t, `{"v":2}`)} {
		if Decode(bad).Promised() {
			t.Errorf("%q promises whole transactions", bad)
		}
	}
}

//lockstep:race
func TestFault_ByPositions(t *testing.T) {
	t.Parallel()
	a := cut.Partition{Topic: "a", Number: 1}
	for name, c := range map[string]struct {
		lanes Positions
		want  string
	}{
		"behind its limit":       {Positions{a: {Cursor: 2}}, ""},
		"past it, by plain ones": {Positions{a: {Cursor: 20, UnheldTo: 4}}, ""},
		"past it, unheld":        {Positions{a: {Cursor: 5, UnheldTo: 5}}, "a/1 was copied without regard to cuts"},
		"rebuilt":                {Positions{a: {Cursor: 1}}, "the mirror of a/1 lacks records that were copied before"},
		"without a mirror":       {Positions{}, "the mirror of a/1 lacks records that were copied before"},
		"a newer topic":          {Positions{a: {Cursor: 2}, {Topic: "new"}: {Cursor: 7}}, ""},
		"a newer topic, unheld":  {Positions{a: {Cursor: 2}, {Topic: "new"}: {Cursor: 7, UnheldTo: 7}}, "new/0 was copied without regard to cuts"},
		"a deselected topic":     {Positions{a: {Cursor: 2}, {Topic: "old"}: {Cursor: 7, UnheldTo: 7}}, ""},
	} {
		if got := Decode(compressed(t, storedCut)).Fault(c.lanes); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

//lockstep:race
func TestJoiner_KeepsWritersApart(t *testing.T) {
	t.Parallel()
	var got []string
	j := make(joiner)
	for _, r := range [][2]string{{secondPiece, "x"}, {firstPiece, "ab"}, {"a stranger's", "y"}, {`{"v":1,"w":"other","size":1}`, "z"}, {secondPiece, "c"}} {
		if e, complete := j.add([]byte(r[0]), []byte(r[1])); complete {
			got = append(got, fmt.Sprintf("%s/%d %d-%d %s", e.Topic, e.Number, e.From, e.To, e.batches))
		}
	}
	if want := []string{"/0 0-0 z", "a/1 2-9 abc"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzPendingRecord(f *testing.F) {
	f.Add(storedCut, firstPiece, []byte("abc"))
	f.Fuzz(func(t *testing.T, stored, key string, value []byte) {
		c := Completion{Cut: Decode(compressed(t, stored)), Lanes: map[model.Lane]offsetsync.LaneState{{Topic: "a", Partition: 1}: {Map: offsetsync.NewMap(0, 0)}}}
		e, complete := make(joiner).add([]byte(key), value)
		if complete && len(e.batches) != e.Size {
			t.Errorf("%d bytes complete an extent of %d", len(e.batches), e.Size)
		}
		for _, w := range c.walks() {
			w.pass(e)
		}
	})
}
