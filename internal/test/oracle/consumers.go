package oracle

import (
	"fmt"
	"maps"
	"slices"
)

// consumer is what is known of a group, or of a job that stores its offsets outside Kafka.
type consumer struct {
	got      map[int]bool
	tested   map[int]bool // read on the standby under its name, by a test
	excused  map[int]bool // skipped by its own doing, reported as skipped, or the subject of a violation already
	pipeline bool
	warned   bool       // the latest failover said that it may skip records
	left     [2]Offsets // its commits on the cluster where it ran last, which Lockstep must not change
}

func (o *Oracle) consumer(name string) *consumer {
	if o.consumers[name] == nil {
		o.consumers[name] = &consumer{got: map[int]bool{}, tested: map[int]bool{}, excused: map[int]bool{}, left: [2]Offsets{{}, {}}}
	}
	return o.consumers[name]
}

// Got notes that a consumer has processed a record. For a pipeline, that counts only on a cluster that has the result.
func (o *Oracle) Got(name string, id int, pipeline bool) {
	c := o.consumer(name)
	c.got[id] = true
	c.pipeline = pipeline
}

// TestRead notes that a test has read a record under the name of a group.
func (o *Oracle) TestRead(name string, id int) { o.consumer(name).tested[id] = true }

// Committed notes a commit of a group's member.
func (o *Oracle) Committed(name string, c Cluster, offsets Offsets) {
	consumer := o.consumer(name)
	if len(offsets) > 0 {
		clear(consumer.left[c.Other()])
		maps.Copy(consumer.left[c], offsets)
	}
}

// MayMoveOffsets notes that the operator has asked for a change of the offsets on a cluster.
func (o *Oracle) MayMoveOffsets(c Cluster) {
	for _, consumer := range o.consumers {
		clear(consumer.left[c])
	}
}

// Replaced notes that the operator has deleted or overwritten a group's offsets on a cluster.
func (o *Oracle) Replaced(name string, c Cluster) { clear(o.consumer(name).left[c]) }

// StartsAtEnd notes that a group has no offset in a lane, and starts after the records of the latest moment. Unless it has just
// moved from the other cluster, that is its own doing. It returns the offset after those records.
func (o *Oracle) StartsAtEnd(name string, c Cluster, lane Lane, moved bool) (end int64) {
	consumer := o.consumer(name)
	skipped := o.acknowledged(func(r *record) bool {
		return r.lane == lane && r.present[c] && !consumer.got[r.id] && !consumer.excused[r.id]
	})
	for _, r := range skipped {
		consumer.excused[r.id] = true
	}
	if moved && !consumer.warned && len(skipped) > 0 {
		o.Report(Violation{ConsumersResume, "a group that starts at the latest offset skips records in a partition where it had no commit",
			fmt.Sprintf("%s on %s: %d, such as %s", name, c, len(skipped), skipped[0])})
	}
	if log := o.now.Logs[c][lane]; len(log) > 0 {
		return log[len(log)-1].Offset + 1
	}
	return 0
}

// checkCommits wants the commits of members to stay.
func (o *Oracle) checkCommits() {
	for name, consumer := range o.consumers {
		for c, left := range consumer.left {
			for lane, want := range left {
				if got, ok := o.now.Offsets[c][name][lane]; !ok || got != want {
					o.Report(Violation{NothingIsHarmed, "a member's commit is overwritten", fmt.Sprintf("%s in %s on %s: %d, and it was %d", name, lane, Cluster(c), got, want)})
				}
			}
		}
	}
}

// processed returns the ids of the records that a consumer need not read on a cluster.
func (o *Oracle) processed(c *consumer, on Cluster) map[int]bool {
	if !c.pipeline {
		return c.got
	}
	done := map[int]bool{}
	for _, r := range o.records {
		if r.offset[on] >= 0 || r.expired {
			done[r.Input] = true
		}
	}
	return done
}

// unread returns the records below a consumer's offsets on a cluster that it has not processed, and excuses them.
func (o *Oracle) unread(name string, on Cluster) []*record {
	c, offsets := o.consumer(name), o.now.Offsets[on][name]
	done := o.processed(c, on)
	skipped := o.acknowledged(func(r *record) bool {
		return r.present[on] && r.offset[on] < offsets[r.lane] && !done[r.id] && !c.excused[r.id]
	})
	for _, r := range skipped {
		c.excused[r.id] = true
	}
	return skipped
}

