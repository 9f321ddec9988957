package support

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
)

type options struct {
	to         string
	timeout    time.Duration
	cpuSeconds int
}

// Command returns lockstep support-bundle.
func Command(e *command.Env) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "support-bundle",
		Short: "Collect status, configuration and profiles, without secrets",
		Long: `Write a tar.gz with status, lanes, groups, topics, gaps, failovers, drills, nodes, metrics, the
configuration and profiles. It has names of topics, groups, hosts and users, but no secrets,
record contents or logs. Metrics and profiles are those of the node that is asked, and profiles
need the admin role. Without a service, the targets are read directly.

Its index.json says what could not be collected, and why. That does not change the exit code.`,
		Example: `  lockstep support-bundle
  lockstep support-bundle --to - > bundle.tar.gz`,
		RunE: func(cmd *cobra.Command, _ []string) error { return run(cmd, e, o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.to, "to", "", "`file` to create, or - for standard output (default: a dated name)")
	f.DurationVar(&o.timeout, "timeout", 30*time.Second, "time limit, besides the CPU profile")
	f.IntVar(&o.cpuSeconds, "cpu-seconds", 5, "length of the CPU profile; 0 skips it")
	return cmd
}

func (o options) check(e *command.Env) error {
	switch {
	case o.to == "-" && ui.IsTerminal(e.Stdout):
		return errors.New("--to -: standard output is a terminal; redirect it, and run docker or kubectl exec without a TTY")
	case o.timeout <= 0:
		return fmt.Errorf("--timeout: %s is not above 0", o.timeout)
	case o.cpuSeconds < 0 || o.cpuSeconds > api.MaxProfileSeconds:
		return fmt.Errorf("--cpu-seconds: %d is not between 0 and %d", o.cpuSeconds, api.MaxProfileSeconds)
	}
	return nil
}

func run(cmd *cobra.Command, e *command.Env, o options) error {
	if err := o.check(e); err != nil {
		return ui.Usage(err)
	}
	if err := e.CheckPath("--to", o.to); err != nil {
		return err
	}
	b := newBundle(e.Version, time.Now())
	write := func(w io.Writer) error {
		collect(cmd, e, o, b)
		return b.write(w)
	}
	var err error
	switch o.to {
	case "-":
		o.to = "standard output"
		err = write(e.Stdout)
	case "":
		o.to = b.name() + ".tar.gz"
		fallthrough
	default:
		err = command.WriteNewFile(o.to, write)
	}
	if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Op == "open" {
		return fmt.Errorf("%w; name a new file with --to, or write to standard output with --to -", err)
	} else if err != nil {
		return err
	}
	for _, m := range b.index.Missing {
		ui.Printf(e.Stderr, "not collected: %s: %s\n", m.File, m.Why)
	}
	ui.Printf(e.Stderr, "wrote %s\n%s\n", o.to, notice)
	return nil
}
