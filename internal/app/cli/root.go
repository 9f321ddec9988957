package cli

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/archives"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/cli/keygen"
	"lockstep/internal/app/cli/manpage"
	"lockstep/internal/app/cli/offsets"
	"lockstep/internal/app/cli/preview"
	"lockstep/internal/app/cli/recovery"
	"lockstep/internal/app/cli/setup"
	"lockstep/internal/app/cli/snapshots"
	"lockstep/internal/app/cli/support"
	"lockstep/internal/app/cli/validate"
	"lockstep/internal/app/cli/verification"
	"lockstep/internal/app/ui"
)

// Run executes one command line and returns its exit code.
func Run(a *command.Env, args []string) int { return RunContext(context.Background(), a, args) }

// RunContext is Run for a command that also ends with ctx, as it does at a signal.
func RunContext(ctx context.Context, a *command.Env, args []string) int {
	// The first signal asks for a clean end. After it the default action comes back, so the command line's own
	// handling of a second one (see secondSignal) is set up by the service only.
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)
	a.Stderr = ui.Synchronized(a.Stderr) // waits are reported from another goroutine
	a.Args = args
	root := newRoot(a)
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return ui.ExitOK
	}
	ui.Printf(a.Stderr, "lockstep: %v\n", a.ExplainRefusal(ctx, err))
	if ui.ExitCode(err) == ui.ExitUsage {
		(&app{a}).suggest(cmd, err)
	}
	return ui.ExitCode(err)
}

// isNotFound reports whether err is the API's not-found error.
func isNotFound(err error) bool {
	answer, ok := errors.AsType[*api.Error](err)
	return ok && answer.Code == api.CodeNotFound
}

// app holds the commands of this package.
type app struct{ *command.Env }

func newRoot(e *command.Env) *cobra.Command {
	a := &app{e}
	root := &cobra.Command{
		Use:   "lockstep",
		Short: "Replicate a Kafka cluster to an exact standby",
		Long: `Lockstep replicates a Kafka cluster to an exact standby, for disaster recovery.

A link copies topics and committed offsets from a source cluster to a target cluster. A lane is
the replication of one partition. Commands take the link as their first argument or as --link;
with only one link, neither is needed.`,
		Example: `  lockstep demo
  lockstep init
  lockstep validate -c lockstep.yaml
  lockstep status`,
		Version:       cmp.Or(e.Version, "unknown"),
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetOut(a.Stdout)
	root.SetErr(a.Stderr)
	root.SetFlagErrorFunc(flagError)
	root.SetHelpFunc(printHelp)
	a.addGlobalFlags(root)
	addGroup(root, "Every day", a.statusCommand(), a.lagCommand(), a.linksCommand(), a.topicsCommand(), a.lanesCommand(), a.groupsCommand(), a.consoleCommand())
	addGroup(root, "Disaster recovery", recovery.FailoverCommand(e), recovery.FailbackCommand(e), recovery.SwitchoverCommand(e), recovery.DrillCommand(e), a.runbookCommand())
	addGroup(root, "Check and diagnose", a.gapsCommand(), verification.Command(e), a.readyCommand(), support.Command(e))
	addGroup(root, "Committed offsets", offsets.Command(e), offsets.TranslateCommand(e), snapshots.Command(e))
	addGroup(root, "Backup", archives.Command(e), archives.RestoreCommand(e))
	addGroup(root, "Set up and run", a.demoCommand(), setup.Command(e), keygen.Command(e), validate.Command(e, validate.Sampling{Masks: preview.CheckMasks, Keys: preview.MaskedKeys}), preview.Command(e), a.runCommand(), a.configCommand(), a.importCommand(), a.clusterCommand())
	addGroup(root, "Other", a.versionCommand())
	root.AddCommand(manpage.Command(e.Version))
	addCobraCommands(root, "Other")
	for _, c := range allCommands(root) {
		e.TrackWaits(c)
		applyConventions(c)
	}
	return root
}

func (a *app) addGlobalFlags(root *cobra.Command) {
	var width int
	f := root.PersistentFlags()
	f.StringVarP(&a.ConfigFile, "config", "c", "", "configuration file (default ./lockstep.yaml)")
	f.StringArrayVar(&a.MM2Files, "mm2", nil, "MirrorMaker 2's configuration `file`, in place of -c; repeatable")
	f.StringVar(&a.Server, "server", "", "running service, as http[s]://host:port (default: api.listen)")
	f.StringVar(&a.TokenFile, "token-file", "", "`file` with an API token (default: $LOCKSTEP_TOKEN_FILE, else the service's own)")
	f.StringVar(&a.CAFile, "ca-file", "", "PEM `file` with the CA of the service's certificate")
	f.StringVarP(&a.Output, "output", "o", "table", "table or json; commands that list also print csv")
	f.Duration(command.TimeoutFlag, command.DefaultTimeout, "how long to wait for a broker or service without progress")
	f.IntVar(&width, "width", 0, "columns to fit; 0 is no limit (default: the terminal's width)")
	root.PersistentPreRun = func(*cobra.Command, []string) {
		if f.Changed("width") {
			a.Stdout, a.Stderr = ui.WithWidth(a.Stdout, max(width, 0)), ui.WithWidth(a.Stderr, max(width, 0))
		}
	}
}

// applyConventions gives a command what all commands have in common.
func applyConventions(c *cobra.Command) {
	command.ApplyFlagConventions(c)
	c.Aliases = aliases[c.Name()]
	if !c.Runnable() { // a group: without this its misspelt commands would print the help and succeed
		c.Args, c.RunE = cobra.NoArgs, help
	}
	valid := c.Args
	if valid == nil {
		valid = cobra.ExactArgs(0)
	}
	c.Args = func(cmd *cobra.Command, args []string) error {
		if err := valid(cmd, args); err != nil {
			return usageError(cmd, err)
		}
		return nil
	}
}

func help(cmd *cobra.Command, _ []string) error { return cmd.Help() }

func allCommands(c *cobra.Command) []*cobra.Command {
	out := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		out = append(out, allCommands(sub)...)
	}
	return out
}
