package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service"
	"lockstep/internal/app/service/diagnosis"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/bucket"
	"lockstep/internal/base/input"
	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/archive"
	"lockstep/internal/feature/takeover"
	"lockstep/internal/model"
	"lockstep/replicator"
)

func (a *app) runCommand() *cobra.Command {
	var how service.Mode
	var dryRun bool
	period := linkPeriodFlags()
	var timeout time.Duration
	c := &cobra.Command{
		Use:   "run",
		Short: "Run the service: replicate until stopped",
		Long: `Run the service: replicate until stopped. The first SIGINT or SIGTERM finishes the requests in
flight and stores the offsets; a second one exits at once. After an unclean exit, the next start
seals the lanes (fences older producers) and finds their offsets in the target's log.

One instance owns a link. While another is alive, run exits with code 3, or stands by if it has
--wait or cluster.peers. It takes over once the other has released the link or been silent for 30
seconds. With --take-over the other instance stops writing, and exits with code 3 if that was its
last link. With archives, it keeps running.

With --adopt, a target partition that holds a copy of the source (from MirrorMaker 2, or from before
the state topic was lost) is not copied again: once its producer has stopped, the lane resumes after
its last record. Add --dry-run to see every partition first.

A changed configuration file is applied within seconds, or at once on SIGHUP, without disturbing
other lanes. An invalid file is not applied. At the start, an error in one link or archive stops only
that one.

` + periodHelp + ` They need --once. If the link has copied
before, --from must be the earlier --from or the end of the earlier --to; otherwise use links refresh.`,
		Example: `  lockstep run -c lockstep.yaml
  lockstep run --mm2 mm2.properties
  lockstep run --once
  lockstep run --once --from yesterday --to yesterday`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			source, err := a.Source(cmd)
			if err != nil {
				return err
			}
			set, err := input.Await(cmd.Context(), func() (*service.Settings, error) { return service.LoadSettings(source) })
			if err != nil {
				return err
			}
			how.Period, err = period.Resolve(cmd, a.Stderr, time.Now())
			if err != nil {
				return err
			}
			if err := checkRunPeriod(set.First, how); err != nil {
				return err
			}
			if dryRun && !how.Adopt {
				return ui.Usage(errors.New("--dry-run shows what --adopt would do: give both, or run lockstep validate"))
			}
			if how.Adopt && len(set.First.Links) > 0 && !slices.ContainsFunc(set.First.Links, func(l config.Link) bool { return !l.HasRules() }) {
				return ui.Usage(fmt.Errorf("--adopt: %w", takeover.ErrRules))
			}
			if dryRun {
				return a.Waiting(cmd, timeout, func() error { return a.planAdoption(cmd, set.First) })
			}
			switch given := cmd.Flags().Changed(command.TimeoutFlag); {
			case given && (!how.Once || timeout <= 0):
				return ui.Usage(errors.New("--timeout needs --once or --dry-run, and a duration above 0: the service waits for as long as it takes"))
			case !given && (how.Adopt || how.Wait): // comparing and standing by advance no lane
				timeout = 0
			}
			if how.TakeOver && how.Wait {
				return ui.Usage(errors.New("--take-over does not wait, --wait does: give one of them"))
			}
			if how.Once && len(set.First.Members.Peers) > 0 {
				return ui.Usage(errors.New("--once is for one node alone: leave cluster.peers out"))
			}
			return cmp.Or(a.serve(cmd.Context(), set, how, timeout), a.checkHasRules(set.First, how))
		},
	}
	c.Flags().BoolVar(&how.Once, "once", false, "copy and archive up to the source's current end offsets, then exit")
	c.Flags().BoolVar(&how.TakeOver, "take-over", false, "take links from another instance, even a live one; never use it in a unit file")
	c.Flags().BoolVar(&how.Wait, "wait", false, "stand by while another instance owns a link")
	c.Flags().BoolVar(&how.Adopt, "adopt", false, "resume after the records that another program has copied")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "with --adopt: show where each partition would resume, and write nothing")
	c.Flags().DurationVar(&timeout, command.TimeoutFlag, onceTimeout, "with --once or --dry-run: how long to wait without progress")
	period.Add(c)
	config.AddFlags(c.Flags())
	return command.TrackItself(c)
}

// checkHasRules returns an error if a staging link of run --once names no topic, so that a job which copies nothing does not pass for a success.
func (a *app) checkHasRules(cfg *config.Config, how service.Mode) error {
	for _, l := range cfg.Links {
		if how.Once && l.Staging() && !l.HasRules() {
			return ui.Usage(fmt.Errorf("link %s has no rules, so it copies nothing: name harmless topics in unmasked, or draft rules with: %s",
				l.Name, a.Line("rules", "suggest", l.Name)))
		}
	}
	return nil
}

// checkRunPeriod returns why a run cannot have --from or --to.
func checkRunPeriod(cfg *config.Config, how service.Mode) error {
	switch {
	case how.Period.IsZero():
		return nil
	case !how.Once || how.Adopt:
		return ui.Usage(errors.New("--from and --to need --once, without --adopt; for a running service, use lockstep links refresh"))
	case len(cfg.Links) == 0:
		return ui.Usage(errors.New("--from and --to apply to staging links, and the configuration has none"))
	}
	for _, link := range cfg.Links {
		if err := standby.CheckPeriod(link, how.Period); err != nil {
			return err
		}
	}
	return nil
}

