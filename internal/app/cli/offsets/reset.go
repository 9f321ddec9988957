package offsets

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/checkpoint"
	"lockstep/checkpoint/reset"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/cli/move"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/when"
)

// resetFlags say where positions shall go: one of them is given.
type resetFlags struct {
	earliest, latest, current bool
	offset, shift             int64
	datetime, duration, file  string
}

var resetForms = []string{"to-earliest", "to-latest", "to-current", "to-offset", "shift-by", "to-datetime", "by-duration", "from-file"}

func (r *resetFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.BoolVar(&r.earliest, "to-earliest", false, "to the log start offset")
	f.BoolVar(&r.latest, "to-latest", false, "to the log end offset")
	f.BoolVar(&r.current, "to-current", false, "to the committed offset, moved into the log if it is outside")
	f.Int64Var(&r.offset, "to-offset", 0, "to this offset")
	f.Int64Var(&r.shift, "shift-by", 0, "by this many offsets; negative goes back")
	f.StringVar(&r.datetime, "to-datetime", "", "to the first record at or after this time")
	f.StringVar(&r.duration, "by-duration", "", "to the first record at most this old: 90m, PT1H30M, P1D")
	f.StringVar(&r.file, "from-file", "", "to the offsets in a file, as offsets import reads it")
}

// spec returns the form that is given, and its words.
func (r *resetFlags) spec(cmd *cobra.Command, now time.Time) (reset.Spec, string, error) {
	given := slices.DeleteFunc(slices.Clone(resetForms), func(name string) bool { return !cmd.Flags().Changed(name) })
	if len(given) != 1 {
		return reset.Spec{}, "", fmt.Errorf("give exactly one of --%s; %d are given", strings.Join(resetForms, ", --"), len(given))
	}
	words := "reset --" + given[0]
	switch given[0] {
	case "to-earliest":
		return reset.Spec{Kind: reset.ToEarliest}, words, onlyTrue(given[0], r.earliest)
	case "to-latest":
		return reset.Spec{Kind: reset.ToLatest}, words, onlyTrue(given[0], r.latest)
	case "to-current":
		return reset.Spec{Kind: reset.ToCurrent}, words, onlyTrue(given[0], r.current)
	case "to-offset":
		if r.offset < 0 {
			return reset.Spec{}, "", fmt.Errorf("--to-offset %d: offsets start at 0", r.offset)
		}
		return reset.Spec{Kind: reset.Exactly, N: r.offset}, fmt.Sprintf("%s %d", words, r.offset), nil
	case "shift-by":
		return reset.Spec{Kind: reset.ShiftBy, N: r.shift}, fmt.Sprintf("%s %d", words, r.shift), nil
	case "to-datetime":
		t, err := when.Parse(r.datetime, now)
		if err != nil {
			return reset.Spec{}, "", fmt.Errorf("--to-datetime: %w", err)
		}
		return reset.Spec{Kind: reset.ToTime, At: t}, words + " " + when.Text(t), nil
	case "by-duration":
		d, err := when.ParseDuration(r.duration)
		if err != nil {
			return reset.Spec{}, "", fmt.Errorf("--by-duration: %w", err)
		}
		t := now.Add(-d).UTC()
		return reset.Spec{Kind: reset.ToTime, At: t}, fmt.Sprintf("%s %s (to %s)", words, r.duration, when.Text(t)), nil
	}
	return reset.Spec{}, words + " " + r.file, nil
}

func onlyTrue(name string, value bool) error {
	if !value {
		return fmt.Errorf("--%s takes no value", name)
	}
	return nil
}

func (a *app) offsetsResetCommand() *cobra.Command {
	var f offsetsFlags
	var r resetFlags
	var c changeFlags
	cmd := &cobra.Command{
		Use:   "reset [LINK] --group G --topic T --to-…",
		Short: "Change the committed offsets of groups without members",
		Long: `Change committed offsets, with the options of kafka-consumer-groups.sh --reset-offsets. The plan
shows each old and new offset with the key and UTC time of the record there. Groups with members,
and a --to-offset outside the log, are refused.

The old offsets are stored first, for lockstep offsets undo. The new ones are read back, and then
watched for some seconds: the command fails if a client that commits without being a member of
the group overwrites them.

--topic takes a topic's name on the cluster that --side selects. With --all-groups, only offsets
that a group already has are changed. A time needs a zone or a unit: 2026-01-31T08:00:00Z,
"2026-01-31 09:00:00+01:00", 1769846400s or 1769846400000ms.`,
		Example: `  lockstep offsets reset --link dr --group billing --all-topics --by-duration 90m --dry-run
  lockstep offsets reset --link dr --group billing --topic orders:0 --to-offset 500`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			spec, words, err := r.spec(cmd, time.Now())
			if err != nil {
				return ui.Usage(err)
			}
			if cmd.Flags().Changed("from-file") {
				return a.importOffsets(cmd, &c, &f, fileOffsets{name: r.file, does: words})
			}
			return a.resetOffsets(cmd, &c, &f, spec, words)
		},
	}
	f.addSide(cmd)
	f.addChoice(cmd)
	r.add(cmd)
	c.add(cmd)
	return cmd
}

