package offsets

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/checkpoint/reset"
	"lockstep/internal/app/cli/move"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/xslices"
	"lockstep/internal/statelog"
	"lockstep/internal/when"
)

func (a *app) offsetsUndoCommand() *cobra.Command {
	var list bool
	var c changeFlags
	cmd := &cobra.Command{
		Use:   "undo [LINK] (ID | --list)",
		Short: "Undo a reset, an import or an undo",
		Long: `Restore the committed offsets that a reset, an import or an undo overwrote. Offsets that did not
exist before are deleted. The last 20 changes of a link are stored in its state topic on the
target; --list shows their IDs. An undo can be undone too.`,
		Example: `  lockstep offsets undo --link dr --list
  lockstep offsets undo --link dr 20260131-080000-96bb --dry-run`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if list == (len(args) == 1) {
				return ui.Usage(errors.New("name the change by its ID, or give --list to see them"))
			}
			s, err := a.sides(cmd)
			if err != nil {
				return err
			}
			defer s.Close()
			if list {
				return a.listKept(cmd.Context(), s)
			}
			return a.undo(cmd, &c, s, args[0])
		},
	}
	cmd.Flags().BoolVar(&list, "list", false, "list the changes that can be undone")
	c.add(cmd)
	return cmd
}

// kept reads what is kept for the link, oldest first.
func (s *sides) kept(ctx context.Context) ([]reset.Kept, error) {
	dst, err := s.cluster(sideTarget)
	if err != nil {
		return nil, err
	}
	log := statelog.New(dst, s.link.Name, statelog.Options{})
	defer log.Close()
	exists, err := log.Exists(ctx)
	if err != nil || !exists {
		return nil, err
	}
	return reset.ReadKept(ctx, log)
}

func (a *app) undo(cmd *cobra.Command, c *changeFlags, s *sides, id string) error {
	if err := a.CheckConsent(&c.Consent); err != nil {
		return err
	}
	all, err := s.kept(cmd.Context())
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(k reset.Kept) bool { return k.ID == id })
	if i < 0 {
		return ui.Usage(fmt.Errorf("link %s has no change %q: lockstep offsets undo --link %s --list shows them", s.link.Name, id, s.link.Name))
	}
	k := all[i]
	switch {
	case !k.Whole:
		return ui.Refused(fmt.Errorf("change %s was not made: the process exited before it had stored the old offsets", id))
	case k.Cluster != s.link.Source && k.Cluster != s.link.Target:
		return ui.Refused(fmt.Errorf("change %s was made on cluster %q, which is no longer part of link %s", id, k.Cluster, s.link.Name))
	}
	side := sideTarget
	if k.Cluster == s.link.Source {
		side = sideSource
	}
	m, err := a.newMover(s, side)
	if err != nil {
		return err
	}
	m.Does, m.Undoes = fmt.Sprintf("undo %s (%s)", k.ID, k.Does), &k
	m.Targets = func(ctx context.Context) ([]reset.Target, checkpoint.Picture, error) {
		targets := k.Targets()
		return targets, move.GroupsOf(ctx, m.Cluster, targets), nil
	}
	return a.move(cmd, c, m)
}

// keptAnswer lists changes as JSON, newest first.
type keptAnswer struct {
	Schema  int        `json:"schema"`
	Changes []keptJSON `json:"changes"`
}

type keptJSON struct {
	ID        string    `json:"id"`
	At        time.Time `json:"at"`
	By        string    `json:"by"`
	Reason    string    `json:"reason,omitempty"`
	Does      string    `json:"does"`
	Cluster   string    `json:"cluster"`
	Groups    int       `json:"groups"`
	Positions int       `json:"positions"`
}

func (a *app) listKept(ctx context.Context, s *sides) error {
	if err := a.CheckOutput("table", "json", "csv"); err != nil {
		return err
	}
	all, err := s.kept(ctx)
	if err != nil {
		return err
	}
	slices.Reverse(all)
	out := keptAnswer{Schema: api.Schema, Changes: []keptJSON{}}
	t := &ui.Table{Head: []string{"ID", "AT", "CLUSTER", "GROUPS", "POSITIONS", "CHANGE"}}
	for _, k := range all {
		if !k.Whole {
			continue
		}
		groups := xslices.Set(k.Positions, func(p reset.KeptPosition) string { return p.Group })
		out.Changes = append(out.Changes, keptJSON{k.ID, k.At, k.By, k.Reason, k.Does, k.Cluster, len(groups), len(k.Positions)})
		does := k.Does
		if k.Reason != "" {
			does += ": " + k.Reason
		}
		t.Add(k.ID, when.Text(k.At.Truncate(time.Second)), k.Cluster, strconv.Itoa(len(groups)),
			strconv.Itoa(len(k.Positions)), does)
	}
	return a.Print(out, t)
}
