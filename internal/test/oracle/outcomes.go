package oracle

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file compares what a group is said to skip and repeat on the target with its offsets and the logs.

// claim is what commands have said of one group.
type claim struct {
	skips, again int64 // at most
	// anySkip and anyRepeat say that it has a finding without a count.
	anySkip, anyRepeat bool
	results            bool // it may lack the results of input that it has read
	readAhead          bool // its members have read on the target
}

// add notes a finding about the group. One of a new kind counts as a report of anything.
func (c *claim) add(kind string, count int64) {
	switch kind {
	case "group_misses", "group_skips", "group_before_start", "group_records_deleted", "group_before_hole":
		c.skips += count
	case "group_repeats":
		c.again += count
	case "results_left":
		c.results = true
	case "group_on_source", "metadata_dropped", "restart_consumers", "markers_delivered", "left_behind": // these say nothing of its offsets on the target
	case "group_held", "group_blocked", "group_active", "group_read_ahead", "group_ahead":
		c.anyRepeat, c.readAhead = true, true
	default:
		c.anySkip, c.anyRepeat = true, true
	}
}

// count returns a finding's count for a group, and whether it is exact.
func (f Finding) count(group string) (n int64, exact bool) {
	exact = true
	for _, s := range f.Subjects {
		if s.Group == group {
			n += s.Records + s.Offsets
			exact = exact && s.Offsets == 0
		}
	}
	return n, exact
}

// claimOf returns what the findings of a plan say of a group.
func (p Plan) claimOf(group string) (c claim) {
	for _, f := range p.Findings {
		if mention(f.Items, group) || f.Kind == "groups_unread" || f.Kind == "not_listed" { // these say that a check could not be made
			n, _ := f.count(group)
			c.add(f.Kind, n)
		}
	}
	return c
}

var number = regexp.MustCompile(` \d[\d,]*`)

// claimOf returns what the causes of a status say of a group. They have their counts only as text.
func (l Link) claimOf(group string) (c claim) {
	c.anySkip = l.Name == "" // no node has responded
	for _, cause := range l.Causes {
		c.anySkip = c.anySkip || cause.Kind == "target_down"
		for _, item := range cause.Items {
			if mention([]string{item}, group) {
				n, _ := strconv.ParseInt(strings.NewReplacer(" ", "", ",", "").Replace(number.FindString(item)), 10, 64) // 0 without one
				c.add(cause.Kind, n)
			}
		}
	}
	return c
}

// missed returns the records of some topics that a group would never read on the target, apart from the lag and those that are excused.
func (o *Oracle) missed(name string, topics []string, said claim) []*record {
	c, source := o.consumer(name), o.now.Source
	left := o.acknowledged(func(r *record) bool {
		return r.leftBehind && !r.adopted && o.waitsOnSource(name, r) && !c.got[r.id] && !c.excused[r.id]
	})
	return slices.DeleteFunc(append(o.unread(name, source.Other()), left...), func(r *record) bool {
		// Lockstep takes a test for the application. It must say so where the group has yet to read the records on the source.
		return !slices.Contains(topics, r.lane.Topic) || c.tested[r.id] && (said.readAhead || !r.present[source] || c.got[r.id])
	})
}

// waitsOnSource reports whether only the source has a record, and a group has yet to read it there.
func (o *Oracle) waitsOnSource(name string, r *record) bool {
	next, committed := o.now.Offsets[o.now.Source][name][r.lane]
	return committed && alone(r.present, o.now.Source) && r.offset[o.now.Source] >= next
}

// countRecords counts the acknowledged records that keep accepts, including those that one cluster has expired.
func (o *Oracle) countRecords(keep func(*record) bool) (n int64) {
	for _, r := range o.records {
		if !r.acked.IsZero() && keep(r) {
			n++
		}
	}
	return n
}

// mayPass reports whether the target has a record below a group's offset, or below the first copy that the group has yet to read. The
// next commit of the sync or of a failover may be there.
func (o *Oracle) mayPass(name string, r *record) bool {
	source, target := o.now.Source, o.now.Source.Other()
	return o.passed(name, r, target) || r.present[target] && !slices.ContainsFunc(o.records, func(c *record) bool {
		return c.lane == r.lane && c.present[target] && c.offset[target] <= r.offset[target] && c.Cluster == source && c.Origin == Ordinary &&
			c.offset[source] >= o.now.Offsets[source][name][r.lane]
	})
}

// behind reports whether a group has passed a record on the source, and not on the target.
func (o *Oracle) behind(name string, r *record) bool {
	source, target := o.now.Source, o.now.Source.Other()
	next, committed := o.now.Offsets[target][name][r.lane]
	return committed && r.present[target] && r.offset[target] >= next && r.offset[source] >= 0 && r.offset[source] < o.now.Offsets[source][name][r.lane]
}

