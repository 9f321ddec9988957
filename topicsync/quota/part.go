package quota

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/grants"
	"lockstep/internal/base/ownership"
	"lockstep/internal/kafka"
	"lockstep/topicsync/drift"
)

// Options are what a Part and Users need.
type Options struct {
	Source, Target *kafka.Cluster
	Journal        *Journal        // of a Part
	Own            []string        // client ids of lockstep's own clients: an id, and what begins with it and a dash
	Adoptions      drift.Adoptions // optional
	Logger         *slog.Logger
}

// Part keeps client quotas. It implements drift.Part.
type Part struct {
	o          Options
	log        *slog.Logger
	rejections map[limit]rejection
}

// rejection is what the target did not take.
type rejection struct {
	value string
	err   error
	at    time.Time
}

const (
	// rejectedBackoff is how long a limit that the target refused is not asked for again: its brokers may be other ones by then.
	rejectedBackoff = time.Hour
	// deniedBackoff is the same where a permission was missing.
	deniedBackoff = 5 * time.Minute
)

// blocksRetry reports whether a write is not to be tried again yet.
func (r rejection) blocksRetry(w write, now time.Time) bool {
	age := rejectedBackoff
	if drift.Denied(r.err) {
		age = deniedBackoff
	}
	return r.err != nil && r.value == formatValue(w.value) && now.Sub(r.at) < age
}

// New returns a Part. It does no I/O.
func New(o Options) *Part {
	return &Part{o: o, log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)), rejections: make(map[limit]rejection)}
}

// Kind implements drift.Part.
func (p *Part) Kind() drift.Kind { return drift.Quota }

// Pass implements drift.Part. Quotas concern no single topic: an order for some topics does not touch them.
func (p *Part) Pass(ctx context.Context, s drift.Scope) drift.Outcome {
	if !s.Link.Quotas.Sync {
		return drift.Outcome{Condition: drift.Off}
	}
	if s.Order != nil && !s.Order.Covers("") {
		return drift.Outcome{Condition: drift.Off, Items: p.stillSyncedItems(s)}
	}
	in := input{link: s.Link.Name, written: p.o.Journal.all(), ownClients: p.o.Own, full: s.Full, moved: s.Moved,
		adopted: p.o.Adoptions != nil && slices.ContainsFunc(s.Topics, p.o.Adoptions.Adopted)}
	if s.Order != nil {
		in.takeover, in.confirm = s.Order.Takeover, s.Order.Confirm
	}
	var err error
	in.target, err = describeQuotas(ctx, p.o.Target)
	if err == nil {
		err = p.o.Target.Require(ctx, kmsg.AlterClientQuotas)
	}
	if err != nil {
		return unavailableOutcome(p.o.Target, "client quotas", "DescribeConfigs", err)
	}
	if s.Promotes() {
		in.source = writtenValues(in.written) // without the source: what was under way is finished
	} else {
		in.source, err = describeQuotas(ctx, p.o.Source)
		if err != nil {
			return unavailableOutcome(p.o.Source, "client quotas", "DescribeConfigs", err)
		}
		if isFenced(in.source) {
			in.source = writtenValues(in.written) // the target's writers are to be as fast as they were
		}
	}
	return p.applyAndReport(ctx, s, in.plan())
}

// stillSyncedItems returns, for the plan of a wave, the quotas of its applications.
func (p *Part) stillSyncedItems(s drift.Scope) (items []drift.Item) {
	if !s.Promotes() || !s.DryRun() {
		return nil
	}
	for _, l := range slices.SortedFunc(maps.Keys(p.o.Journal.all()), limit.compare) {
		if l.entity.owner(s.Moved) != ownership.Source {
			items = append(items, drift.Item{Kind: drift.Quota, Name: l.String(), State: drift.InSync})
		}
	}
	return items
}

// writtenValues returns the limits that lockstep wrote.
func writtenValues(writes map[limit]lastWrite) map[limit]float64 {
	out := make(map[limit]float64)
	for l, b := range writes {
		if b.Value != nil {
			out[l] = *b.Value
		}
	}
	return out
}

