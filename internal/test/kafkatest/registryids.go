package kafkatest

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// contextID is a schema's id in a context, which is written as the prefix of its subjects: ":.name:", or "" for the default one.
type contextID struct {
	context string
	id      int
}

func splitContext(subject string) (context, name string) {
	if parts := strings.SplitN(subject, ":", 3); len(parts) == 3 && strings.HasPrefix(subject, ":.") {
		return ":" + parts[1] + ":", parts[2]
	}
	return "", subject
}

// qualify puts a subject that names no context into the given one.
func qualify(context, subject string) string {
	if own, _ := splitContext(subject); own != "" {
		return subject
	}
	return context + subject
}

func contextName(context string) string {
	if context == "" {
		return "."
	}
	return strings.Trim(context, ":")
}

// urlContext returns the context of a path that starts with /contexts/.name.
func urlContext(req *http.Request) string {
	if name := req.PathValue("context"); name != "" {
		return ":" + name + ":"
	}
	return ""
}

func (s RegistrySchema) context() string {
	context, _ := splitContext(s.Subject)
	return context
}

func (s RegistrySchema) contextID() contextID { return contextID{s.context(), s.ID} }

// GUID returns the schema's GUID in a Registry. As in Confluent's, it depends only on the content.
func (s RegistrySchema) GUID() [16]byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %v %q", s.Schema, s.References, s.Metadata))
	return [16]byte(sum[:])
}

func (s RegistrySchema) guidText() string {
	g := s.GUID()
	return fmt.Sprintf("%x-%x-%x-%x-%x", g[:4], g[4:6], g[6:8], g[8:10], g[10:])
}

// contexts returns all contexts, the default one first.
func (r *Registry) contexts() []string {
	out := []string{""}
	for id := range r.ids {
		out = append(out, id.context)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func (r *Registry) listContexts(*registryRequest) registryResponse {
	var names []string
	for _, context := range r.contexts() {
		names = append(names, contextName(context))
	}
	return success(names)
}

// inAnyContext also tries a subject that names no context in each other context.
func (r *Registry) inAnyContext(handle registryHandler) registryHandler {
	return func(q *registryRequest) registryResponse {
		first, subject := handle(q), q.subject
		if first.status != http.StatusNotFound {
			return first
		}
		for _, context := range r.contexts()[1:] {
			q.subject = qualify(context, subject)
			if handle(q).status == http.StatusOK {
				return handle(q)
			}
		}
		return first
	}
}

// findID looks an id up for the subject of the query. A subject with a context must have the id. Any other is tried in each
// context, and then the id counts as one of the default context.
func (r *Registry) findID(q *registryRequest) (RegistrySchema, bool) {
	id, _ := strconv.Atoi(q.PathValue("id"))
	subject := qualify(urlContext(q.Request), q.URL.Query().Get("subject"))
	context, name := splitContext(subject)
	if name != "" {
		for _, other := range r.contexts() {
			for _, s := range r.subjects[qualify(other, subject)] {
				if s.ID == id {
					return s.RegistrySchema, true
				}
			}
		}
	}
	s, ok := r.ids[contextID{context, id}]
	return s, ok && (context == "" || name == "")
}

func (r *Registry) schemaByID(q *registryRequest) registryResponse {
	s, ok := r.findID(q)
	if !ok {
		return failure(40403, "Schema %s not found", q.PathValue("id"))
	}
	s.ID = 0
	if r.opt.Before8 || !q.URL.Query().Has("subject") {
		s.Subject, s.Version = "", 0
	}
	return success(s)
}

func (r *Registry) versionsOfID(q *registryRequest) registryResponse {
	found, ok := r.findID(q)
	if !ok {
		return failure(40403, "Schema not found")
	}
	out := []map[string]any{}
	for _, s := range r.all(q.flag("deleted")) {
		if s.contextID() == found.contextID() {
			out = append(out, map[string]any{"subject": s.Subject, "version": s.Version})
		}
	}
	return success(out)
}

// findGUID returns the schemas with the GUID of the path, in the order of their contexts, or else the response.
func (r *Registry) findGUID(q *registryRequest) (found []RegistrySchema, _ registryResponse) {
	if r.opt.Before8 {
		return nil, failure(404, "HTTP 404 Not Found")
	}
	for _, s := range r.ids {
		if s.guidText() == q.PathValue("guid") {
			found = append(found, s)
		}
	}
	slices.SortFunc(found, func(a, b RegistrySchema) int { return strings.Compare(a.context(), b.context()) })
	return found, failure(40403, "Schema not found")
}

func (r *Registry) schemaByGUID(q *registryRequest) registryResponse {
	found, response := r.findGUID(q)
	if found == nil {
		return response
	}
	s := found[0]
	s.Subject, s.Version, s.ID = "", 0, 0
	return success(s)
}

func (r *Registry) idsOfGUID(q *registryRequest) registryResponse {
	found, response := r.findGUID(q)
	if found == nil {
		return response
	}
	var out []map[string]any
	for _, s := range found {
		out = append(out, map[string]any{"context": contextName(s.context()), "id": s.ID})
	}
	return success(out)
}
