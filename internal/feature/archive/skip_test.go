package archive

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/model"
)

func TestSkip_BringsBackValuesThatCompactionAndExpiryRemoved(t *testing.T) {
	t.Parallel()
	r := newExpiringRig(t)
	r.set("a", "good", "b", "good", "c", "good")
	from := r.hours(20).Time.Add(time.Minute)
	r.set("a", "bad", "b", "")
	r.hours(1)
	r.set("d", "bad")
	to := r.hours(1).Time.Add(-time.Minute)
	r.set("c", "later")
	r.hours(1)
	r.src.Compact()
	s := r.hours(5)
	if got := r.users(s); slices.Contains(got, "0 a=good") {
		t.Fatalf("the newest copy should lack the good values: %v", got)
	}
	skipped, err := r.w.archive.Skip(t.Context(), s, []string{"users"}, from, to)
	r.must(err)
	if got := latest(r.users(s)); !maps.Equal(got, map[string]string{"a": "good", "b": "good", "c": "later"}) || skipped.Records["users"] != 3 || !skipped.Until.Equal(to.Add(time.Minute)) {
		t.Errorf("%v after %+v", got, skipped)
	}
}

//lockstep:race
func TestSkip_HidesWhatWasArchivedLate(t *testing.T) {
	t.Parallel()
	r := newExpiringRig(t)
	r.set("a", "good")
	from := r.hours(1).Time
	r.set("a", "bad")
	denied := r.src.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "users", Err: kerr.TopicAuthorizationFailed, Count: -1})
	to := r.hours(1).Time
	denied.Remove()
	r.hours(1)
	r.set("b", "good")
	s := r.hours(1)
	_, err := r.w.archive.Skip(t.Context(), s, []string{"users"}, from, to)
	r.must(err)
	r.want(s, "users", [][]string{{"0 a=good", "2 b=good"}})
}

func TestSkip_RefusesWhatItCannotHide(t *testing.T) {
	t.Parallel()
	r := newRig(t, kfake.SeedTopics(1, "orders"))
	r.produce("orders", 0, 3, 1)
	first := r.step().Time
	r.w.state.Runs[1].Next = 9 // as after a truncation
	r.hours(1)
	s := r.hours(1)
	for name, from := range map[string]time.Time{"a new run": first, "before the archive": first.Add(-time.Hour), "after the commit": s.Time} {
		if _, err := r.w.archive.Skip(t.Context(), s, []string{"orders"}, from, from.Add(time.Minute)); !model.IsRefused(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSkip_RefusesATopicThatIsSelectedAfterACommitWithoutPatterns(t *testing.T) {
	t.Parallel()
	r := newRig(t, kfake.SeedTopics(1, "orders", "refunds"))
	r.produce("refunds", 0, 3, 1)
	r.cfg.Topics.Include = []string{"orders"}
	r.w = r.writer()
	r.w.source.process = "" // as 0.5.0 writes its commits
	r.step()
	first := r.step()
	r.cfg.Topics.Include = []string{".*"}
	r.w = r.writer()
	s := r.step()
	if _, err := r.w.archive.Skip(t.Context(), s, []string{"refunds"}, first.Time, s.Time); first.Selection != nil || !model.IsRefused(err) {
		t.Errorf("after a commit with the patterns %v: %v", first.Selection, err)
	}
}
