package offsets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/checkpoint/reset"
	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/cli/move"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

func (a *app) offsetsImportCommand() *cobra.Command {
	var f offsetsFlags
	var c changeFlags
	from := fileOffsets{}
	cmd := &cobra.Command{
		Use:   "import [LINK] FILE|-",
		Short: "Commit the offsets in a file",
		Long: `Commit the offsets in a file; - is standard input. The file may be:

  - the JSON or CSV of lockstep offsets export
  - lines of group,topic,partition,offset, or of topic,partition,offset with one --group
  - a table with a header, such as the output of kafka-consumer-groups.sh --describe

Any common separator and Unicode encoding works. Empty rows, comments, prompts and log lines are
skipped. If a line is ambiguous or cut off, nothing is written. The limits are 256 MiB and
2,000,000 offsets.

With --translate the file has offsets of the source, which are translated and committed on the
target. A JSON export of another cluster than the expected one is rejected. The plan, the checks
and undo work as for lockstep offsets reset.`,
		Example: `  lockstep offsets import --link dr offsets.json --dry-run
  lockstep offsets import --link dr --translate --group billing billing.csv`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			from.name, from.does = args[0], "import "+args[0]
			return a.importOffsets(cmd, &c, &f, from)
		},
	}
	f.addSide(cmd)
	cmd.Flags().StringArrayVar(&f.groups, "group", nil, "group for a file without groups, or the only one to import")
	cmd.Flags().BoolVar(&from.translate, "translate", false, "translate offsets of the source for the target")
	c.add(cmd)
	return cmd
}

// fileOffsets is a file to import.
type fileOffsets struct {
	name, does string
	translate  bool
}

func (a *app) importOffsets(cmd *cobra.Command, c *changeFlags, f *offsetsFlags, from fileOffsets) error {
	if err := f.check(); err != nil {
		return ui.Usage(err)
	}
	switch {
	case len(f.groups) > 1 || f.allGroups || len(f.topics) > 0 || f.allTopics:
		return ui.Usage(errors.New("a file selects its own groups and topics: give at most one --group, and no --topic"))
	case from.translate && f.side != sideTarget:
		return ui.Usage(errors.New("--translate commits on the target: remove --side source"))
	case from.name == stdinName && !c.Yes && !c.DryRun:
		return ui.Usage(errors.New("standard input has the offsets, so there can be no prompt: use --yes to commit them, or --dry-run to see the plan"))
	}
	file, err := a.readOffsets(cmd.Context(), from.name, func(data []byte) (reset.File, error) {
		return reset.ParseFile(data, cmp.Or(f.groups...))
	})
	if err != nil {
		return err
	}
	return a.moveOn(cmd, c, f, func(m *move.Mover) {
		m.Does, m.Whole = from.does, !from.translate
		m.Targets = func(ctx context.Context) ([]reset.Target, checkpoint.Picture, error) {
			ps, err := file.Positions, error(nil)
			switch {
			case from.translate:
				ps, err = a.translateFile(cmd, command.Link(cmd), fileLabel(from.name), file)
			case file.Origin.ClusterID != "":
				err = checkOrigin(ctx, m.Cluster, f.side, fileLabel(from.name), file.Origin)
			default:
				m.Warnings = unknownOrigin(ctx, m.Cluster, fileLabel(from.name), file)
			}
			if err != nil {
				return nil, checkpoint.Picture{}, err
			}
			file = reset.File{} // frees the memory; the plan is made only once
			targets := xslices.Map(ps, reset.Position.Target)
			for i := range targets {
				if !from.translate {
					targets[i].Kind = reset.Exactly // another offset is another record
				}
			}
			return targets, move.GroupsOf(ctx, m.Cluster, targets), nil
		}
	})
}

// translationNote says where a translation is not the very record.
func translationNote(t api.Offset) string {
	switch {
	case t.NeverCopied > 0:
		return fmt.Sprintf("%s from there on were never copied: using the first copied record", phrase.GroupedCount(t.NeverCopied, "source offset"))
	case t.Ahead > 0:
		return fmt.Sprintf("it is %s ahead of what was copied: using the end of the copy", phrase.GroupedCount(t.Ahead, "source offset"))
	}
	return ""
}

// translateFile makes positions of the target out of positions of the source, from what is on the target alone.
func (a *app) translateFile(cmd *cobra.Command, link, name string, file reset.File) ([]reset.Position, error) {
	cfg, err := a.Load(cmd)
	if err != nil {
		return nil, err
	}
	o := standby.NewOffline(cmd.Context(), cfg, command.NewLogger(a.Stderr, config.Log{Level: "error"}))
	defer o.Close()
	if err := checkSourceOrigin(cmd.Context(), o, link, name, file.Origin); err != nil {
		return nil, err
	}
	ps := file.Positions
	got, err := o.Translate(cmd.Context(), link, api.TranslateRequest{Offsets: requestOffsets(ps)})
	if err != nil {
		return nil, err
	}
	filter, err := o.LinkConfig(link).Groups.Filter()
	if err != nil {
		return nil, err
	}
	lanes, err := lanesWithMetadata(cmd.Context(), o, link, ps)
	if err != nil {
		return nil, err
	}
	out := make([]reset.Position, len(ps))
	var errs []error
	for i, t := range got {
		out[i] = ps[i]
		out[i].Group = filter.Target(ps[i].Group)
		if t.TargetOffset == nil {
			errs = append(errs, fmt.Errorf("line %d: link %s has copied nothing of %s", ps[i].Line, link, ps[i].Key))
			continue
		}
		out[i].Topic, out[i].Offset, out[i].Note = t.TargetTopic, *t.TargetOffset, translationNote(t)
		if st, ok := lanes[model.Lane{Link: link, Topic: ps[i].Topic, Partition: ps[i].Partition}]; ok && ps[i].Metadata != nil &&
			!checkpoint.KeepsMetadata(*ps[i].Metadata, st.Map, ps[i].Offset, out[i].Offset) {
			out[i].Metadata, out[i].Note = new(""), strings.TrimPrefix(out[i].Note+"; "+checkpoint.MetadataDropped, "; ")
		}
	}
	if len(errs) > 0 {
		return nil, ui.Refused(fmt.Errorf("nothing was done: %w", move.MissingText(errs)))
	}
	return out, nil
}

// lanesWithMetadata returns the lanes in which offsets have commit metadata, with all records that are on the target.
func lanesWithMetadata(ctx context.Context, o *standby.Offline, link string, ps []reset.Position) (map[model.Lane]offsetsync.LaneState, error) {
	l, err := o.Open(ctx, link)
	if err != nil {
		return nil, err
	}
	stored := make(map[model.Lane]offsetsync.LaneState)
	for _, p := range ps {
		id := model.Lane{Link: link, Topic: p.Topic, Partition: p.Partition}
		if st, ok := l.View.Lane(id); ok && st.Fault == nil && p.Metadata != nil && *p.Metadata != "" {
			stored[id] = st
		}
	}
	return l.Landed(ctx, stored)
}
