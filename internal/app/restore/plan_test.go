package restore

import (
	"testing"

	"lockstep/config"
)

//lockstep:race
func TestOnLoss_NeedsForceUnlessUnaffected(t *testing.T) {
	t.Parallel()
	named := []string{"orders"}
	registry := config.Cluster{SchemaRegistry: &config.SchemaRegistry{}}
	for name, tc := range map[string]struct {
		o               Options
		selected, known int
		intact          bool
		want            lossVerdict
	}{
		"intact topic":          {Options{Topics: named}, 1, 2, true, lossUnaffected},
		"intact topic, forced":  {Options{Topics: named, Force: true}, 1, 2, true, lossUnaffected},
		"damaged topic":         {Options{Topics: named}, 1, 2, false, lossNeedsForce},
		"damaged topic, forced": {Options{Topics: named, Force: true}, 1, 2, false, lossAccepted},
		"all topics":            {Options{}, 2, 2, true, lossNeedsForce},
		"ACLs":                  {Options{Topics: named, ACLs: true}, 1, 2, true, lossNeedsForce},
		"quotas":                {Options{Topics: named, Quotas: true}, 1, 2, true, lossNeedsForce},
		"schemas":               {Options{Topics: named, Target: registry}, 1, 2, true, lossNeedsForce},
		"no schemas":            {Options{Topics: named, Target: registry, NoSchemas: true}, 1, 2, true, lossUnaffected},
		"no match, forced":      {Options{Topics: named, Force: true}, 0, 2, true, lossLeavesNothing},
		"no topic known":        {Options{}, 0, 0, true, lossLeavesNothing},
	} {
		if got := tc.o.onLoss(tc.selected, tc.known, tc.intact); got != tc.want {
			t.Errorf("%s: got verdict %d, want %d", name, got, tc.want)
		}
	}
}
