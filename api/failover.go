package api

import (
	"context"
	"net/http"
	"time"

	"lockstep/internal/model"
)

// FailoverPlan is the response to a dry run of a failover or failback.
type FailoverPlan struct {
	Schema int                `json:"schema"`
	Plan   model.FailoverPlan `json:"plan"`
}

// FailoverRunAnswer is the response that describes one run.
type FailoverRunAnswer struct {
	Schema int               `json:"schema"`
	Run    model.FailoverRun `json:"run"`
	// Lost lists, by partition, the offsets that never reached the target, once the failover has stopped its lanes.
	Lost []model.Lost `json:"lost,omitempty"`
	// SplitBrain describes a record written to the old source after the failover; "" if none was found. That needs
	// the old source, or a service that saw the record.
	SplitBrain string `json:"split_brain,omitempty"`
	// LaterCommits are the groups that have committed on the old source since, and would read those records again.
	LaterCommits []model.GroupOutcome `json:"later_commits,omitempty"`
	// NotFollowed are the groups that do not read on the target, in the half hour after the run.
	NotFollowed []model.NotFollowed `json:"not_followed,omitempty"`
	// Loss is the count of failover status, until FollowedBy replaces it.
	Loss *Loss `json:"loss,omitempty"`
	// FollowedBy is the finished failback or discard of this failover.
	FollowedBy *model.FailoverRun `json:"followed_by,omitempty"`
}

// Loss is the service's latest count of the records that a failover lost.
type Loss struct {
	Run     string    `json:"run"`
	Records *int64    `json:"records"`          // null while it is not known; Detail says why
	Offsets int64     `json:"offsets_at_least"` // source offsets that are known to be missing
	Detail  string    `json:"detail"`
	At      time.Time `json:"at"`
	// AtMost says that Records includes offsets which could not be read in time.
	AtMost bool `json:"at_most,omitempty"`
	// SpanSeconds is the time from the first lost record to the last, by their timestamps. It is an estimate unless the count is exact.
	SpanSeconds *float64 `json:"span_seconds,omitempty"`
	// MirrorUnreadable says that a topic has no count because its mirror was deleted or cannot be read.
	MirrorUnreadable bool `json:"mirror_unreadable,omitempty"`
}

// FailoverRuns is the response to GET …/failover: the runs of a link, the newest first.
type FailoverRuns struct {
	Schema int                 `json:"schema"`
	Runs   []model.FailoverRun `json:"runs"`
}

// FailoverRequest is the body of POST …/failover, …/failback and …/discard.
type FailoverRequest struct {
	Options model.FailoverOptions `json:"options"`
	// DryRun requests only the plan. Resume and Abort apply to the unfinished run, and ignore Options.
	DryRun bool `json:"dry_run,omitempty"`
	Resume bool `json:"resume,omitempty"`
	Abort  bool `json:"abort,omitempty"`
	// Force goes ahead although the plan says that it is not safe.
	Force bool `json:"force,omitempty"`
	// TakeOver takes the run from another machine without checking whether that one is alive.
	TakeOver bool   `json:"take_over,omitempty"`
	By       string `json:"by,omitempty"`
	Reason   string `json:"reason,omitempty"`
}

// FailoverKeeper plans, runs and lists failovers. A started run continues even if its client disconnects. A Backend that
// implements it serves …/failover.
type FailoverKeeper interface {
	PlanFailover(ctx context.Context, link string, o model.FailoverOptions) (model.FailoverPlan, error)
	Failover(ctx context.Context, link string, r FailoverRequest) (model.FailoverRun, error)
	FailoverRuns(ctx context.Context, link string) ([]model.FailoverRun, error)
}

// failoverWait bounds the wait for a run's response; the run itself continues.
const failoverWait = 10 * time.Minute

const failoverHint = `send {"dry_run":true} for the plan, {} to start the run`

type failoverHandler struct {
	*handler
	keeper FailoverKeeper
	kind   model.FailoverKind
}

func (h failoverHandler) runs(w http.ResponseWriter, r *http.Request) {
	runs, err := h.keeper.FailoverRuns(r.Context(), r.PathValue("link"))
	h.answer(w, r, FailoverRuns{Schema: Schema, Runs: full(runs)}, err)
}

func (h failoverHandler) failover(w http.ResponseWriter, r *http.Request) {
	req, ok := readBody[FailoverRequest](h.handler, w, r, failoverHint)
	if !ok {
		return
	}
	if req.Resume && req.Abort || req.DryRun && (req.Resume || req.Abort) {
		h.fail(w, r, BadRequest("set at most one of resume, abort and dry_run", "resume, abort and dry_run exclude each other"))
		return
	}
	if h.kind == model.KindFailback && (req.Force || req.Options.Planned || req.Options.Suspect != "") {
		h.fail(w, r, BadRequest("its options are tail, fence, quiet and topics", "a failback takes no force, planned or suspect"))
		return
	}
	if h.kind == model.KindDiscard && (req.Force || len(req.Options.Topics) > 0) {
		h.fail(w, r, BadRequest("its options are discards and quiet", "a discard takes no force or topics"))
		return
	}
	ctx, cancel := allowTime(w, r, preferredWait(r, failoverWait))
	defer cancel()
	link := r.PathValue("link")
	if req.DryRun {
		plan, err := h.keeper.PlanFailover(ctx, link, req.Options)
		h.answer(w, r, FailoverPlan{Schema: Schema, Plan: plan}, err)
		return
	}
	run, err := h.keeper.Failover(ctx, link, req)
	h.answer(w, r, FailoverRunAnswer{Schema: Schema, Run: run}, err)
}

// PlanFailover implements FailoverKeeper.
func (c *Client) PlanFailover(ctx context.Context, link string, o model.FailoverOptions) (model.FailoverPlan, error) {
	return runClient{c, model.KindFailover}.PlanFailover(ctx, link, o)
}

// Failover implements FailoverKeeper.
func (c *Client) Failover(ctx context.Context, link string, r FailoverRequest) (model.FailoverRun, error) {
	return runClient{c, model.KindFailover}.Failover(ctx, link, r)
}

// FailoverRuns implements FailoverKeeper.
func (c *Client) FailoverRuns(ctx context.Context, link string) ([]model.FailoverRun, error) {
	var out FailoverRuns
	err := c.get(ctx, &out, nil, "api", "v1", "links", link, "failover")
	return out.Runs, err
}

func (c *Client) postRun(ctx context.Context, kind model.FailoverKind, link string, r FailoverRequest, out any) error {
	ctx, cancel := context.WithTimeout(ctx, failoverWait+answerGrace)
	defer cancel()
	return c.post(ctx, r, out, "api", "v1", "links", link, string(kind))
}
