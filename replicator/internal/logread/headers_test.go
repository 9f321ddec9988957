package logread

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// withholding is a cluster whose quota never lets a fetch through.
type withholding struct{ Cluster }

func (withholding) Name() string                  { return "backup" }
func (withholding) ThrottledSince(time.Time) bool { return true }

func (withholding) ReadAt(ctx context.Context, _ kafka.Part, _ int64, _ int32, _ bool) (kmsg.FetchResponseTopicPartition, error) {
	pause.For(ctx, time.Second)
	return kmsg.FetchResponseTopicPartition{}, kerr.RequestTimedOut
}

func TestHeaderAt_NamesAQuotaThatWithholdsTheBatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		_, _, err := HeaderAt(ctx, withholding{}, kafka.Part{Topic: "orders"}, 7)
		if action, reason := kafka.Classify(err); action == kafka.Stop || reason != model.ReasonThrottled || !strings.Contains(err.Error(), "consumer_byte_rate") {
			t.Errorf("the error is %v, with reason %s", err, reason)
		}
	})
}

// cutting is a cluster whose responses end inside their first batch, whatever size is requested.
type cutting struct{ Cluster }

func (cutting) Name() string { return "backup" }

func (cutting) ReadAt(context.Context, kafka.Part, int64, int32, bool) (kmsg.FetchResponseTopicPartition, error) {
	return kmsg.FetchResponseTopicPartition{HighWatermark: 9, RecordBatches: make([]byte, 4)}, nil
}

//lockstep:race
func TestHeaderAt_GivesUpWhenNoResponseAdvances(t *testing.T) {
	t.Parallel()
	if _, _, err := HeaderAt(t.Context(), cutting{}, kafka.Part{Topic: "orders"}, 7); err == nil || !strings.Contains(err.Error(), "reaches offset 7") {
		t.Errorf("the error is %v", err)
	}
}