// serve runs the service. With how.Once it gives up after timeout without progress, unless that is 0.
func (a *app) serve(ctx context.Context, set *service.Settings, how service.Mode, timeout time.Duration) error {
	asked := make(chan os.Signal, 1)
	if !how.Once {
		signal.Notify(asked, syscall.SIGHUP) // before anything takes time: without it the signal would end the process
		defer signal.Stop(asked)
	}
	show := ui.NewProgress(a.Stderr)
	log, setLevel := command.NewLeveledLogger(show.LogWriter(), set.First.Log)
	o := service.Options{Version: a.Version, Logger: log, SetLevel: setLevel}
	if a.Screen && !how.Once { // anything but a terminal may be a log
		o.SignIn = func(link string) { fmt.Fprintln(show.LogWriter(), "Console:", link) }
	}
	n, err := service.New(set, o)
	if err != nil {
		return err
	}
	hard, cancel := secondSignal(ctx)
	defer cancel()
	started := time.Now()
	stop := show.Start(ctx, func() ui.Work { return ui.LaneWork(n.Lanes()) })
	err = runLoggingWaits(ctx, log, how.Once, timeout, n, func(ctx context.Context) error { return n.Run(ctx, hard, asked, how) })
	stop()
	lanes, took := n.Lanes(), time.Since(started)
	err = errors.Join(err, n.Close())
	switch {
	case err == nil:
		log.Info("lockstep stopped cleanly")
	case errors.Is(err, replicator.ErrForced):
		log.Warn("lockstep stopped with produce requests in flight; the next start seals and recovers those lanes")
	}
	summary := how.Once && how.Refresh == nil && (err == nil || ui.ExitCode(err) == ui.ExitPartial)
	if how.Once && (!summary || a.Output == "json") { // no table shows them
		for _, warning := range maskWarnings(api.CountMasks(lanes)) {
			log.Warn("a mask has no matches", "detail", warning, "remedy", unmatchedMaskRemedy)
		}
		if d := countDropped(lanes); d.Dropped > 0 {
			log.Warn("records were dropped", "detail", d.warning(), "remedy", d.remedy())
		}
	}
	if summary {
		err = errors.Join(err, a.printSummary(lanes, n.Archives(), took))
	}
	return err
}

// onceSummary is what run --once has copied.
type onceSummary struct {
	Schema  int     `json:"schema"`
	Lanes   int     `json:"lanes"`
	Records int64   `json:"records"`
	Bytes   int64   `json:"bytes"`
	Seconds float64 `json:"seconds"`
	droppedRecords

	Masks       []api.MaskCount       `json:"masks,omitempty"`
	RuleEntries []api.EntryCount      `json:"rule_entries,omitempty"`
	Archives    []model.ArchiveStatus `json:"archives,omitempty"`
}

func (a *app) printSummary(lanes []model.LaneStatus, archives []model.ArchiveStatus, took time.Duration) error {
	w := ui.LaneWork(lanes)
	s := onceSummary{api.Schema, len(lanes), w.Done, w.Bytes, took.Seconds(), countDropped(lanes), api.CountMasks(lanes), api.CountEntries(lanes), archives}
	if a.Output == "json" {
		return a.Print(s, nil)
	}
	for _, held := range archives {
		if held.Commit > 0 {
			ui.Printf(a.Stdout, "archive %s holds %s with %s (%s, %s) as of %s in %s\n", held.Name, phrase.GroupedCount(held.Topics, "topic"),
				phrase.GroupedCount(held.Partitions, "partition"), ui.HumanBytes(float64(held.Bytes)), phrase.GroupedCount(held.Gaps, "gap"), archive.TimeText(held.CommittedAt),
				bucket.Describe(held.URL))
		}
	}
	writeArchiveNotes(a.Stdout, archives)
	for _, held := range archives {
		for _, c := range diagnosis.ArchiveSelection(held) {
			ui.WriteCause(a.Stdout, linkCause{held.Name, c}.label(), c)
		}
	}
	if len(archives) > 0 && len(lanes) == 0 {
		return nil
	}
	ui.Printf(a.Stdout, "copied %s (%s) on %s in %s, %s records/s\n", phrase.GroupedCount(s.Records, "record"), ui.HumanBytes(float64(s.Bytes)),
		w.Label, ui.Seconds(&s.Seconds), phrase.Grouped(int64(float64(s.Records)/s.Seconds)))
	if s.Dropped > 0 {
		ui.Printf(a.Stdout, "\nwarning: %s\n", s.warning())
		a.remedy(s.remedy())
	}
	return a.maskLines(s.Masks, s.RuleEntries)
}

// secondSignal returns a context that ends when a signal arrives after ctx has ended.
func secondSignal(ctx context.Context) (context.Context, context.CancelFunc) {
	hard, cancel := context.WithCancel(context.WithoutCancel(ctx))
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		defer signal.Stop(signals)
		select {
		case <-ctx.Done():
		case <-hard.Done():
			return
		}
		// The signal that ended ctx is in the channel too; only one that comes after it counts.
		for range 2 {
			select {
			case <-signals:
			case <-hard.Done():
				return
			}
		}
		cancel()
	}()
	return hard, cancel
}
