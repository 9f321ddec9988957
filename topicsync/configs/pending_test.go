package configs

import (
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/topicsync/drift"
)

// A target without a controller accepts records, but no config change. A restart must not stop the copy then.
func TestPrepare_DoesNotWaitForAnEarlierPendingWrite(t *testing.T) {
	t.Parallel()
	r, dst := fakeRig(t)
	requests := picky(dst, func(*kmsg.IncrementalAlterConfigsRequest, kmsg.IncrementalAlterConfigsRequestResource) (*kerr.Error, string) {
		return kerr.RequestTimedOut, "no controller"
	})
	r.both("orders", "orders", map[string]string{"segment.ms": "60000"}, nil)
	if errs := r.part.Prepare(t.Context(), r.scope); errs["orders"] == nil {
		t.Fatal("the first write did not fail")
	}
	r.part.o.Journal = r.state.replay(t)
	requests.Store(0)
	if errs := r.part.Prepare(t.Context(), r.scope); len(errs) > 0 || requests.Load() > 0 {
		t.Errorf("the lanes wait for %d requests, with the errors %v", requests.Load(), errs)
	}
	if o := r.pass(); o.Condition == drift.OK {
		t.Error("the next pass is ok, although the config is not set")
	}
}

func TestPromotion_StaysOpenUntilAPendingWriteIsResolved(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		then    *kerr.Error
		exclude []string
		want    string
	}{
		"accepted": {want: "60000"},
		"rejected": {then: kerr.PolicyViolation},
		"excluded": {then: kerr.UnknownServerError, exclude: []string{"segment.ms"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, dst := fakeRig(t)
			var response atomic.Pointer[kerr.Error]
			response.Store(kerr.UnknownServerError)
			picky(dst, func(_ *kmsg.IncrementalAlterConfigsRequest, topic kmsg.IncrementalAlterConfigsRequestResource) (*kerr.Error, string) {
				for _, config := range topic.Configs {
					if config.Name == "segment.ms" {
						return response.Load(), "no"
					}
				}
				return nil, ""
			})
			r.both("orders", "orders", map[string]string{"segment.ms": "60000"}, nil)
			r.pass()
			for n := range 2 {
				if o := r.order(drift.Order{Promote: true}); !o.Blocks() {
					t.Errorf("promotion %d is complete, although the config is not set", n)
				}
			}
			response.Store(c.then)
			r.scope.Link.Configs.Exclude = c.exclude
			if o := r.order(drift.Order{Promote: true}); o.Blocks() {
				t.Errorf("the promotion stays open: %s", o.Why)
			}
			if got := explicit(t, dst, "orders")["segment.ms"]; got != c.want {
				t.Errorf("segment.ms is %q, want %q", got, c.want)
			}
		})
	}
}
