package api

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/internal/model"
)

// maxBody bounds a request's body: room for some 50,000 offsets to translate.
const maxBody = 4 << 20

// Options are what a handler needs besides its Backend. All are optional.
type Options struct {
	Metrics prometheus.Gatherer // nil leaves /metrics out
	Log     *slog.Logger
	Console http.Handler // serves GET /, /assets/… and /docs/…, without a token
	// Tokens is called for each request. If it is nil, every request whose Host is this machine is an admin's, which suits only tests.
	Tokens func() Tokens
	// Peer makes a handler for requests that other nodes forward. It trusts the caller that they name with ForwardCaller,
	// so only those nodes may be able to reach it.
	Peer bool
	// Changes lets the handlers of one node share their list for /audit, so that a leader also lists forwarded changes.
	Changes *RecentChanges
	// Forward may send a request to another node instead of own. It sees only requests that passed the guards.
	Forward func(own http.Handler) http.Handler
}

// Handler serves the JSON interface, health and metrics of one instance. It rejects requests whose Host is not this machine,
// so it belongs behind ListenLoopback. A nil gatherer omits /metrics; a nil logger logs nothing. wrap is middleware, innermost
// first, and sees only requests that passed the guards.
func Handler(b Backend, metrics prometheus.Gatherer, log *slog.Logger, wrap ...func(http.Handler) http.Handler) http.Handler {
	return NewHandler(b, Options{Metrics: metrics, Log: log, Forward: func(inner http.Handler) http.Handler {
		for _, w := range wrap {
			inner = w(inner)
		}
		return inner
	}})
}

// NewHandler is Handler with all options.
func NewHandler(b Backend, o Options) http.Handler {
	h := &handler{backend: b, ready: b, metrics: o.Metrics, console: o.Console, tokens: o.Tokens, log: orDiscard(o.Log)}
	h.changes = cmp.Or(o.Changes, new(RecentChanges))
	return newGate(h, o)
}

// MonitoringHandler serves /healthz, /readyz and /metrics only, to any address: what a scraper or an orchestrator on
// another machine needs, and nothing about topics beyond the metrics' labels.
func MonitoringHandler(r Readiness, metrics prometheus.Gatherer, log *slog.Logger) http.Handler {
	h := &handler{ready: r, metrics: metrics, log: orDiscard(log)}
	return http.MaxBytesHandler(h.errorsAsJSON(newMux(h.monitoringRoutes())), maxBody)
}

func newMux(routes []route) *http.ServeMux {
	mux := http.NewServeMux()
	for _, r := range routes {
		mux.Handle(r.key(), r.serve)
	}
	return mux
}

type handler struct {
	tokens  func() Tokens
	backend Backend
	ready   Readiness
	metrics prometheus.Gatherer
	console http.Handler
	changes *RecentChanges
	log     *slog.Logger
	joined  joinTimer
}

// healthz reports that the process serves requests. It checks nothing else, so that a broken cluster does not get this
// instance restarted.
func (h *handler) healthz(w http.ResponseWriter, _ *http.Request) {
	writeText(w, "ok\n")
}

func (h *handler) status(w http.ResponseWriter, r *http.Request) {
	links, err := h.backend.Links(r.Context())
	s := Status{Schema: Schema, Links: full(links), Archives: h.archives()}
	if err == nil {
		s.Config, s.Cluster, err = h.service(r.Context())
	}
	h.answer(w, r, s, err)
}

func (h *handler) archives() []model.ArchiveStatus {
	if b, ok := h.backend.(ArchiveReader); ok {
		return b.Archives()
	}
	return nil
}

// service returns the configuration and the nodes, each where the backend has them.
func (h *handler) service(ctx context.Context) (config *ConfigStatus, cluster *Cluster, err error) {
	if b, ok := h.backend.(ConfigReader); ok {
		config = new(ConfigStatus)
		*config, err = b.Config(ctx)
	}
	if k, ok := h.backend.(ClusterKeeper); ok && err == nil {
		if c, none := k.Cluster(ctx); none == nil {
			c.Schema, c.Members = Schema, full(c.Members)
			cluster = &c
		}
	}
	return config, cluster, err
}

