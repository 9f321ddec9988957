package config

import "testing"

func TestAllows_AFailoverNeedsAnExactCopy(t *testing.T) {
	t.Parallel()
	for purpose, failover := range map[string]bool{PurposeStandby: true, "": true, "misspelt": true, PurposeStaging: false} {
		a := Link{Purpose: purpose}.Allows()
		if a.Failover != failover {
			t.Errorf("purpose %q allows a failover: %t, want %t", purpose, a.Failover, failover)
		}
		if a.Failover && (a.Rules || a.Slices || a.Refresh || a.OtherClients || !a.AllSchemas) {
			t.Errorf("purpose %q allows a failover to a copy that may differ: %+v", purpose, a)
		}
	}
}
