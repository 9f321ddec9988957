package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

const (
	// matchTimeout is the default of --timeout with --match. It bounds the storing of the maps; the comparing has no limit.
	matchTimeout = 10 * time.Minute
	// matchProgressEvery is how often a dry run reports its progress.
	matchProgressEvery = 5 * time.Second
)

// adoptMatching has the running service match the lanes of topics, shows the result, and adopts those that match.
func (a *app) adoptMatching(cmd *cobra.Command, c *ui.Consent, orders []linkOrder) error {
	if err := a.CheckConsent(c); err != nil {
		return err
	}
	svc, err := a.Service(cmd)
	if err != nil {
		return err
	}
	if !cmd.Flags().Changed("timeout") {
		c.Timeout = matchTimeout
	}
	m := &matchOrders{svc: svc, orders: orders, progress: a.Stderr}
	for i := range orders {
		o := &orders[i].order
		o.Match, o.By, o.Reason = true, standby.Operator(), c.Reason
	}
	return a.CarryOut(cmd, c, ui.Change{Plan: m.plan, Recheck: m.recheck, Do: m.do, View: &m.matchView})
}

// matchOrders are the orders of topics adopt --match. The service keeps the result of each match, so no lane is compared twice.
type matchOrders struct {
	matchView
	svc      api.Carer
	orders   []linkOrder
	progress io.Writer
}

// plan repeats the dry run for the lanes that are still being matched, until none is.
func (m *matchOrders) plan(ctx context.Context) (_ []model.OrderStep, err error) {
	m.steps, err = giveAll(ctx, m.svc, m.orders, true)
	if err != nil {
		return nil, err
	}
	matching := func(s model.OrderStep) bool { return s.Matching }
	for i := slices.IndexFunc(m.steps, matching); i >= 0; i = slices.IndexFunc(m.steps, matching) {
		ui.Printf(m.progress, "%s to go; %s: %s\n", phrase.GroupedCount(xslices.Count(m.steps, matching), "partition"), m.steps[i].Subject, m.steps[i].Does)
		pause.For(ctx, time.Second)
		if err := m.update(ctx, matching, true); err != nil {
			return nil, err
		}
	}
	return m.steps, nil
}

func isMatched(s model.OrderStep) bool { return s.Refused == "" && s.Match != nil }

// recheck refuses if a lane would not resume where the plan said.
func (m *matchOrders) recheck(ctx context.Context) error {
	shown := slices.Clone(m.steps)
	if err := m.update(ctx, isMatched, true); err != nil {
		return err
	}
	for i, s := range shown {
		if now := m.steps[i]; isMatched(s) && (!isMatched(now) || now.Does != s.Does) {
			return ui.Refused(fmt.Errorf("%s changed while the prompt was open: nothing was done; run the command again", s.Subject))
		}
	}
	return nil
}

func (m *matchOrders) do(ctx context.Context) ([]model.OrderStep, error) {
	err := m.update(ctx, isMatched, false)
	return m.steps, err
}

// update sends the order for the lanes of the selected steps, and replaces those steps.
func (m *matchOrders) update(ctx context.Context, selected func(model.OrderStep) bool, dryRun bool) error {
	var names []string
	index := make(map[string]int)
	for i, s := range m.steps {
		if selected(s) {
			names, index[s.Subject] = append(names, s.Subject), i
		}
	}
	orders, err := laneOrders(model.OrderAdopt, names)
	if err != nil {
		return err
	}
	for i := range orders {
		o := m.orders[0].order
		o.Topics, o.Lanes = nil, orders[i].order.Lanes
		orders[i].order = o
	}
	steps, err := giveAll(ctx, m.svc, orders, dryRun)
	if err != nil {
		return err
	}
	for _, s := range steps {
		if i, ok := index[s.Subject]; ok {
			m.steps[i] = s
			delete(index, s.Subject)
		} else {
			m.steps = append(m.steps, s) // the error of a node or a link
		}
	}
	for subject, i := range index {
		m.steps[i] = model.OrderStep{Subject: subject, State: m.steps[i].State, Error: "its node did not respond"}
	}
	return nil
}

