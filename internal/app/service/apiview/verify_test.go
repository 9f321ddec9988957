package apiview

import (
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/internal/model"
	"lockstep/verify"
)

// A rebuild would copy the whole partition of a slice.
func TestVerification_AdvisesARefreshOfAStagingLink(t *testing.T) {
	t.Parallel()
	for purpose, want := range map[string]string{
		config.PurposeStandby: "lockstep lanes rebuild dr:users/0 copies",
		config.PurposeStaging: "lockstep links refresh dr --topics users empties",
	} {
		s := verify.Summary{Open: 1, Mismatches: []verify.Mismatch{{Lane: model.Lane{Link: "dr", Topic: "users"}}}}
		if got := Verification(config.Link{Name: "dr", Purpose: purpose}, s, 1).Remedy; !strings.HasPrefix(got, want) || !strings.Contains(got, "--acknowledge") {
			t.Errorf("%s: the remedy is %q", purpose, got)
		}
	}
}