// applyAndReport carries a plan out and says how things stand.
func (p *Part) applyAndReport(ctx context.Context, s drift.Scope, pl plan) drift.Outcome {
	p.skipRecentlyRejected(s, &pl)
	o := drift.Outcome{Condition: drift.OK}
	for _, i := range pl.items {
		if i.State == drift.Unavailable {
			o.Condition = drift.Partly
			o.Why = i.Why
			o.Remedy = i.Remedy
			o.Advice = i.Advice
		}
	}
	if !s.DryRun() {
		if err := p.apply(ctx, s, pl); err != nil {
			o.Condition, o.Why = drift.Partly, err.Error()
			if drift.Denied(err) {
				o.Remedy, o.Advice = grants.Advice("AlterConfigs", "--cluster").Fields()
			}
		}
	}
	o.Items = pl.sortedItems()
	return o
}

// skipRecentlyRejected takes writes out of a plan that the target refused not long ago, unless an operator orders the pass.
func (p *Part) skipRecentlyRejected(s drift.Scope, pl *plan) {
	if s.Order != nil {
		return
	}
	var ws []write
	for _, w := range pl.writes {
		if r := p.rejections[w.limit]; r.blocksRetry(w, s.Now) {
			pl.markRejected(w, r.err)
			delete(pl.updates, w.limit)
			continue
		}
		ws = append(ws, w)
	}
	pl.writes = ws
}

func formatValue(v *float64) string {
	if v == nil {
		return ""
	}
	return *text(v)
}

// markRejected says that the target does not take a write.
func (p plan) markRejected(w write, err error) {
	i := p.items[w.limit]
	i.State = drift.Refused
	i.Err = err
	i.Why = err.Error()
	i.Side = drift.Target
	i.Does = ""
	if drift.Denied(err) {
		i.State = drift.Unavailable
		i.Remedy, i.Advice = grants.Advice("AlterConfigs", "--cluster").Fields()
	}
}

// apply notes and then does what a plan says. It returns the first failure that is not one limit's own.
func (p *Part) apply(ctx context.Context, s drift.Scope, pl plan) error {
	before := p.o.Journal.all()
	if err := p.o.Journal.store(ctx, pl.updates); err != nil {
		return err
	}
	var firstErr error
	done, after := 0, make(map[limit]*lastWrite)
	for n, err := range alterQuotas(ctx, p.o.Target, pl.writes) {
		w := pl.writes[n]
		if err == nil {
			pl.items[w.limit].Done = true
			done++
			after[w.limit] = pl.entryAfter(w)
			delete(p.rejections, w.limit)
			continue
		}
		pl.markRejected(w, err)
		if isRejection(err) || drift.Denied(err) { // it was not written
			p.rejections[w.limit] = rejection{formatValue(w.value), err, s.Now}
			after[w.limit] = nil
			if b, ok := before[w.limit]; ok {
				after[w.limit] = &b
			}
		}
		if firstErr == nil && !isRejection(err) {
			firstErr = fmt.Errorf("change quotas on cluster %s: %w", p.o.Target.Name(), err)
		}
	}
	if done > 0 {
		p.log.Info("changed quotas on the target", "count", done)
	}
	return cmp.Or(p.o.Journal.store(ctx, after), firstErr)
}

// unavailableOutcome says why things of a cluster cannot be looked after.
func unavailableOutcome(c *kafka.Cluster, what, operation string, err error) drift.Outcome {
	switch {
	case drift.Denied(err):
		remedy, advice := grants.Advice(operation, "--cluster").Fields()
		return drift.Outcome{Condition: drift.Unreachable, Why: fmt.Sprintf("cluster %s does not let lockstep read %s: %v", c.Name(), what, err), Remedy: remedy, Advice: advice}
	case drift.Unsupported(err):
		return drift.Outcome{Condition: drift.Unreachable, Lasting: true, Why: fmt.Sprintf("cluster %s does not support requests for %s", c.Name(), what),
			Remedy: "set up " + what + " on the target with its own tools"}
	}
	return drift.Outcome{Condition: drift.Unreachable, Why: err.Error()}
}
