package api

import (
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// maxChanges bounds RecentChanges.
const maxChanges = 200

// Changes is the response of GET /api/v1/audit.
type Changes struct {
	Schema  int      `json:"schema"`
	Changes []Change `json:"changes"` // newest first
	// Total counts the changes on all pages.
	Total int `json:"total"`
}

// Change is a request for a change that the caller's role allowed.
type Change struct {
	At      time.Time `json:"at"`
	By      string    `json:"by"`   // the token's name; without tokens, what the request said
	Link    string    `json:"link"` // "" for a change of the nodes
	Action  string    `json:"action"`
	Subject string    `json:"subject"`
	Reason  string    `json:"reason"`
	Result  string    `json:"result"` // as in the audit log; "started" until there is a response
}

// RecentChanges holds the latest changes in memory. The zero value is empty and ready for use.
type RecentChanges struct {
	mu   sync.Mutex // guards list and its changes
	list []*Change  // oldest first
}

// begin adds a change, and returns the function that sets its result.
func (l *RecentChanges) begin(r *http.Request, c call) (end func(result string)) {
	change := &Change{At: time.Now().UTC(), By: c.caller.Name, Action: clipped(c.intent.action), Subject: clipped(c.intent.subject),
		Reason: clipped(c.intent.reason), Result: resultStarted}
	if change.By == "" {
		change.By = clipped(c.intent.claimedBy)
	}
	if rest, ok := strings.CutPrefix(r.URL.Path, "/api/v1/links/"); ok { // the request has no path values yet
		link, _, _ := strings.Cut(rest, "/")
		change.Link = clipped(link)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.list = append(l.list[max(0, len(l.list)+1-maxChanges):], change)
	return func(result string) {
		l.mu.Lock()
		defer l.mu.Unlock()
		change.Result = clipped(result)
	}
}

func (l *RecentChanges) newestFirst() (out []Change) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range slices.Backward(l.list) {
		out = append(out, *c)
	}
	return out
}

func (h *handler) recentChanges(w http.ResponseWriter, r *http.Request, p page) {
	out := Changes{Schema: Schema}
	out.Changes, out.Total = pick(p, h.changes.newestFirst(), func(c *Change) bool { return p.finds(c.By, c.Link, c.Action, c.Subject, c.Reason) })
	h.answer(w, r, out, nil)
}
