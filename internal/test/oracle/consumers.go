package oracle

import (
	"fmt"
	"maps"
	"slices"
)

// consumer is what is known of a group, or of a job that stores its offsets outside Kafka.
type consumer struct {
	got     map[int]bool
	tested  map[int]bool // read on the standby under its name, by a test
	visited map[int]bool // read on the standby before it moved to the source, which looks like a test
	excused map[int]bool // skipped by its own doing, reported as skipped, or the subject of a violation already
	// announced are the excused records that a repair can still give it: those since the last failback or acceptance.
	announced map[int]bool
	pipeline  bool
	job       bool            // it has no group
	untraced  bool            // it has lost commits, from which Lockstep could tell what it has read, or they look like those of a test
	started   map[Lane]bool   // the lanes in which it has started without a commit; false until Lockstep can see that
	warned    bool            // the latest failover said that it may skip records, without a count
	deleted   [2]bool         // the operator has deleted its offsets there, and no failover or failback has followed
	left      [2]Offsets      // its commits on the cluster where it ran last, which Lockstep must not change
	commits   map[commit]bool // all that its members have made
}

type commit struct {
	cluster Cluster
	lane    Lane
	next    int64
}

func (o *Oracle) consumer(name string) *consumer {
	if o.consumers[name] == nil {
		o.consumers[name] = &consumer{got: map[int]bool{}, tested: map[int]bool{}, visited: map[int]bool{}, excused: map[int]bool{},
			announced: map[int]bool{}, started: map[Lane]bool{}, left: [2]Offsets{{}, {}}, commits: map[commit]bool{}}
	}
	return o.consumers[name]
}

// Got notes that a consumer has processed a record. For a pipeline, that counts only on a cluster that has the result.
func (o *Oracle) Got(name string, id int, pipeline bool) {
	c := o.consumer(name)
	c.got[id] = true
	c.pipeline = pipeline
}

// Job notes that a consumer stores its offsets outside Kafka.
func (o *Oracle) Job(name string) { o.consumer(name).job = true }

// TestRead notes that a test has read a record under the name of a group.
func (o *Oracle) TestRead(name string, id int) { o.consumer(name).tested[id] = true }

// Committed notes a commit of a group's member.
func (o *Oracle) Committed(name string, c Cluster, offsets Offsets) {
	consumer := o.consumer(name)
	if len(offsets) > 0 {
		clear(consumer.left[c.Other()])
		maps.Copy(consumer.left[c], offsets)
	}
	for lane, next := range offsets {
		consumer.commits[commit{c, lane, next}] = true
	}
}

// MayMoveOffsets notes that the operator has asked for a change of the offsets on a cluster.
func (o *Oracle) MayMoveOffsets(c Cluster) {
	for _, consumer := range o.consumers {
		clear(consumer.left[c])
	}
}

// Replaced notes that the operator has deleted or overwritten a group's offsets on a cluster.
func (o *Oracle) Replaced(name string, c Cluster) {
	consumer := o.consumer(name)
	clear(consumer.left[c])
	consumer.untraced = true
}

// Deleted notes that the operator has deleted a group on a cluster that it has left. A repair no longer knows that group.
func (o *Oracle) Deleted(name string, c Cluster) {
	o.Replaced(name, c)
	o.consumer(name).deleted[c] = true
	clear(o.consumer(name).announced)
}

// Returned notes that a group which had moved early runs on the source again.
func (o *Oracle) Returned(name string) { o.consumer(name).untraced = true }

// LeftStandby notes that a group has moved to the source after it has read some records on the standby. Both clusters then hold the same
// commits as after a test with its name, so Lockstep may warn that it skips those records.
func (o *Oracle) LeftStandby(name string, ids ...int) {
	for _, id := range ids {
		o.consumer(name).visited[id] = true
	}
}

// seemsUnread reports whether Lockstep may take a record for one that a consumer has not read. It holds a pipeline before its commits.
func (c *consumer) seemsUnread(r *record) bool {
	return !c.got[r.id] || r.Origin != Ordinary && (c.untraced || c.pipeline || c.visited[r.id])
}

