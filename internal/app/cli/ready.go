package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/waiting"
)

// readyTimeout bounds the request: a service that has not responded by then is not ready.
const readyTimeout = 10 * time.Second

func (a *app) readyCommand() *cobra.Command {
	var timeout time.Duration
	c := &cobra.Command{
		Use:   "ready",
		Short: "Check that the service is ready, for health checks",
		Long: `Check that the service is ready, as GET /readyz does. Exit codes: 0 ready, 1 not ready, 4 no
response in time. --server takes the address of api.listen or of metrics.listen.`,
		Example: `  lockstep ready`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.CheckOutput("table", "json"); err != nil {
				return err
			}
			svc, err := a.Service(cmd)
			if err != nil {
				return err
			}
			waiting.LiftLimit(cmd.Context())
			ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
			defer cancel()
			if err := svc.Ready(ctx); err != nil {
				return fmt.Errorf("not ready: %w", err)
			}
			t := &ui.Table{Head: []string{"READY"}}
			t.Add("yes")
			return a.Print(map[string]any{"schema": 1, "ready": true}, t)
		},
	}
	c.Flags().DurationVar(&timeout, command.TimeoutFlag, readyTimeout, "how long to wait for the response")
	return c
}
