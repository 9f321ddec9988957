package flow

import (
	"testing"
	"time"
)

const farAway = 70 * time.Millisecond

// saturate sends requests of 256 KiB for ten seconds over a connection that carries rate bytes a second. It returns the bytes
// that arrived, how long the last request took, and whether the window called it slow.
func saturate(rate float64) (arrived int64, took time.Duration, slow bool) {
	const size = 256 << 10
	var w SendWindow
	var flights []Flight
	var acks []time.Time
	start := time.Unix(1000, 0)
	now, free := start, start
	for now.Sub(start) < 10*time.Second {
		for w.full(farAway) == nil {
			if free.Before(now) {
				free = now
			}
			free = free.Add(time.Duration(size / rate * float64(time.Second)))
			flights, acks = append(flights, w.Sent(size, now)), append(acks, free.Add(farAway))
		}
		now, took = acks[0], acks[0].Sub(flights[0].sent)
		_, slow = w.Done(flights[0], farAway, now)
		flights, acks, arrived = flights[1:], acks[1:], arrived+size
	}
	return arrived, took, slow
}

func TestSendWindow_FillsTheConnectionWithoutALongQueue(t *testing.T) {
	t.Parallel()
	for _, rate := range []float64{1e6, 10e6, 50e6} {
		if arrived, took, _ := saturate(rate); float64(arrived) < 9*rate || took > 600*time.Millisecond {
			t.Errorf("at %.0f bytes a second, %d arrived in ten seconds and a request takes %s", rate, arrived, took)
		}
	}
	if _, _, slow := saturate(1e6); !slow {
		t.Error("a connection that carries 1 MB/s is not called slow")
	}
	if _, _, slow := saturate(1e9); slow {
		t.Error("a connection that carries 1 GB/s is called slow")
	}
}

func TestFetchWindow_FollowsTheConnection(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		rate        float64
		least, most int64
		slow        bool
	}{{100e3, minResponse, minResponse, true}, {2e6, 400 << 10, 1 << 20, true}, {1e9, MaxResponse, MaxResponse, false}} {
		var w FetchWindow
		var slow bool
		for range 8 {
			_, slow = w.Done(w.Size(), farAway+time.Duration(float64(w.Size())/c.rate*float64(time.Second)), farAway, true)
		}
		if w.Size() < c.least || w.Size() > c.most || slow != c.slow {
			t.Errorf("at %.0f bytes a second responses have %d bytes, slow %v", c.rate, w.Size(), slow)
		}
	}
}

func TestFetchWindow_ALongPollIsNoSlowConnection(t *testing.T) {
	t.Parallel()
	var w FetchWindow
	if _, slow := w.Done(200<<10, 500*time.Millisecond, time.Millisecond, false); slow || w.Size() != LaneFetch {
		t.Errorf("slow %v, next response %d bytes", slow, w.Size())
	}
}