// StartsAtEnd notes that a group has no offset in a lane, and starts after the records of the latest moment. Unless it has just
// moved from the other cluster, where it has read that lane, that is its own doing. It returns the offset after those records.
func (o *Oracle) StartsAtEnd(name string, c Cluster, lane Lane, moved bool) (end int64) {
	consumer := o.consumer(name)
	skipped := o.acknowledged(func(r *record) bool {
		return r.lane == lane && r.present[c] && !consumer.got[r.id] && !consumer.excused[r.id]
	})
	consumer.excuse(skipped)
	moved = moved && consumer.started[lane] && !consumer.deleted[c]
	consumer.started[lane] = consumer.started[lane] || c != o.now.Source || !o.now.SourceDown
	if moved && !consumer.warned && len(skipped) > 0 {
		o.Report(Violation{ConsumersResume, "a group that starts at the latest offset skips records in a partition where it had no commit",
			fmt.Sprintf("%s on %s: %d, such as %s", name, c, len(skipped), skipped[0])})
	}
	if log := o.now.Logs[c][lane]; len(log) > 0 {
		return log[len(log)-1].Offset + 1
	}
	return 0
}

// noteSeen notes that Lockstep can see which lanes a running consumer is assigned.
func (c *consumer) noteSeen() {
	for lane := range c.started {
		c.started[lane] = true
	}
}

// checkCommits wants the commits of members to stay.
func (o *Oracle) checkCommits() {
	for name, consumer := range o.consumers {
		for c, left := range consumer.left {
			for lane, want := range left {
				switch got, ok := o.now.Offsets[c][name][lane]; {
				case got > want && o.looksSynced(consumer, commit{Cluster(c), lane, want}):
					delete(left, lane)
				case !ok || got != want:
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
		if r.offset[on] >= 0 || r.expired || r.exported && r.present == [2]bool{} { // the last is deleted by the operator's choice
			done[r.Input] = true
		}
	}
	return done
}

// passed reports whether a cluster has a record below a consumer's offset there.
func (o *Oracle) passed(name string, r *record, on Cluster) bool {
	return r.present[on] && r.offset[on] < o.now.Offsets[on][name][r.lane]
}

// unread returns the records below a consumer's offsets on a cluster that it has not processed, and for which it has no excuse.
func (o *Oracle) unread(name string, on Cluster) []*record {
	c := o.consumer(name)
	done := o.processed(c, on)
	return o.acknowledged(func(r *record) bool { return o.passed(name, r, on) && !done[r.id] && !c.excused[r.id] && !r.adopted })
}

func (c *consumer) excuse(records []*record) {
	for _, r := range records {
		c.excused[r.id] = true
	}
}

// checkSkips judges a consumer that runs. Lockstep does not know a job that has no group, so for the records that only the job's
// cluster has, it is enough that they are listed as differences.
func (o *Oracle) checkSkips(name string, on Cluster) {
	o.Checks[ConsumersResume]++
	c, skipped := o.consumer(name), o.unread(name, on)
	c.excuse(skipped)
	if !c.warned {
		o.Report(o.skips(name, on, slices.DeleteFunc(skipped, func(r *record) bool {
			return c.tested[r.id] || c.job && r.Origin != Ordinary && alone(r.present, on)
		}), claim{})...)
	}
}

// skips returns the violations of skipped records that a claim does not cover.
func (o *Oracle) skips(name string, on Cluster, skipped []*record, said claim) (out []Violation) {
	if said.anySkip {
		return nil
	}
	c := o.consumer(name)
	var never, results []*record
	withoutResult := map[int]bool{}
	for _, r := range skipped {
		if c.got[r.id] {
			withoutResult[r.id] = true
		} else {
			never = append(never, r)
		}
	}
	for _, r := range o.records {
		if withoutResult[r.Input] && !said.results {
			results = append(results, r)
		}
	}
	where := fmt.Sprintf("%s on %s", name, on)
	switch {
	case int64(len(never)) <= said.skips:
	case said.skips == 0:
		out = byOrigin(ConsumersResume, "a consumer skips", where, never)
	default:
		out = byOrigin(ConsumersResume, "a group skips more than its count, with", fmt.Sprintf("%s is said to skip %d of %d", where, said.skips, len(never)), never)
	}
	return append(out, byOrigin(ConsumersResume, "a pipeline skips the input of results that its cluster lacks, which are", where, results)...)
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

// looksSynced reports whether a member's commit on the standby is the translation of one that its group made on the source. Lockstep
// may have been about to commit that offset, and then takes it for its own.
func (o *Oracle) looksSynced(c *consumer, made commit) bool {
	source := o.now.Source
	return made.cluster != source && slices.ContainsFunc(o.records, func(r *record) bool {
		return r.lane == made.lane && r.offset[made.cluster] == made.next-1 && c.commits[commit{source, r.lane, r.offset[source] + 1}]
	})
}
