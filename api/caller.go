package api

import (
	"context"
	"net/http"
	"slices"
)

// Role says what a caller may do. Each role includes the ones before it.
type Role string

// The roles.
const (
	rolePublic   Role = "public"   // of routes that need no token
	RoleViewer   Role = "viewer"   // reads, dry runs and translations
	RoleOperator Role = "operator" // changes that delete nothing
	RoleAdmin    Role = "admin"    // failovers, whatever deletes, backups and profiles
)

// includes reports whether r may do what needs least. An unknown role includes none, and none includes it.
func (r Role) includes(least Role) bool {
	order := []Role{rolePublic, RoleViewer, RoleOperator, RoleAdmin}
	needed := slices.Index(order, least)
	return needed >= 0 && slices.Index(order, r) >= needed
}

// Caller is who sent a request. Unless tokens are required, no caller has a name.
type Caller struct {
	Name string `json:"name"` // of the token
	Role Role   `json:"role"`
}

type callerKey struct{}

// CallerFrom returns the caller of the request that ctx belongs to, or the zero Caller outside of a request.
func CallerFrom(ctx context.Context) Caller {
	c, _ := ctx.Value(callerKey{}).(Caller)
	return c
}

// WhoAmI is the response of GET /api/v1/whoami.
type WhoAmI struct {
	Schema int    `json:"schema"`
	Name   string `json:"name"`
	Role   Role   `json:"role"`
	Tokens bool   `json:"tokens"` // whether this node asks for tokens
	// Without api.tokens: the file with the token for changes, and the user who can read it.
	TokenFile  string `json:"token_file,omitempty"`
	TokenOwner string `json:"token_owner,omitempty"`
}

func (h *handler) whoami(w http.ResponseWriter, r *http.Request) {
	c, t := CallerFrom(r.Context()), Tokens{}
	if h.tokens != nil {
		t = h.tokens()
	}
	h.answer(w, r, WhoAmI{Schema: Schema, Name: c.Name, Role: c.Role, Tokens: c.Name != "", TokenFile: t.File, TokenOwner: t.Owner}, nil)
}

// WhoAmI returns what the service lets this client do.
func (c *Client) WhoAmI(ctx context.Context) (out WhoAmI, _ error) {
	err := c.get(ctx, &out, nil, "api", "v1", "whoami")
	return out, err
}
