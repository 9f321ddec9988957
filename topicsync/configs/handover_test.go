package configs

import (
	"testing"

	"lockstep/internal/test/kafkatest"
	"lockstep/topicsync/drift"
)

// The old source gets a shorter retention only if both clusters had the same at the failover.
//
//lockstep:race
func TestHandOver_Retention(t *testing.T) {
	t.Parallel()
	retention := func(ms string) map[string]string { return map[string]string{KeyRetention: ms} }
	for name, c := range map[string]struct {
		source, target map[string]string
		state          drift.State
		want           string
	}{
		"the brokers' default":     {nil, nil, drift.Pending, "5000"},
		"declared on both":         {retention("9000"), retention("9000"), drift.Pending, "5000"},
		"the standby had its own":  {retention("9000"), retention("7000"), drift.Kept, "9000"},
		"only the standby had one": {nil, retention("7000"), drift.Kept, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			src, dst := kafkatest.FakePair(t)
			forth, back := newRig(t, src, dst), newRig(t, dst, src)
			forth.both("orders", "orders", c.source, c.target)
			forth.pass()
			forth.order(drift.Order{Promote: true})
			set(t, dst, "orders", map[string]*string{KeyRetention: drift.Text("5000")})
			forth.order(drift.Order{Promote: true}) // of a later wave
			back.copies("orders", "orders")
			items, err := forth.part.HandOver(t.Context(), drift.Handover{Forth: forth.scope.Link, Back: back.scope.Link, Topics: back.scope.Topics}, back.part.o.Journal)
			if err != nil || len(items) != 1 || items[0].State != c.state {
				t.Errorf("items %v, want one that is %s; %v", states(items), c.state, err)
			}
			back.pass()
			if got := explicit(t, src, "orders")[KeyRetention]; got != c.want {
				t.Errorf("the old source has retention.ms %q, want %q", got, c.want)
			}
		})
	}
}
