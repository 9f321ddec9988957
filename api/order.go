package api

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"lockstep/internal/model"
)

// The default and maximum timeouts of an order.
const (
	defaultOrderTimeout = time.Minute
	maxOrderTimeout     = 10 * time.Minute
	// answerGrace is the extra time that server and client allow for sending the response.
	answerGrace = 10 * time.Second
)

// OrderAnswer is the response to POST …/orders: the order's steps, each with its outcome.
type OrderAnswer struct {
	Schema int               `json:"schema"`
	Steps  []model.OrderStep `json:"steps"`
}

const orderHint = `send {"kind":"retry","lanes":[{"topic":"orders","partition":0}]}`

// order executes an operator's command, or with dry_run plans it. The query parameter timeout ("2m"; default 60s) bounds its
// steps; those that do not finish in time have an error in the response.
func (h *handler) order(w http.ResponseWriter, r *http.Request) {
	o, ok := readBody[model.Order](h, w, r, orderHint)
	if !ok {
		return
	}
	timeout, bad := orderTimeout(r.URL.Query().Get("timeout"))
	if bad == nil {
		bad = checkOrder(o)
	}
	if bad != nil {
		h.fail(w, r, bad)
		return
	}
	ctx, cancel := allowTime(w, r, timeout)
	defer cancel()
	steps, err := h.backend.Order(ctx, r.PathValue("link"), o)
	h.answer(w, r, OrderAnswer{Schema: Schema, Steps: full(steps)}, err)
}

func orderTimeout(s string) (time.Duration, *Error) {
	if s == "" {
		return defaultOrderTimeout, nil
	}
	d, err := time.ParseDuration(s)
	if err != nil || d <= 0 || d > maxOrderTimeout {
		return 0, BadRequest("a timeout is a duration such as 30s, at most "+maxOrderTimeout.String(), "timeout %q is not allowed", s)
	}
	return d, nil
}

// orderForm says which fields an order of a kind may have.
type orderForm struct {
	lanes, oneLane, all, topics, groups, wholeLink, from, kinds bool
}

func orderForms() map[model.OrderKind]orderForm {
	return map[model.OrderKind]orderForm{
		model.OrderPause:       {wholeLink: true, topics: true},
		model.OrderResume:      {wholeLink: true, topics: true},
		model.OrderAccept:      {wholeLink: true, topics: true, groups: true},
		model.OrderRetry:       {lanes: true, all: true},
		model.OrderRebuild:     {lanes: true, all: true},
		model.OrderSkip:        {lanes: true, oneLane: true},
		model.OrderAdopt:       {topics: true, from: true},
		model.OrderRefresh:     {wholeLink: true, topics: true},
		model.OrderAcknowledge: {wholeLink: true, topics: true},
		model.OrderCarry:       {wholeLink: true, groups: true},
		model.OrderRepair:      {wholeLink: true, groups: true},
		model.OrderSync:        {wholeLink: true, topics: true, kinds: true},
	}
}

// checkOrder rejects an order whose subjects do not fit its kind, so that its meaning is never guessed.
func checkOrder(o model.Order) *Error {
	f, ok := orderForms()[o.Kind]
	if o.Match && o.Kind == model.OrderAdopt && len(o.Lanes) > 0 {
		f = orderForm{lanes: true, from: true}
	}
	switch {
	case !ok:
		return BadRequest("kinds are pause, resume, accept, retry, skip, rebuild, adopt, sync, refresh, acknowledge, carry, repair", "there is no operation of kind %q", o.Kind)
	case len(o.Lanes) > 0 && !f.lanes:
		return BadRequest("omit lanes", "%s takes no lanes", o.Kind)
	case len(o.Topics) > 0 && !f.topics:
		return BadRequest("omit topics", "%s takes no topics", o.Kind)
	case len(o.Groups) > 0 && !f.groups:
		return BadRequest("omit groups", "%s takes no groups", o.Kind)
	case len(o.Groups) > 0 && len(o.Topics) > 0:
		return BadRequest("send two requests", "%s takes topics or groups, not both", o.Kind)
	case o.All && (!f.all || len(o.Lanes) > 0):
		return BadRequest("use all instead of lanes, and only with retry or rebuild", "%s cannot combine all with these subjects", o.Kind)
	case f.oneLane && len(o.Lanes) != 1:
		return BadRequest(`name it: "lanes":[{"topic":"orders","partition":0}]`, "%s takes one lane, not %d", o.Kind, len(o.Lanes))
	case f.lanes && len(o.Lanes) == 0 && !o.All:
		return BadRequest(`name them: "lanes":[{"topic":"orders","partition":0}], or "all":true`, "%s lacks lanes", o.Kind)
	case f.topics && !f.wholeLink && len(o.Topics) == 0:
		return BadRequest(`name them: "topics":["orders"]`, "%s lacks topics", o.Kind)
	}
	return checkOrderFields(o, f)
}

