package validate

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/replicator/probe"
)

// probeTargets probes every target of the configuration in turn, and prints its progress to stderr.
func (a *app) probeTargets(ctx context.Context, cfg *config.Config) ([]probe.Report, error) {
	log := command.NewLogger(a.Stderr, config.Log{Level: "error"})
	var out []probe.Report
	var failed error
	for _, name := range targetsOf(cfg) {
		dst, err := kafka.Dial(cfg.Clusters[name], kafka.Options{Logger: log})
		if err != nil {
			return out, err
		}
		report, err := probe.Run(ctx, dst, probe.Options{Logger: log, Progress: func(what string) {
			ui.Printf(a.Stderr, "probe of %s: %s\n", name, what)
		}})
		dst.Close()
		out, failed = append(out, report), errors.Join(failed, err)
		if ctx.Err() != nil {
			break
		}
	}
	return out, failed
}

func targetsOf(cfg *config.Config) []string {
	names := xslices.Set(cfg.Links, func(l config.Link) string { return l.Target })
	return command.SortedKeys(names)
}

// printProbes shows facts and promises for people.
func (a *app) printProbes(reports []probe.Report) error {
	for _, r := range reports {
		ui.Printf(a.Stdout, "\nprobe of %s, on scratch topic %s\n", r.Cluster, r.Topic)
		for _, topic := range r.Leftovers {
			ui.Printf(a.Stdout, "left over from an older probe: %s\n", topic)
		}
		if len(r.Facts) == 0 {
			continue
		}
		for _, t := range []*ui.Table{factTable(r), promiseTable(r)} {
			fmt.Fprintln(a.Stdout)
			if err := t.Write(a.Stdout); err != nil {
				return err
			}
		}
		for _, f := range r.Facts {
			if f.Result == probe.Failed || f.Result == probe.Warning {
				ui.Printf(a.Stdout, "\n%s: %s\n  %s\n%s", f.Result, f.Name, f.Detail, neededText(f))
			}
		}
	}
	return nil
}

func neededText(f probe.Fact) string {
	if f.For == "" {
		return ""
	}
	return "  needed for: " + f.For + "\n"
}

func factTable(r probe.Report) *ui.Table {
	t := &ui.Table{Head: []string{"FACT", "RESULT", "DETAIL"}}
	for _, f := range r.Facts {
		detail := f.Detail
		if f.Result != probe.OK && f.Result != probe.NotTried {
			detail = "see below"
		}
		t.Add(f.Name, f.Result, detail)
	}
	return t
}

func promiseTable(r probe.Report) *ui.Table {
	t := &ui.Table{Head: []string{"PROMISE", "HOLDS", "HOW"}}
	for _, p := range r.Promises {
		t.Add(p.Name, p.Holds, p.How)
	}
	return t
}

// brokenPromises gives promises that do not hold their exit code.
func brokenPromises(reports []probe.Report) error {
	var broken []string
	for _, r := range reports {
		for _, p := range r.Broken() {
			broken = append(broken, fmt.Sprintf("%s on %s (%s)", p.Name, r.Cluster, p.How))
		}
	}
	if len(broken) == 0 {
		return nil
	}
	return ui.Refused(fmt.Errorf("%s could not be confirmed: %s", phrase.GroupedCount(len(broken), "guarantee"), strings.Join(broken, "; ")))
}
