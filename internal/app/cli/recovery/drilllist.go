package recovery

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/config"
	"lockstep/failover/drill"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/when"
)

func (a *app) drillListCommand() *cobra.Command {
	return a.AnyLink(&cobra.Command{
		Use:     "list [LINK]",
		Short:   "List the latest drills",
		Example: `  lockstep drill list`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := a.DirectLink(cmd, "drill")
			if err != nil {
				return err
			}
			return a.drillList(cmd.Context(), cfg, command.Link(cmd))
		},
	})
}

func (a *app) drillShowCommand() *cobra.Command {
	return a.OneLink(&cobra.Command{
		Use:     "show [LINK] [ID]",
		Short:   "Show a drill's report, by default the latest",
		Example: `  lockstep drill show dr`,
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			link := command.Link(cmd)
			cfg, err := a.DirectLink(cmd, "drill")
			if err != nil {
				return err
			}
			all, err := a.drillsOf(cmd.Context(), cfg, link)
			if err != nil {
				return err
			}
			for _, r := range all {
				if len(args) == 0 || r.ID == args[0] {
					return a.printDrill(r)
				}
			}
			if len(args) == 0 {
				return ui.Usage(fmt.Errorf("link %s had no drill yet: lockstep drill run %s runs one", link, link))
			}
			return ui.Usage(fmt.Errorf("link %s has no drill %q: lockstep drill list %s shows them", link, args[0], link))
		},
	})
}

// drillsOf reads the reports of a link that are kept, the newest first.
func (a *app) drillsOf(ctx context.Context, cfg *config.Config, link string) ([]drill.Report, error) {
	o := standby.NewOffline(ctx, cfg, command.NewLogger(a.Stderr, config.Log{Level: "error"}))
	defer o.Close()
	l, err := o.Open(ctx, link)
	if err != nil {
		return nil, err
	}
	return l.Drills.All(), nil
}

func (a *app) drillList(ctx context.Context, cfg *config.Config, only string) error {
	out := api.Drills{Schema: api.Schema, Drills: []api.DrillSummary{}}
	t := &ui.Table{Head: []string{"ID", "LINK", "AT", "RESULT", "BEHIND", "FAILOVER", "BY"}}
	for _, l := range cfg.Links {
		if only != "" && l.Name != only {
			continue
		}
		all, err := a.drillsOf(ctx, cfg, l.Name)
		if err != nil {
			return err
		}
		for _, r := range all {
			out.Drills = append(out.Drills, apiview.Drill(r).Summary())
			t.Add(r.ID, r.Link, when.Text(r.At.Truncate(time.Second)), r.Result.String(), recordsText(r.RPO.Records), partTime(r.RTO.Seconds), r.By)
		}
	}
	return a.Print(out, t)
}

func recordsText(n *int64) string {
	if n == nil {
		return "not known"
	}
	return strconv.FormatInt(*n, 10)
}