func checkOrderFields(o model.Order, f orderForm) *Error {
	switch {
	case o.To != 0 && o.Kind != model.OrderSkip:
		return BadRequest("omit the field \"to\"", "%s takes no offset", o.Kind)
	case o.To < 0:
		return BadRequest("an offset is a number, 0 or greater", "offset %d is not allowed", o.To)
	case o.DropUnsaved && o.Kind != model.OrderRebuild:
		return BadRequest("omit the field \"drop_unsaved\"", "%s exports no records", o.Kind)
	case o.Match && o.Kind != model.OrderAdopt:
		return BadRequest("omit the field \"match\"", "%s compares no records", o.Kind)
	case o.Match && o.From == "latest":
		return BadRequest("earliest maps the entire log; without it, as far back as groups need", "a match cannot start at latest")
	case !o.Period.IsZero() && o.Kind != model.OrderRefresh:
		return BadRequest("omit the field \"period\"", "%s takes no period", o.Kind)
	case slices.ContainsFunc([]time.Time{o.Period.From, o.Period.To}, func(t time.Time) bool { return !t.IsZero() && t.UnixMilli() < 0 }):
		return BadRequest("a period has times such as 2026-01-31T00:00:00Z", "a time before 1970 is not allowed")
	case o.From != "" && !f.from:
		return BadRequest("omit the field \"from\"", "%s takes no starting point", o.Kind)
	case o.From != "" && o.From != "earliest" && o.From != "latest":
		return BadRequest("earliest, latest, or none for the link's configured start", "start %q is not allowed", o.From)
	}
	if bad := checkKinds(o, f); bad != nil {
		return bad
	}
	for _, l := range o.Lanes {
		if l.Topic == "" || l.Partition < 0 {
			return BadRequest("a lane has a topic and a partition number, 0 or greater", "lane %q/%d is not allowed", l.Topic, l.Partition)
		}
	}
	if slices.Contains(o.Topics, "") {
		return BadRequest("topics have names", "a topic without a name is not allowed")
	}
	if slices.Contains(o.Groups, "") {
		return BadRequest("groups have names", "a group without a name is not allowed")
	}
	return nil
}

// SyncKinds are the valid values of model.Order.Kinds.
var SyncKinds = []string{"partitions", "configs", "acls", "quotas"}

func checkKinds(o model.Order, f orderForm) *Error {
	switch {
	case len(o.Kinds) > 0 && !f.kinds:
		return BadRequest("omit kinds", "%s takes no kinds", o.Kind)
	case o.Confirm != 0 && !f.kinds:
		return BadRequest("omit confirm", "%s removes nothing", o.Kind)
	case o.Trim && (!f.kinds || len(o.Kinds) > 0 && !slices.Contains(o.Kinds, "configs")):
		return BadRequest("omit trim", "only a sync of configs takes trim")
	case o.Confirm < 0:
		return BadRequest("confirm is a number, 0 or greater", "confirm %d is not allowed", o.Confirm)
	}
	for _, k := range o.Kinds {
		if !slices.Contains(SyncKinds, k) {
			return BadRequest("kinds are "+strings.Join(SyncKinds, ", "), "there is no kind %q", k)
		}
	}
	return nil
}
