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
	previous    string // its previous release
	noPrevious  error  // why that cannot be built, as in a shallow clone
	mirrorMaker []string
}

func parseOptions(args []string) (o options, err error) {
	fs := flag.NewFlagSet("bench", flag.ContinueOnError)
	pattern := fs.String("case", "", "regular expression that selects cases by name (default: the headline cases); tcp selects the cases over real TCP")
	copiers := fs.String("copiers", "floor,lockstep,previous,mm2", "copiers to run; floor is the bare loop, and previous the previous release")
	fs.IntVar(&o.rounds, "rounds", 3, "runs of each copier in each case")
	fs.StringVar(&o.binary, "lockstep", "", "lockstep binary to measure (default: built from this tree)")
	fs.StringVar(&o.previous, "previous", "", "lockstep binary to compare with (default: built from the previous release)")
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
		if !slices.Contains([]copier{bareLoop, lockstep, previous, mirrorMaker}, copier(name)) {
			return o, fmt.Errorf("unknown copier %q; the copiers are floor, lockstep, previous and mm2", name)
		}
		o.copiers = append(o.copiers, copier(name))
	}
	o.out = cmp.Or(os.Getenv("BENCH_OUT"), filepath.Join("bench", "out.json"))
	o.cases, err = selectCases(*pattern)
	return o, err
}

// findPrograms builds lockstep and its previous release into dir unless binaries were given, and fetches Kafka's jars on first use.
func (o *options) findPrograms(ctx context.Context, dir string) (err error) {
	o.self, err = os.Executable()
	if err != nil {
		return fmt.Errorf("find own program: %w", err)
	}
	if o.binary == "" {
		o.binary, err = build(ctx, filepath.Join(dir, "lockstep"))
	} else {
		o.binary, err = filepath.Abs(o.binary)
	}
	if err != nil {
		return err
	}
	switch {
	case o.previous != "":
		o.previous, err = filepath.Abs(o.previous)
	case slices.Contains(o.copiers, previous) || slices.Contains(o.cases, caseGroups):
		o.previous, o.noPrevious = buildCommit(ctx, dir, "")
	}
	if err != nil {
		return err
	}
	if o.noPrevious != nil {
		o.copiers = slices.DeleteFunc(o.copiers, func(c copier) bool { return c == previous })
	}
	o.mirrorMaker, err = kafkatest.MirrorMakerCommand()
	return err
}

// build compiles lockstep as `make build` does, but keeps the symbols for profilers.
func build(ctx context.Context, out string, flags ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "go", slices.Concat([]string{"build", "-trimpath", "-ldflags", "-w", "-o", out}, flags, []string{"./cmd/lockstep"})...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if text, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build lockstep: %w\n%s", err, text)
	}
	return out, nil
}

// buildCommit compiles the lockstep of an earlier commit into dir. The empty commit is the previous release.
func buildCommit(ctx context.Context, dir, commit string) (string, error) {
	name := cmp.Or(commit, "previous")
	binary := filepath.Join(dir, "lockstep-"+name)
	cmd := exec.CommandContext(ctx, "packaging/previous.sh", commit, binary)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build lockstep-%s: %w: %s", name, err, out)
	}
	return binary, nil
}
