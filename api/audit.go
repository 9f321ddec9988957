package api

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"lockstep/internal/model"
)

const (
	// A rejected request is logged at most every rejectedEvery, after a burst.
	rejectedEvery, rejectedBurst = 10 * time.Second, 20
	// maxLogged bounds each client-supplied text in a log line, in bytes.
	maxLogged = 500
	// maxRecorded bounds the response that is read for a change's result: the steps of 50,000 lanes fit.
	maxRecorded = 16 << 20
	// resultStarted is the result of a change that has no response yet.
	resultStarted = "started"
)

// audit logs who asked for a change, and which requests were rejected.
type audit struct {
	log *slog.Logger
	// Callers with a token have their own limit, so that a flood from others does not hide them.
	anonymous, named rejections
}

type rejections struct {
	rate    *rate.Limiter
	skipped atomic.Int64
}

func newAudit(log *slog.Logger) *audit {
	limit := func() *rate.Limiter { return rate.NewLimiter(rate.Every(rejectedEvery), rejectedBurst) }
	return &audit{log: log, anonymous: rejections{rate: limit()}, named: rejections{rate: limit()}}
}

// allowed logs a request that was allowed, at any log level.
func (a *audit) allowed(r *http.Request, c call, result string) {
	line := slog.NewRecord(time.Now(), slog.LevelInfo, "audit", 0)
	line.AddAttrs(auditAttrs(r, c, result)...)
	_ = a.log.Handler().Handle(context.WithoutCancel(r.Context()), line) // a log that fails has nowhere to say so
}

func (a *audit) rejected(r *http.Request, c call, e *Error) {
	of := &a.anonymous
	if c.caller.Name != "" {
		of = &a.named
	}
	if !of.rate.Allow() {
		of.skipped.Add(1)
		return
	}
	attrs := auditAttrs(r, c, e.Code)
	if n := of.skipped.Swap(0); n > 0 {
		attrs = append(attrs, slog.Int64("not_logged", n))
	}
	a.log.LogAttrs(r.Context(), slog.LevelWarn, "request rejected", attrs...)
}

func auditAttrs(r *http.Request, c call, result string) (attrs []slog.Attr) {
	route := "unknown"
	switch {
	case c.known && c.caller.Role == "": // no text of a client that has no token
		route = c.route.key()
	case c.known:
		route = r.Method + " " + r.URL.Path
	}
	for _, a := range [][2]string{
		{"token", c.caller.Name}, {"role", string(c.caller.Role)}, {"remote", r.RemoteAddr}, {"route", route}, {"action", c.intent.action},
		{"subject", c.intent.subject}, {"claimed_by", c.intent.claimedBy}, {"reason", c.intent.reason}, {"result", result},
	} {
		if key, text := a[0], a[1]; text != "" {
			attrs = append(attrs, slog.String(key, clipped(text)))
		}
	}
	return attrs
}

func clipped(text string) string {
	if len(text) > maxLogged {
		return strings.ToValidUTF8(text[:maxLogged], "") + "…"
	}
	return text
}

// recorder keeps a JSON response while it is sent, whichever node made it.
type recorder struct {
	http.ResponseWriter
	status int
	body   []byte
}

func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

func (r *recorder) WriteHeader(status int) {
	r.status = status
	r.ResponseWriter.WriteHeader(status)
}

func (r *recorder) Write(p []byte) (int, error) {
	r.status = cmp.Or(r.status, http.StatusOK)
	if r.Header().Get("Content-Type") == "application/json" && len(r.body) < maxRecorded {
		r.body = append(r.body, p...)
	}
	return r.ResponseWriter.Write(p)
}

// result summarises the response for the audit log. A response with status 200 may still report failed steps.
func (r *recorder) result() string {
	var response struct {
		Error *Error            `json:"error"`
		Steps []model.OrderStep `json:"steps"`
		Run   struct {
			State string `json:"state"`
		} `json:"run"`
		Drill struct {
			Result string `json:"result"`
		} `json:"drill"`
	}
	switch err := json.Unmarshal(r.body, &response); {
	case r.status == 0, r.status == http.StatusBadGateway, r.status == http.StatusGatewayTimeout, err != nil && len(r.body) > 0:
		return "unknown: there was no complete response, and the change may have been made"
	case response.Error != nil:
		return response.Error.Code + ": " + response.Error.Message
	case r.status >= http.StatusMultipleChoices:
		return http.StatusText(r.status)
	case response.Steps != nil:
		return stepsResult(response.Steps)
	}
	return cmp.Or(response.Run.State, response.Drill.Result, "done")
}

func stepsResult(steps []model.OrderStep) string {
	done, why := 0, ""
	for _, s := range steps {
		if s.Done {
			done++
		}
		why = cmp.Or(why, s.Error, s.Refused)
	}
	if done == len(steps) && done > 0 {
		return "done"
	}
	return strings.TrimSuffix(fmt.Sprintf("%d of %d steps done: %s", done, len(steps), why), ": ")
}
