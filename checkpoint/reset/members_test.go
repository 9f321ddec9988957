package reset

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

//lockstep:race
func TestMake_NamesTheMembersOfAnActiveGroup(t *testing.T) {
	t.Parallel()
	fake := kafkatest.NewFake(t)
	kafkatest.Topic(t, fake, kafkatest.TopicOptions{Name: "orders"})
	kafkatest.Produce(t, fake, "orders", 0, kafkatest.Records(3, 1))
	joinGroup(t, fake, "live", "orders")
	c := linktest.Dial(t, "backup", fake)
	groups := Cluster{c}.Reread(t.Context(), []string{"live"})
	p := Make(Input{Groups: groups, Members: Members(t.Context(), c, groups), Targets: []Target{{Group: "live", Key: key("orders", 0)}}})
	if got := p.Moves[0].Refused; !strings.Contains(got, `stop its members first: client "shop" on 127.0.0.1`) {
		t.Errorf("refused: %q", got)
	}
}

//lockstep:race
func TestWatch_ReportsCommitsWithoutMembership(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		state  string
		offset int64
		want   string
	}{
		"nothing commits":          {"Empty", 7, ""},
		"a client commits":         {"Empty", 5, `orders/0 of group "g" was overwritten with 5: a client commits for this group without being a member`},
		"consumers were restarted": {"Stable", 9, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStore(group("g", 5, 6))
			done, _, err := applied(t, s, nil)
			if err != nil {
				t.Fatal(err)
			}
			s.onLook = func(s *store, look int) {
				if g := s.groups["g"]; look == 6 {
					g.State, g.Offsets[key("orders", 0)] = c.state, checkpoint.Committed{Offset: c.offset}
					s.groups["g"] = g
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), 6*time.Second)
			defer cancel()
			if err := Watch(ctx, s, Watchable(done)); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v, want %q", name, err, c.want)
			}
		})
	}
}
