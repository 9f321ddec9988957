package changetest

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

// beDiskless has a cluster respond to each marker as Inkless does for a diskless topic.
func beDiskless(fake *kafkatest.Fake) {
	fake.ControlKey(kmsg.WriteTxnMarkers.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.WriteTxnMarkersResponse)
		for _, m := range req.(*kmsg.WriteTxnMarkersRequest).Markers {
			marker := kmsg.WriteTxnMarkersResponseMarker{ProducerID: m.ProducerID}
			for _, t := range m.Topics {
				code := kerr.UnsupportedForMessageFormat.Code
				if t.Topic == "lockstep.probe" { // it does not exist, so it is not diskless
					code = kerr.UnknownTopicOrPartition.Code
				}
				topic := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: t.Topic}
				for _, p := range t.Partitions {
					topic.Partitions = append(topic.Partitions, kmsg.WriteTxnMarkersResponseMarkerTopicPartition{Partition: p, ErrorCode: code})
				}
				marker.Topics = append(marker.Topics, topic)
			}
			resp.Markers = append(resp.Markers, marker)
		}
		return resp, nil, true
	})
}

func TestDiskless_CopiesAndFailsOverAfterCrashes(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withTrimmed(t)
		beDiskless(w.dst.Target.(*kafkatest.Fake))
		w.start().crash()
		w.node.Run(w.links)
		w.appendOne()
		w.await(w.copied, w.shows("copying", "yes", "no_seal"))
		w.prints("failover plan dr -o json", `"no_seal"`, "diskless", trimmed, "can be written twice")
		w.crash()
		w.must("failover", "run", "dr", "--force", "--yes")
		w.prints("failover status dr", "have no seal, because the mirror rejects markers")
		w.await(w.copied)
	})
}

func TestDiskless_HolesShiftTheOffsets(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := preservingWorld(t)
		beDiskless(w.dst.Target.(*kafkatest.Fake))
		for range 2 {
			w.transact(trimmed, 2)
			w.await(w.copied)
		}
		w.crash()
		w.must("failover", "run", "dr", "--force", "--yes")
		w.await(w.copied)
	})
}

// Without a seal, a late batch can write a part of a transaction twice.
func TestDiskless_FailoverAppendsUpToTheCutAndDoubtsIt(t *testing.T) {
	for name, keys := range map[string]string{"map": wholeKey, "preserve": wholeKey + " offsets: preserve,"} {
		t.Run(name, func(t *testing.T) {
			withCuts(t, linksWith(keys), func(w *cutWorld) {
				w.interleave()
				beDiskless(w.target)
				w.killUncleanly(w.target)
				w.source.Close()
				w.lockstep().Line(5, "failover run dr --yes --force", "the failover is done", "the target offers no seal")
				w.wantMirrors("0 kept", "0 kept")
			})
		})
	}
}
