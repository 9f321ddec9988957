package verification

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/when"
	"lockstep/verify"
)

// app holds the commands of this package.
type app struct{ *command.Env }

// flags are the command's flags as they were typed.
type flags struct {
	topics                           command.Patterns
	since, sample, maxBytes, maxRate string
	acknowledge                      bool
	consent                          ui.Consent
}

// Command returns lockstep verify.
func Command(e *command.Env) *cobra.Command {
	a := &app{e}
	var given flags
	cmd := &cobra.Command{
		Use:   "verify [LINK]",
		Short: "Compare the records of source and target",
		Long: `Compare the keys, values, headers, timestamps and order of the records on both clusters, through
the offset map, from the source's log start on. Missing, extra, changed and reordered records are
listed with their offsets, never with their contents. In a compacted topic, a record that only one
side has counts only if it is the latest of its key. The link's rules are applied first.

The command reads both clusters in the configuration, and works with or without a running service.
What is not copied yet, what retention has deleted and recorded gaps are listed as not compared.

The outcome is stored in the state topic. A difference makes the failover verdict no, until a run
finds those offsets equal, the lane is rebuilt, the target deletes them, or --acknowledge accepts
it. --acknowledge compares nothing and needs only the target. The service compares on a schedule if
links[].verify.every is set.

Exit codes: 0 equal; 1 there are differences, or the comparison could not start; 5 no difference was
found, but a partition could not be compared, --max-bytes was reached, or no record was in the
range to compare.`,
		Example: `  lockstep verify dr
  lockstep verify dr --topics orders --since 24h
  lockstep verify dr --sample 1% --max-rate 20MiB/s -o json
  lockstep verify dr --acknowledge --reason "test records, written by hand"`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o, err := given.options(cmd.Flags().Changed, time.Now())
			if err = cmp.Or(err, given.checkAcknowledge(cmd.Flags().Changed)); err != nil {
				return ui.Usage(err)
			}
			cfg, err := a.DirectLink(cmd, "verify")
			if err != nil {
				return err
			}
			if given.acknowledge {
				return a.acknowledge(cmd, cfg, &given)
			}
			return a.verify(cmd.Context(), cfg, command.Link(cmd), o)
		},
	}
	f := cmd.Flags()
	f.Var(&given.topics, "topics", "only these source topics: names or regular expressions")
	f.StringVar(&given.since, "since", "", "start at this record timestamp, or this long ago: 2026-01-31T08:00:00Z, 24h, P7D")
	f.StringVar(&given.sample, "sample", "", "compare only this share of each partition, in random ranges: 1%")
	f.StringVar(&given.maxBytes, "max-bytes", "", "stop after reading this much from both clusters together: 10GiB")
	f.StringVar(&given.maxRate, "max-rate", "", "read no faster than this from both clusters together: 20MiB/s")
	f.BoolVar(&given.acknowledge, "acknowledge", false, "accept the stored differences; needs --reason")
	given.consent.AddFlags(cmd)
	cmd.Flag(command.TimeoutFlag).Usage = "how long to wait without progress; with --acknowledge, until it is done"
	return a.OneLink(cmd)
}

// options checks the flags. One that is given empty, as by an unset shell variable, is an error.
func (f flags) options(changed func(name string) bool, now time.Time) (o verify.Options, err error) {
	o.Topics = f.topics
	if slices.Contains(o.Topics, "") {
		return o, errors.New("--topics has an empty name")
	}
	for _, flag := range []struct {
		name  string
		parse func() error
	}{
		{"since", func() (err error) { o.Since, err = parseSince(f.since, now); return err }},
		{"sample", func() (err error) { o.Sample, err = parseShare(f.sample); return err }},
		{"max-bytes", func() (err error) { o.MaxBytes, err = parseSize(f.maxBytes); return err }},
		{"max-rate", func() (err error) { o.BytesPerSecond, err = parseSize(strings.TrimSuffix(f.maxRate, "/s")); return err }},
	} {
		if changed(flag.name) {
			if err := flag.parse(); err != nil {
				return o, fmt.Errorf("--%s: %w", flag.name, err)
			}
		}
	}
	return o, nil
}

