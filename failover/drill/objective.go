package drill

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// checkPlan checks whether a failover would be safe now.
func (d *drill) checkPlan(ctx context.Context, f *findings) (string, error) {
	p, err := d.observer.Plan(ctx)
	if err != nil {
		return "", err
	}
	for _, why := range p.Because {
		*f = append(*f, Finding{Result: Warning, Detail: why})
	}
	for _, w := range model.Texts(p.Findings, model.LevelWarning) {
		*f = append(*f, Finding{Result: OK, Detail: w}) // named, but no reason against a failover
	}
	if p.Safe != "yes" {
		return "a failover would not be safe now", nil
	}
	return "a failover would be safe now", nil
}

// Lag is how far the target is behind the source.
type Lag struct {
	Lanes   int   // all lanes of the link
	Unknown int   // lanes whose end offsets are not known
	Records int64 // source offsets that were not copied when the measurement started
	// Took is how long those records took to be copied. If Behind lanes had not caught up at the timeout, it is the time waited or
	// the age of the oldest missing record, whichever is longer.
	Took   time.Duration
	Behind int
}

// measureRPO measures the recovery point: the records that would be lost if the source failed now.
func (d *drill) measureRPO(ctx context.Context, f *findings) (string, error) {
	l, err := d.observer.Lag(ctx)
	if err != nil {
		return "", err
	}
	d.laneCount = l.Lanes
	if l.Unknown > 0 {
		f.add(NotRun, "", "", fmt.Sprintf("the end offsets of %d of %s are not known", l.Unknown, phrase.Count(l.Lanes, "partition")))
	} else {
		d.report.RPO = RPO{Records: &l.Records, Seconds: new(l.Took.Seconds())}
	}
	if l.Behind > 0 {
		f.add(Warning, "", "", fmt.Sprintf("%s did not catch up during the drill; the oldest record that is missing has waited for %s", phrase.Count(l.Behind, "partition"), shortTime(l.Took)))
		return phrase.Count(int(l.Records), "record") + " missing on the target", nil
	}
	if l.Records == 0 {
		return "nothing was missing on the target, in " + phrase.Count(l.Lanes, "partition"), nil
	}
	return fmt.Sprintf("%s missing on the target, and copied %s later", phrase.Count(int(l.Records), "record"), shortTime(l.Took)), nil
}

// commitsAtOnce is how many groups a failover commits at the same time.
const commitsAtOnce = 32

// estimateRTO estimates a failover's duration from the times that earlier checks measured.
func (d *drill) estimateRTO(context.Context, *findings) (string, error) {
	part := func(name string, known bool, took time.Duration, how string) {
		p := Part{Name: name, How: how}
		if known {
			p.Seconds = new(took.Seconds())
		}
		d.report.RTO.Parts = append(d.report.RTO.Parts, p)
	}
	part("read the state", d.opts.StateRead > 0, d.opts.StateRead, "measured")
	part("take the right to write", d.sealed.Partitions > 0, d.sealed.Term, "measured")
	if d.noSeal {
		part("seal", true, d.sealed.Took, "measured; there is none, so a failover waits for late batches")
	} else {
		part("seal", d.sealed.Partitions > 0 && d.laneCount > 0, time.Duration(d.laneCount)*d.sealed.perPartition(),
			fmt.Sprintf("%s, %s each as measured on %d", phrase.Count(d.laneCount, "partition"), shortTime(d.sealed.perPartition()), d.sealed.Partitions))
	}
	part("translate", true, d.translateTime, "measured, "+phrase.Count(len(d.offsets), "committed offset"))
	if d.opts.NoGroups {
		part("commit groups", true, 0, "groups.sync is false for this link")
	} else {
		rounds := (d.groupCount + commitsAtOnce - 1) / commitsAtOnce
		each := average(d.commitTimes)
		part("commit groups", len(d.commitTimes) > 0, time.Duration(rounds)*each, fmt.Sprintf("%s, %d at a time, %s each as measured on %d", phrase.Count(d.groupCount, "group"), commitsAtOnce, shortTime(each), len(d.commitTimes)))
	}
	total := 0.0
	for _, p := range d.report.RTO.Parts {
		if p.Seconds == nil {
			return "", fmt.Errorf("not measured: %s", p.Name)
		}
		total += *p.Seconds
	}
	d.report.RTO.Seconds = &total
	return "about " + shortTime(time.Duration(total*float64(time.Second))) + ", without decisions, hooks and the applications' own time", nil
}

func average(ds []time.Duration) (sum time.Duration) {
	for _, d := range ds {
		sum += d
	}
	return sum / time.Duration(max(1, len(ds)))
}

// shortTime formats a duration with two or three significant digits.
func shortTime(d time.Duration) string {
	for _, unit := range []time.Duration{time.Second, time.Millisecond, time.Microsecond} {
		switch {
		case d >= 10*unit:
			return d.Round(unit).String()
		case d >= unit:
			return d.Round(unit / 10).String()
		}
	}
	return d.String()
}

// checkPromotion reports the changes that a promotion would make, and those that need an operator.
func (d *drill) checkPromotion(ctx context.Context, f *findings) (string, error) {
	outcomes, err := d.observer.Promotion(ctx)
	if err != nil {
		return "", err
	}
	changes := make(map[drift.Kind]int)
	for _, kind := range slices.Sorted(maps.Keys(outcomes)) {
		o := outcomes[kind]
		if o.Condition == drift.Partly || o.Condition == drift.Unreachable {
			*f = append(*f, Finding{Result: NotRun, Place: string(kind), Detail: fmt.Sprintf("could not be compared completely (%s): %s", o.Condition, o.Why), Remedy: o.Remedy})
		}
		for _, i := range o.Items {
			if i.Does != "" {
				changes[kind]++
			}
			if wrong := operatorProblem(i); wrong != "" {
				*f = append(*f, Finding{Result: Warning, Place: i.String(), Detail: wrong, Remedy: i.Remedy})
			}
		}
	}
	text := "a promotion changes nothing"
	for n, kind := range slices.Sorted(maps.Keys(changes)) {
		if n == 0 {
			text = fmt.Sprintf("a promotion writes %d %s", changes[kind], kind)
		} else {
			text += fmt.Sprintf(", %d %s", changes[kind], kind)
		}
	}
	return text, nil
}

// operatorProblem describes a difference that Lockstep does not fix automatically. It returns "" for any other item.
func operatorProblem(i drift.Item) string {
	if i.Destroys {
		return fmt.Sprintf("%s: %s", i.State, i.Effect)
	}
	switch i.State {
	case drift.Missing:
		return "it is missing on the target: " + i.Why
	case drift.Refused, drift.Held, drift.Kept, drift.Unavailable:
		return fmt.Sprintf("%s: %s", i.State, i.Why)
	case drift.InSync, drift.Pending, drift.Staged, drift.Opened, drift.Excluded, drift.Default:
	}
	return ""
}
