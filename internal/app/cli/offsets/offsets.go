package offsets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/checkpoint/reset"
	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/kafka"
)

// app holds the commands of this package.
type app struct{ *command.Env }

// Command returns lockstep offsets.
func Command(e *command.Env) *cobra.Command {
	a := &app{e}
	c := &cobra.Command{
		Use:   "offsets",
		Short: "List, export, import, reset and undo committed offsets",
		Long: `List, export, import, reset and undo the committed offsets of consumer groups, on either cluster
of a link. These commands connect to the clusters in the configuration; they need no service.`,
		Example: `  lockstep offsets list --link dr --group billing
  lockstep offsets export --link dr --all-groups -o json > offsets.json`,
	}
	for _, sub := range []*cobra.Command{a.offsetsListCommand(), a.offsetsExportCommand(), a.offsetsResetCommand(), a.offsetsImportCommand(), a.offsetsUndoCommand()} {
		c.AddCommand(e.OneLink(sub))
	}
	return c
}

// The sides of a link.
const (
	sideSource = "source"
	sideTarget = "target"
)

var errEmptyGroup = errors.New("--group is empty: name a group; --all-groups includes the group without a name")

// offsetsFlags select committed offsets.
type offsetsFlags struct {
	side      string
	groups    []string
	allGroups bool
	topics    []string
	allTopics bool
}

func (f *offsetsFlags) addSide(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.side, "side", sideTarget, "cluster of the link: target or source")
}

func (f *offsetsFlags) addChoice(cmd *cobra.Command) {
	fl := cmd.Flags()
	fl.StringArrayVar(&f.groups, "group", nil, "consumer group; may be repeated")
	fl.BoolVar(&f.allGroups, "all-groups", false, "all groups with committed offsets")
	fl.StringArrayVar(&f.topics, "topic", nil, "topic, or partitions as orders:0,1; may be repeated")
	fl.BoolVar(&f.allTopics, "all-topics", false, "all topics in which a group has committed offsets")
}

func (f *offsetsFlags) check() error {
	switch {
	case f.side != sideSource && f.side != sideTarget:
		return fmt.Errorf("--side %q: want target or source", f.side)
	case len(f.groups) > 0 && f.allGroups:
		return errors.New("--group and --all-groups exclude each other")
	case len(f.topics) > 0 && f.allTopics:
		return errors.New("--topic and --all-topics exclude each other")
	case slices.Contains(f.groups, ""):
		return errEmptyGroup
	}
	return nil
}

// sides are the clusters of a link. They are dialled when they are asked for.
type sides struct {
	link config.Link
	standby.Clusters
	cfg *config.Config
	log *slog.Logger
}

// sides reads the configuration and finds the link. The caller closes it.
func (a *app) sides(cmd *cobra.Command) (*sides, error) {
	if a.Server != "" {
		return nil, ui.Usage(errors.New("offsets connects to the clusters directly, not through a service: use -c instead of --server"))
	}
	cfg, err := a.Load(cmd)
	if err != nil {
		return nil, err
	}
	l, ok := cfg.Link(command.Link(cmd))
	if !ok {
		return nil, api.NotFound("", "the configuration has no link %q", command.Link(cmd))
	}
	log := command.NewLogger(a.Stderr, config.Log{Level: "error"})
	return &sides{l, standby.NewClusters(cfg, log), cfg, log}, nil
}

// cluster returns the cluster of one side.
func (s *sides) cluster(side string) (*kafka.Cluster, error) {
	name := s.link.Target
	if side == sideSource {
		name = s.link.Source
	}
	return s.Named(name)
}

// onSource returns the reverse of TargetTopic, which gives "" for a topic that is no mirror. A name made by topics.renames may not
// show its source topic, so the link's stored lanes decide. Without a state topic, the patterns alone do.
func (s *sides) onSource(ctx context.Context) (func(topic string) string, error) {
	stored := make(map[string]string)
	if s.link.RenamesByPattern() {
		off := standby.NewOffline(ctx, s.cfg, s.log)
		defer off.Close()
		var err error
		if stored, err = off.SourceTopics(ctx, s.link.Name); err != nil {
			return nil, err
		}
	}
	return func(topic string) string {
		src, _ := s.link.SourceTopic(topic)
		return cmp.Or(stored[topic], src)
	}, nil
}

// groupOn returns what a group is called on a side that is called name on the other; "" when there is no such name.
func (s *sides) groupOn(side, name string) (string, error) {
	filter, err := s.link.Groups.Filter()
	if err != nil {
		return "", err
	}
	if side == sideSource {
		src, _ := filter.Source(name)
		return src, nil
	}
	return filter.Target(name), nil
}

// observe reads the groups that the flags name; none when no flag names any.
func (f *offsetsFlags) observe(ctx context.Context, c *kafka.Cluster) (checkpoint.Picture, error) {
	if !f.allGroups {
		return reset.Cluster{C: c}.Reread(ctx, f.groups), nil
	}
	return checkpoint.Observe(ctx, c, nil)
}

// unread says which groups could not be read.
func unread(p checkpoint.Picture) error {
	var errs []error
	for _, g := range command.SortedKeys(p.Failed) {
		errs = append(errs, fmt.Errorf("group %q: %w", g, p.Failed[g]))
	}
	return errors.Join(append(errs, p.Partial)...)
}

// chosen reports which of a group's positions the topics of the command line mean; all when there are none.
func chosen(topics []reset.Topic) func(checkpoint.Key) bool {
	return func(k checkpoint.Key) bool { return reset.Covers(topics, k) }
}
