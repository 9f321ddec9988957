package api

import (
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
	"strings"
)

// Tokens are the bearer tokens that a handler accepts.
type Tokens struct {
	// Required makes every route but the public ones need a token, even if Valid is empty. Without it, only loopback is served,
	// and a caller without a valid token is a viewer.
	Required bool
	Valid    []Token
	// File has the valid token unless Required is set. Owner is the user who can read it.
	File, Owner string
}

// Token is the hash of a bearer token, and the caller that it identifies.
type Token struct {
	caller Caller
	hash   [sha256.Size]byte
}

// NewToken returns the token of a caller, which must have a name if tokens are required. It does not keep secret.
func NewToken(c Caller, secret string) Token { return Token{c, sha256.Sum256([]byte(secret))} }

// find compares secret with every token, in a time that does not depend on any of them.
func (t Tokens) find(secret string) (c Caller, found bool) {
	hash := sha256.Sum256([]byte(secret))
	for _, token := range t.Valid {
		if subtle.ConstantTimeCompare(hash[:], token.hash[:]) == 1 && secret != "" {
			c, found = token.caller, true
		}
	}
	return c, found
}

func bearerToken(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}

// callerHeader holds "ROLE NAME" in a request between nodes. Only a handler with Options.Peer reads it.
const callerHeader = "Lockstep-Caller"

// ForwardCaller prepares the copy of a request that Options.Forward sends to another node: it names the caller, and drops
// the client's credentials and the headers of the cross-origin check, which the request has passed.
func ForwardCaller(out *http.Request) {
	for _, name := range []string{"Authorization", "Cookie", "Origin", "Sec-Fetch-Site"} {
		out.Header.Del(name)
	}
	c := CallerFrom(out.Context())
	out.Header.Set(callerHeader, string(c.Role)+" "+c.Name)
}

// forwardedCaller returns the caller that another node named. An older version names none: it has no tokens, and accepts
// requests on loopback only.
func forwardedCaller(r *http.Request) (c Caller, named bool) {
	values := r.Header.Values(callerHeader)
	if len(values) == 0 {
		return Caller{Role: RoleAdmin}, false
	}
	role, name, _ := strings.Cut(values[0], " ")
	return Caller{Name: name, Role: Role(role)}, true
}
