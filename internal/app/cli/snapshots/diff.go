package snapshots

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/cli/move"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/when"
	"lockstep/snapshot"
)

func (a *app) snapshotDiffCommand() *cobra.Command {
	var what []string
	var exitCode bool
	cmd := &cobra.Command{
		Use:   "diff A B",
		Short: "Compare two snapshots or clusters",
		Long: `Compare two snapshots or clusters; A and B each name a snapshot or a cluster of the
configuration. Deletions, recreated topics and offsets that moved back come first. New records
are not a difference.`,
		Example: `  lockstep snapshot diff 20260131-080000.000-primary primary
  lockstep snapshot diff primary backup --what configs,acls`,
		Args: cobra.ExactArgs(2),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, part string) ([]string, cobra.ShellCompDirective) {
			names, how := a.completeSnapshots(cmd, args, part)
			if cfg, err := a.Load(cmd); err == nil {
				names = append(command.SortedKeys(cfg.Clusters), names...)
			}
			return names, how
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.CheckOutput("table", "json", "csv"); err != nil {
				return err
			}
			parts, err := partsOf(what, snapshot.Parts())
			if err != nil {
				return err
			}
			n, err := a.diffSnapshots(cmd, args, parts)
			if err == nil && n > 0 && exitCode {
				err = fmt.Errorf("they differ: %s", phrase.GroupedCount(n, "difference"))
			}
			return err
		},
	}
	cmd.Flags().StringSliceVar(&what, "what", nil, "only these parts: "+strings.Replace(partNames(snapshot.Parts()), "groups", "offsets", 1))
	cmd.Flags().BoolVar(&exitCode, "exit-code", false, "exit with 1 when they differ")
	return cmd
}

func partNames(ps []snapshot.Part) string {
	out := xslices.Map(ps, func(p snapshot.Part) string { return string(p) })
	return strings.Join(out, ", ")
}

// sameParts are the two names of the committed offsets of groups.
var sameParts = map[snapshot.Part]snapshot.Part{offsets: snapshot.Groups, snapshot.Groups: offsets}

// partsOf reads the parts that a flag names; all when it names none.
func partsOf(names []string, all []snapshot.Part) ([]snapshot.Part, error) {
	var out []snapshot.Part
	for _, n := range names {
		if other, ok := sameParts[snapshot.Part(n)]; ok && slices.Contains(all, other) {
			n = string(other)
		}
		if !slices.Contains(all, snapshot.Part(n)) {
			return nil, ui.Usage(fmt.Errorf("--what %s: want some of %s", n, partNames(all)))
		}
		out = append(out, snapshot.Part(n))
	}
	if len(out) == 0 {
		return all, nil
	}
	return out, nil
}

// comparedJSON is one side of a comparison.
type comparedJSON struct {
	Name    string    `json:"name"`
	Cluster string    `json:"cluster"`
	TakenAt time.Time `json:"taken_at"`
	Now     bool      `json:"now"` // it is a cluster, looked at just now
}

func (c comparedJSON) String() string {
	if c.Now {
		return "cluster " + c.Cluster + ", now"
	}
	return fmt.Sprintf("snapshot %s, of %s, %s ago", c.Name, when.Text(c.TakenAt.Truncate(time.Second)), ui.Age(c.TakenAt))
}

// diffAnswer is a comparison as JSON.
type diffAnswer struct {
	Schema      int                   `json:"schema"`
	A           comparedJSON          `json:"a"`
	B           comparedJSON          `json:"b"`
	Differences []snapshot.Difference `json:"differences"`
	Notes       []string              `json:"notes"`
}

// diffSnapshots prints what differs, and returns how much that is.
func (a *app) diffSnapshots(cmd *cobra.Command, names []string, parts []snapshot.Part) (int, error) {
	v, err := a.archive(cmd)
	if err != nil {
		return 0, err
	}
	defer v.close()
	snaps, sides, err := v.both(cmd.Context(), names)
	if err != nil {
		return 0, err
	}
	c := snapshot.Compare(snaps[0], snaps[1], parts)
	n := len(c.Differences)
	if a.Output != "table" {
		t := &ui.Table{Head: []string{"PART", "NAME", "A", "B"}}
		for _, d := range c.Differences {
			t.Add(string(d.Part), d.Name, d.A, d.B)
		}
		return n, a.Print(diffAnswer{api.Schema, sides[0], sides[1], append([]snapshot.Difference{}, c.Differences...), append([]string{}, c.Notes...)}, t)
	}
	ui.Printf(a.Stdout, "A  %s\nB  %s\n\n", sides[0], sides[1])
	if n > 0 {
		if err := diffTable(c.Differences).Write(a.Stdout); err != nil {
			return n, err
		}
		fmt.Fprintln(a.Stdout)
	}
	for _, note := range c.Notes {
		fmt.Fprintln(a.Stdout, "note:", ui.Printable(note))
	}
	fmt.Fprintln(a.Stdout, phrase.GroupedCount(n, "difference"))
	return n, nil
}

// both reads the two sides. Clusters are looked at side by side, so that they are of the same moment.
func (v *archive) both(ctx context.Context, names []string) (snaps [2]*snapshot.Snapshot, sides [2]comparedJSON, err error) {
	var live [2]*kafka.Cluster
	for i, name := range names {
		if _, ok := v.Config.Clusters[name]; ok {
			live[i], err = v.Named(name)
		} else if snaps[i], err = v.get(ctx, name); err != nil {
			err = fmt.Errorf("%w; clusters are %s", err, strings.Join(command.SortedKeys(v.Config.Clusters), ", "))
		}
		if err != nil {
			return snaps, sides, err
		}
	}
	var errs [2]error
	var wg sync.WaitGroup
	for i, c := range live {
		if c != nil {
			wg.Go(func() { snaps[i], errs[i] = snapshot.Take(ctx, c) })
		}
	}
	wg.Wait()
	if err := errors.Join(errs[:]...); err != nil {
		return snaps, sides, err
	}
	for i, s := range snaps {
		sides[i] = comparedJSON{Name: names[i], Cluster: s.Cluster, TakenAt: s.TakenAt, Now: live[i] != nil}
	}
	return snaps, sides, nil
}

// diffTable shows the first move.MaxMoves differences, and counts the rest.
func diffTable(ds []snapshot.Difference) *ui.Table {
	t := &ui.Table{Head: []string{"PART", "NAME", "A", "B"}}
	for i, d := range ds {
		if i == move.MaxMoves {
			t.Add("", fmt.Sprintf("and %d more: -o csv has all", len(ds)-i), "", "")
			break
		}
		t.Add(string(d.Part), d.Name, d.A, d.B)
	}
	return t
}