func (h *handler) link(w http.ResponseWriter, r *http.Request) {
	links, err := h.backend.Links(r.Context())
	if err != nil {
		h.fail(w, r, err)
		return
	}
	l, err := findLink(links, r.PathValue("link"))
	h.answer(w, r, LinkStatus{Schema: Schema, Link: l}, err)
}

func (h *handler) lane(w http.ResponseWriter, r *http.Request) {
	p, err := strconv.ParseInt(r.PathValue("partition"), 10, 32)
	if err != nil || p < 0 {
		h.fail(w, r, BadRequest("a partition is a number, 0 or greater", "partition %q is not a number", r.PathValue("partition")))
		return
	}
	d, err := h.backend.Lane(r.Context(), r.PathValue("link"), r.PathValue("topic"), int32(p))
	d.Gaps = full(d.Gaps)
	h.answer(w, r, LaneAnswer{Schema: Schema, Lane: d}, err)
}

func (h *handler) groupHistory(w http.ResponseWriter, r *http.Request) {
	moments, err := h.backend.GroupHistory(r.Context(), r.PathValue("link"), groupOf(r))
	h.answer(w, r, GroupHistory{Schema: Schema, History: full(moments)}, err)
}

func (h *handler) lag(w http.ResponseWriter, r *http.Request) {
	lanes, err := h.backend.Lanes(r.Context(), r.PathValue("link"))
	h.answer(w, r, LagAnswer{Schema: Schema, Lag: LagOf(lanes)}, err)
}

func (h *handler) translate(w http.ResponseWriter, r *http.Request) {
	req, ok := readBody[TranslateRequest](h, w, r, `send {"offsets":[{"topic":"orders","partition":0,"offset":12345}]}`)
	if !ok {
		return
	}
	offsets, err := h.backend.Translate(r.Context(), r.PathValue("link"), req)
	h.answer(w, r, Offsets{Schema: Schema, Offsets: full(offsets)}, err)
}

// answer sends v, or err when there is one.
func (h *handler) answer(w http.ResponseWriter, r *http.Request, v any, err error) {
	if err != nil {
		h.fail(w, r, err)
		return
	}
	h.send(w, http.StatusOK, v)
}

func (h *handler) fail(w http.ResponseWriter, r *http.Request, err error) {
	e := asError(err)
	if e.Code == CodeInternal {
		h.log.Error("request failed", "method", r.Method, "path", r.URL.Path, "error", err)
	}
	h.send(w, e.Status, errorAnswer{Schema: Schema, Error: e})
}

// WriteError sends e as the API's standard error response.
func WriteError(w http.ResponseWriter, e *Error) {
	(&handler{log: orDiscard(nil)}).send(w, e.Status, errorAnswer{Schema: Schema, Error: e})
}

// send encodes v before it writes the status, so that an encoding failure yields an error response, not a truncated one.
func (h *handler) send(w http.ResponseWriter, status int, v any) {
	body, err := json.Marshal(v)
	if err != nil {
		h.log.Error("encode response", "error", err)
		http.Error(w, `{"schema":1,"error":{"code":"internal","message":"encode response","hint":"see the service's log for details"}}`, http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = w.Write(append(body, '\n')) // fails only if the client is gone
}

func writeText(w http.ResponseWriter, s string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	_, _ = w.Write([]byte(s)) // fails only if the client is gone
}

func findLink(links []Link, name string) (Link, error) {
	for _, l := range links {
		if l.Name == name {
			return l, nil
		}
	}
	return Link{}, NotFound("lockstep status lists the links", "there is no link %q", name)
}

// full turns a nil slice into an empty one, so that a response has [] and never null.
func full[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}

func orDiscard(log *slog.Logger) *slog.Logger {
	return cmp.Or(log, slog.New(slog.DiscardHandler))
}
