package snapshots

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
	"lockstep/snapshot"
)

// app holds the commands of this package.
type app struct{ *command.Env }

// Command returns lockstep snapshot.
func Command(e *command.Env) *cobra.Command {
	a := &app{e}
	c := &cobra.Command{
		Use:   "snapshot",
		Short: "Save, compare and restore offsets, configs and ACLs",
		Long: `A snapshot holds a cluster's committed offsets, topics, topic configs, ACLs, quotas and user
names, but no records. Snapshots are stored at snapshots.store. These commands connect to the
clusters in the configuration; they need no service.`,
		Example: `  lockstep snapshot create
  lockstep snapshot list`,
	}
	c.AddCommand(a.snapshotCreateCommand(), a.snapshotListCommand(), a.snapshotShowCommand(), a.snapshotDiffCommand(), a.snapshotRestoreCommand(), a.snapshotUndoCommand())
	return c
}

// archive is the place where snapshots are, with the clusters that they are of. Both are opened when they are asked for.
type archive struct {
	standby.Clusters
	cfg    *config.Config
	env    *command.Env
	opened *snapshot.Store
}

// archive reads the configuration. The caller closes it.
func (a *app) archive(cmd *cobra.Command) (*archive, error) {
	cfg, err := a.Direct(cmd, "snapshot")
	if err != nil {
		return nil, err
	}
	return &archive{cfg: cfg, env: a.Env, Clusters: standby.NewClusters(cfg, command.NewLogger(a.Stderr, config.Log{Level: "error"}))}, nil
}

// withArchive returns the RunE of a command that works on the archive, and prints in any format.
func (a *app) withArchive(run func(cmd *cobra.Command, v *archive, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if err := a.CheckOutput("table", "json", "csv"); err != nil {
			return err
		}
		v, err := a.archive(cmd)
		if err != nil {
			return err
		}
		defer v.close()
		return run(cmd, v, args)
	}
}

func (v *archive) close() {
	v.Clusters.Close()
	if v.opened != nil {
		_ = v.opened.Close() // nothing is left to be written
	}
}

// store opens the configured snapshot store. With create, a missing directory is created.
func (v *archive) store(ctx context.Context, create bool) (*snapshot.Store, error) {
	if v.opened != nil {
		return v.opened, nil
	}
	err := v.env.CheckPath("snapshots.store", input.StoreDirectory(v.Config.Snapshots.Store))
	if err != nil {
		return nil, err
	}
	v.opened, err = snapshot.Open(ctx, v.Config.SnapshotStore(), create)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w (snapshots.store names it, and lockstep snapshot create creates a directory)", err)
	}
	if err != nil {
		return nil, fmt.Errorf("%w (snapshots.store names it)", err)
	}
	return v.opened, nil
}

// list returns the snapshots of a cluster, or with "" of all, newest first.
func (v *archive) list(ctx context.Context, cluster string) ([]snapshot.Entry, error) {
	s, err := v.store(ctx, false)
	if err != nil {
		return nil, err
	}
	return s.List(ctx, cluster)
}

// known refuses a name that is no cluster's.
func (v *archive) known(cluster string) error {
	if err := v.Config.Invalid.Of(config.ClusterPart(cluster)); err != nil {
		return err
	}
	if _, ok := v.Config.Clusters[cluster]; !ok {
		return ui.Usage(fmt.Errorf("the configuration has no cluster %q, but %s", cluster, strings.Join(command.SortedKeys(v.Config.Clusters), ", ")))
	}
	return nil
}

// get reads a snapshot. A name that there is none of is the command line's fault.
func (v *archive) get(ctx context.Context, name string) (*snapshot.Snapshot, error) {
	store, err := v.store(ctx, false)
	if err != nil {
		return nil, err
	}
	s, err := store.Get(ctx, name)
	if errors.Is(err, snapshot.ErrNotFound) {
		return nil, ui.Usage(fmt.Errorf("%w: lockstep snapshot list shows them", err))
	}
	return s, err
}