// Foretold returns the violations of a plan from just before the latest moment, whose findings must count what each group would skip, and
// no more. synced says that Lockstep knows the groups' present offsets on the source. Since the sync may move a group between the plan
// and the moment, the caller repeats both before it reports that.
func (o *Oracle) Foretold(p Plan, synced bool) (out []Violation) {
	topics, target := o.now.Copied(), o.now.Source.Other()
	for _, name := range o.consumersOf(topics) {
		if on, runs := o.now.Consumers[name]; o.consumer(name).job || runs && on == target {
			continue
		}
		o.Checks[ConsumersResume]++
		said := p.claimOf(name)
		out = append(out, prefixed("the plan does not say that ", o.skips(name, target, o.missed(name, topics, said), said))...)
		for _, f := range p.Findings {
			out = append(out, o.exaggeration(name, f, synced)...)
		}
	}
	return out
}

// exaggeration returns the violation of a warning that has no cause, or whose exact count is too high.
func (o *Oracle) exaggeration(name string, f Finding, synced bool) []Violation {
	c := o.consumer(name)
	var cause func(*record) bool
	switch kind := strings.TrimSpace(f.Kind + " " + f.Reason); {
	case f.Level != "warning":
		return nil
	case kind == "group_misses only_on_target":
		cause = func(r *record) bool {
			emptied := r.Cluster == o.now.Source && !r.present[o.now.Source]                                              // a rebuild has ended the map that shows who read it there
			return r.Origin != Ordinary && (c.seemsUnread(r) || emptied) && (o.mayPass(name, r) || !synced && c.untraced) // its stored offset may be from before a rewind
		}
	case kind == "group_misses jumped":
		cause = func(r *record) bool { return (!c.got[r.id] || c.untraced) && o.mayPass(name, r) }
	case kind == "group_misses only_on_source":
		cause = func(r *record) bool {
			return alone(r.present, o.now.Source) && r.Origin != Ordinary && (!synced || o.waitsOnSource(name, r))
		}
	case kind == "group_repeats":
		cause = func(r *record) bool { return o.behind(name, r) }
	default:
		return nil
	}
	said, exact := f.count(name)
	if most := o.countRecords(cause); said > most && (exact || most == 0) {
		return []Violation{{ReportsAreTrue, strings.TrimSpace("a group has too high a count in " + f.Kind + " " + f.Reason), fmt.Sprintf("%s: %d, and the logs give %d", name, said, most)}}
	}
	return nil
}

// announce excuses skipped records that have been judged.
func (c *consumer) announce(missed []*record) {
	c.excuse(missed)
	for _, r := range missed {
		c.announced[r.id] = true
	}
}

// Unannounced returns the violations of a status from just before the latest moment that does not count what a group would skip.
func (o *Oracle) Unannounced(name string, l Link) []Violation {
	o.Checks[ConsumersResume]++
	c, said, target := o.consumer(name), l.claimOf(name), o.now.Source.Other()
	if said.anySkip {
		clear(c.started) // what it skips at the latest offset is its own doing now
	}
	unset := o.acknowledged(func(r *record) bool {
		return c.started[r.lane] && !o.hasCommit(name, target, r.lane) && alone(r.present, target) && !c.got[r.id] && !c.excused[r.id]
	})
	return prefixed("status does not say that ", o.skips(name, target, append(o.missed(name, o.now.Copied(), said), unset...), said))
}

func prefixed(text string, violations []Violation) []Violation {
	for i := range violations {
		violations[i].Kind = text + violations[i].Kind
	}
	return violations
}

// MovesEarly notes that a group starts on the standby at the latest moment, which Unannounced has judged.
func (o *Oracle) MovesEarly(name string) {
	c, source := o.consumer(name), o.now.Source
	c.announce(o.missed(name, o.now.Copied(), claim{}))
	c.excuse(o.acknowledged(func(r *record) bool { // a restart on the source would skip these too
		return c.started[r.lane] && !o.hasCommit(name, source, r.lane) && r.present[source]
	}))
}

func (o *Oracle) hasCommit(name string, c Cluster, lane Lane) bool {
	_, committed := o.now.Offsets[c][name][lane]
	return committed
}

