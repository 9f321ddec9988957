package service

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"lockstep/api"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/model"
	"lockstep/verify"
)

// verifyRunLimit bounds a requested verification. It ends one that never catches up with the producers.
const verifyRunLimit = 24 * time.Hour

var (
	errVerifyCancelled   = errors.New("an operator cancelled the run; the next one resumes from the stored progress")
	errVerifyTooLong     = errors.New("the run reached its limit of 24 hours; the next one resumes from the stored progress")
	errVerifyInterrupted = errors.New("the link stopped or the leader changed; the next run resumes from the stored progress")
)

// verifyRun is a verification that was requested over HTTP. Its outcome is stored step by step, like that of a scheduled one.
type verifyRun struct {
	cancel context.CancelCauseFunc
	done   chan struct{}

	mu    sync.Mutex // guards shown
	shown api.VerificationRun
}

func (v *verifyRun) update(change func(*api.VerificationRun)) {
	v.mu.Lock()
	defer v.mu.Unlock()
	change(&v.shown)
}

// show returns nil for a nil run.
func (v *verifyRun) show() *api.VerificationRun {
	if v == nil {
		return nil
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	return new(v.shown)
}

// runRequested runs a verification, unless another requested one is running. It sends to started which of these it does.
func (v *verifier) runRequested(ctx context.Context, req api.VerificationRequest, started chan<- error) {
	if _, err := v.Verified.Open(req.Topics); err != nil {
		started <- badTopics(v.cfg.Name, err)
		return
	}
	reading, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	run := &verifyRun{cancel: cancel, done: make(chan struct{}),
		shown: api.VerificationRun{State: api.VerificationRunning, By: req.By, Began: time.Now().UTC(), FromStart: req.FromStart, Topics: req.Topics}}
	if old := v.requested.Load(); old != nil && old.show().State == api.VerificationRunning || !v.requested.CompareAndSwap(old, run) {
		started <- api.Refused("wait for it, or cancel it", "a verification of link %s is running", v.cfg.Name)
		return
	}
	started <- nil
	defer close(run.done)
	defer time.AfterFunc(verifyRunLimit, func() { cancel(errVerifyTooLong) }).Stop()
	result, problem, err := v.requestedSteps(ctx, reading, req, run)
	state := string(result)
	switch {
	case err == nil:
	case ctx.Err() != nil:
		problem = errVerifyInterrupted.Error()
	case reading.Err() != nil:
		problem = context.Cause(reading).Error()
	default:
		state, problem = api.VerificationFailed, err.Error()
	}
	run.update(func(r *api.VerificationRun) { r.State, r.Error, r.Ended = state, problem, time.Now().UTC() })
	v.log.Info("requested verification ended", "by", req.By, "result", state, "detail", problem)
}

// requestedSteps compares until a step reaches the end of every lane. problem says why a lane could not be read.
func (v *verifier) requestedSteps(ctx, reading context.Context, req api.VerificationRequest, run *verifyRun) (result verify.Result, problem string, err error) {
	result = verify.Incomplete
	select {
	case v.busy <- struct{}{}:
		defer func() { <-v.busy }()
	case <-reading.Done():
		return result, "", context.Cause(reading)
	}
	o := verify.Options{Topics: req.Topics, Resume: map[model.Lane]verify.Position{}}
	if !req.FromStart {
		o.Resume = v.Verified.Positions()
	}
	for {
		before := run.show()
		o.Progress = func(p verify.Progress) {
			run.update(func(r *api.VerificationRun) {
				r.OffsetsDone, r.OffsetsTotal, r.Bytes = before.OffsetsDone+p.Done, before.OffsetsDone+p.Total, before.Bytes+p.Bytes
			})
		}
		report, err := v.step(ctx, reading, o, false)
		if err != nil {
			return result, "", err
		}
		run.update(func(r *api.VerificationRun) { r.Records += report.Records })
		if result != verify.Different {
			result = report.Result
		}
		if !report.Limited {
			return result, laneError(report), nil
		}
		for _, lane := range report.Lanes {
			if lane.Next != nil {
				o.Resume[model.Lane{Link: v.cfg.Name, Topic: lane.Topic, Partition: lane.Partition}] = *lane.Next
			}
		}
	}
}

var _ api.Verifier = (*nodeBackend)(nil)

// Verification implements api.Verifier.
func (b *nodeBackend) Verification(ctx context.Context, name string) (v api.Verification, run *api.VerificationRun, err error) {
	r, err := b.running(name)
	if err != nil {
		return v, nil, err
	}
	if r.link != nil {
		run = r.link.verifier.requested.Load().show() // first: the results of a run that has ended are stored
	}
	err = b.withState(ctx, r, func(s *standby.State) error {
		cfg, _ := b.n.links.config().Link(name)
		v = apiview.Verification(cfg, s.VerifySummary(cfg), math.MaxInt)
		return nil
	})
	return v, run, err
}

// StartVerification implements api.Verifier.
func (b *nodeBackend) StartVerification(ctx context.Context, name string, req api.VerificationRequest) error {
	r, err := b.commanded(ctx, name)
	if err != nil {
		return err
	}
	l, err := r.active()
	if err != nil {
		return err
	}
	if replaced := l.holdsGroups().Source; replaced != "" {
		return api.Refused(model.Remedy(model.ReasonSourceReplaced, model.Lane{Link: name}), "%s", replaced)
	}
	started := make(chan error, 1)
	if err := l.requested.start(ctx, "lockstep verify "+name, func(ctx context.Context) { l.verifier.runRequested(ctx, req, started) }); err != nil {
		return err
	}
	return <-started
}

// CancelVerification implements api.Verifier.
func (b *nodeBackend) CancelVerification(ctx context.Context, name string) error {
	l, err := b.link(name)
	if err != nil {
		return err
	}
	run := l.verifier.requested.Load()
	if run == nil || run.show().State != api.VerificationRunning {
		return api.Refused("verify.every controls scheduled runs", "no requested verification of link %s is running", name)
	}
	run.cancel(errVerifyCancelled)
	select {
	case <-run.done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Acknowledge implements api.Verifier. It needs only the target.
func (b *nodeBackend) Acknowledge(ctx context.Context, name string, req api.AcknowledgeRequest) (steps []model.OrderStep, err error) {
	r, err := b.running(name)
	if err != nil {
		return nil, err
	}
	err = b.withState(ctx, r, func(s *standby.State) error {
		open, err := s.Verified.Open(req.Topics)
		if err != nil {
			return badTopics(name, err)
		}
		open = slices.DeleteFunc(open, func(m verify.Mismatch) bool { return !req.FoundUntil.IsZero() && m.At.After(req.FoundUntil) })
		if steps = standby.AcknowledgeSteps(open, !req.DryRun); req.DryRun {
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
		defer cancel()
		return s.Verified.Acknowledge(ctx, open, verify.Ack{By: req.By, Reason: req.Reason, At: time.Now().UTC()})
	})
	return steps, err
}

func badTopics(link string, err error) error {
	return api.BadRequest("lockstep topics list "+link+" shows the topics", "%v", err)
}
