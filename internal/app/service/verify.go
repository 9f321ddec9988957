package service

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/api"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/grace"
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

// verifyTotals count what this process's scheduled runs have done.
type verifyTotals struct{ records, bytes atomic.Int64 }

// keepVerified compares both clusters as often as verify.every says, until ctx ends.
func (l *link) keepVerified(ctx context.Context) {
	every := func() time.Duration { return time.Duration(l.selection.Load().Verify.Every) }
	pause.For(ctx, min(every(), verifySettle))
	var failure grace.Failure
	l.follow(ctx, schedule{
		poll: verifyPoll,
		every: func() time.Duration {
			if l.Verified.LastRun().Failed > 0 {
				return min(every(), verifyRetry)
			}
			return every()
		},
		last: func() time.Time { return l.Verified.LastRun().At },
		run: func(ctx context.Context) {
			problem, err := l.scheduledStep(ctx)
			if err != nil {
				problem = err.Error()
			}
			if problem == "" {
				failure.Ended(time.Now())
			} else if failure.Failed(time.Now(), "", true) && ctx.Err() == nil {
				l.log.Warn("scheduled verification is incomplete", "error", problem)
			}
			if err != nil {
				pause.For(ctx, min(every(), verifyRetry))
			}
		},
	})
}

// scheduledStep compares the next part of the scheduled run, which stays due until a step reaches the end of every lane. The
// first result says why a lane could not be read.
func (l *link) scheduledStep(ctx context.Context) (string, error) {
	select {
	case l.verifying <- struct{}{}:
		defer func() { <-l.verifying }()
	default:
		return "", nil // a requested run has the rate to itself
	}
	cfg := l.selection.Load().Verify
	reading, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	wg.Go(func() { // a compacted partition can make a step long
		defer stop()
		for l.selection.Load().Verify == cfg && l.holdsSettings() == "" && pause.For(reading, verifyPoll) {
		}
	})
	report, err := l.verifyStep(ctx, reading, verify.Options{Resume: l.Verified.Positions()}, &l.verified)
	if err != nil && reading.Err() != nil {
		return "", nil
	}
	return laneError(report), err
}

// verifyStep compares as much as one step may, at the configured rate, until reading ends, and stores the outcome. It adds to totals,
// unless that is nil, before status can show the outcome.
func (l *link) verifyStep(ctx, reading context.Context, o verify.Options, totals *verifyTotals) (verify.Report, error) {
	cfg := *l.selection.Load()
	o.BytesPerSecond, o.MaxBytes = cfg.Verify.BytesPerSecond, verifyStepBytes
	if rate := o.BytesPerSecond; rate > 0 && rate < verifyStepBytes/verifyStepSeconds {
		o.MaxBytes = rate * verifyStepSeconds
	}
	recorder, before := l.Verified.NewRecorder(o), l.Verified.Mismatches()
	report, err := l.Verify(reading, l.src, cfg, l.manager.Rules(), o)
	if totals != nil {
		totals.records.Add(report.Records)
		totals.bytes.Add(report.Bytes)
	}
	if err != nil {
		return report, err
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	if err := recorder.Store(ctx, report); err != nil {
		return report, err
	}
	l.logMismatches(before)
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
func (l *link) logMismatches(before []verify.Mismatch) {
	open := func(m verify.Mismatch) bool { return m.Ack == nil }
	now := l.Verified.Mismatches()
	if i := slices.IndexFunc(now, open); i >= 0 && !slices.ContainsFunc(before, open) {
		l.log.Error("the target differs from the source", "detail", now[i].String(), "remedy", apiview.MismatchAdvice(l.cfg, now[i]).String())
	}
}

// verifySummary reports false for a link that has neither a schedule nor results.
func (l *link) verifySummary() (verify.Summary, bool) {
	cfg := l.selection.Load()
	if cfg.Verify.Every == 0 && l.Verified.Empty() {
		return verify.Summary{}, false
	}
	return l.VerifySummary(*cfg), true
}

// verifications returns the metrics of the links that this node leads.
func (s *links) verifications() (out []verify.LinkMetrics) {
	for _, r := range s.now() {
		if !r.syncs() {
			continue
		}
		l := r.link
		if summary, ok := l.verifySummary(); ok {
			m := verify.LinkMetrics{Link: r.cfg.Name, Summary: summary, Records: l.verified.records.Load(), Bytes: l.verified.bytes.Load()}
			if l.holdsSettings() == "" {
				m.Every = time.Duration(l.selection.Load().Verify.Every)
			}
			out = append(out, m)
		}
	}
	return out
}

// apiVerification returns the link's results for its status; nil if there is nothing to show.
func (l *link) apiVerification() *api.Verification {
	s, ok := l.verifySummary()
	if !ok {
		return nil
	}
	return new(apiview.Verification(l.cfg, s, shownMismatches))
}