// take takes a snapshot of a cluster, without storing it.
func (v *archive) take(ctx context.Context, cluster string) (*snapshot.Snapshot, error) {
	c, err := v.Named(cluster)
	if err != nil {
		return nil, err
	}
	return snapshot.Take(ctx, c)
}

// completeSnapshots offers the names of snapshots.
func (a *app) completeSnapshots(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	v, err := a.archive(cmd)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	defer v.close()
	ctx, cancel := context.WithTimeout(cmd.Context(), command.CompleteWithin)
	defer cancel()
	all, err := v.list(ctx, "")
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var out []string
	for _, e := range all {
		if !slices.Contains(args, e.Name) {
			out = append(out, e.Name)
		}
	}
	return out, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveKeepOrder
}

// snapshotJSON is a snapshot in a list.
type snapshotJSON struct {
	Name      string             `json:"name"`
	Cluster   string             `json:"cluster"`
	TakenAt   time.Time          `json:"taken_at"`
	Good      bool               `json:"good"`
	Error     string             `json:"error,omitempty"` // why it cannot be used
	Missing   []snapshot.Missing `json:"missing"`
	Groups    int                `json:"groups"`
	Positions int                `json:"positions"`
	Topics    int                `json:"topics"`
	Bytes     int64              `json:"bytes,omitempty"`
	Reason    string             `json:"reason,omitempty"`
	Before    string             `json:"before,omitempty"` // the restore that it was taken before
}

func snapshotOf(name string, s snapshot.Summary, size int64, err error) snapshotJSON {
	out := snapshotJSON{Name: name, Cluster: s.Cluster, TakenAt: s.TakenAt, Good: err == nil && s.Good(), Missing: append([]snapshot.Missing{}, s.Missing...),
		Groups: s.Groups, Positions: s.Positions, Topics: s.Topics, Bytes: size, Reason: s.Reason, Before: s.Before}
	if err != nil {
		out.Error = err.Error()
	}
	return out
}

// state says in a word or two whether a snapshot can be relied on.
func (s snapshotJSON) state() string {
	var lacks []string
	for _, m := range s.Missing {
		if !slices.Contains(lacks, string(m.Part)) {
			lacks = append(lacks, string(m.Part))
		}
	}
	switch {
	case s.Error != "":
		return "unusable"
	case len(lacks) > 0:
		return "lacks " + strings.Join(lacks, ", ")
	}
	return "whole"
}

// why is what a snapshot was taken for, or what is wrong with it.
func (s snapshotJSON) why() string {
	switch {
	case s.Error != "":
		return s.Error
	case s.Before != "":
		return "before " + s.Before
	}
	return s.Reason
}

// snapshotsAnswer lists snapshots.
type snapshotsAnswer struct {
	Schema    int            `json:"schema"`
	Snapshots []snapshotJSON `json:"snapshots"`
}

func (a *app) printSnapshots(all []snapshotJSON) error {
	t := &ui.Table{Head: []string{"NAME", "AGE", "GROUPS", "POSITIONS", "TOPICS", "STATE", "WHY"}}
	for _, s := range all {
		age := a.Cell(ui.Age(s.TakenAt), new(time.Since(s.TakenAt).Round(time.Second).Seconds()))
		t.Add(s.Name, age, strconv.Itoa(s.Groups), strconv.Itoa(s.Positions), strconv.Itoa(s.Topics), s.state(), s.why())
	}
	return a.Print(snapshotsAnswer{Schema: api.Schema, Snapshots: append([]snapshotJSON{}, all...)}, t)
}

// tellMissing says what snapshots lack, on standard error: tables and files have no place for it.
func (a *app) tellMissing(all []snapshotJSON) {
	for _, s := range all {
		if s.Error != "" {
			ui.Printf(a.Stderr, "%s: %s\n", s.Name, s.Error)
		}
		for _, m := range s.Missing {
			ui.Printf(a.Stderr, "%s lacks %s: %s\n", s.Name, m.Part, m.Why)
		}
	}
}
