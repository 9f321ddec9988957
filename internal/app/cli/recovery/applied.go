package recovery

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/failover/failback"
	"lockstep/internal/app/ui"
)

// appliedWithin bounds asking the service for its configuration.
const appliedWithin = 5 * time.Second

// checkApplied rejects a failback of a link with a file that has errors, if the service would copy back with other settings than the
// plan assumes. It does not reload such a file. A service that does not respond will start with it.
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
	svc, unusable := a.Service(cmd)
	if !known || missing != nil || unusable != nil {
		return nil //nolint:nilerr // the run reports the first two, and needs no service
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), appliedWithin)
	defer cancel()
	status, _ := svc.Status(ctx) // without a response it has no Config
	if status.Config == nil || status.Config.Links == nil {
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
