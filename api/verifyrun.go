package api

import (
	"context"
	"net/http"
	"strings"
	"time"

	"lockstep/internal/model"
)

// VerificationAnswer is the response of GET and POST …/verification, and of POST …/verification/cancel.
type VerificationAnswer struct {
	Schema       int          `json:"schema"`
	Verification Verification `json:"verification"`
	// Total counts the mismatches on all pages.
	Total int `json:"total"`
	// Run is the latest run that was requested from the present leader.
	Run *VerificationRun `json:"run,omitempty"`
}

// VerificationRun is the progress or the outcome of a requested verification.
type VerificationRun struct {
	// State is running, failed, or the result for the records that this run compared: equal, different or incomplete.
	State     string    `json:"state"`
	By        string    `json:"by"`
	Began     time.Time `json:"began"`
	Ended     time.Time `json:"ended,omitzero"`
	FromStart bool      `json:"from_start"`
	Topics    []string  `json:"topics,omitempty"`
	Records   int64     `json:"records"` // found equal
	Bytes     int64     `json:"bytes"`   // read from both clusters together
	// OffsetsDone and OffsetsTotal count source offsets. The total grows while producers write.
	OffsetsDone  int64 `json:"offsets_done"`
	OffsetsTotal int64 `json:"offsets_total"`
	// Error says why the run failed or did not compare everything.
	Error string `json:"error,omitempty"`
}

// The states of a verification without a result.
const (
	VerificationRunning = "running"
	VerificationFailed  = "failed"
)

// VerificationRequest is the body of POST …/verification.
type VerificationRequest struct {
	By string `json:"by,omitempty"`
	// FromStart also compares the records that earlier runs have compared.
	FromStart bool     `json:"from_start,omitempty"`
	Topics    []string `json:"topics,omitempty"` // names on the source or regular expressions; all by default
}

// AcknowledgeRequest is the body of POST …/verification/acknowledge.
type AcknowledgeRequest struct {
	By     string   `json:"by,omitempty"`
	Reason string   `json:"reason,omitempty"` // required, except in a dry run; at most 500 bytes
	Topics []string `json:"topics,omitempty"` // names on the source or regular expressions; all by default
	// FoundUntil leaves the mismatches open that were found after this time.
	FoundUntil time.Time `json:"found_until,omitzero"`
	DryRun     bool      `json:"dry_run,omitempty"`
}

// MaxAcknowledgeReason is the longest reason in bytes. It is stored with each mismatch.
const MaxAcknowledgeReason = 500

// Verifier is a Backend that serves …/verification.
type Verifier interface {
	// Verification returns the stored results with all mismatches, and the latest requested run, if any.
	Verification(ctx context.Context, link string) (Verification, *VerificationRun, error)
	// StartVerification returns once the run has started, and CancelVerification once it has ended.
	StartVerification(ctx context.Context, link string, r VerificationRequest) error
	CancelVerification(ctx context.Context, link string) error
	// Acknowledge returns a step for each open mismatch that it accepts.
	Acknowledge(ctx context.Context, link string, r AcknowledgeRequest) ([]model.OrderStep, error)
}

const (
	verifyHint      = `send {}, or {"from_start":true,"topics":["orders"]}`
	acknowledgeHint = `send {"reason":"why the difference is acceptable"}, or {"dry_run":true} for the plan`
)

func verifyIntent(v *VerificationRequest) intent {
	return intent{role: RoleOperator, action: "verify", subject: someOf(v.Topics), by: &v.By}
}

type cancelRequest struct {
	By string `json:"by,omitempty"`
}

func cancelIntent(c *cancelRequest) intent {
	return intent{role: RoleOperator, action: "cancel verification", by: &c.By}
}

func acknowledgeIntent(a *AcknowledgeRequest) intent {
	return intent{role: RoleOperator, dryRun: a.DryRun, action: "acknowledge", subject: someOf(a.Topics), reason: a.Reason, by: &a.By}
}

type verifyHandler struct {
	*handler
	verifier Verifier
}

func (h verifyHandler) results(w http.ResponseWriter, r *http.Request, p page) {
	h.respond(w, r, http.StatusOK, p, nil)
}

// respond sends the results with a page of the mismatches, or err. The zero page has none.
func (h verifyHandler) respond(w http.ResponseWriter, r *http.Request, status int, p page, err error) {
	out := VerificationAnswer{Schema: Schema}
	if err == nil {
		out.Verification, out.Run, err = h.verifier.Verification(r.Context(), r.PathValue("link"))
	}
	if err != nil {
		h.fail(w, r, err)
		return
	}
	v := &out.Verification
	v.Mismatches, out.Total = pick(p, v.Mismatches, func(m *Mismatch) bool { return p.findsPartition(m.Topic, m.Partition, "") })
	h.send(w, status, out)
}

func (h verifyHandler) start(w http.ResponseWriter, r *http.Request) {
	req, ok := readBody[VerificationRequest](h.handler, w, r, verifyHint)
	if !ok {
		return
	}
	if bad := checkBy(&req.By); bad != nil {
		h.fail(w, r, bad)
		return
	}
	h.respond(w, r, http.StatusAccepted, page{}, h.verifier.StartVerification(r.Context(), r.PathValue("link"), req))
}

func (h verifyHandler) cancel(w http.ResponseWriter, r *http.Request) {
	h.respond(w, r, http.StatusOK, page{}, h.verifier.CancelVerification(r.Context(), r.PathValue("link")))
}

func (h verifyHandler) acknowledge(w http.ResponseWriter, r *http.Request) {
	req, ok := readBody[AcknowledgeRequest](h.handler, w, r, acknowledgeHint)
	if !ok {
		return
	}
	bad := checkBy(&req.By)
	switch {
	case !req.DryRun && strings.TrimSpace(req.Reason) == "":
		bad = BadRequest(acknowledgeHint, "an acknowledgement needs a reason")
	case len(req.Reason) > MaxAcknowledgeReason:
		bad = BadRequest("shorten it", "the reason has %d bytes; the limit is %d", len(req.Reason), MaxAcknowledgeReason)
	}
	if bad != nil {
		h.fail(w, r, bad)
		return
	}
	steps, err := h.verifier.Acknowledge(r.Context(), r.PathValue("link"), req)
	h.answer(w, r, OrderAnswer{Schema: Schema, Steps: full(steps)}, err)
}
