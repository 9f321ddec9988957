package api

import (
	"net"
	"net/http"
	"net/netip"
	"strings"
)

// foreignHost rejects requests whose Host is not this machine's loopback. A web page can make its own name resolve
// to 127.0.0.1 and then read a loopback service through the browser (DNS rebinding). Such requests carry the page's name
// in Host, and without tokens nothing else identifies them.
func foreignHost(r *http.Request) *Error {
	if isLoopback(hostOnly(r.Host)) {
		return nil
	}
	return &Error{
		Status: http.StatusForbidden, Code: CodeForbiddenHost,
		Message: "host " + r.Host + " is not this machine", Hint: "use 127.0.0.1, [::1] or localhost",
	}
}

// sameOrigin rejects cross-origin browser requests that may change something. Other clients send neither Origin nor
// Sec-Fetch-Site, and pass.
func (h *handler) sameOrigin(next http.Handler) http.Handler {
	guard := http.NewCrossOriginProtection()
	guard.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.fail(w, r, &Error{
			Status: http.StatusForbidden, Code: CodeForbiddenOrigin,
			Message: "a web page of another origin sent this request", Hint: "use the lockstep command, or an HTTP client other than a browser",
		})
	}))
	return guard.Handler(next)
}

// isLoopback reports whether a host, without its port, is "localhost" or a loopback address. Names are not resolved, because a
// name's owner controls its address.
func isLoopback(host string) bool {
	if strings.EqualFold(host, "localhost") {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.Unmap().IsLoopback()
}

func hostOnly(hostport string) string {
	if host, _, err := net.SplitHostPort(hostport); err == nil {
		return host
	}
	return strings.TrimSuffix(strings.TrimPrefix(hostport, "["), "]")
}

// errorsAsJSON gives the mux's own refusals (no such path, wrong method) the form of every other error.
func (h *handler) errorsAsJSON(mux *http.ServeMux) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		refusal, pattern := mux.Handler(r)
		if pattern != "" {
			mux.ServeHTTP(w, r)
			return
		}
		seen := statusOnly{header: w.Header(), status: http.StatusOK}
		refusal.ServeHTTP(&seen, r)
		if seen.status == http.StatusMethodNotAllowed {
			h.fail(w, r, &Error{
				Status: seen.status, Code: CodeMethodNotAllowed,
				Message: r.Method + " is not allowed for " + r.URL.Path, Hint: "allowed: " + w.Header().Get("Allow"),
			})
			return
		}
		h.fail(w, r, NotFound("API paths start with /api/v1/", "there is no %s", r.URL.Path))
	})
}

// statusOnly keeps a handler's status and headers and drops its body.
type statusOnly struct {
	header http.Header
	status int
}

func (s *statusOnly) Header() http.Header         { return s.header }
func (s *statusOnly) WriteHeader(status int)      { s.status = status }
func (s *statusOnly) Write(p []byte) (int, error) { return len(p), nil }