func (a *app) resetOffsets(cmd *cobra.Command, c *changeFlags, f *offsetsFlags, spec reset.Spec, words string) error {
	if err := f.check(); err != nil {
		return ui.Usage(err)
	}
	switch {
	case len(f.groups) == 0 && !f.allGroups:
		return ui.Usage(errors.New("name groups with --group, or give --all-groups"))
	case len(f.topics) == 0 && !f.allTopics:
		return ui.Usage(errors.New("name topics with --topic, or give --all-topics"))
	}
	topics, err := reset.ParseTopics(f.topics)
	if err != nil {
		return ui.Usage(err)
	}
	return a.moveOn(cmd, c, f, func(m *move.Mover) {
		m.Does, m.At, m.Whole = words, spec.At, spec.Kind == reset.Exactly
		m.Targets = func(ctx context.Context) ([]reset.Target, checkpoint.Picture, error) {
			return resetTargets(ctx, m.Cluster, f, topics, spec)
		}
	})
}

// moveOn makes a mover for the cluster that the flags name, has it filled in, and moves.
func (a *app) moveOn(cmd *cobra.Command, c *changeFlags, f *offsetsFlags, fill func(*move.Mover)) error {
	if err := a.CheckConsent(&c.Consent); err != nil {
		return err
	}
	s, err := a.sides(cmd)
	if err != nil {
		return err
	}
	defer s.Close()
	m, err := a.newMover(s, f.side)
	if err != nil {
		return err
	}
	fill(m)
	return a.move(cmd, c, m)
}

func (a *app) newMover(s *sides, side string) (*move.Mover, error) {
	cluster, err := s.cluster(side)
	if err != nil {
		return nil, err
	}
	dst, err := s.cluster(sideTarget)
	if err != nil {
		return nil, err
	}
	again := "lockstep offsets undo --link " + s.link.Name + a.ConfigFlags()
	return &move.Mover{Cluster: cluster, Config: s.cfg, Keep: move.KeepInState(s.link.Name, dst), Again: again}, nil
}

// resetTargets lists what a reset is about.
func resetTargets(ctx context.Context, c *kafka.Cluster, f *offsetsFlags, topics []reset.Topic, spec reset.Spec) ([]reset.Target, checkpoint.Picture, error) {
	p, err := f.observe(ctx, c)
	if err != nil {
		return nil, p, err
	}
	if f.allGroups && unread(p) != nil {
		return nil, p, fmt.Errorf("nothing is changed, because some groups cannot be read: %w", unread(p))
	}
	var named []checkpoint.Key
	if len(topics) > 0 {
		if named, err = reset.Partitions(ctx, c, topics); err != nil {
			return nil, p, ui.Usage(err)
		}
	}
	var out []reset.Target
	for _, g := range groupNames(p, f.groups) {
		keys := named
		if f.allGroups || len(topics) == 0 {
			keys = positionsIn(p.Groups[g], chosen(topics))
		}
		for _, k := range keys {
			out = append(out, reset.Target{Group: g, Key: k, Spec: spec})
		}
		if len(keys) == 0 && !f.allGroups {
			return nil, p, ui.Refused(fmt.Errorf("group %q has no committed offsets on cluster %s%s", g, c.Name(), because(p, g)))
		}
	}
	return out, p, nil
}

// because adds why a group's positions are not known.
func because(p checkpoint.Picture, group string) string {
	if err := errors.Join(p.Failed[group], p.Partial); err != nil {
		return fmt.Sprintf(" that could be read: %v", err)
	}
	if g, ok := p.Groups[group]; ok && !g.Supported() {
		return fmt.Sprintf(": it is a %s group", g.Type)
	}
	return ""
}

// groupNames are the groups that were named, or all that are there.
func groupNames(p checkpoint.Picture, named []string) []string {
	if len(named) == 0 {
		return command.SortedKeys(p.Groups)
	}
	out := slices.Clone(named)
	slices.Sort(out)
	return slices.Compact(out)
}

// positionsIn lists the group's positions that are meant. Those that a transaction holds count: the plan says so.
func positionsIn(g checkpoint.Group, is func(checkpoint.Key) bool) []checkpoint.Key {
	out := xslices.Filter(slices.AppendSeq(slices.Collect(maps.Keys(g.Offsets)), maps.Keys(g.Unstable)), is)
	slices.SortFunc(out, checkpoint.Key.Compare)
	return out
}

// changeFlags are the flags of every command that commits offsets.
type changeFlags struct {
	ui.Consent
	watch time.Duration
}

// defaultWatch is longer than the 5 s after which Kafka's clients commit by default.
const defaultWatch = 6 * time.Second

func (c *changeFlags) add(cmd *cobra.Command) {
	c.AddFlags(cmd)
	cmd.Flags().DurationVar(&c.watch, "watch", defaultWatch, "how long to check that no client overwrites the offsets")
}

// move shows the plan, prompts, commits, and checks that the offsets stay.
func (a *app) move(cmd *cobra.Command, c *changeFlags, m *move.Mover) error {
	m.Reason = c.Reason
	err := a.CarryOut(cmd, &c.Consent, ui.Change{Plan: m.Look, Do: m.Do, View: m})
	written := reset.Watchable(m.Plan.Moves)
	if len(written) == 0 || c.watch <= 0 {
		return err
	}
	if a.Interactive {
		fmt.Fprintf(a.Stderr, "checking for %v that no client overwrites the offsets; Ctrl-C or --watch 0 skips this\n", c.watch)
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), c.watch)
	defer cancel()
	return errors.Join(err, reset.Watch(ctx, reset.Cluster{C: m.Cluster}, written))
}