// parseSince reads a time, or a duration before now. A number of seconds that is a plausible Unix time is taken as one.
func parseSince(text string, now time.Time) (time.Time, error) {
	t, err := when.Parse(text, now)
	if err != nil {
		d, derr := when.ParseDuration(text)
		if derr != nil {
			return t, fmt.Errorf("%w; or give a duration such as 24h or P7D%s", err, when.Hint(strings.TrimSuffix(text, " ago")))
		}
		t = now.Add(-d).UTC()
	}
	if t.After(now) {
		return t, fmt.Errorf("%s is in the future", when.Text(t))
	}
	return t, nil
}

// parseShare reads a percentage. The sign is required, since 1 and 0.5 could be meant either way.
func parseShare(text string) (float64, error) {
	number, ok := strings.CutSuffix(text, "%")
	percent, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if share := percent / 100; ok && err == nil && share > 0 && share <= 1 {
		return share, nil
	}
	return 0, fmt.Errorf("%q: want a percentage above 0 and up to 100, such as 1%% or 0.5%%", text)
}

func parseSize(text string) (int64, error) {
	n, err := config.ParseSize(text)
	if err == nil && n == 0 {
		err = errors.New("want more than 0; without the flag there is no limit")
	}
	return n, err
}

// answer is a report as JSON.
type answer struct {
	Schema int           `json:"schema"`
	Verify verify.Report `json:"verify"`
}

func (a *app) verify(ctx context.Context, cfg *config.Config, link string, o verify.Options) error {
	progress := ui.NewProgress(a.Stderr)
	var latest atomic.Pointer[verify.Progress]
	o.Progress = func(p verify.Progress) { latest.Store(&p) }
	stop := progress.Start(ctx, func() ui.Work {
		if p := latest.Load(); p != nil {
			return ui.Work{Label: "comparing", Unit: "offsets", Done: p.Done, Total: p.Total, Bytes: p.Bytes}
		}
		return ui.Work{Label: "reading the offset map"}
	})
	off := standby.NewOffline(ctx, cfg, command.NewLogger(progress.LogWriter(), config.Log{Level: "error"}))
	defer off.Close()
	state, err := off.Open(ctx, link)
	if err != nil {
		stop()
		return err
	}
	defer limitMemory()()
	recorder := state.Verified.NewRecorder(o)
	r, err := off.Verify(ctx, link, o)
	stop()
	if errors.Is(err, verify.ErrTopics) {
		return ui.Usage(err)
	}
	if err != nil {
		return err
	}
	stored := store(ctx, state.Verified, recorder, r, off.LinkConfig(link)) // first, since a closed pipe ends the process
	if a.Output == "json" {
		err = a.Print(answer{api.Schema, r}, nil)
	} else {
		err = writeReport(a.Stdout, r)
	}
	if err != nil {
		return err
	}
	ui.Printf(a.Stderr, "%s", stored)
	if topics := slices.DeleteFunc(state.Repartitioned.Topics(), func(t string) bool { return !off.LinkConfig(link).Repartitions(t) }); len(topics) > 0 {
		ui.Printf(a.Stderr, "not compared, since they are repartitioned: %s\n", phrase.List(topics))
	}
	return a.conclude(r)
}

// limitMemory makes the garbage collector keep the comparison within a fixed amount beside the link's state, which has been
// read. By default the heap grows to twice what is in use. It returns what undoes this.
func limitMemory() (undo func()) {
	const forComparing = 120 << 20
	if os.Getenv("GOMEMLIMIT") != "" {
		return func() {}
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	before := debug.SetMemoryLimit(int64(m.Sys-m.HeapReleased) + forComparing)
	return func() { debug.SetMemoryLimit(before) }
}

// conclude prints the last line of an equal run, or returns it as an error with its exit code.
func (a *app) conclude(r verify.Report) error {
	switch line := conclusion(r); r.Result {
	case verify.Equal:
		ui.WriteResult(a.Stderr, line)
		return nil
	case verify.Incomplete:
		return ui.WithExitCode(ui.ExitPartial, errors.New(line+"\nnext: "+afterIncomplete(r)))
	default:
		return errors.New(line + "\nnext: lockstep runbook verify#after-a-mismatch")
	}
}
