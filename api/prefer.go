package api

import (
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// A client says how long it waits with the header "Prefer: wait=SECONDS" (RFC 7240), which older services ignore.

// preferWait rounds up, so that the client gives up before the service does.
func preferWait(req *http.Request) {
	if deadline, ok := req.Context().Deadline(); ok {
		req.Header.Set("Prefer", "wait="+strconv.Itoa(int(math.Ceil(time.Until(deadline).Seconds()))))
	}
}

// preferredWait returns how long the client waits, up to limit. A preference that cannot be read is ignored.
func preferredWait(r *http.Request, limit time.Duration) time.Duration {
	for preference := range strings.SplitSeq(strings.Join(r.Header.Values("Prefer"), ","), ",") {
		name, value, _ := strings.Cut(preference, "=")
		seconds, err := strconv.ParseUint(strings.TrimSpace(value), 10, 32)
		if strings.EqualFold(strings.TrimSpace(name), "wait") && err == nil && seconds > 0 {
			return min(limit, time.Duration(seconds)*time.Second)
		}
	}
	return limit
}
