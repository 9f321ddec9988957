package offsetsync

import (
	"testing"
	"time"
)

func TestStops_OfARestoreAreToldFromAWaves(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]bool{
		`{"v":1,"id":"1a","topics":["t"],"by":"failover 1a"}`:       false,
		`{"v":1,"id":"1a","topics":["t"],"by":"failback 1a"}`:       true,
		`{"v":1,"id":"1a","topics":["t"],"by":"x","restores":true}`: true,
	} {
		s := newLinkState()
		if _, err := s.apply("stop/1a", []string{kindStop, "1a"}, []byte(value), time.Time{}); err != nil {
			t.Fatal(err)
		}
		if pauses := s.activePauses(); len(pauses) != 1 || !pauses[0].Final || pauses[0].Restores != want {
			t.Errorf("%s gives %+v, want Restores %t", value, pauses, want)
		}
	}
}
