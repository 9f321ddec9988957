package api

import (
	"context"
	"net/http"
)

func newGate(h *handler, o Options) http.Handler {
	routes := h.routes()
	mux, local := newMux(routes), map[string]bool{}
	for _, r := range routes {
		local[r.key()] = r.local
	}
	own := h.errorsAsJSON(mux)
	forward := own
	if o.Forward != nil {
		forward = o.Forward(own)
	}
	return h.localOnly(h.sameOrigin(http.MaxBytesHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.WithContext(context.WithValue(r.Context(), callerKey{}, Caller{Role: RoleAdmin}))
		if _, pattern := mux.Handler(r); local[pattern] {
			own.ServeHTTP(w, r)
			return
		}
		forward.ServeHTTP(w, r)
	}), maxBody)))
}
