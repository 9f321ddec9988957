package failback

import (
	"testing"

	"lockstep/checkpoint"
)

//lockstep:race
func TestSkipRewinds_OnlyForCommitsSinceTheFirstAttempt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		first, now int64
		write      bool
	}{
		"no commit":                   {-1, -1, true},
		"before the restored offset":  {-1, 9, true},
		"at the restored offset":      {-1, 10, true},
		"after the restored offset":   {-1, 11, false},
		"left from the deleted topic": {500, 500, true},
	} {
		rows := []checkpoint.Row{{Group: "billing", Key: checkpoint.Key{Topic: "orders"}, Target: c.now, Translated: 10, Write: true}}
		skipped := skipRewinds(rows, []foundOffset{{Group: "billing", Topic: "orders", Offset: c.first}})
		if rows[0].Write != c.write || (len(skipped) == 0) != c.write {
			t.Errorf("%s: write %v, skipped %v; want write %v", name, rows[0].Write, skipped, c.write)
		}
	}
}
