package cli

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Topic sync sees the new cluster ID first, and the request that should confirm it fails.
func TestStatus_ReplacedSourceThatFailsAtFirst(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		p := s.start()
		awaitService(s.T, p, "status", "dr: safe to fail over: yes")
		meta, err := kmsg.NewPtrMetadataRequest().RequestWith(s.Context(), s.src.Admin())
		if err != nil {
			s.Fatal(err)
		}
		meta.ClusterID = new("another")
		var recovered atomic.Bool
		s.src.ControlKey(kmsg.Metadata.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			s.src.KeepControl()
			if topics := r.(*kmsg.MetadataRequest).Topics; topics != nil && len(topics) == 0 && !recovered.Load() {
				return nil, errors.New("down"), true
			}
			resp := *meta
			resp.Version = r.GetVersion()
			return &resp, nil, true
		})
		<-time.After(2 * time.Minute) // simulated; longer than the client retries
		recovered.Store(true)
		awaitService(s.T, p, "status", "lockstep links accept dr")
	})
}
