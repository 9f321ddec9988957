package api

import (
	"cmp"
	"context"
	"net/http"
	"time"
)

// Drills is the response of GET …/drills.
type Drills struct {
	Schema int            `json:"schema"`
	Drills []DrillSummary `json:"drills"` // newest first
	// Running is the drill that the service runs now.
	Running *DrillProgress `json:"running,omitempty"`
}

// DrillSummary is a drill in a list.
type DrillSummary struct {
	ID         string    `json:"id"`
	Link       string    `json:"link"`
	At         time.Time `json:"at"`
	By         string    `json:"by"`
	Result     string    `json:"result"` // ok, warning, not_run or failed
	Seconds    float64   `json:"seconds"`
	RPO        RPO       `json:"rpo"`
	RTOSeconds *float64  `json:"rto_seconds"`
}

// DrillProgress is a drill that has not ended.
type DrillProgress struct {
	By          string    `json:"by"`
	Began       time.Time `json:"began"`
	Check       string    `json:"check"` // what it does now
	ChecksDone  int       `json:"checks_done"`
	ChecksTotal int       `json:"checks_total"`
}

// DrillAnswer is the response of GET …/drills/{id} and POST …/drills.
type DrillAnswer struct {
	Schema int         `json:"schema"`
	Drill  DrillReport `json:"drill"`
}

// DrillReport is what a drill found.
type DrillReport struct {
	ID      string       `json:"id"`
	Link    string       `json:"link"`
	Source  string       `json:"source"`
	Target  string       `json:"target"`
	At      time.Time    `json:"at"` // when it started
	Seconds float64      `json:"seconds"`
	By      string       `json:"by"`
	Result  string       `json:"result"` // the worst of its checks: ok, warning, not_run or failed
	Seed    uint32       `json:"seed"`   // of its sample
	Checks  []DrillCheck `json:"checks"`
	RPO     RPO          `json:"rpo"`
	RTO     RTO          `json:"rto"`
	// LeftBehind are topics and groups on the target that could not be removed.
	LeftBehind []string `json:"left_behind,omitempty"`
}

// DrillCheck is one check of a drill.
type DrillCheck struct {
	Check        string         `json:"check"`
	Result       string         `json:"result"`
	Detail       string         `json:"detail"`
	Findings     []DrillFinding `json:"findings,omitempty"`
	MoreFindings int            `json:"more_findings,omitempty"` // that are not listed
	Seconds      float64        `json:"seconds"`
}

// DrillFinding is a problem that a check found.
type DrillFinding struct {
	Result string `json:"result"`
	Group  string `json:"group,omitempty"`
	Place  string `json:"place,omitempty"` // a partition, topic config or user
	Detail string `json:"detail"`
	Remedy string `json:"remedy,omitempty"`
}

// RTO is how long a failover would take, without decisions, hooks and restarts of applications.
type RTO struct {
	Seconds *float64  `json:"seconds"` // null if a part could not be measured
	Parts   []RTOPart `json:"parts"`
}

// RTOPart is the time of one part of a failover.
type RTOPart struct {
	Part    string   `json:"part"`
	Seconds *float64 `json:"seconds"`
	How     string   `json:"how"` // it was measured
}

// DrillRequest is the body of POST …/drills.
type DrillRequest struct {
	By        string `json:"by,omitempty"`
	Positions int    `json:"positions,omitempty"` // most committed offsets to compare; 200 by default
	Groups    int    `json:"groups,omitempty"`    // most groups to test on the target; 10 by default
	Seed      uint32 `json:"seed,omitempty"`      // repeats an earlier drill's sample
}

// DrillKeeper is a Backend that serves …/drills.
type DrillKeeper interface {
	// Drills returns the stored reports, newest first, and the drill that runs now, if any.
	Drills(ctx context.Context, link string) ([]DrillReport, *DrillProgress, error)
	// Drill runs a drill. It continues, and stores its report, if ctx ends first.
	Drill(ctx context.Context, link string, r DrillRequest) (DrillReport, error)
}

// drillWait is longer than a drill may take, with its cleanup.
const drillWait = 16 * time.Minute

// Summary returns the report's row in a list.
func (r DrillReport) Summary() DrillSummary {
	return DrillSummary{ID: r.ID, Link: r.Link, At: r.At, By: r.By, Result: r.Result, Seconds: r.Seconds, RPO: r.RPO, RTOSeconds: r.RTO.Seconds}
}

const drillHint = `send {}, or {"positions":200,"groups":10}`

func drillIntent(d *DrillRequest) intent {
	return intent{role: RoleOperator, action: "drill", by: &d.By}
}

type drillHandler struct {
	*handler
	keeper DrillKeeper
}

func (h drillHandler) run(w http.ResponseWriter, r *http.Request) {
	req, ok := readBody[DrillRequest](h.handler, w, r, drillHint)
	if !ok {
		return
	}
	if req.Positions < 0 || req.Groups < 0 {
		h.fail(w, r, BadRequest("omit them for the defaults", "positions and groups must not be negative"))
		return
	}
	if bad := checkBy(&req.By); bad != nil {
		h.fail(w, r, bad)
		return
	}
	ctx, cancel := allowTime(w, r, drillWait)
	defer cancel()
	report, err := h.keeper.Drill(ctx, r.PathValue("link"), req)
	h.answer(w, r, DrillAnswer{Schema: Schema, Drill: report}, err)
}

// maxBy is the longest name that is stored with a drill or an acknowledgement, in bytes.
const maxBy = 256

// checkBy limits the name in a request, and sets one where neither the request nor a token gives any.
func checkBy(by *string) *Error {
	if *by = cmp.Or(*by, "api"); len(*by) > maxBy {
		return BadRequest("use a shorter name", "by has %d bytes; the limit is %d", len(*by), maxBy)
	}
	return nil
}

func (h drillHandler) list(w http.ResponseWriter, r *http.Request) {
	reports, running, err := h.keeper.Drills(r.Context(), r.PathValue("link"))
	out := Drills{Schema: Schema, Drills: make([]DrillSummary, len(reports)), Running: running}
	for i, report := range reports {
		out.Drills[i] = report.Summary()
	}
	h.answer(w, r, out, err)
}

func (h drillHandler) show(w http.ResponseWriter, r *http.Request) {
	link, id := r.PathValue("link"), r.PathValue("id")
	reports, _, err := h.keeper.Drills(r.Context(), link)
	for _, report := range reports {
		if report.ID == id {
			h.answer(w, r, DrillAnswer{Schema: Schema, Drill: report}, nil)
			return
		}
	}
	if err == nil {
		err = NotFound("lockstep drill list "+link+" shows the drills", "link %s has no drill %q", link, id)
	}
	h.fail(w, r, err)
}
