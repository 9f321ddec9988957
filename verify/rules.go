package verify

import (
	"context"
	"fmt"

	"lockstep/internal/logscan"
	"lockstep/internal/rules"
)

// chooseRules finds the link's present rules for the lane, and leaves out the offsets that were not copied under them.
func (l *lane) chooseRules() {
	fingerprint, from := l.st.Opening.Rules, l.st.Opening.RulesFrom
	why := "copied under earlier rules, or with another mask key; older records stay as they are"
	l.rules, l.presentRules = presentRules(l.run.link.Rules, l.id.Topic, fingerprint)
	if !l.presentRules {
		from, why = l.whole.to.src, "copied under other rules, or with another mask key, than this configuration has"
	}
	l.rulesFrom = from
	start, next := l.whole.from, l.whole.to
	if from <= start.src {
		return
	}
	if from < next.src {
		next = point{from, max(start.dst, l.at(from).dst)}
	}
	l.skip(NotCompared{Reason: OtherRules, Source: Range{start.src, next.src}, Target: Range{start.dst, next.dst}, Detail: why})
	l.whole.from = next
}

// presentRules returns a topic's rules if they have the fingerprint. Unchanged copies of a topic that has rules by now must not
// be reported as equal.
func presentRules(set *rules.Set, topic string, fingerprint uint64) (*rules.Topic, bool) {
	if fingerprint != 0 {
		return set.Matching(topic, fingerprint)
	}
	present, err := set.For(topic, false)
	return nil, present == nil && err == nil
}

// expected returns what the target should have for a record of this log; false if nothing.
func (r *reader) expected(ctx context.Context, rec record) (_ record, copied bool, _ error) {
	if r.rules == nil {
		return rec, true, nil
	}
	out, copied, err := logscan.Expected(ctx, r.rules, rec)
	if err != nil {
		err = fmt.Errorf("apply the rules to offset %d: %w", rec.Offset, err)
	}
	return out, copied, err
}

// targetKey returns the hash of the key that a record of this log has on the target, or would have if its value were readable.
// It is 0 for a key that is never copied.
func (r *reader) targetKey(ctx context.Context, rec record) (uint64, error) {
	rec.Value = nil // the headers stay: one may hold the key's schema id
	rec, _, err := r.expected(ctx, rec)
	return logscan.Hash(rec.Key), err
}

// skipWithheld decodes the source's next batch, and reports whether none of its records was copied. A filter can reject whole
// logs, and the walk has to keep to its limits there too.
func (w *walk) skipWithheld() (bool, error) {
	if err := w.src.peek(); err != nil || w.src.pending.Raw == nil || w.src.beyond {
		return false, err
	}
	next := min(w.src.pending.Next(), w.src.offsets.To)
	if err := w.src.decode(); err != nil || len(w.src.queue()) > 0 {
		return false, err
	}
	w.at.src = max(w.at.src, next)
	return true, nil
}

// clearDropped clears the keys whose value on the target was superseded by a source record that the rules dropped. The source's
// cleaner has then removed a value that the target's keeps.
func (l *lane) clearDropped(ctx context.Context, k *suspects) error {
	if l.rules == nil {
		return nil
	}
	from := l.whole.to.src
	for _, s := range k.byKey {
		if s.kind() == valueOnTarget {
			from = min(from, l.m.SpanFromTarget(s.offset()).Src)
		}
	}
	return l.srcLog.scanRecords(ctx, Range{from, min(l.whole.to.src, l.src.log.To)}, func(r record, key uint64) {
		if s, ok := k.byKey[key]; ok && s.kind() == valueOnTarget && r.Offset > l.m.SpanFromTarget(s.offset()).Src {
			k.clear(key)
		}
	})
}
