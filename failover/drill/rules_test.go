package drill

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/config"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/offsetsync"
)

// nextID simulates two registries whose ids differ by one.
type nextID struct{}

func (nextID) Rewrites(string) rules.Rewrites { return rules.Rewrites{Value: true} }

func (nextID) Target(_ context.Context, _ string, id int32) (int32, error) { return id + 1, nil }

// mapUnder returns the map of a lane that has copied one record under rules.
func mapUnder(t *testing.T, fingerprint uint64) *offsetsync.Map {
	t.Helper()
	_, dst := kafkatest.FakePair(t)
	state, lane := linktest.OpenState(t, linktest.Dial(t, "backup", dst), "dr"), model.Lane{Link: "dr", Topic: "orders"}
	state.Follow(t)
	if _, err := offsetsync.NewStore(state.Log, state.View, "a").Open(t.Context(), []offsetsync.Opening{{Lane: lane, N: 1, Rules: fingerprint}}); err != nil {
		t.Fatal(err)
	}
	m := state.View.Mapped(lane).Map
	if err := m.Append(model.Span{N: 1}); err != nil {
		t.Fatal(err)
	}
	return m
}

//lockstep:race
func TestLane_AgreeUnderRewrittenIDs(t *testing.T) {
	t.Parallel()
	set, err := rules.New(config.Link{}, rules.Options{IDs: nextID{}})
	if err != nil {
		t.Fatal(err)
	}
	topic, _ := set.For("orders", false)
	m := mapUnder(t, topic.Fingerprint())
	withID := func(id byte) Window {
		return Window{Next: 1, Records: []*kgo.Record{{Value: []byte{0, 0, 0, 0, id, 'a'}}}}
	}
	for name, c := range map[string]struct {
		set           *rules.Set
		id            byte
		equal, differ int
	}{
		"rewritten":       {set, 2, 1, 0},
		"not rewritten":   {set, 1, 0, 1},
		"rules not known": {nil, 2, 0, 0},
	} {
		l := Lane{Map: m, Rules: c.set}
		src, err := l.asCopied(t.Context(), "orders", withID(1))
		if equal, differences := l.compareWindows(src, withID(c.id)); err != nil || equal != c.equal || len(differences) != c.differ {
			t.Errorf("%s: %d equal, %q, %v", name, equal, differences, err)
		}
	}
}
