package kafkatest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

type storedSchema struct {
	RegistrySchema
	deleted bool
}

func (s RegistrySchema) sameContent(o RegistrySchema) bool {
	return s.Schema == o.Schema && s.Type == o.Type && slices.Equal(s.References, o.References) && bytes.Equal(s.Metadata, o.Metadata)
}

type registryResponse struct {
	status int
	body   any
}

func success(body any) registryResponse { return registryResponse{http.StatusOK, body} }

// failure returns an error with one of Confluent's codes, whose first three digits are the HTTP status.
func failure(code int, format string, args ...any) registryResponse {
	status := code
	if code > 999 {
		status = code / 100
	}
	return registryResponse{status, map[string]any{"error_code": code, "message": fmt.Sprintf(format, args...)}}
}

func respond(w http.ResponseWriter, r registryResponse) {
	w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	w.WriteHeader(r.status)
	_ = json.NewEncoder(w).Encode(r.body) // the client has gone
}

// registryRequest is a request with its subject and its decoded body.
type registryRequest struct {
	*http.Request
	subject  string
	body     struct{ RegistrySchema } // of a POST
	settings registryConfig           // the body of a PUT
}

func (q *registryRequest) flag(name string) bool { return q.URL.Query().Get(name) == "true" }

func (r *Registry) routes() *http.ServeMux {
	mux := http.NewServeMux()
	for pattern, handle := range map[string]registryHandler{
		"GET /schemas": r.listSchemas, "GET /schemas/ids/{id}": r.schemaByID, "GET /schemas/ids/{id}/versions": r.versionsOfID,
		"GET /schemas/guids/{guid}": r.schemaByGUID, "GET /schemas/guids/{guid}/ids": r.idsOfGUID, "GET /contexts": r.listContexts,
		"GET /subjects": r.listSubjects, "POST /subjects/{subject}": r.inAnyContext(r.lookUp), "DELETE /subjects/{subject}": r.deleteSubject,
		"GET /subjects/{subject}/versions": r.listVersions, "POST /subjects/{subject}/versions": r.register,
		"GET /subjects/{subject}/versions/{version}": r.inAnyContext(r.getVersion), "DELETE /subjects/{subject}/versions/{version}": r.deleteVersion,
		"GET /mode": r.getMode, "GET /mode/{subject}": r.getMode, "PUT /mode": r.setMode, "PUT /mode/{subject}": r.setMode, "DELETE /mode/{subject}": r.deleteMode,
		"GET /config": r.getConfig, "GET /config/{subject}": r.getConfig, "PUT /config": r.setConfig, "PUT /config/{subject}": r.setConfig, "DELETE /config/{subject}": r.deleteConfig,
		"/": noRoute,
	} {
		handle := r.flavoured(pattern, handle)
		serve := func(w http.ResponseWriter, req *http.Request) {
			q := &registryRequest{Request: req, subject: qualify(urlContext(req), req.PathValue("subject"))}
			if req.Method == http.MethodPost && json.NewDecoder(req.Body).Decode(&q.body) != nil ||
				req.Method == http.MethodPut && json.NewDecoder(req.Body).Decode(&q.settings) != nil {
				respond(w, failure(400, "Unrecognized request body"))
				return
			}
			if q.body.Type == "AVRO" {
				q.body.Type = ""
			}
			r.mu.Lock()
			r.applyConfig(q)
			response := handle(q)
			r.mu.Unlock()
			respond(w, response)
		}
		mux.HandleFunc(pattern, serve)
		mux.HandleFunc(strings.Replace(pattern, "/", "/contexts/{context}/", 1), serve)
	}
	return mux
}

func (r *Registry) versions(subject string, deleted bool) []*storedSchema {
	return slices.DeleteFunc(slices.Clone(r.subjects[subject]), func(s *storedSchema) bool { return s.deleted && !deleted })
}

func (r *Registry) all(deleted bool) (out []*storedSchema) {
	for _, subject := range slices.Sorted(maps.Keys(r.subjects)) {
		out = append(out, r.versions(subject, deleted)...)
	}
	return out
}

