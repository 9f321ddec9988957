package api

import (
	"log/slog"
	"net/http"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"lockstep/internal/model"
)

// route is one row of the table of routes.
type route struct {
	method, pattern string
	role            Role // the minimum role; intent may require a higher one
	serve           http.HandlerFunc
	// intent reads the body of a request that may change something. It is nil for reads.
	intent intentReader
	// local routes are served by the node that gets the request, and never forwarded to the leader.
	local bool
	// long routes bound their own time. The context of the others ends after readDeadline.
	long bool
}

// routes returns every route that this handler serves.
func (h *handler) routes() []route {
	const get, post, v1, link = http.MethodGet, http.MethodPost, "/api/v1", "/api/v1/links/{link}"
	all := append(h.monitoringRoutes(), []route{
		{method: get, pattern: v1 + "/whoami", role: RoleViewer, serve: h.whoami, local: true},
		{method: get, pattern: v1 + "/profiles/{name}", role: RoleAdmin, serve: h.profile, local: true},
		{method: get, pattern: v1 + "/openapi.json", role: RoleViewer, serve: serveOpenAPI, local: true},
		{method: get, pattern: v1 + "/status", role: RoleViewer, serve: h.status},
		{method: get, pattern: v1 + "/audit", role: RoleOperator, serve: h.paged(h.recentChanges)},
		{method: get, pattern: link, role: RoleViewer, serve: h.link},
		{method: get, pattern: link + "/lanes", role: RoleViewer, serve: h.lanes},
		{method: get, pattern: link + "/lanes/{topic}/{partition}", role: RoleViewer, serve: h.lane},
		{method: get, pattern: link + "/groups", role: RoleViewer, serve: h.groups},
		{method: get, pattern: link + "/groups/{group}", role: RoleViewer, serve: h.paged(h.group)},
		{method: get, pattern: link + "/groups/{group}/history", role: RoleViewer, serve: h.groupHistory},
		{method: get, pattern: link + "/topics", role: RoleViewer, serve: h.topics},
		{method: get, pattern: link + "/diff", role: RoleViewer, serve: h.diff},
		{method: get, pattern: link + "/gaps", role: RoleViewer, serve: h.paged(h.gaps)},
		{method: get, pattern: link + "/lag", role: RoleViewer, serve: h.lag},
		{method: post, pattern: link + "/translate", role: RoleViewer, serve: h.translate},
		{method: post, pattern: link + "/orders", role: RoleViewer, serve: h.order, intent: intentOf(orderHint, orderIntent), long: true},
	}...)
	if b, ok := h.backend.(DifferenceReader); ok {
		all = append(all, route{method: get, pattern: link + "/differences", role: RoleViewer, serve: h.paged(differencesHandler{h, b}.list)})
	}
	if k, ok := h.backend.(FailoverKeeper); ok {
		f := failoverHandler{h, k, model.KindFailover}
		all = append(all, []route{
			{method: get, pattern: link + "/failover", role: RoleViewer, serve: f.runs},
			{method: post, pattern: link + "/failover", role: RoleViewer, serve: f.failover, intent: intentOf(failoverHint, f.intent), long: true},
		}...)
	}
	if k, ok := h.backend.(FailbackKeeper); ok {
		f := failoverHandler{h, k.Failbacks(), model.KindFailback}
		all = append(all, route{method: post, pattern: link + "/failback", role: RoleViewer, serve: f.failover, intent: intentOf(failoverHint, f.intent), long: true})
	}
	if k, ok := h.backend.(DiscardKeeper); ok {
		f := failoverHandler{h, k.Discards(), model.KindDiscard}
		all = append(all, route{method: post, pattern: link + "/discard", role: RoleViewer, serve: f.failover, intent: intentOf(failoverHint, f.intent), long: true})
	}
	if b, ok := h.backend.(OverviewReader); ok {
		all = append(all, route{method: get, pattern: v1 + "/overview", role: RoleViewer, serve: overviewHandler{h, b}.overview})
	}
	if b, ok := h.backend.(TrafficReader); ok {
		all = append(all, route{method: get, pattern: link + "/traffic", role: RoleViewer, serve: h.traffic(b)})
	}
	if k, ok := h.backend.(DrillKeeper); ok {
		d := drillHandler{h, k}
		all = append(all, []route{
			{method: get, pattern: link + "/drills", role: RoleViewer, serve: d.list},
			{method: get, pattern: link + "/drills/{id}", role: RoleViewer, serve: d.show},
			{method: post, pattern: link + "/drills", role: RoleOperator, serve: d.run, intent: intentOf(drillHint, drillIntent), long: true},
		}...)
	}
	if k, ok := h.backend.(Verifier); ok {
		v := verifyHandler{h, k}
		all = append(all, []route{
			{method: get, pattern: link + "/verification", role: RoleViewer, serve: h.paged(v.results)},
			{method: post, pattern: link + "/verification", role: RoleOperator, serve: v.start, intent: intentOf(verifyHint, verifyIntent)},
			{method: post, pattern: link + "/verification/cancel", role: RoleOperator, serve: v.cancel, intent: intentOf("send {}", cancelIntent)},
			{method: post, pattern: link + "/verification/acknowledge", role: RoleViewer, serve: v.acknowledge, intent: intentOf(acknowledgeHint, acknowledgeIntent)},
		}...)
	}
	if k, ok := h.backend.(ClusterKeeper); ok {
		c := clusterHandler{h, k}
		all = append(all, []route{
			{method: get, pattern: v1 + "/cluster", role: RoleViewer, serve: c.members},
			{method: post, pattern: v1 + "/cluster/orders", role: RoleViewer, serve: c.order, intent: intentOf(clusterOrderHint, clusterOrderIntent), long: true},
			{method: get, pattern: v1 + "/cluster/backup", role: RoleAdmin, serve: c.backup},
		}...)
	}
	if h.console != nil {
		all = append(all, []route{
			{method: get, pattern: "/{$}", role: rolePublic, serve: h.console.ServeHTTP, local: true},
			{method: get, pattern: "/docs/", role: rolePublic, serve: h.console.ServeHTTP, local: true},
			{method: get, pattern: "/assets/", role: rolePublic, serve: h.console.ServeHTTP, local: true},
		}...)
	}
	return all
}

// monitoringRoutes are the routes that metrics.listen serves too, there without a token.
func (h *handler) monitoringRoutes() []route {
	all := []route{
		{method: http.MethodGet, pattern: "/healthz", role: rolePublic, serve: h.healthz},
		{method: http.MethodGet, pattern: "/readyz", role: rolePublic, serve: h.readyz},
	}
	if h.metrics != nil {
		metrics := promhttp.HandlerFor(h.metrics, promhttp.HandlerOpts{ErrorLog: slog.NewLogLogger(h.log.Handler(), slog.LevelWarn)})
		all = append(all, route{method: http.MethodGet, pattern: "/metrics", role: RoleViewer, serve: metrics.ServeHTTP})
	}
	return all
}

// key is the route as http.ServeMux takes it.
func (r route) key() string { return r.method + " " + r.pattern }
