package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/failover/failback"
	"lockstep/internal/app/ui"
)

// appliedWithin bounds asking the service for its configuration.
const appliedWithin = 5 * time.Second

// checkApplied rejects a failback of a link with a file that has errors, if the service would copy back with other settings than the
// plan assumes. It does not reload such a file. A service that is not running will start with it.
func (a *app) checkApplied(cmd *cobra.Command, link string) error {
	if a.Invalid().Err() == nil {
		return nil
	}
	cfg, err := a.Load(cmd)
	if err != nil {
		return err
	}
	forward, known := cfg.Link(link)
	reverse, missing := failback.Reverse(cfg.Links, forward)
	if !known || missing != nil {
		return nil //nolint:nilerr // the run reports both
	}
	status, err := a.serviceStatus(cmd)
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return nil
	case err != nil:
		return ui.Refused(fmt.Errorf("the file has errors, so the service may not have applied its changes, and it cannot be queried: %w\n"+
			"To continue, fix the errors that lockstep validate lists, or stop the service", err))
	case status.Config == nil || status.Config.Links == nil && status.Config.Failed == nil: // an older release accepts the file
		return nil
	}
	written := cfg.LinkFingerprints()
	for _, name := range []string{reverse.Name, forward.Name} {
		listed := slices.ContainsFunc(status.Links, func(l api.Link) bool { return l.Name == name })
		if listed && status.Config.Links[name] != written[name] {
			return ui.Refused(fmt.Errorf("the service has not applied the changes of link %s, because the file has errors: fix those, or restart the service", name))
		}
	}
	return nil
}

func (a *app) serviceStatus(cmd *cobra.Command) (api.Status, error) {
	svc, err := a.Service(cmd)
	if err != nil {
		return api.Status{}, err
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), appliedWithin)
	defer cancel()
	return svc.Status(ctx)
}
