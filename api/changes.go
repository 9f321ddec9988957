package api

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"lockstep/internal/model"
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

// Change is a request for a change that the caller's role allowed, or a stored failover, failback or discard.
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
	mu   sync.Mutex         // guards list and its changes
	list []*requestedChange // oldest first
}

type requestedChange struct {
	Change
	until time.Time // the latest time at which it can have started a run
}

// started reports whether the run is the one that the request asked for. A failed request has no run ID to compare.
func (c *requestedChange) started(run model.FailoverRun) bool {
	return c.Link == run.Plan.Link && strings.TrimPrefix(c.Action, "forced ") == string(run.Plan.Kind) && c.By == clipped(run.By) &&
		!run.Began.Before(c.At) && !run.Began.After(c.until)
}

// begin adds a change, and returns the function that sets its result.
func (l *RecentChanges) begin(r *http.Request, c call) (end func(result string)) {
	change := &requestedChange{until: time.Now().Add(failoverWait)}
	change.Change = Change{At: time.Now().UTC(), By: c.caller.Name, Action: clipped(c.intent.action), Subject: clipped(c.intent.subject),
		Reason: clipped(c.intent.reason), Result: resultStarted}
	change.By = cmp.Or(change.By, clipped(c.intent.claimedBy))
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
		if r.Context().Err() == nil { // a run starts even if its caller has disconnected
			change.until = time.Now()
		}
	}
}

// newestFirst merges the requests with the stored runs. A request that started a run shows that run's state.
func (l *RecentChanges) newestFirst(runs []model.FailoverRun) (out []Change) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.list {
		change := c.Change
		if i := slices.IndexFunc(runs, c.started); i >= 0 {
			change.Result = changeOf(runs[i]).Result
			runs = slices.Delete(runs, i, i+1)
		}
		out = append(out, change)
	}
	for _, run := range runs {
		out = append(out, changeOf(run))
	}
	slices.SortStableFunc(out, func(a, b Change) int { return a.At.Compare(b.At) })
	slices.Reverse(out)
	return out
}

// changeOf omits the run's steps, whose details have the output of hooks.
func changeOf(run model.FailoverRun) Change {
	c := Change{At: run.Began.UTC(), By: clipped(run.By), Link: run.Plan.Link, Action: string(run.Plan.Kind),
		Subject: clipped(someOf(run.Plan.Options.Topics)), Reason: clipped(run.Reason), Result: string(run.State)}
	if run.Plan.Safe == "no" {
		c.Action = "forced " + c.Action
	}
	if run.State == model.RunRunning {
		c.Result = resultStarted
	}
	return c
}

type runLister interface {
	StoredRuns(ctx context.Context) []model.FailoverRun
}

func (h *handler) recentChanges(w http.ResponseWriter, r *http.Request, p page) {
	var runs []model.FailoverRun
	if b, ok := h.backend.(runLister); ok {
		runs = b.StoredRuns(r.Context())
	}
	out := Changes{Schema: Schema}
	out.Changes, out.Total = pick(p, h.changes.newestFirst(runs), func(c *Change) bool { return p.finds(c.By, c.Link, c.Action, c.Subject, c.Reason) })
	h.answer(w, r, out, nil)
}
