package api

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

// readDeadline is the timeout of a route that is not long. It leaves time to send the error within writeTimeout.
const readDeadline = writeTimeout - answerGrace

// gate is the middleware of all routes. It identifies the caller, applies limits and roles, and logs changes. The node that
// accepts a request does all of that before forwarding it, since the leader may be an older version that knows no roles.
type gate struct {
	*handler
	peer         bool
	mux          *http.ServeMux
	table        map[string]route // by key
	own, forward http.Handler
	limits       *limits
	audit        *audit
}

func newGate(h *handler, o Options) http.Handler {
	routes := h.routes()
	g := &gate{handler: h, peer: o.Peer, mux: newMux(routes), table: make(map[string]route, len(routes)),
		limits: newLimits(), audit: newAudit(h.log)}
	for _, r := range routes {
		g.table[r.key()] = r
	}
	g.own = h.errorsAsJSON(g.mux)
	g.forward = g.own
	if o.Forward != nil {
		g.forward = o.Forward(g.own)
	}
	return h.sameOrigin(http.MaxBytesHandler(g, maxBody))
}

// call is what the gate knows about a request.
type call struct {
	route     route
	known     bool // false if no route matches
	caller    Caller
	forwarded bool // by a node that applied the limits and writes the audit line
	intent    intent
}

func (g *gate) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var c call
	_, key := g.mux.Handler(r)
	c.route, c.known = g.table[key]
	if !c.known {
		c.route.role = RoleViewer
	}
	if bad := g.identify(w, r, &c); bad != nil {
		g.reject(w, r, c, bad)
		return
	}
	if c.caller.Name != "" && !c.forwarded {
		release, ok := g.limits.admit(c.caller.Name, c.route.intent != nil)
		if !ok {
			g.reject(w, r, c, rateLimited(w, "token "+c.caller.Name+" sends too many requests", "send fewer, or give each client its own token"))
			return
		}
		defer release()
	}
	r = r.WithContext(context.WithValue(r.Context(), callerKey{}, c.caller))
	if bad := authorize(r, &c); bad != nil {
		g.reject(w, r, c, bad)
		return
	}
	if !c.route.long {
		ctx, cancel := context.WithTimeout(r.Context(), readDeadline)
		defer cancel()
		r = r.WithContext(ctx)
	}
	seen := &recorder{ResponseWriter: w}
	result := sync.OnceValue(seen.result)
	if c.audited() {
		if c.intent.role == RoleAdmin { // it may take minutes and cannot be undone, and the process may die meanwhile
			g.audit.allowed(r, c, resultStarted)
		}
		defer func() { g.audit.allowed(r, c, result()) }() // deferred, because a proxy panics when its client has gone
		w = seen
	}
	if c.changes() {
		end := g.changes.begin(r, c)
		defer func() { end(result()) }()
		w = seen
	}
	// A newer leader may know a path that this node does not, and then its role is not known here.
	if c.route.local || !c.known && c.caller != (Caller{Role: RoleAdmin}) {
		g.own.ServeHTTP(w, r)
		return
	}
	g.forward.ServeHTTP(w, r)
}

func (c call) changes() bool { return c.route.intent != nil && !c.intent.dryRun }

// audited reports whether the request is a change, or a read that only an admin's token allows.
func (c call) audited() bool {
	return !c.forwarded && (c.changes() || c.route.role == RoleAdmin && c.caller.Name != "")
}

func (g *gate) reject(w http.ResponseWriter, r *http.Request, c call, e *Error) {
	g.audit.rejected(r, c, e)
	g.fail(w, r, e)
}

// identify sets the caller.
func (g *gate) identify(w http.ResponseWriter, r *http.Request, c *call) *Error {
	if g.peer {
		c.caller, c.forwarded = forwardedCaller(r)
		return nil
	}
	if g.tokens == nil {
		c.caller = Caller{Role: RoleAdmin}
		return foreignHost(r)
	}
	tokens, token := g.tokens(), bearerToken(r)
	switch {
	case !tokens.Required:
		if bad := foreignHost(r); bad != nil {
			return bad
		}
		caller, _ := tokens.find(token) // a stale token still reads
		c.caller = cmp.Or(caller, Caller{Role: RoleViewer})
		return nil
	case c.route.role == rolePublic:
		c.caller = Caller{Role: rolePublic}
		return nil
	}
	if token != "" {
		g.limits.delayGuess(hostOnly(r.RemoteAddr))
	}
	if caller, found := tokens.find(token); found {
		c.caller = caller
		return nil
	}
	const hint = `send it as "Authorization: Bearer TOKEN"; commands take --token-file`
	message := "this request needs a token"
	if token != "" {
		if !g.limits.failedLogin(hostOnly(r.RemoteAddr)) {
			return rateLimited(w, "too many requests with a token that is not valid", hint)
		}
		message = "the token is not valid"
	}
	w.Header().Set("WWW-Authenticate", `Bearer realm="lockstep"`)
	return &Error{Status: http.StatusUnauthorized, Code: CodeUnauthorized, Message: message, Hint: hint}
}

// authorize checks the caller's role against the route and the body. It replaces r.Body with what it has checked.
func authorize(r *http.Request, c *call) *Error {
	if !c.caller.Role.includes(c.route.role) {
		return forbidden(c.caller, c.route.role)
	}
	if c.route.method != http.MethodPost {
		return nil
	}
	body, bad := wholeBody(r)
	if bad == nil && c.route.intent != nil {
		c.intent, body, bad = c.route.intent(body, c.caller)
	}
	if bad != nil {
		return bad
	}
	if c.changes() && !c.caller.Role.includes(c.intent.role) {
		return forbidden(c.caller, c.intent.role)
	}
	r.Body, r.ContentLength, r.TransferEncoding = io.NopCloser(bytes.NewReader(body)), int64(len(body)), nil
	return nil
}

func forbidden(c Caller, least Role) *Error {
	if c.Name == "" {
		return &Error{Status: http.StatusForbidden, Code: CodeForbidden, Message: "this request needs the service's token",
			Hint: "it is the file api.token in node.data_dir; lockstep console prints a link that signs in"}
	}
	return &Error{Status: http.StatusForbidden, Code: CodeForbidden,
		Message: fmt.Sprintf("token %s has the role %s, and this request needs %s", c.Name, c.Role, least),
		Hint:    "use another token; commands take --token-file"}
}

func wholeBody(r *http.Request) ([]byte, *Error) {
	tooLarge := &Error{Status: http.StatusRequestEntityTooLarge, Code: CodeTooLarge,
		Message: fmt.Sprintf("the request is larger than the limit of %d MiB", maxBody>>20), Hint: "split it into several"}
	if r.ContentLength > maxBody {
		return nil, tooLarge
	}
	body, err := io.ReadAll(r.Body)
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, tooLarge
	}
	if err != nil {
		return nil, BadRequest("retry the request", "read request: %v", err)
	}
	return body, nil
}

// allowTime gives the request of a long route its own time limit, in place of the connection's.
func allowTime(w http.ResponseWriter, r *http.Request, limit time.Duration) (context.Context, context.CancelFunc) {
	end, conn := time.Now().Add(limit+answerGrace), http.NewResponseController(w)
	_, _ = conn.SetReadDeadline(end), conn.SetWriteDeadline(end) // a writer without deadlines has no limits
	return context.WithTimeout(r.Context(), limit)
}
