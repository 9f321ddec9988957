package api

import (
	"bytes"
	"cmp"
	"context"
	"net/http"
	"runtime/pprof"
	"strconv"
	"time"
)

// MaxProfileSeconds is the length of the longest CPU profile.
const MaxProfileSeconds = 30

// profile serves a pprof profile of this process. It offers only the binary format, which has stack traces and counts: the text
// format of goroutines also has the arguments of calls.
func (h *handler) profile(w http.ResponseWriter, r *http.Request) {
	var body bytes.Buffer
	var err error
	switch name := r.PathValue("name"); name {
	case "goroutine", "heap":
		err = pprof.Lookup(name).WriteTo(&body, 0)
	case "cpu":
		err = profileCPU(r.Context(), &body, cmp.Or(r.URL.Query().Get("seconds"), "5"))
	default:
		err = NotFound("cpu, goroutine or heap", "there is no profile %q", name)
	}
	if err != nil {
		h.fail(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Cache-Control", "no-store")
	_, _ = w.Write(body.Bytes()) // the client may be gone
}

func profileCPU(ctx context.Context, into *bytes.Buffer, seconds string) error {
	n, err := strconv.Atoi(seconds)
	if err != nil || n < 1 || n > MaxProfileSeconds {
		return BadRequest("1 to "+strconv.Itoa(MaxProfileSeconds), "seconds %q is not allowed", seconds)
	}
	if pprof.StartCPUProfile(into) != nil { // the runtime allows one at a time
		return Refused("retry when it has ended", "another CPU profile is being taken")
	}
	defer pprof.StopCPUProfile()
	select {
	case <-time.After(time.Duration(n) * time.Second):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
