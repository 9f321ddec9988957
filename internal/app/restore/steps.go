package restore

import (
	"context"
	"sync"

	"lockstep/internal/app/service"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/model"
)

// step is one part of a restore. Steps run in the order of their values.
type step int

const (
	stepCopy step = iota
	stepSchemas
	stepVerify
	stepArchivedConfigs
	stepCheckFailover
	stepPromote
	stepFinishWithRules
	stepCount
)

// stepFacts decide which steps a restore needs.
type stepFacts struct {
	rules          bool // records pass through rules, so there is no failover
	force          bool
	promotionBegan bool // in an earlier run; that has ended the copy
	problems       bool // the steps so far have found some
	relaxed        bool // the copy needed lenient configs
}

// needs reports whether a step runs. Problems end a restore while it can still be resumed, unless it is forced.
func (f stepFacts) needs(s step) bool {
	if s >= stepVerify && f.problems && !f.force && !f.promotionBegan {
		return false
	}
	switch s {
	case stepCopy:
		return !f.promotionBegan
	case stepArchivedConfigs:
		return f.relaxed
	case stepCheckFailover:
		return !f.rules && !f.promotionBegan
	case stepPromote:
		return !f.rules
	case stepFinishWithRules:
		return f.rules
	default:
		return true
	}
}

// runSteps runs the needed steps up to the first error.
func (r *Restore) runSteps(ctx context.Context, res *Result) (err error) {
	defer service.LimitMemory(ctx, r.cfg)()
	defer r.relaxed.Store(nil)
	offline := standby.NewOffline(ctx, r.cfg, r.o.Log)
	closeOffline := sync.OnceFunc(offline.Close)
	defer closeOffline()
	runner := &standby.Runner{Offline: offline}
	var promotions []model.FailoverRun
	if r.Plan.Resumes && r.o.Rules == nil {
		promotions, err = runner.FailoverRuns(ctx, r.Plan.Link)
		if err != nil {
			return err
		}
	}
	facts := stepFacts{rules: r.o.Rules != nil, force: r.o.Force, promotionBegan: len(promotions) > 0}
	actions := [stepCount]func() error{
		stepCopy:            func() error { return r.copy(ctx, res) },
		stepSchemas:         func() error { return r.reportSchemas(ctx, offline, facts.promotionBegan, res) },
		stepVerify:          func() error { return r.verify(ctx, offline, res) },
		stepArchivedConfigs: func() error { return r.applyArchivedConfigs(ctx, res) },
		stepCheckFailover:   func() error { return r.checkFailoverFindings(ctx, runner, res) },
		stepPromote:         func() error { return r.promote(ctx, runner, promotions, res) },
		stepFinishWithRules: func() error {
			closeOffline() // offline reads the state topic, which is about to be deleted
			return r.finishWithRules(ctx, res)
		},
	}
	for s := range stepCount {
		relaxed := r.relaxed.Load()
		facts.relaxed = relaxed != nil && len(*relaxed) > 0
		facts.problems = r.hasProblems(res)
		if !facts.needs(s) {
			continue
		}
		if err := actions[s](); err != nil {
			return err
		}
	}
	return nil
}