func noSubject(subject string) registryResponse {
	return failure(40401, "Subject '%s' not found.", subject)
}

func (r *Registry) listSchemas(q *registryRequest) registryResponse {
	if r.opt.NoSchemaList {
		return noRoute(q)
	}
	prefix := qualify(urlContext(q.Request), q.URL.Query().Get("subjectPrefix"))
	all := slices.DeleteFunc(r.listed(q.flag("deleted"), func(s RegistrySchema) RegistrySchema { return s }), func(s RegistrySchema) bool {
		return s.context() != scopeOf(prefix) || !strings.HasPrefix(s.Subject, prefix)
	})
	out := limitedPage(q, cmp.Or(r.opt.PageLimit, 1000), all)
	for i, s := range out {
		if out[i] = r.withAliases(q, s); !r.opt.Before8 {
			out[i].ListedGUID = s.guidText()
		}
	}
	return success(out)
}

func (r *Registry) listSubjects(q *registryRequest) registryResponse {
	return success(limitedPage(q, cmp.Or(r.opt.PageLimit, 20_000), r.subjectNames(q)))
}

// limitedPage is page with a limit that a request cannot raise.
func limitedPage[T any](q *registryRequest, most int, all []T) []T {
	out := page(q, most, all)
	return out[:min(len(out), most)]
}

func (r *Registry) listVersions(q *registryRequest) registryResponse {
	var out []int
	for _, s := range r.versions(q.subject, q.flag("deleted")) {
		out = append(out, s.Version)
	}
	if out == nil {
		return noSubject(q.subject)
	}
	return success(out)
}

func (r *Registry) find(subject, version string, deleted bool) (*storedSchema, registryResponse) {
	all := r.versions(subject, deleted)
	if len(all) == 0 {
		return nil, noSubject(subject)
	}
	for _, s := range slices.Backward(all) {
		if version == "latest" || version == "-1" || version == strconv.Itoa(s.Version) {
			return s, success(s.RegistrySchema)
		}
	}
	return nil, failure(40402, "Version %s not found.", version)
}

func (r *Registry) getVersion(q *registryRequest) registryResponse {
	_, response := r.find(q.subject, q.PathValue("version"), q.flag("deleted"))
	return response
}

func (r *Registry) lookUp(q *registryRequest) registryResponse {
	all := r.versions(q.subject, q.flag("deleted"))
	if len(all) == 0 {
		return noSubject(q.subject)
	}
	for _, s := range slices.Backward(all) {
		if s.sameContent(q.body.RegistrySchema) {
			return success(s.RegistrySchema)
		}
	}
	return failure(40403, "Schema not found")
}

// rejects checks a registration's mode, references and id.
func (r *Registry) rejects(s RegistrySchema) (registryResponse, bool) {
	switch mode := r.mode(s.Subject); {
	case mode == "READONLY":
		return failure(42205, "Subject %s is in read-only mode", s.Subject), true
	case s.ID > 0 && mode != "IMPORT":
		return failure(42205, "Subject %s is not in import mode", s.Subject), true
	case s.ID <= 0 && mode != "READWRITE":
		return failure(42205, "Subject %s is not in read-write mode", s.Subject), true
	case s.Schema == "":
		return failure(42201, "Empty schema"), true
	}
	for _, ref := range s.References {
		if found, _ := r.find(qualify(s.context(), ref.Subject), strconv.Itoa(ref.Version), s.ID > 0); found == nil {
			return failure(42201, "No schema reference found for subject %q and version %d", ref.Subject, ref.Version), true
		}
	}
	if other, ok := r.ids[s.contextID()]; ok && !other.sameContent(s) {
		return failure(42205, "Overwrite new schema with id %d is not permitted.", s.ID), true
	}
	return registryResponse{}, false
}

