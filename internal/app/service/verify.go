package service

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"lockstep/api"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/grace"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
	"lockstep/verify"
)

const (
	verifyPoll = 250 * time.Millisecond
	// verifySettle is the wait before the first run, in which new lanes start.
	verifySettle = 10 * time.Second
	// verifyRetry is the wait after a run that failed, as a whole or for some lanes. No wait is longer than verify.every.
	verifyRetry = time.Minute
	// A scheduled run stores its progress after the bytes of verifyStepSeconds at its rate, and after verifyStepBytes at most.
	verifyStepSeconds = 10
	verifyStepBytes   = 1 << 30
	// shownMismatches is how many mismatches a link's status lists.
	shownMismatches = 20
)

// verifier compares the records of source and target, on a schedule and on request.
type verifier struct {
	*linkEnv
	busy           chan struct{}             // holds an element during a scheduled step or a requested run
	requested      atomic.Pointer[verifyRun] // the latest run that was requested on this node
	records, bytes atomic.Int64              // compared by this process's scheduled runs
}

// Run compares both clusters as often as verify.every says, until ctx ends.
func (v *verifier) Run(ctx context.Context) {
	pause.For(ctx, min(v.every(), verifySettle))
	var failure grace.Failure
	v.follow(ctx, schedule{
		poll: verifyPoll,
		every: func() time.Duration {
			if v.Verified.LastRun().Failed > 0 {
				return min(v.every(), verifyRetry)
			}
			return v.every()
		},
		last: func() time.Time { return v.Verified.LastRun().At },
		run: func(ctx context.Context) {
			problem, err := v.scheduledStep(ctx)
			if err != nil {
				problem = err.Error()
			}
			if problem == "" {
				failure.Ended(time.Now())
			} else if failure.Failed(time.Now(), "", true) && ctx.Err() == nil {
				v.log.Warn("scheduled verification is incomplete", "error", problem)
			}
			if err != nil {
				pause.For(ctx, min(v.every(), verifyRetry))
			}
		},
	})
}

func (v *verifier) every() time.Duration { return time.Duration(v.selection.Load().Verify.Every) }

// scheduledStep compares the next part of the scheduled run, which stays due until a step reaches the end of every lane. The
// first result says why a lane could not be read.
func (v *verifier) scheduledStep(ctx context.Context) (string, error) {
	select {
	case v.busy <- struct{}{}:
		defer func() { <-v.busy }()
	default:
		return "", nil // a requested run has the rate to itself
	}
	cfg := v.selection.Load().Verify
	reading, stop := context.WithCancel(ctx)
	defer stop()
	defer parallel.Start(reading, func(ctx context.Context) { // a compacted partition can make a step long
		defer stop()
		for v.selection.Load().Verify == cfg && v.holdsSettings() == "" && pause.For(ctx, verifyPoll) {
		}
	})()
	report, err := v.step(ctx, reading, verify.Options{Resume: v.Verified.Positions()}, true)
	if err != nil && reading.Err() != nil {
		return "", nil
	}
	return laneError(report), err
}

// step compares as much as one step may, at the configured rate, until reading ends, and stores the outcome. A scheduled step
// is counted before status can show the outcome.
func (v *verifier) step(ctx, reading context.Context, o verify.Options, scheduled bool) (verify.Report, error) {
	cfg := *v.selection.Load()
	o.BytesPerSecond, o.MaxBytes = cfg.Verify.BytesPerSecond, verifyStepBytes
	if rate := o.BytesPerSecond; rate > 0 && rate < verifyStepBytes/verifyStepSeconds {
		o.MaxBytes = rate * verifyStepSeconds
	}
	recorder, before := v.Verified.NewRecorder(o), v.Verified.Mismatches()
	report, err := v.Verify(reading, v.src, cfg, v.manager.Rules(), o)
	if scheduled {
		v.records.Add(report.Records)
		v.bytes.Add(report.Bytes)
	}
	if err != nil {
		return report, err
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	if err := recorder.Store(ctx, report); err != nil {
		return report, err
	}
	v.logMismatches(before)
	return report, nil
}

// laneError says why the first lane that failed could not be read; "" if none did.
func laneError(report verify.Report) string {
	if i := slices.IndexFunc(report.Lanes, func(l verify.Lane) bool { return l.Error != "" }); i >= 0 {
		return report.Lanes[i].Error
	}
	return ""
}

// logMismatches logs the first open mismatch of a link that had none.
func (v *verifier) logMismatches(before []verify.Mismatch) {
	open := func(m verify.Mismatch) bool { return m.Ack == nil }
	now := v.Verified.Mismatches()
	if i := slices.IndexFunc(now, open); i >= 0 && !slices.ContainsFunc(before, open) {
		v.log.Error("the target differs from the source", "detail", now[i].String(), "remedy", apiview.MismatchAdvice(v.cfg, now[i]).String())
	}
}

// summary reports false for a link that has neither a schedule nor results.
func (v *verifier) summary() (verify.Summary, bool) {
	cfg := v.selection.Load()
	if cfg.Verify.Every == 0 && v.Verified.Empty() {
		return verify.Summary{}, false
	}
	return v.VerifySummary(*cfg), true
}

// status returns nil if there is nothing to show.
func (v *verifier) status() *api.Verification {
	s, ok := v.summary()
	if !ok {
		return nil
	}
	return new(apiview.Verification(v.cfg, s, shownMismatches))
}

// verifications returns the metrics of the links that this node leads.
func (s *links) verifications() (out []verify.LinkMetrics) {
	for _, l := range s.synced() {
		v := l.verifier
		if summary, ok := v.summary(); ok {
			m := verify.LinkMetrics{Link: v.cfg.Name, Summary: summary, Records: v.records.Load(), Bytes: v.bytes.Load()}
			if v.holdsSettings() == "" {
				m.Every = v.every()
			}
			out = append(out, m)
		}
	}
	return out
}

func (v *verifier) removeNoopMismatches(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	if err := v.Verified.RemoveNoops(ctx, v.Dst); err != nil {
		v.log.Debug("cannot remove the mismatches of a schema registry's starts", "error", err)
	}
}
