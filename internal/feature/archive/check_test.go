package archive

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/internal/test/kafkatest"
)

func TestCheck_FindsEveryMissingChangedOrSwappedObject(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	r := newRig(t, kfake.SeedTopics(1, "orders"))
	twin := *r // the same records under the same key, in another archive
	twin.cfg.URL = t.TempDir()
	twin.w = twin.writer()
	for i := range uint64(5) {
		if r.produce("orders", 0, 10, i); i == 1 {
			r.fillPack("orders")
		}
		for _, r := range []*rig{r, &twin} {
			if r.step(); i == 1 || i == 3 {
				r.must(r.w.archive.storeState(t.Context(), r.w.state))
			}
		}
	}
	r.must(os.WriteFile(filepath.Join(r.cfg.URL, "log", "Thumbs.db"), nil, 0o600))
	want := r.held("orders")
	check := func(readData bool) []string {
		report, err := r.w.archive.Check(t.Context(), map[bool]Share{true: Everything}[readData], func(int64, int64) {})
		r.must(err)
		return report.Faults
	}
	for _, folder := range []string{"log", "pack", "state"} {
		file := r.files(folder)[0]
		intact := r.content(file)
		flipped := func(at int) []byte { return slices.Concat(intact[:at], []byte{^intact[at]}, intact[at+1:]) }
		for name, raw := range map[string][]byte{
			"missing": nil, "empty": {}, "cut": intact[:len(intact)-1], "changed header": flipped(atVersion), "changed end": flipped(len(intact) - 1),
			"swapped": r.content(r.files("log")[2]), "of another archive": r.content(twin.files(folder)[0]),
		} {
			if r.must(os.Remove(file)); raw != nil {
				r.must(os.WriteFile(file, raw, 0o600))
			}
			sameSize := len(raw) == len(intact)
			if faults := check(sameSize); len(faults) != 1 || !strings.HasPrefix(faults[0], folder+"/"+filepath.Base(file)) {
				t.Errorf("%s %s: %q", folder, name, faults)
			}
			if folder == "state" { // commits make up for it
				r.want(r.at(time.Time{}), "orders", want)
			} else if _, err := archived(t.Context(), r.w.archive, r.at(time.Time{}), "orders"); !errors.Is(err, ErrDamaged) {
				t.Errorf("%s %s: a reader gets %v", folder, name, err)
			}
			r.must(os.WriteFile(file, intact, 0o600))
		}
	}
	if faults := check(true); len(faults) > 0 {
		t.Error(faults)
	}
}

func TestAt_NamesTheLastTimeBeforeAMissingCommit(t *testing.T) {
	t.Parallel()
	r := newRig(t, kfake.SeedTopics(1, "orders"))
	first := r.step().Time
	r.step()
	r.step()
	r.must(os.Remove(r.files("log")[1]))
	if _, err := r.w.archive.At(t.Context(), time.Time{}); !errors.Is(err, errMissing) || !strings.Contains(err.Error(), TimeText(first)) {
		t.Error(err)
	}
	if s := r.at(first); s.Number != 1 {
		t.Errorf("commit %d", s.Number)
	}
}