func (r *Registry) register(q *registryRequest) registryResponse {
	s := q.body.RegistrySchema
	s.Subject = q.subject
	if response, rejected := r.rejects(s); rejected {
		return response
	}
	live, imported, next := r.versions(s.Subject, false), s.ID > 0, 1
	for _, old := range r.subjects[s.Subject] {
		if next = old.Version + 1; !old.deleted && s.Version == 0 && old.sameContent(s) && (!imported || s.ID == old.ID) {
			return success(map[string]int{"id": old.ID})
		}
	}
	if !imported && len(live) > 0 && strings.Contains(s.Schema, "INCOMPATIBLE") && r.level(s.Subject) != "NONE" {
		return failure(409, "Schema being registered is incompatible with an earlier schema for subject %q", s.Subject)
	}
	s.Version = cmp.Or(s.Version, next)
	if !imported && s.Version != next {
		return failure(42201, "Version is not one more than previous version")
	}
	if !imported {
		for _, other := range r.ids {
			if other.sameContent(s) && other.context() == s.context() {
				s.ID = max(s.ID, other.ID)
			}
		}
		s.ID = cmp.Or(s.ID, max(r.maxID[s.context()]+1, r.opt.FirstID))
	}
	r.ids[s.contextID()], r.maxID[s.context()] = s, max(r.maxID[s.context()], s.ID)
	// As in Confluent's registry, an import overwrites the version, and an older deleted version of the same id is removed.
	all := append(slices.DeleteFunc(r.subjects[s.Subject], func(old *storedSchema) bool {
		return old.Version == s.Version || old.deleted && old.ID == s.ID && old.Version < s.Version && !r.referenced(old, true)
	}), &storedSchema{RegistrySchema: s})
	slices.SortFunc(all, func(a, b *storedSchema) int { return a.Version - b.Version })
	r.subjects[s.Subject] = all
	return success(map[string]int{"id": s.ID})
}

func (r *Registry) referenced(s *storedSchema, byDeleted bool) bool {
	return slices.ContainsFunc(r.all(byDeleted), func(o *storedSchema) bool {
		return slices.ContainsFunc(o.References, func(ref RegistryReference) bool {
			return qualify(o.context(), ref.Subject) == s.Subject && ref.Version == s.Version
		})
	})
}

func (r *Registry) deleteVersion(q *registryRequest) registryResponse {
	s, response := r.find(q.subject, q.PathValue("version"), true)
	switch permanent := q.flag("permanent"); {
	case s == nil:
		return response
	case s.deleted && !permanent:
		return failure(40406, "Subject '%s' Version %d was soft deleted.", s.Subject, s.Version)
	case !s.deleted && permanent:
		return failure(40407, "Subject '%s' Version %d was not deleted first before being permanently deleted", s.Subject, s.Version)
	}
	return r.delete(q, []*storedSchema{s}, s.Version)
}

func (r *Registry) deleteSubject(q *registryRequest) registryResponse {
	all, live := r.versions(q.subject, true), r.versions(q.subject, false)
	switch permanent := q.flag("permanent"); {
	case len(all) == 0:
		return noSubject(q.subject)
	case len(live) == 0 && !permanent:
		return failure(40404, "Subject '%s' was soft deleted.", q.subject)
	case len(live) > 0 && permanent:
		return failure(40405, "Subject '%s' was not deleted first before being permanently deleted", q.subject)
	}
	var numbers []int
	for _, s := range all {
		numbers = append(numbers, s.Version)
	}
	return r.delete(q, all, numbers)
}

func (r *Registry) delete(q *registryRequest, versions []*storedSchema, body any) registryResponse {
	permanent := q.flag("permanent")
	if r.mode(q.subject) == "READONLY" {
		return failure(42205, "Subject %s is in read-only mode", q.subject)
	}
	if slices.ContainsFunc(versions, func(s *storedSchema) bool { return r.referenced(s, permanent) }) {
		return failure(42206, "One or more references exist to the schema")
	}
	for _, s := range versions {
		s.deleted = true
		if permanent {
			r.subjects[q.subject] = slices.DeleteFunc(r.subjects[q.subject], func(o *storedSchema) bool { return o == s })
			if !slices.ContainsFunc(r.all(true), func(o *storedSchema) bool { return o.contextID() == s.contextID() }) {
				delete(r.ids, s.contextID())
			}
		}
	}
	return success(body)
}
