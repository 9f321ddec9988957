package standby

import (
	"testing"

	"lockstep/config"
)

func TestMayMirror(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		rename, name string
		want         bool
	}{
		{"", "orders", true}, {"", "other", false}, {"a.{topic}", "a.orders", true}, {"a.{topic}", "orders", false},
		{"a.{topic}.copy", "a.orders.copy", true}, {"a.{topic}.copy", "a.orders", false},
	} {
		l := config.Link{Topics: config.Topics{Include: []string{"orders"}, Rename: c.rename}}
		if got := l.MayWrite(c.name); got != c.want {
			t.Errorf("rename %q, topic %s: got %v", c.rename, c.name, got)
		}
	}
}
