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
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/topicsync/drift"
)

// Options configure a Part or Users.
type Options struct {
	Source, Target *kafka.Cluster
	Journal        *Journal        // only a Part needs it
	Own            []string        // Lockstep's own client ids; each also matches as a prefix before a dash
	Adoptions      drift.Adoptions // optional
	Logger         *slog.Logger
}

// Part syncs client quotas. It implements drift.Part.
type Part struct {
	o          Options
	log        *slog.Logger
	rejections map[limit]rejection
}

// rejection is a write that the target rejected or denied.
type rejection struct {
	value string // "" for a removal
	err   error
	at    time.Time
}

const (
	// rejectedBackoff is the pause before a rejected value is retried. The brokers may have changed by then.
	rejectedBackoff = time.Hour
	// deniedBackoff is that pause after an authorization failure.
	deniedBackoff = 5 * time.Minute
)

// blocksRetry reports whether w repeats the rejected value before its backoff has expired.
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

// Pass implements drift.Part. Quotas belong to no topic, so a pass for specific topics does not change them.
func (p *Part) Pass(ctx context.Context, s drift.Scope) drift.Outcome {
	if !s.Link.Quotas.Sync {
		return drift.Outcome{Condition: drift.Off}
	}
	addOnly := s.Order != nil && s.Order.AddOnly
	if s.Order != nil && !s.Order.Covers("") && !addOnly {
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
		in.source = writtenValues(in.written) // only finish pending writes, without querying the source
	} else {
		in.source, err = describeQuotas(ctx, p.o.Source)
		if err != nil {
			return unavailableOutcome(p.o.Source, "client quotas", "DescribeConfigs", err)
		}
		if addOnly {
			return p.addMissing(ctx, s, in)
		}
	}
	fenced := in.hideFence()
	o := p.applyAndReport(ctx, s, in.plan())
	if s.Full {
		o.Items = append(o.Items, fenced...)
	}
	return o
}

// addMissing sets the source's limits that the target has never had. For some topics, those are the limits of their own users.
func (p *Part) addMissing(ctx context.Context, s drift.Scope, in input) drift.Outcome {
	missing := input{link: in.link, ownClients: in.ownClients, source: make(map[limit]float64)}
	var fenced []drift.Item
	for _, l := range in.limits() {
		_, set := in.target[l]
		_, owned := in.written[l]
		switch {
		case set, owned, !s.Order.Covers("") && l.entity.owner(s.Moved) != ownership.Target:
		case l.isFence(in.source[l]):
			fenced = append(fenced, l.fencedItem())
		default:
			missing.source[l] = in.source[l]
		}
	}
	o := p.applyAndReport(ctx, s, missing.plan())
	o.Items = append(o.Items, fenced...)
	return o
}

// stillSyncedItems returns, for the dry run of a wave, the limits that Lockstep owns and the wave's applications may depend on.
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

// writtenValues returns the values that Lockstep wrote, without pending removals.
func writtenValues(writes map[limit]lastWrite) map[limit]float64 {
	out := make(map[limit]float64)
	for l, b := range writes {
		if b.Value != nil {
			out[l] = *b.Value
		}
	}
	return out
}

// applyAndReport applies a plan, unless the pass is a dry run, and returns the outcome.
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

// skipRecentlyRejected removes from a regular pass's plan the writes that are still in backoff.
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

func formatValue(v *float64) string { return xslices.ValueOr(text(v), "") }

// markRejected records a write's error in its item.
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

// apply journals the planned writes, alters the quotas, and journals the results. It returns the journal's error, or the first
// error other than the rejection of a value.
func (p *Part) apply(ctx context.Context, s drift.Scope, pl plan) error {
	before := p.o.Journal.all()
	if err := p.o.Journal.store(ctx, pl.updates); err != nil {
		return err
	}
	var firstErr error
	done := 0
	after := make(map[limit]*lastWrite)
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
		if isRejection(err) || drift.Denied(err) { // certainly not written, so restore the journal entry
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

// unavailableOutcome explains why a cluster's quotas or users cannot be synced. operation is the ACL operation that reading
// them needs.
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
