package bucket

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestStall_RestartsWhileAnUploadProgresses(t *testing.T) {
	t.Parallel()
	const part = 16 << 20 // more than the sockets buffer
	read, done := make(chan struct{}), make(chan error, 1)
	b := open(t, googleURL(serve(t, func(w http.ResponseWriter, r *http.Request) {
		for range read {
			_, _ = io.CopyN(io.Discard, r.Body, part)
		}
		_, _ = io.Copy(io.Discard, r.Body)
		_, _ = io.WriteString(w, "{}")
	})))
	go func() { done <- b.Create(t.Context(), "pack/1", make([]byte, 5*part)) }()
	for range 2 {
		read <- struct{}{} // the request has arrived
		before := time.Now()
		read <- struct{}{}
		kafkatest.Eventually(t, time.Second, func() (bool, string) { return b.Stall().Since.After(before), fmt.Sprint(b.Stall()) })
	}
	close(read)
	must(t, <-done)
	if got := b.Stall(); got != (Stall{}) {
		t.Errorf("without a request: %v", got)
	}
}

//lockstep:race
func TestStall_OutlastsARequestThatTimesOut(t *testing.T) {
	t.Parallel()
	stalls := make(chan Stall, 2)
	var b *Bucket
	opened := make(chan struct{})
	b = open(t, googleURL(serve(t, func(_ http.ResponseWriter, r *http.Request) {
		<-opened
		stalls <- b.Stall()
		<-r.Context().Done()
	})))
	b.timeout = time.Second
	close(opened)
	for range 2 {
		if _, err := b.Size(t.Context(), "log/1"); !errors.Is(err, errUnreachable) {
			t.Fatal(err)
		}
	}
	if first, second := <-stalls, <-stalls; first.Since.IsZero() || !second.Since.Equal(first.Since) || !errors.Is(second.Cause, errUnreachable) {
		t.Errorf("%v, and then %v", first, second)
	}
}
