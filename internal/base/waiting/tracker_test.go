package waiting

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/base/pause"
)

// tracked runs do with a limit of one minute, and returns the reports and why the context ended.
func tracked(t *testing.T, do func(ctx context.Context)) (reports []string, cause error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := Track(t.Context(), Options{Limit: time.Minute, Report: func(what string, waited time.Duration) {
			reports = append(reports, fmt.Sprintf("%s %s", waited.Truncate(time.Second), what))
		}})
		do(ctx)
		stop()
		cause = context.Cause(ctx)
	})
	return reports, cause
}

func brokerDown(context.Context) string { return "broker 2 is down" }

//lockstep:race
func TestTracker_ReportsThenGivesUp(t *testing.T) {
	t.Parallel()
	reports, err := tracked(t, func(ctx context.Context) {
		outer := Begin(ctx, "the state topic", brokerDown)
		defer outer.End(ctx)
		outer.Because("no leader")
		pause.For(ctx, time.Nanosecond)
		defer Begin(ctx, "cluster b", brokerDown).End(ctx)
		<-ctx.Done()
	})
	const what = "the state topic: no leader; broker 2 is down"
	if len(reports) == 0 || reports[0] != "3s "+what || len(reports) > 6 {
		t.Errorf("reports: %q", reports)
	}
	if !errors.Is(err, context.DeadlineExceeded) || err.Error() != "gave up after waiting 1m0s for "+what {
		t.Errorf("ended with %v", err)
	}
}

func TestTracker_SlowCauseDoesNotDelayTheReport(t *testing.T) {
	t.Parallel()
	reports, _ := tracked(t, func(ctx context.Context) {
		defer Begin(ctx, "cluster b", func(ctx context.Context) string { <-ctx.Done(); return "" }).End(ctx)
		pause.For(ctx, 5*time.Second)
	})
	if diff := cmp.Diff([]string{"4s cluster b"}, reports); diff != "" {
		t.Error(diff)
	}
}

func TestTracker_ReportsManyShortWaitsOnce(t *testing.T) {
	t.Parallel()
	reports, _ := tracked(t, func(ctx context.Context) {
		for range 30 {
			w := Begin(ctx, "cluster b", brokerDown)
			pause.For(ctx, 950*time.Millisecond)
			w.End(ctx)
		}
	})
	if diff := cmp.Diff([]string{"3s cluster b: broker 2 is down"}, reports); diff != "" {
		t.Error(diff)
	}
}

func TestTracker_DoesNotCutOff(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		do      func(ctx context.Context)
		reports bool
	}{
		"many short waits": {reports: true, do: func(ctx context.Context) {
			for range 100 {
				w := Begin(ctx, "cluster b", nil)
				pause.For(ctx, 2*time.Second)
				w.End(ctx)
			}
		}},
		"a short wait now and then": {do: func(ctx context.Context) {
			for range 100 {
				w := Begin(ctx, "the service", nil)
				pause.For(ctx, 300*time.Millisecond)
				w.End(ctx)
				pause.For(ctx, 2*time.Second)
			}
		}},
		"progress": {reports: true, do: func(ctx context.Context) {
			w := Begin(ctx, "cluster b", nil)
			for range 100 {
				pause.For(ctx, 2*time.Second)
				w.Progress()
			}
		}},
		"a prompt": {do: func(ctx context.Context) {
			Begin(ctx, "cluster b", nil)
			unmute := Mute(ctx)
			pause.For(ctx, time.Hour)
			unmute()
			pause.For(ctx, time.Second)
		}},
		"untracked": {do: func(ctx context.Context) {
			defer Begin(Untracked(ctx), "cluster b", nil).End(ctx)
			pause.For(ctx, time.Hour)
		}},
		"a change with a deadline": {reports: true, do: func(ctx context.Context) {
			LiftLimit(ctx)
			Begin(ctx, "cluster b", nil)
			pause.For(ctx, time.Hour)
		}},
		"standard input": {reports: true, do: func(ctx context.Context) {
			BeginUnlimited(ctx, "standard input")
			pause.For(ctx, time.Hour)
		}},
	} {
		if reports, err := tracked(t, c.do); err != nil || (len(reports) > 0) != c.reports {
			t.Errorf("%s: ended with %v after %d reports", name, err, len(reports))
		}
	}
}

//lockstep:race
func TestTracker_NamesTheWaitThatADeadlineEnded(t *testing.T) {
	t.Parallel()
	var soon, later string
	_, _ = tracked(t, func(ctx context.Context) {
		short, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		w := Begin(short, "cluster b", brokerDown)
		<-short.Done()
		w.End(short)
		Begin(ctx, "something else", nil).End(ctx)
		soon = From(ctx).TimedOut(ctx)
		pause.For(ctx, time.Minute)
		later = From(ctx).TimedOut(ctx)
	})
	if soon != "cluster b: broker 2 is down" || later != "" {
		t.Errorf("at once %q, later %q", soon, later)
	}
}

func TestTracker_NamesTheLatestReportAfterATimeout(t *testing.T) {
	t.Parallel()
	var got string
	_, _ = tracked(t, func(ctx context.Context) {
		w := Begin(ctx, "cluster b", brokerDown)
		pause.For(ctx, 8*time.Second)
		w.End(context.Background())
		got = From(ctx).TimedOut(ctx)
	})
	if got != "cluster b: broker 2 is down" {
		t.Errorf("got %q", got)
	}
}
