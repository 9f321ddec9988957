package failover

import (
	"io"
	"testing"
)

//lockstep:race
func TestKeptTail_DeletionIsAdvisedOnlyForAStandby(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		picture Picture
		want    bool
	}{
		"standby":        {Picture{}, true},
		"source is down": {Picture{Source: io.EOF}, false},
		"failed over":    {Picture{FailedOver: []string{""}}, false},
	} {
		v := verdict{Picture: c.picture, link: "back"}
		if remedy := v.keptTailDraft().Remedy; remedy.HasCommand() != c.want {
			t.Errorf("%s: the remedy is %q", name, remedy)
		}
	}
}
