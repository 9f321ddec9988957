package recovery

import (
	"errors"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/failover/failback"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
)

// FailbackCommand returns lockstep failback.
func FailbackCommand(e *command.Env) *cobra.Command {
	a := &app{e}
	cmd := &cobra.Command{
		Use:   "failback",
		Short: "Make the old source the standby after a failover",
		Long: `Make the old source the standby of the promoted cluster. This uses the reverse link, which has
reverse_of in the configuration; if it is missing, the plan prints the line to add. Records that
were never copied are exported before anything changes, and by default stay on the old source.

It moves no application. To return to the original primary later, run lockstep switchover.`,
		Example: `  lockstep failback run dr
  lockstep switchover --to primary`,
	}
	cmd.AddCommand(a.failbackPlanCommand(), a.failbackRunCommand(), a.failbackResumeCommand(), a.failbackAbortCommand(), a.failbackStatusCommand(),
		a.failbackExportCommand())
	return cmd
}

func addFailbackOptions(cmd *cobra.Command, o *model.FailoverOptions) {
	flags := cmd.Flags()
	flags.StringVar(&o.Tail, "tail", failback.TailKeep, "records that were never copied: keep them on the old source, forward them, or rebuild its topics")
	flags.BoolVar(&o.DropUnsaved, "drop-unsaved", false, "with --tail rebuild: export only the tail, and delete earlier records that only the old source has")
	flags.StringVar(&o.Fence, "fence", "", "acl: block producers on the old source")
	flags.Var((*command.Patterns)(&o.Topics), "topics", "only restore these topics, which the source lost: names or regular expressions")
	flags.Var((*command.Seconds)(&o.Quiet), "quiet", "how long the old source must be without writes (default 10s)")
}

func (a *app) failbackPlanCommand() *cobra.Command {
	var o model.FailoverOptions
	var of standby.RunOptions
	cmd := &cobra.Command{
		Use:     "plan [LINK]",
		Short:   "Show what a failback would do, and the uncopied records",
		Example: `  lockstep failback plan dr`,
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.planRun(cmd, of, o) },
	}
	addExport(cmd, &of)
	addFailbackOptions(cmd, &o)
	a.AddVerbose(cmd)
	return a.OneLink(cmd)
}

func (a *app) failbackRunCommand() *cobra.Command {
	var c failoverConsent
	cmd := a.running(&c, &cobra.Command{
		Use:   "run [LINK]",
		Short: "Make the old source the standby",
		Long: `Print the plan, prompt, and fail back. Exit codes: 0 done; 3 not possible now; 5 done except for
what is named, which lockstep failback resume finishes.`,
		Example: `  lockstep failback run dr --tail forward
  lockstep failback run dr --topics orders,payments`,
	})
	addExport(cmd, &c.RunOptions)
	addFailbackOptions(cmd, &c.req.Options)
	return cmd
}

func (a *app) failbackResumeCommand() *cobra.Command {
	c := failoverConsent{req: api.FailoverRequest{Resume: true}}
	cmd := a.running(&c, &cobra.Command{
		Use:     "resume [LINK]",
		Short:   "Resume an interrupted or incomplete failback",
		Example: `  lockstep failback resume dr`,
	})
	addExport(cmd, &c.RunOptions)
	return cmd
}

func (a *app) failbackAbortCommand() *cobra.Command {
	c := failoverConsent{req: api.FailoverRequest{Abort: true}, RunOptions: standby.RunOptions{Kind: model.KindFailback}}
	return a.running(&c, &cobra.Command{
		Use:     "abort [LINK]",
		Short:   "Undo a failback that has not changed any records yet",
		Example: `  lockstep failback abort dr`,
	})
}

func (a *app) failbackStatusCommand() *cobra.Command {
	return a.OneLink(&cobra.Command{
		Use:     "status [LINK]",
		Short:   "Show the steps of a link's latest failback",
		Example: `  lockstep failback status dr`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withRuns(cmd, func(_ api.FailoverKeeper, runs []model.FailoverRun) error {
				for _, r := range runs {
					if r.Plan.Kind == model.KindFailback {
						return a.showFailoverRun(r)
					}
				}
				return ui.Refused(errors.New("link " + command.Link(cmd) + " was never failed back"))
			})
		},
	})
}
