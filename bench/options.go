package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"lockstep/internal/test/kafkatest"
)

// options say what to measure and with which programs.
type options struct {
	cases       []string
	copiers     []copier
	rounds      int
	out         string // the JSON file; the chart is written beside it
	logDir      string
	copierNetns string // set only inside the namespaces of the TCP cases

	self        string // this program
	binary      string // lockstep
	mirrorMaker []string
}

func parseOptions(args []string) (o options, err error) {
	fs := flag.NewFlagSet("bench", flag.ContinueOnError)
	pattern := fs.String("case", "", "regular expression that selects cases by name (default: the headline cases); tcp selects the cases over real TCP")
	copiers := fs.String("copiers", "floor,lockstep,mm2", "copiers to run; floor is the bare loop")
	fs.IntVar(&o.rounds, "rounds", 3, "runs of each copier in each case")
	fs.StringVar(&o.binary, "lockstep", "", "lockstep binary to measure (default: built from this tree)")
	fs.StringVar(&o.logDir, "logs", filepath.Join(".cache", "bench"), "directory that keeps each run's configuration and log")
	fs.StringVar(&o.copierNetns, "copier-netns", "", "set by the benchmark itself for the TCP cases")
	if err := fs.Parse(args); err != nil {
		return o, err
	}
	if fs.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q; select cases with -case", fs.Arg(0))
	}
	if o.rounds < 1 {
		return o, errors.New("-rounds must be at least 1")
	}
	for name := range strings.SplitSeq(*copiers, ",") {
		if !slices.Contains([]copier{bareLoop, lockstep, mirrorMaker}, copier(name)) {
			return o, fmt.Errorf("unknown copier %q; the copiers are floor, lockstep and mm2", name)
		}
		o.copiers = append(o.copiers, copier(name))
	}
	o.out = cmp.Or(os.Getenv("BENCH_OUT"), filepath.Join("bench", "out.json"))
	o.cases, err = selectCases(*pattern)
	return o, err
}

// findPrograms builds lockstep into dir unless a binary was given, and fetches Kafka's jars on first use.
func (o *options) findPrograms(ctx context.Context, dir string) (err error) {
	o.self, err = os.Executable()
	if err != nil {
		return fmt.Errorf("find own program: %w", err)
	}
	if o.binary == "" {
		o.binary, err = build(ctx, dir)
	} else {
		o.binary, err = filepath.Abs(o.binary)
	}
	if err != nil {
		return err
	}
	o.mirrorMaker, err = kafkatest.MirrorMakerCommand()
	return err
}

// build compiles lockstep as `make build` does, but keeps the symbols for profilers.
func build(ctx context.Context, dir string) (string, error) {
	out := filepath.Join(dir, "lockstep")
	cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-ldflags", "-w", "-o", out, "./cmd/lockstep")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if text, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build lockstep: %w\n%s", err, text)
	}
	return out, nil
}
