package cli

import (
	"context"
	"errors"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/api"
	"lockstep/internal/app/ui"
)

// waitingBackend is a service that waits for something.
type waitingBackend struct{ cannedBackend }

func (waitingBackend) Ready(context.Context) error {
	return errors.New("link dr has not started yet: its state and topics are being read")
}

//lockstep:race
func TestReady_SaysWhatIsWaitedFor(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		backend api.Backend
		code    int
		out     string
		errs    string
	}{
		"at work": {cannedBackend{}, ui.ExitOK, "yes", ""},
		"waits":   {waitingBackend{}, ui.ExitFailed, "", "not ready: link dr has not started yet: its state and topics are being read"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			metrics := prometheus.NewRegistry()
			listeners := map[string]*httptest.Server{
				"api.listen":     httptest.NewServer(api.Handler(c.backend, metrics, nil)),
				"metrics.listen": httptest.NewServer(api.MonitoringHandler(c.backend, metrics, nil)),
			}
			for listener, srv := range listeners {
				t.Cleanup(srv.Close)
				out, errs, code := lockstep(t).Run("ready", "--server", srv.URL)
				if code != c.code || !strings.Contains(out, c.out) || !strings.Contains(errs, c.errs) {
					t.Errorf("%s: exit code %d, want %d; printed %q and %q, want %q and %q", listener, code, c.code, out, errs, c.out, c.errs)
				}
			}
		})
	}
}
