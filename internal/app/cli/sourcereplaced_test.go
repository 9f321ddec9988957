package cli

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// acceptClusterID makes the source accept clients that expect id, and reject those that expect its actual ID. A client names
// the ID from its metadata on each new connection (KIP-1242), so a change of the metadata alone would lock it out.
func (s *lossScene) acceptClusterID(id, actual string) {
	swapped := map[string]string{id: actual, actual: id}
	s.src.ControlKey(kmsg.ApiVersions.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		s.src.KeepControl()
		if req := r.(*kmsg.ApiVersionsRequest); req.ClusterID != nil {
			req.ClusterID = new(swapped[*req.ClusterID])
		}
		return nil, nil, false
	})
}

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
		s.acceptClusterID("another", *meta.ClusterID)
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
