package archive

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/config"
)

// goldenCommit is a line of commits.jsonl: the state after a commit, and what a consumer read from the source then.
type goldenCommit struct {
	State   json.RawMessage       `json:"state"`
	Records map[string][][]string `json:"records"`
}

// The files in testdata/v1 are never written again: every later release must read them and continue them.
func TestGolden_Version1(t *testing.T) {
	t.Parallel()
	r := newRig(t, kfake.ClusterID("golden"), kfake.SeedTopics(1, "later"))
	r.must(os.CopyFS(r.cfg.URL, os.DirFS("testdata/v1/archive")))
	r.cfg.Key = config.NewSecret(string(r.content("testdata/v1/key.txt")))
	r.w = r.writer()
	r.produce("later", 0, 3, 1)
	r.want(r.step(), "later", r.held("later"))
	for line := range bytes.Lines(r.content("testdata/v1/commits.jsonl")) {
		var want goldenCommit
		var head Head
		r.must(json.Unmarshal(line, &want))
		r.must(json.Unmarshal(want.State, &head))
		s := r.at(head.Time)
		if got, err := json.Marshal(s); err != nil || !bytes.Equal(got, want.State) {
			t.Errorf("commit %d gives\n%s, %v; want\n%s", head.Number, got, err, want.State)
		}
		for topic, records := range want.Records {
			r.want(s, topic, records)
		}
	}
	if report, err := r.w.archive.Check(t.Context(), Everything, func(int64, int64) {}); err != nil || report.Damaged > 0 || report.Commits != 4 || report.Packs == 0 {
		t.Errorf("check: %+v, %v", report, err)
	}
}

// testdata/v2 is not encrypted. Its first commits have expired, and its oldest records are in a copy.
//
//lockstep:race
func TestGolden_Version2(t *testing.T) {
	t.Parallel()
	r := newExpiringRig(t, kfake.ClusterID("golden"))
	r.must(os.CopyFS(r.cfg.URL, os.DirFS("testdata/v2")))
	r.must(r.w.open(t.Context()))
	s := r.at(time.Time{})
	r.want(s, "users", [][]string{{"0 changed=old", "1 kept=a", "2 changed=new", "3 last=b"}})
	r.want(r.at(s.Kept.From), "users", [][]string{{"0 changed=old", "1 kept=a", "2 changed=new"}})
	r.step()
	r.wantIntact()
}

func TestDecode_RefusesANewerVersion(t *testing.T) {
	t.Parallel()
	raw, _, err := encodeText(Key{}, Version, []byte(`{"number": 1, "a_later_field": true}`))
	if _, _, decodeErr := decode[commit](Key{}, raw); err != nil || decodeErr != nil {
		t.Fatal(err, decodeErr)
	}
	raw[atVersion]++
	copy(raw[atHash:], hashOf(raw[:atHash], raw[headerSize:]))
	if _, _, err := decode[commit](Key{}, raw); !errors.Is(err, errNewer) {
		t.Error(err)
	}
}

// FuzzDocuments gives its inputs valid headers, so that they reach the code behind the hash.
func FuzzDocuments(f *testing.F) {
	key, err := os.ReadFile("testdata/v1/key.txt")
	k, keyErr := ParseKey(key)
	if err := errors.Join(err, keyErr); err != nil {
		f.Fatal(err)
	}
	text := func(name string) []byte {
		raw, err := os.ReadFile("testdata/v1/archive/" + name)
		end, headerErr := documentEnd(raw)
		if err := errors.Join(err, headerErr); err != nil {
			f.Fatal(err)
		}
		f.Add(key, raw)
		if raw, err = k.open(raw[headerSize:end], true); err != nil {
			f.Fatal(err)
		}
		return raw
	}
	f.Add([]byte(`{"topics":{},"runs":{},"offsets":{},"periods":{}}`), text(objectName(commitFolder, 1)))
	f.Add(text(objectName(stateFolder, 2)), text(objectName(commitFolder, 3)))
	f.Fuzz(func(t *testing.T, stateText, commitText []byte) {
		given, _ := ParseKey(stateText)
		if _, _, err := decode[commit](given, commitText); err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrKey) && !errors.Is(err, errNewer) {
			t.Fatalf("an error of no known kind: %v", err)
		}
		s, c := withHeader[State](t, stateText), withHeader[commit](t, commitText)
		if s == nil || c == nil || s.validate() != nil || c.validate() != nil {
			return
		}
		index := &segment{spans: make(map[RunID][]span)}
		index.add(c, map[RunID]int64{1: 1}, nil)
		if read := (&Read{in: found{run: 1, to: 1}}); len(index.spansOf(read)) == 0 && read.Err == nil {
			t.Fatal("a read gets neither spans nor an error")
		}
		if s.apply(c) != nil {
			return
		}
		if next, err := json.Marshal(s); err == nil && withHeader[State](t, next).validate() != nil {
			t.Fatalf("a valid commit gives a state that cannot be read: %s", next)
		}
	})
}

func withHeader[D document](t *testing.T, text []byte) *D {
	t.Helper()
	raw, _, err := encodeText(Key{}, Version, text)
	if err != nil {
		t.Fatal(err)
	}
	doc, _, err := decode[D](Key{}, raw)
	if err != nil && !errors.Is(err, ErrDamaged) {
		t.Fatal(err)
	}
	return doc
}
