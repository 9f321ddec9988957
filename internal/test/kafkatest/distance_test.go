package kafkatest_test

import (
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/internal/test/kafkatest"
)

// The clock is simulated, so the times are exact.
func TestDistance_DelaysAndCapsBytesInFlight(t *testing.T) {
	t.Parallel()
	const roundTrip = 70 * time.Millisecond
	for maxInFlight, want := range map[int]time.Duration{
		0:       roundTrip / 2,
		100_000: roundTrip/2 + 9*roundTrip,
		300_000: roundTrip/2 + 3*roundTrip,
	} {
		synctest.Test(t, func(t *testing.T) {
			sent := make([]byte, 1_000_000)
			_, _ = rand.Read(sent)
			var got bytes.Buffer
			start := time.Now()
			var last time.Duration
			dst := writerFunc(func(p []byte) (int, error) { last = time.Since(start); return got.Write(p) })
			kafkatest.Distance{RoundTrip: roundTrip, MaxInFlight: maxInFlight}.Carry(t.Context(), dst, io.NopCloser(bytes.NewReader(sent)))
			if last != want || !bytes.Equal(got.Bytes(), sent) {
				t.Errorf("cap %d: the last of %d bytes came after %s; want all, unchanged, after %s", maxInFlight, got.Len(), last, want)
			}
		})
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func TestDistanceProxy_ForwardsBothWaysUntilClosed(t *testing.T) {
	t.Parallel()
	const roundTrip, size = 5 * time.Millisecond, 2 << 20
	server, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	go func() {
		if c, err := server.Accept(); err == nil {
			defer c.Close()
			_, _ = io.CopyN(c, c, size)
		}
	}()
	start := time.Now()
	c, err := net.Dial("tcp", kafkatest.NewDistanceProxy(t, server.Addr().String(), kafkatest.Distance{RoundTrip: roundTrip, MaxInFlight: size / 8}))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	sent := make([]byte, size)
	_, _ = rand.Read(sent)
	go func() { _, _ = c.Write(sent) }()
	got, err := io.ReadAll(c)
	if err != nil || !bytes.Equal(got, sent) {
		t.Errorf("%d of %d bytes came back, %v", len(got), size, err)
	}
	if took := time.Since(start); took < 8*roundTrip {
		t.Errorf("eight windows passed in %s", took)
	}
}