// checkConsumers judges where the consumers of a failover's topics resume, whether or not they ever start.
func (o *Oracle) checkConsumers(f Failover) {
	for _, name := range o.consumersOf(f.Topics) {
		c, ran, said := o.consumer(name), f.After.Run.Plan.group(name), f.Plan.claimOf(name)
		if c.job {
			continue
		}
		o.Checks[ConsumersResume]++
		if f.After.Run.State == "partly" && ran.State != "" && ran.State != "synced" {
			said.anySkip, said.anyRepeat = true, true
		}
		said.skips, said.again = max(said.skips, ran.Skips.Records), max(said.again, ran.Again)
		for _, later := range f.After.Later { // it may have run on the source while the run was interrupted
			if later.Group == name {
				said.again += later.Again
			}
		}
		said.readAhead = said.readAhead || f.After.Run.stepSays("keep their committed offsets", name) // a test may have read since the plan
		c.warned = said.anySkip || f.After.Run.stepSays("no offset could be committed", name)
		c.deleted[o.now.Source.Other()] = false
		_, runs := o.now.Consumers[name]                     // it may have read more since
		drained := f.Plan.Options.Planned && !f.SourceUnseen // a resumed run may have had only the stored offsets
		if drained && !runs && !said.anySkip && ran.State != "active_on_source" && ran.State != "held" {
			o.checkRepeats(name, said)
			o.checkExact(name, ran)
		}
		missed := o.missed(name, f.Topics, said)
		o.Report(o.skips(name, o.now.Source.Other(), missed, said)...)
		c.announce(missed)
		// The failover has made the commit of a test the group's own. What it had to say of that is judged above.
		c.excuse(slices.DeleteFunc(o.unread(name, o.now.Source.Other()), func(r *record) bool { return !c.tested[r.id] || !slices.Contains(f.Topics, r.lane.Topic) }))
	}
}

// checkRepeats wants a group to read again on the target no more than it is said to.
func (o *Oracle) checkRepeats(name string, said claim) {
	done := o.processed(o.consumer(name), o.now.Source.Other())
	repeated := o.acknowledged(func(r *record) bool { return done[r.id] && r.present[o.now.Source] && o.behind(name, r) })
	if !said.anyRepeat && int64(len(repeated)) > said.again {
		o.Report(Violation{ConsumersResume, "a group repeats records after a planned failover",
			fmt.Sprintf("%s: %d, such as %s; it is said to repeat %d", name, len(repeated), repeated[0], said.again)})
	}
}

// checkExact wants the exact counts of a run not to exceed the logs.
func (o *Oracle) checkExact(name string, ran Group) {
	c, target := o.consumer(name), o.now.Source.Other()
	skips := o.countRecords(func(r *record) bool {
		return o.passed(name, r, target) && c.seemsUnread(r) || o.waitsOnSource(name, r)
	})
	if ran.Skips.Count == "exact" && ran.Skips.Records > skips {
		o.Report(Violation{ReportsAreTrue, "a run counts too many skipped records", fmt.Sprintf("%s: %d, and the logs give %d", name, ran.Skips.Records, skips)})
	}
	if again := o.countRecords(func(r *record) bool { return o.behind(name, r) }); ran.Again > again {
		o.Report(Violation{ReportsAreTrue, "a run counts too many repeated records", fmt.Sprintf("%s: %d, and the logs give %d", name, ran.Again, again)})
	}
}

// Accepted notes that the operator has let a group skip what it has passed on the target.
func (o *Oracle) Accepted(name string) {
	c := o.consumer(name)
	c.excuse(o.unread(name, o.now.Source.Other()))
	clear(c.announced)
}

// Carried judges a group that a carry has moved, with a warning that it skips some records.
func (o *Oracle) Carried(name string, skips int64) {
	o.Checks[ConsumersResume]++
	target := o.now.Source.Other()
	missed := o.unread(name, target)
	o.Report(prefixed("a carry does not say that ", o.skips(name, target, missed, claim{skips: skips}))...)
	o.consumer(name).announce(missed)
}

// Adopted notes that a command has said that groups resume after the records that a mirror's partition has at the latest moment.
// uncompared says that it had to take them for copies, since the source has no record left to compare them with.
func (o *Oracle) Adopted(lane string, uncompared bool) {
	held := o.acknowledged(func(r *record) bool { return r.lane.String() == lane && alone(r.present, o.now.Source.Other()) })
	for _, r := range held {
		r.adopted = true
		r.expired = r.expired || uncompared
	}
}

// Repairs notes what groups skip of the target's records at the latest moment; without names, all groups. The result judges a later
// moment, after a repair that has succeeded.
func (o *Oracle) Repairs(names []string) (judge func()) {
	target, due := o.now.Source.Other(), map[string][]*record{}
	for name, c := range o.consumers {
		if !c.job && (len(names) == 0 || slices.Contains(names, name)) {
			due[name] = o.acknowledged(func(r *record) bool {
				return o.passed(name, r, target) && o.now.Topics[r.lane.Topic].Selected && !c.tested[r.id] && !r.adopted && (!c.excused[r.id] || c.announced[r.id])
			})
		}
	}
	return func() {
		for name, records := range due {
			o.Checks[ConsumersResume]++
			c := o.consumer(name)
			left := slices.DeleteFunc(records, func(r *record) bool { return c.got[r.id] || !o.passed(name, r, target) })
			o.Report(byOrigin(ConsumersResume, "after a repair, a group still skips", name, left)...)
		}
	}
}
