package recovery

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/config"
	"lockstep/failover/drill"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
)

// DrillCommand returns lockstep drill.
func DrillCommand(e *command.Env) *cobra.Command {
	a := &app{e}
	c := &cobra.Command{
		Use:   "drill",
		Short: "Test a failover without disturbing the link",
		Long: `Test a failover while the link runs, and show earlier drills. These commands connect to the
clusters in the configuration; they need no service. The service runs drills automatically if
links[].drill.every is set.`,
		Example: `  lockstep drill run dr`,
	}
	c.AddCommand(a.drillRunCommand(), a.drillListCommand(), a.drillShowCommand())
	return c
}

func (a *app) drillRunCommand() *cobra.Command {
	o := drill.Options{}
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "run [LINK]",
		Short: "Test a failover without disturbing the link",
		Long: `Test a failover while the link runs. The drill translates all committed offsets, compares the
records around them on both clusters, consumes on the target with copies of groups
(lockstep-drill-*), writes to and seals a scratch topic (lockstep.drill.*), and reports what a
promotion would change. It removes what it created, also after Ctrl-C.

Exit codes: 0 all checks passed; 1 a check failed; 5 a check has warnings or could not run.`,
		Example: `  lockstep drill run dr`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case o.Positions < 1 || o.Groups < 1:
				return ui.Usage(errors.New("--positions and --groups: want 1 or more"))
			case timeout < time.Second:
				return ui.Usage(fmt.Errorf("--timeout %v: want a second or more", timeout))
			}
			cfg, err := a.DirectLink(cmd, "drill")
			if err != nil {
				return err
			}
			waiting.LiftLimit(cmd.Context())
			ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
			defer cancel()
			return a.drillRun(ctx, cfg, command.Link(cmd), o)
		},
	}
	f := cmd.Flags()
	f.IntVar(&o.Positions, "positions", 200, "most committed offsets to compare on both clusters")
	f.IntVar(&o.Groups, "groups", 10, "most groups to copy and test on the target")
	f.Uint32Var(&o.Seed, "seed", 0, "repeat an earlier drill's sample (default: random)")
	f.DurationVar(&timeout, "timeout", standby.DrillTimeout, "how long the drill may take")
	return a.OneLink(cmd)
}

func (a *app) drillRun(ctx context.Context, cfg *config.Config, link string, o drill.Options) error {
	a.LowerPriority()
	o.By = standby.Operator()
	progress := ui.NewProgress(a.Stderr)
	var started atomic.Int64
	o.Progress = func(what string) {
		started.Add(1)
		ui.Printf(progress.LogWriter(), "drill of %s: %s\n", link, what)
	}
	stop := progress.Start(ctx, func() ui.Work {
		return ui.Work{Label: "drill", Unit: "checks", Done: max(0, started.Load()-1), Total: int64(drill.CheckCount())}
	})
	r, err := standby.Drill(ctx, cfg, link, o, command.NewLogger(progress.LogWriter(), config.Log{Level: "error"}))
	stop()
	if r.ID == "" {
		return err
	}
	if perr := a.printDrill(r); perr != nil {
		return errors.Join(err, perr)
	}
	if err != nil {
		return err
	}
	fmt.Fprintln(a.Stderr)
	if err := drillVerdict(r); err != nil {
		return fmt.Errorf("%w\nnext: fix the findings above, then repeat it:\n%s", err, ui.CommandIndent+a.Line("drill run", link, "--seed", fmt.Sprint(r.Seed)))
	}
	ui.WriteResult(a.Stderr, fmt.Sprintf("link %s passed all %s", link, phrase.Count(len(r.Checks), "check")))
	return nil
}

// drillAnswer is a report as JSON.
type drillAnswer struct {
	Schema int          `json:"schema"`
	Drill  drill.Report `json:"drill"`
}

// printDrill shows a report.
func (a *app) printDrill(r drill.Report) error {
	if a.Output == "json" {
		return a.Print(drillAnswer{api.Schema, r}, nil)
	}
	return writeDrill(a.Stdout, r)
}

// drillVerdict gives a drill its exit code.
func drillVerdict(r drill.Report) error {
	counts := make(map[drill.Result]int)
	for _, c := range r.Checks {
		counts[c.Result]++
	}
	switch r.Result {
	case drill.OK:
		return nil
	case drill.Failed:
		return fmt.Errorf("drill %s: %s failed", r.ID, phrase.GroupedCount(counts[drill.Failed], "check"))
	case drill.Warning, drill.NotRun:
	}
	but := "it has " + phrase.GroupedCount(counts[drill.Warning], "warning")
	if n := counts[drill.NotRun]; n > 0 {
		but = phrase.GroupedCount(n, "check") + " could not be run"
	}
	return ui.WithExitCode(ui.ExitPartial, fmt.Errorf("drill %s: no check failed, but %s", r.ID, but))
}