// planAdoption is run --adopt --dry-run. It reads both clusters itself, and needs no data directory.
func (a *app) planAdoption(cmd *cobra.Command, cfg *config.Config) error {
	o := standby.NewOffline(cmd.Context(), cfg, command.NewLogger(a.Stderr, config.Log{Level: "warn"}))
	defer o.Close()
	var v matchView
	plan := func(ctx context.Context) ([]model.OrderStep, error) {
		for _, l := range cfg.Links {
			if l.ReverseOf != "" || l.HasRules() {
				continue
			}
			steps, err := o.PlanAdoption(ctx, l.Name, a.matchProgress(l.Name))
			if err != nil {
				return nil, fmt.Errorf("link %s: %w", l.Name, err)
			}
			v.steps = append(v.steps, steps...)
		}
		return v.steps, nil
	}
	return a.CarryOut(cmd, &ui.Consent{DryRun: true, Timeout: matchTimeout}, ui.Change{Plan: plan, View: &v})
}

func (a *app) matchProgress(link string) func(matched, all int) {
	var mu sync.Mutex // guards last
	last := time.Now()
	return func(matched, all int) {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(last) >= matchProgressEvery {
			last = time.Now()
			ui.Printf(a.Stderr, "link %s: compared %s of %s\n", link, phrase.Grouped(int64(matched)), phrase.GroupedCount(all, "partition"))
		}
	}
}

// matchView shows every partition of an adoption, with its notes.
type matchView struct{ steps []model.OrderStep }

// ShowPlan implements ui.View.
func (v *matchView) ShowPlan(w io.Writer) error {
	t := &ui.Table{Head: []string{"LANE", "RESUMES AT", "SOURCE END", "TARGET END", "EXACT FROM", "NOTES"}}
	for _, s := range v.steps {
		row, notes := []string{s.Subject, "-", "-", "-", "-"}, []string{}
		if problem := s.Refused + s.Error; problem != "" {
			notes = append(notes, "refused: "+problem)
		}
		if m := s.Match; m != nil {
			row = []string{s.Subject, ui.Offset(&m.ResumeAt), ui.Offset(&m.SourceEnd), ui.Offset(&m.TargetEnd), ui.Offset(&m.MappedFrom)}
			for _, n := range m.Notes {
				notes = append(notes, n.Text)
			}
		} else if s.Does != "" {
			notes = append(notes, s.Does)
		}
		if len(notes) == 0 {
			notes = []string{"-"}
		}
		for _, note := range notes {
			t.Add(append(row, note)...)
			row = make([]string, len(row))
		}
	}
	if err := t.Write(w); err != nil {
		return err
	}
	v.showUnchecked(w)
	ui.Printf(w, "%s to adopt, %d refused\n", phrase.GroupedCount(xslices.Count(v.steps, isMatched), "partition"), xslices.Count(v.steps, func(s model.OrderStep) bool { return s.Refused+s.Error != "" }))
	return nil
}

func (v *matchView) showUnchecked(w io.Writer) {
	printed := map[string]bool{"": true}
	for _, s := range v.steps {
		if !printed[s.Unchecked] {
			printed[s.Unchecked] = true
			ui.Printf(w, "not checked: %s\n", s.Unchecked)
		}
	}
	if slices.ContainsFunc(v.steps, func(s model.OrderStep) bool { return s.Match != nil && s.Match.MappedFrom > 0 }) {
		ui.Printf(w, "not compared: any records before EXACT FROM; topics adopt --match --from earliest compares all\n")
	}
}

// ShowResult implements ui.View.
func (v *matchView) ShowResult(w io.Writer) error {
	for _, s := range v.steps {
		if !s.Done {
			ui.Printf(w, "%s is not adopted: %s\n", s.Subject, s.Refused+s.Error)
		}
	}
	ui.Printf(w, "adopted %d of %s\n", xslices.Count(v.steps, func(s model.OrderStep) bool { return s.Done }), phrase.GroupedCount(len(v.steps), "partition"))
	return nil
}

// Answer implements ui.View.
func (v *matchView) Answer() any {
	return api.OrderAnswer{Schema: api.Schema, Steps: append([]model.OrderStep{}, v.steps...)}
}
