package schemas

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/config"
	"lockstep/internal/base/xslices"
)

// served is a Backup that responds to the requests which a link sends to its source's registry.
type served struct {
	configs  map[string]subjectConfig
	versions []version
	subjects map[string][]version
	ids      byID
}

// Serve offers b, which may be nil, as a read-only registry until stop is called. It listens on loopback, and only the returned
// login opens it.
func (b *Backup) Serve() (_ *config.SchemaRegistry, stop func(), _ error) {
	b = b.clone()
	s := &served{configs: b.Configs, versions: b.shown(), subjects: make(map[string][]version)}
	s.ids = indexByID(s.versions)
	for _, v := range s.versions {
		s.subjects[v.Subject] = append(s.subjects[v.Subject], v)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, fmt.Errorf("serve the archive's schemas: %w", err)
	}
	token, routes := rand.Text(), s.routes()
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), []byte("Bearer "+token)) != 1 {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		routes.ServeHTTP(w, r)
	})}
	go func() { _ = server.Serve(listener) }() // its clients report a failure
	return &config.SchemaRegistry{URL: "http://" + listener.Addr().String(), Token: config.NewSecret(token)}, func() { _ = server.Close() }, nil
}

func (s *served) routes() *http.ServeMux {
	mux := http.NewServeMux()
	route(mux, "/subjects", func(r *http.Request) ([]string, bool) { return page(r, slices.Sorted(maps.Keys(s.subjects))), true })
	route(mux, "/schemas", func(r *http.Request) ([]version, bool) {
		prefix := r.FormValue("subjectPrefix")
		return page(r, slices.DeleteFunc(visible(r, s.versions), func(v version) bool { return contextOf(v.Subject) != prefix })), true
	})
	route(mux, "/subjects/{subject}/versions", func(r *http.Request) ([]int, bool) {
		found := visible(r, s.subjects[r.PathValue("subject")])
		return xslices.Map(found, func(v version) int { return v.Version }), len(found) > 0
	})
	route(mux, "/subjects/{subject}/versions/{version}", func(r *http.Request) (version, bool) {
		return first(slices.DeleteFunc(visible(r, s.subjects[r.PathValue("subject")]), func(v version) bool { return strconv.Itoa(v.Version) != r.PathValue("version") }))
	})
	route(mux, "/schemas/ids/{id}", func(r *http.Request) (version, bool) { return first(s.withID(r)) })
	route(mux, "/schemas/ids/{id}/versions", func(r *http.Request) ([]version, bool) { found := s.withID(r); return found, len(found) > 0 })
	route(mux, "/schemas/guids/{guid}", func(r *http.Request) (version, bool) { return first(s.withGUID(r)) })
	route(mux, "/schemas/guids/{guid}/ids", func(r *http.Request) ([]idInContext, bool) {
		found := s.withGUID(r)
		return slices.Compact(xslices.Map(found, func(v version) idInContext { return idInContext{contextOf(v.Subject), v.ID} })), len(found) > 0
	})
	route(mux, "/config", func(*http.Request) (subjectConfig, bool) { return s.configs[""].without(), true })
	route(mux, "/config/{subject}", func(r *http.Request) (subjectConfig, bool) {
		config := s.configs[r.PathValue("subject")] // the client looks for the inherited one itself
		return config, len(config) > 0
	})
	return mux
}

func route[T any](mux *http.ServeMux, path string, find func(*http.Request) (T, bool)) {
	mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", contentType)
		if found, ok := find(r); ok {
			_ = json.NewEncoder(w).Encode(found) // the client reports a broken connection
			return
		}
		w.WriteHeader(http.StatusNotFound)
		_ = json.NewEncoder(w).Encode(responseError{Code: 40401, Message: "it is not in the archive"})
	})
}

func page[T any](r *http.Request, all []T) []T {
	offset, _ := strconv.Atoi(r.FormValue("offset"))
	limit, _ := strconv.Atoi(r.FormValue("limit"))
	all = all[min(max(offset, 0), len(all)):]
	return append([]T{}, all[:min(max(limit, 0), len(all))]...)
}

func visible(r *http.Request, versions []version) []version {
	all := r.FormValue("deleted") == "true"
	return slices.DeleteFunc(slices.Clone(versions), func(v version) bool { return v.deleted && !all })
}

func first(versions []version) (version, bool) {
	if len(versions) == 0 {
		return version{}, false
	}
	return versions[0], true
}

// withID returns the versions of an id in the context that the subject names, or else in one in which that subject has the id,
// or else in the default one.
func (s *served) withID(r *http.Request) []version {
	id, _ := strconv.ParseInt(r.PathValue("id"), 10, 32) // no version has the id 0
	subject := r.FormValue("subject")
	for _, v := range s.ids[int32(id)] {
		if strings.TrimPrefix(v.Subject, contextOf(v.Subject)) == subject {
			return s.ids.versions(v.contextID())
		}
	}
	return s.ids.versions(contextID{contextOf(subject), int32(id)})
}

func (s *served) withGUID(r *http.Request) []version {
	guid := r.PathValue("guid")
	return xslices.Filter(s.versions, func(v version) bool { return v.GUID == guid })
}
