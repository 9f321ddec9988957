package snapshots

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"lockstep/checkpoint/reset"
	"lockstep/config"
	"lockstep/internal/app/cli/move"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/grants"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/snapshot"
	"lockstep/topicsync/acl"
)

// restorer puts back what a snapshot has, and takes a snapshot of the present state before it does. Positions of groups are its
// mover's; without targets there are none.
type restorer struct {
	move.Mover
	things func(now *snapshot.Snapshot) ([]snapshot.Change, error) // nil: positions only
	store  *snapshot.Store

	changes []snapshot.Change
	before  *snapshot.Snapshot
}

// restore has a restorer made, plans, asks and restores.
func (a *app) restore(cmd *cobra.Command, c *ui.Consent, with func(*archive) (*restorer, error)) error {
	if err := a.CheckConsent(c); err != nil {
		return err
	}
	v, err := a.archive(cmd)
	if err != nil {
		return err
	}
	defer v.close()
	r, err := with(v)
	if err != nil {
		return err
	}
	r.Reason, r.store, r.Keep, r.Again = c.Reason, v.opened, r.keepInStore, "lockstep snapshot undo"+a.ConfigFlags()
	r.Config = v.cfg
	return a.CarryOut(cmd, c, ui.Change{Plan: r.look, Do: r.do, View: r})
}

// look makes the plan.
func (r *restorer) look(ctx context.Context) ([]model.OrderStep, error) {
	if r.Targets != nil {
		if _, err := r.Mover.Look(ctx); err != nil {
			return nil, err
		}
	}
	if r.things != nil {
		now, err := snapshot.Take(ctx, r.Cluster)
		if err != nil {
			return nil, err
		}
		r.changes, err = r.things(now)
		if err != nil {
			return nil, ui.Refused(err)
		}
		if err := snapshot.RefuseIneffective(ctx, r.Cluster, now, r.changes); err != nil {
			return nil, err
		}
	}
	return r.steps(), nil
}

// do takes the snapshot first: that may take some seconds, in which the groups could change.
func (r *restorer) do(ctx context.Context) ([]model.OrderStep, error) {
	var err error
	r.before, err = snapshot.Take(ctx, r.Cluster)
	if err != nil {
		return nil, fmt.Errorf("nothing was done: %w", err)
	}
	snapshot.Recheck(r.changes, r.before)
	r.changes, err = snapshot.Guard(ctx, r.Cluster, needsOn(r.Cluster.Name(), r.Config.Links), r.before, r.changes)
	if err != nil {
		return nil, fmt.Errorf("nothing was done: %w", err)
	}
	if r.Targets != nil {
		if _, err := r.Mover.Do(ctx); err != nil {
			return nil, err
		}
	}
	if snapshot.Pending(r.changes) > 0 {
		if r.ID == "" { // no position is written
			r.ID, err = r.keepInStore(ctx, &r.Mover, nil)
			if err != nil {
				return nil, fmt.Errorf("nothing was done: save the current state: %w", err)
			}
		}
		r.Counts.Written += snapshot.Pending(r.changes)
		r.Counts.Verified += snapshot.Write(ctx, r.Cluster, r.changes)
	}
	return r.steps(), nil
}

// needsOn returns the access that links and an undo need on a cluster. It leaves out reverse links, which are usually idle: their
// target may well have read-only topics.
func needsOn(cluster string, links []config.Link) acl.Needs {
	needs := make(acl.Needs)
	needs.AddGrants([]grants.Grant{{Resource: grants.Cluster, Operation: grants.Alter}})
	for _, l := range links {
		switch {
		case l.ReverseOf != "":
		case l.Source == cluster:
			needs.Add(l, grants.Source)
		case l.Target == cluster:
			needs.Add(l, grants.Target)
		}
	}
	return needs
}

// keepInStore adds what is about to be overwritten to the snapshot, and stores it.
func (r *restorer) keepInStore(ctx context.Context, m *move.Mover, todo []reset.Move) (string, error) {
	r.before.By, r.before.Reason, r.before.Before = standby.Operator(), m.Reason, snapshot.NewBefore(m.Does, todo, r.changes)
	return r.store.Put(ctx, r.before)
}

func (r *restorer) steps() []model.OrderStep {
	out := r.Mover.Steps()
	for _, c := range r.changes {
		out = append(out, model.OrderStep{Subject: c.String(), State: shownValue(c.Now), Does: "becomes " + shownValue(c.Value), CanUndo: true,
			Refused: c.Refused, Done: c.Done, Error: c.Error})
	}
	return out
}

func shownValue(v *string) string {
	if v == nil {
		return snapshot.None
	}
	return cmp.Or(*v, `""`)
}

// ShowPlan implements view.
func (r *restorer) ShowPlan(w io.Writer) error {
	if r.Targets != nil {
		if err := r.Mover.ShowPlan(w); err != nil {
			return err
		}
	} else {
		ui.Printf(w, "%s, on cluster %s\n", r.Does, r.Cluster.Name())
	}
	if r.things == nil {
		return nil
	}
	fmt.Fprintln(w)
	if len(r.changes) > 0 {
		t := &ui.Table{Head: []string{"PART", "NAME", "IS", "BECOMES"}}
		for _, c := range r.changes[:min(len(r.changes), move.MaxMoves)] {
			t.Add(string(c.Part), c.String(), shownValue(c.Now), cmp.Or(c.Refused, shownValue(c.Value)))
		}
		if more := len(r.changes) - move.MaxMoves; more > 0 {
			t.Add("", fmt.Sprintf("and %d more: -o json has all", more), "", "")
		}
		if err := t.Write(w); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
	ui.Printf(w, "%s of topic configs, ACLs and quotas\n", phrase.GroupedCount(len(r.changes), "change"))
	return nil
}

// ShowResult implements view.
func (r *restorer) ShowResult(w io.Writer) error {
	var lines []string
	for _, c := range r.changes {
		if why := cmp.Or(c.Refused, c.Error); why != "" {
			lines = append(lines, fmt.Sprintf("not done: %s: %s", ui.Printable(c.String()), why))
		}
	}
	for _, l := range move.FirstOf(lines) {
		fmt.Fprintln(w, l)
	}
	return r.Mover.ShowResult(w)
}

// restoreAnswer is the plan of a restore, or how it ended, as JSON.
type restoreAnswer struct {
	move.Response
	Changes []restoreChangeJSON `json:"changes"` // of settings, permissions and quotas
}

type restoreChangeJSON struct {
	Part    snapshot.Part `json:"part"`
	Name    string        `json:"name"`
	Is      *string       `json:"is"` // null: there is none
	Becomes *string       `json:"becomes"`
	Refused string        `json:"refused,omitempty"`
	Done    bool          `json:"done"`
	Error   string        `json:"error,omitempty"`
}

// Answer implements ui.View.
func (r *restorer) Answer() any {
	out := restoreAnswer{Response: r.Moves(), Changes: make([]restoreChangeJSON, len(r.changes))}
	for i, c := range r.changes {
		out.Changes[i] = restoreChangeJSON{c.Part, c.String(), c.Now, c.Value, c.Refused, c.Done, c.Error}
	}
	return out
}
