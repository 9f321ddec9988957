// Command bench measures Lockstep beside its previous release, MirrorMaker 2 and a bare fetch-and-produce loop. It fails when
// Lockstep is a tenth worse than that release.
//
// The copiers run in turn, each as its own process, between the same two Kafka clusters. cases.go lists
// the cases, throughput.go says what is counted, and pairs.go and judge.go decide. Markdown tables go to standard
// output, all values to $BENCH_OUT (default bench/out.json), and a bar chart to an SVG file beside it. The bare loop in
// floor.go shares no code with the product except the patching of a batch header.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := command(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		stop()
		os.Exit(1)
	}
}

// command runs the benchmark, or the bare loop when the first argument is "floor".
func command(ctx context.Context, args []string) (err error) {
	if len(args) > 0 && args[0] == "floor" {
		return runFloor(ctx, args[1:])
	}
	o, err := parseOptions(args)
	if err != nil {
		return err
	}
	free, err := freeDisk(os.TempDir())
	if err != nil {
		return err
	}
	if err := checkDisk(o.cases, os.TempDir(), free); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "lockstep-bench-")
	if err != nil {
		return fmt.Errorf("create temporary directory: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := o.findPrograms(ctx, dir); err != nil {
		return err
	}
	if isTCP(o.cases[0]) && o.copierNetns == "" {
		return runInNamespaces(ctx, o, args)
	}
	res := newResult(o.rounds)
	if o.noPrevious != nil {
		res.addError("the previous release", fmt.Errorf("%w: %w", errNoPeer, o.noPrevious))
	}
	if err := measureCases(ctx, o, res); err != nil {
		return err
	}
	if slices.Contains(o.cases, caseLimits) {
		missed, err := runLimits(ctx, os.Stdout)
		if err != nil {
			missed = append(missed, err.Error())
		}
		for _, m := range missed {
			res.Failures = append(res.Failures, caseLimits+": "+m)
		}
	}
	return errors.Join(publish(o, res), res.verdict())
}

// measureCases starts the brokers, runs the selected cases except limits on them, and stops them. A case that fails does
// not stop the others.
func measureCases(ctx context.Context, o options, res *result) (err error) {
	names := slices.DeleteFunc(slices.Clone(o.cases), func(name string) bool { return name == caseLimits })
	if len(names) == 0 {
		return nil
	}
	h, err := newHost(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, h.close()) }()
	s, err := newStage(ctx, h, o)
	if err != nil {
		return err
	}
	if err := s.warmUp(ctx); err != nil {
		return fmt.Errorf("warm up the brokers: %w", err)
	}
	for i, name := range names {
		err := s.clearSource(ctx, names[i:])
		if err == nil {
			err = s.measureCase(ctx, name, res)
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			say("%s: %v", name, err)
			res.addError(name, err)
		}
	}
	return nil
}

// measureCase runs one case and adds its values and checks to res.
func (s *stage) measureCase(ctx context.Context, name string, res *result) (err error) {
	switch name {
	case caseLive:
		res.Live, err = s.live(ctx)
		if err == nil {
			res.Checks = append(res.Checks, judgeLive(res.Live)...)
		}
	case caseDelay:
		res.Latency, err = s.delay(ctx)
		if err == nil {
			res.Checks = append(res.Checks, judgeLatency(name, res.Latency, delayP99Limit)...)
		}
	case caseSteady:
		res.Steady, err = s.steady(ctx)
		if err == nil {
			res.Checks = append(res.Checks, judgeLatency(name, res.Steady, steadyP99Limit)...)
		}
	case caseVerify:
		if !slices.Contains(s.copiers, lockstep) {
			return nil
		}
		res.Verify, err = s.verifications(ctx)
		if err == nil {
			res.Checks = append(res.Checks, judgeVerify(res.Verify)...)
		}
	case caseSensitivity, caseAdopt, caseRate, caseWhole, caseHoles, caseGroups:
		if slices.Contains(s.copiers, lockstep) {
			measures := map[string]func(context.Context) ([]check, error){caseSensitivity: s.sensitivity, caseAdopt: s.adopt, caseRate: s.rate, caseWhole: s.whole, caseHoles: s.holes, caseGroups: s.groups}
			var checks []check
			checks, err = measures[name](ctx)
			res.Checks = append(res.Checks, checks...)
		}
	case casePreserveNear, casePreserveFar:
		if slices.Contains(s.copiers, lockstep) {
			var checks []check
			checks, err = s.preserve(ctx, name)
			res.Checks = append(res.Checks, checks...)
		}
	case caseArchive, caseArchiveSpeed, caseArchivePeer, caseArchiveWhole, caseArchiveAge, caseArchiveFar:
		if slices.Contains(s.copiers, lockstep) {
			var checks []check
			checks, err = s.archiveCase(ctx, name)
			res.Checks = append(res.Checks, checks...)
		}
	case caseIdle:
		if !slices.Contains(s.copiers, lockstep) {
			return nil
		}
		res.Idle, err = s.idle(ctx)
		if err == nil {
			res.Checks = append(res.Checks, judgeIdle(res.Idle)...)
		}
	default:
		cases := throughputCases()
		c := cases[slices.IndexFunc(cases, func(c throughputCase) bool { return c.name == name })]
		measure := s.throughput
		if c.dst == replicated {
			measure = s.onThreeBrokers
		}
		var t *throughput
		if t, err = measure(ctx, c); err == nil {
			res.addThroughput(c, t)
		}
	}
	return err
}

// publish prints the tables and writes the JSON file and the chart.
func publish(o options, res *result) error {
	fmt.Print("\n", res.markdown(), "\n")
	if err := res.writeJSON(o.out); err != nil {
		return err
	}
	say("all values: %s; logs: %s", o.out, o.logDir)
	if svg := res.chart(); svg != "" {
		file := strings.TrimSuffix(o.out, filepath.Ext(o.out)) + ".svg"
		if err := os.WriteFile(file, []byte(svg), 0o600); err != nil {
			return fmt.Errorf("write chart: %w", err)
		}
		say("chart: %s", file)
	}
	return nil
}

// say reports progress on standard error.
func say(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "%s %s\n", time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}
