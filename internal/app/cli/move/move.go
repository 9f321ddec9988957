package move

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/checkpoint/reset"
	"lockstep/config"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// Mover changes committed offsets on one cluster, for a reset, an import, an undo, or the restore of a snapshot. A move is the
// change of one group's offset in one partition. Look plans the moves, and Do commits them.
type Mover struct {
	Cluster *kafka.Cluster // the groups' cluster
	Config  *config.Config // its links are asked what the groups would skip; optional
	Does    string         // the change, in words
	Reason  string
	// Keep stores the old offsets of the moves, and returns the id by which an undo finds them.
	Keep  func(ctx context.Context, m *Mover, todo []reset.Move) (id string, err error)
	Again string // the command line that undoes the change, without the id
	Whole bool   // a group moves as a whole or not at all
	Spare bool   // offsets that are correct already are counted, and not committed again
	// Targets returns the wanted offsets, and the current state of their groups.
	Targets  func(ctx context.Context) (targets []reset.Target, groups checkpoint.Picture, err error)
	Warnings []string  // about the targets; added to the plan's
	At       time.Time // of look-ups by time; zero: none
	Undoes   *reset.Kept

	Plan    reset.Plan
	settled int // offsets skipped because of Spare
	records map[reset.Place]reset.Record
	Counts  reset.Counts
	ID      string // returned by Keep
}

// Look reads the groups and their partitions, and plans the moves.
func (m *Mover) Look(ctx context.Context) ([]model.OrderStep, error) {
	targets, groups, err := m.Targets(ctx)
	if err != nil {
		return nil, err
	}
	logs := reset.Logs(ctx, m.Cluster, partitionsOf(targets), m.At)
	m.Plan = reset.Make(reset.Input{Cluster: m.Cluster.Name(), Groups: groups, Logs: logs, Targets: targets,
		Members: reset.Members(ctx, m.Cluster, groups), Some: m.Spare && m.Undoes != nil})
	if len(m.Plan.Missing) > 0 {
		return nil, ui.Refused(fmt.Errorf("nothing was done: %w", MissingText(m.Plan.Missing)))
	}
	if m.Whole {
		m.Plan.Whole()
	}
	if m.Spare {
		m.settled = m.Plan.Settled()
	}
	if m.Undoes != nil {
		m.Undoes.Mention(&m.Plan)
	}
	m.Plan.Warnings = slices.Concat(m.Plan.Warnings, m.Warnings, m.skipWarnings(ctx))
	m.records = reset.Peek(ctx, m.Cluster, m.places())
	return m.Steps(), nil
}

func partitionsOf(targets []reset.Target) []checkpoint.Key {
	seen := make(map[checkpoint.Key]bool)
	var out []checkpoint.Key
	for _, t := range targets {
		if !seen[t.Key] {
			seen[t.Key] = true
			out = append(out, t.Key)
		}
	}
	return out
}

// MissingText joins the first ten errors, and counts the rest.
func MissingText(errs []error) error {
	const most = 10
	if more := len(errs) - most; more > 0 {
		errs = append(errs[:most:most], fmt.Errorf("and %s more", phrase.GroupedCount(more, "line")))
	}
	return errors.Join(errs...)
}

// Do stores the old offsets and commits the new ones.
func (m *Mover) Do(ctx context.Context) ([]model.OrderStep, error) {
	moves, counts, err := reset.Apply(ctx, reset.Cluster{C: m.Cluster}, m.Cluster.Name(), m.Plan.Moves, func(todo []reset.Move) (err error) {
		m.ID, err = m.Keep(ctx, m, todo)
		return err
	})
	if err != nil {
		return nil, err
	}
	m.Plan.Moves, m.Counts = moves, counts
	return m.Steps(), nil
}

// KeepInState returns a Mover.Keep that stores old offsets in the link's state topic on dst, and creates that topic if needed.
func KeepInState(link string, dst *kafka.Cluster) func(context.Context, *Mover, []reset.Move) (string, error) {
	return func(ctx context.Context, m *Mover, todo []reset.Move) (string, error) {
		log := statelog.New(dst, link, statelog.Options{})
		defer log.Close()
		if err := log.Ensure(ctx); err != nil {
			return "", err
		}
		before, err := reset.ReadKept(ctx, log)
		if err != nil {
			return "", err
		}
		now := time.Now()
		k := reset.Kept{ID: reset.NewID(now), At: now, By: standby.Operator(), Reason: m.Reason, Does: m.Does, Cluster: m.Cluster.Name(), Positions: reset.KeptOf(todo)}
		return k.ID, reset.Keep(ctx, log, k, before)
	}
}

// Steps returns how each move ended, for the exit code. The Mover shows the moves itself.
func (m *Mover) Steps() []model.OrderStep {
	out := make([]model.OrderStep, len(m.Plan.Moves))
	for i, v := range m.Plan.Moves {
		out[i] = model.OrderStep{Subject: v.Group + " " + v.Key.String(), Refused: v.Refused, Done: v.Done, Error: v.Error}
	}
	return out
}

// GroupsOf reads the groups that the targets name.
func GroupsOf(ctx context.Context, c *kafka.Cluster, targets []reset.Target) checkpoint.Picture {
	names := xslices.Set(targets, func(t reset.Target) string { return t.Group })
	return reset.Cluster{C: c}.Reread(ctx, slices.Sorted(maps.Keys(names)))
}