func (o *Oracle) checkSkips(name string, on Cluster) {
	o.Checks[ConsumersResume]++
	c := o.consumer(name)
	if skipped := o.unread(name, on); !c.warned {
		o.reportSkips(name, on, slices.DeleteFunc(skipped, func(r *record) bool { return c.tested[r.id] }))
	}
}

func (o *Oracle) reportSkips(name string, on Cluster, skipped []*record) {
	c := o.consumer(name)
	var never, withoutResult []*record
	for _, r := range skipped {
		if c.got[r.id] {
			withoutResult = append(withoutResult, r)
		} else {
			never = append(never, r)
		}
	}
	where := fmt.Sprintf("%s on %s", name, on)
	o.Report(byOrigin(ConsumersResume, "a consumer skips", where, never)...)
	var results []*record
	for _, r := range o.records {
		if slices.ContainsFunc(withoutResult, func(input *record) bool { return input.id == r.Input }) {
			results = append(results, r)
		}
	}
	o.Report(byOrigin(ConsumersResume, "a pipeline skips the input of results that its cluster lacks, which are", where, results)...)
}

// consumersOf returns the consumers that have an offset in one of the topics, on either cluster.
func (o *Oracle) consumersOf(topics []string) (names []string) {
	for _, consumers := range o.now.Offsets {
		for name, offsets := range consumers {
			if slices.ContainsFunc(slices.Collect(maps.Keys(offsets)), func(l Lane) bool { return slices.Contains(topics, l.Topic) }) {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// checkConsumers judges where the consumers of a failover's topics resume, whether or not they ever start.
func (o *Oracle) checkConsumers(f Failover) {
	target := o.now.Source.Other()
	for _, name := range o.consumersOf(f.Topics) {
		o.Checks[ConsumersResume]++
		c := o.consumer(name)
		findings := slices.DeleteFunc(f.Plan.about(name), func(kind string) bool { // these say nothing of its offsets on the target
			return slices.Contains([]string{"group_on_source", "metadata_dropped", "restart_consumers", "left_behind"}, kind)
		})
		incomplete := f.After.Run.State == "partly" && f.After.Run.Plan.stateOf(name) != ""
		c.warned = incomplete || f.Plan.Has("groups_unread") || anyBut(findings, "group_held", "group_blocked", "group_active", "group_read_ahead", "group_ahead")
		skipped := o.unread(name, target)
		if len(findings) > 0 { // they say that members have read on the target
			skipped = slices.DeleteFunc(skipped, func(r *record) bool { return c.tested[r.id] })
		}
		if !c.warned {
			o.reportSkips(name, target, skipped)
		}
		if f.Plan.Options.Planned && !incomplete && len(findings) == 0 {
			o.checkRepeats(name, f)
		}
	}
}

// repeats returns the records that a group would read again on the target, and not on the source.
func (o *Oracle) repeats(name string) []*record {
	source, target := o.now.Source, o.now.Source.Other()
	done := o.processed(o.consumer(name), target)
	return o.acknowledged(func(r *record) bool {
		next, committed := o.now.Offsets[target][name][r.lane]
		return committed && done[r.id] && r.present[target] && r.offset[target] >= next && r.present[source] && r.offset[source] < o.now.Offsets[source][name][r.lane]
	})
}

func (o *Oracle) checkRepeats(name string, f Failover) {
	state := f.After.Run.Plan.stateOf(name)
	if state == "active_on_source" || state == "held" {
		return
	}
	on, runs := o.now.Consumers[name]
	repeated := o.repeats(name)
	if len(repeated) == 0 || runs && on == o.now.Source { // it may have read them since
		return
	}
	kind := "a group repeats records after a planned failover"
	if state == "moved_on_target" || state == "exists_on_target" {
		kind += ", since it keeps an earlier commit on the target"
	}
	o.Report(Violation{ConsumersResume, kind, fmt.Sprintf("%s: %d, such as %s", name, len(repeated), repeated[0])})
}
