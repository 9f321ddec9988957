package kafkatest

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// Flavour is the registry whose source a Registry follows.
type Flavour string

// The flavours. Only Confluent has contexts and GUIDs, and keeps an id that is imported.
const (
	Confluent Flavour = ""
	// Karapace 6 inverts the parameter deleted of GET /schemas, has no pages, and cannot set modes.
	Karapace Flavour = "Karapace"
	// Apicurio3 (3.3) lists schemas without their subjects, and 1,000 subjects by default. It hides the versions of a soft-deleted
	// subject, and accepts IMPORT mode without acting on it.
	Apicurio3 Flavour = "Apicurio"
	// Redpanda, as in the releases without IMPORT mode, has neither GET /schemas nor pages, and never lists a soft-deleted version
	// of an id.
	Redpanda Flavour = "Redpanda"
)

type registryHandler func(*registryRequest) registryResponse

// flavoured returns a route's handler with the differences of the flavour.
func (r *Registry) flavoured(route string, handle registryHandler) registryHandler {
	if r.opt.Flavour == Confluent {
		return handle
	}
	differences := map[Flavour]map[string]registryHandler{
		Karapace: {
			"GET /schemas": func(q *registryRequest) registryResponse {
				return success(r.listed(!q.flag("deleted"), func(s RegistrySchema) RegistrySchema { s.Type = cmp.Or(s.Type, "AVRO"); return s }))
			},
			"GET /subjects": r.allSubjects, "GET /contexts": noRoute, "GET /mode/{subject}": r.globalModeOfSubject,
			"PUT /mode": noMethod, "PUT /mode/{subject}": noMethod, "DELETE /mode/{subject}": noMethod,
		},
		Apicurio3: {
			"GET /schemas": func(q *registryRequest) registryResponse {
				return success(page(q, 1000, r.listed(q.flag("deleted"), func(s RegistrySchema) RegistrySchema {
					return RegistrySchema{Type: s.Type, Schema: s.Schema, References: s.References}
				})))
			},
			"GET /subjects": func(q *registryRequest) registryResponse { return success(page(q, 1000, r.subjectNames(q))) },
			"GET /contexts": func(*registryRequest) registryResponse { return success([]string{":.:"}) },
			"GET /subjects/{subject}/versions/{version}": func(q *registryRequest) registryResponse {
				if len(r.versions(q.subject, false)) == 0 {
					return noSubject(q.subject)
				}
				return handle(q)
			},
			"POST /subjects/{subject}/versions": r.registerInAnyMode,
			"GET /mode/{subject}": func(q *registryRequest) registryResponse {
				return success(map[string]string{"mode": r.mode(q.subject)})
			},
		},
		Redpanda: {
			"GET /schemas": noRoute, "GET /subjects": r.allSubjects, "GET /contexts": noRoute,
			"GET /schemas/ids/{id}/versions": func(q *registryRequest) registryResponse { q.URL.RawQuery = ""; return handle(q) },
			"PUT /mode":                      withoutImport(handle), "PUT /mode/{subject}": withoutImport(handle),
		},
	}
	own := differences[r.opt.Flavour][route]
	return func(q *registryRequest) registryResponse {
		if urlContext(q.Request) != "" || strings.Contains(route, "/guids/") {
			return noRoute(q)
		}
		query := q.URL.Query()
		query.Del("subject")
		q.URL.RawQuery = query.Encode()
		if own != nil {
			return own(q)
		}
		return handle(q)
	}
}

func noRoute(*registryRequest) registryResponse { return failure(404, "HTTP 404 Not Found") }

func noMethod(*registryRequest) registryResponse {
	return failure(http.StatusMethodNotAllowed, "Method Not Allowed")
}

func withoutImport(setMode registryHandler) registryHandler {
	return func(q *registryRequest) registryResponse {
		if q.settings.text("mode") == "IMPORT" {
			return failure(42204, "Invalid mode. Valid values are READWRITE, READONLY")
		}
		return setMode(q)
	}
}

// page returns the part of a list that the request's offset and limit ask for.
func page[T any](q *registryRequest, defaultLimit int, all []T) []T {
	offset, _ := strconv.Atoi(q.URL.Query().Get("offset"))
	limit, _ := strconv.Atoi(q.URL.Query().Get("limit"))
	if limit <= 0 {
		limit = defaultLimit
	}
	return all[min(offset, len(all)):min(offset+limit, len(all))]
}

func (r *Registry) listed(deleted bool, as func(RegistrySchema) RegistrySchema) []RegistrySchema {
	out := []RegistrySchema{}
	for _, s := range r.all(deleted) {
		out = append(out, as(s.RegistrySchema))
	}
	return out
}

// subjectNames returns the subjects of the URL's context, or else of all contexts.
func (r *Registry) subjectNames(q *registryRequest) []string {
	out := []string{}
	for _, s := range r.all(q.flag("deleted")) {
		if strings.HasPrefix(s.Subject, urlContext(q.Request)) {
			out = append(out, s.Subject)
		}
	}
	return slices.Compact(out)
}

func (r *Registry) allSubjects(q *registryRequest) registryResponse {
	return success(r.subjectNames(q))
}

func (r *Registry) globalModeOfSubject(q *registryRequest) registryResponse {
	if len(r.subjects[q.subject]) == 0 {
		return noSubject(q.subject)
	}
	return success(map[string]string{"mode": r.mode("")})
}

// registerInAnyMode ignores the mode, and the id and version of the request.
func (r *Registry) registerInAnyMode(q *registryRequest) registryResponse {
	modes := r.modes
	defer func() { r.modes = modes }()
	r.modes, q.body.ID, q.body.Version = nil, 0, 0
	return r.register(q)
}
