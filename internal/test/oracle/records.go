package oracle

import (
	"fmt"
	"slices"
	"time"

	"lockstep/internal/test/soakcheck"
)

// Expired notes that retention has deleted the records of a lane below an offset, since the latest moment.
func (o *Oracle) Expired(c Cluster, lane Lane, below int64) {
	for _, r := range o.records {
		if r.lane == lane && r.present[c] && r.offset[c] < below {
			r.expired = true
		}
	}
}

// Exported notes that a file of a command has a record.
func (o *Oracle) Exported(id int) { o.records[id-1].exported = true }

// Discarded notes that a failover of some topics was undone, so that the link copies what it had left on the source. What clients
// wrote to the target is on a standby now, and has to be reported like any such record.
func (o *Oracle) Discarded(topics []string) {
	for _, r := range o.records {
		if r.Cluster == o.now.Source && r.Origin == InTail && !r.exported && slices.Contains(topics, r.lane.Topic) {
			r.Origin = Ordinary
			r.reported = false
		}
		if r.Cluster != o.now.Source && r.Origin == Ordinary && r.offset[o.now.Source] < 0 && !r.exported && slices.Contains(topics, r.lane.Topic) {
			r.Origin = OnStandby
		}
	}
	for _, consumer := range o.consumers { // a discard leaves the source's offsets alone, so a group starts there as after any restart
		for lane, started := range consumer.started {
			consumer.started[lane] = started && !slices.Contains(topics, lane.Topic)
		}
	}
}

// DiscardAborted notes that some topics stay failed over after all. What was written to the source since the discard began is a tail.
func (o *Oracle) DiscardAborted(topics []string, began time.Time) {
	for _, r := range o.records {
		if r.Cluster == o.now.Source && r.Origin == Ordinary && r.written.After(began) && slices.Contains(topics, r.lane.Topic) {
			r.Origin = InTail
		}
	}
}

// locate notes where the latest moment has each record. It returns those that each cluster has lost since the one before.
func (o *Oracle) locate() (vanished [2][]*record) {
	for c, logs := range o.now.Logs {
		offsets := map[int]int64{}
		for _, log := range logs {
			for _, r := range log {
				offsets[r.ID] = r.Offset
			}
		}
		had := func(r *record) bool { return r.present[c] || r.Cluster == Cluster(c) && r.offset[c] < 0 }
		vanished[c] = o.acknowledged(func(r *record) bool { _, has := offsets[r.id]; return had(r) && !has })
		for _, r := range o.records {
			if offset, has := offsets[r.id]; has {
				r.offset[c] = offset
			}
			r.was[c] = r.present[c]
			_, r.present[c] = offsets[r.id]
		}
		for _, r := range vanished[c] {
			r.offset[c] = max(r.offset[c], 0)
		}
	}
	return vanished
}

// checkDeletions judges the records that have vanished since the moment before.
func (o *Oracle) checkDeletions(vanished [2][]*record, before Moment) {
	o.Checks[NothingIsHarmed]++
	for _, c := range []Cluster{A, B} {
		var gone, atHome []*record
		for _, r := range vanished[c] {
			switch topic := r.lane.Topic; {
			case r.exported:
			case before.Topics[topic].Home == c && o.now.Topics[topic].Home == c && r.Origin == Ordinary:
				atHome = append(atHome, r)
			case !r.present[c.Other()]:
				gone = append(gone, r)
				r.expired = true // other rules need not repeat it
			}
		}
		o.Report(byOrigin(NothingIsHarmed, "the active cluster loses", "records", atHome)...)
		o.Report(byOrigin(NothingIsHarmed, "a command deletes the only copy of", "records without an export", gone)...)
	}
}

// checkLogs wants each log to have only acknowledged records, unchanged, once, and in the order of the cluster that first got them.
func (o *Oracle) checkLogs() {
	for c, logs := range o.now.Logs {
		for lane, log := range logs {
			parts := map[Write][]soakcheck.Record{}
			for _, r := range log {
				var first Write
				if r.ID > 0 && r.ID <= len(o.records) {
					first.Cluster = o.records[r.ID-1].Cluster
					if o.records[r.ID-1].Origin == OnStandby { // a rebuild copies older records after these
						first.Origin = OnStandby
					}
				}
				parts[first] = append(parts[first], r)
			}
			for first, part := range parts {
				o.checkLog(Cluster(c), lane, part, first.Cluster)
			}
		}
	}
}

func (o *Oracle) checkLog(c Cluster, lane Lane, log []soakcheck.Record, first Cluster) {
	var want []soakcheck.Entry
	var got []soakcheck.Record
	for _, r := range log {
		switch e := o.ledger.Entry(r.ID); {
		case e.Outcome == soakcheck.Committed:
			want = append(want, e)
			got = append(got, r)
		case c != first || e.ID == 0: // only a producer's own cluster has its open and aborted transactions
			got = append(got, r)
		}
	}
	slices.SortStableFunc(want, func(a, b soakcheck.Entry) int { return a.ID - b.ID })
	for _, p := range o.ledger.Compare(lane, want, got, soakcheck.All) {
		forwarded := slices.ContainsFunc(want, func(e soakcheck.Entry) bool { return o.records[e.ID-1].exported })
		if p.Kind != soakcheck.Reordered || !forwarded {
			o.Report(Violation{RecordsArrive, "a log has a record that is " + string(p.Kind), fmt.Sprintf("cluster %s: %s", c, p.Detail)})
		}
	}
}

// Failover is a run that has promoted the target, with what the commands say of it.
type Failover struct {
	Topics []string
	Began  time.Time
	Plan   Plan // from just before; a stored run has no findings
	After  Aftermath
	Gaps   []Range
	// SourceUnseen says that Lockstep cannot read the old source, and so cannot find a split brain.
	SourceUnseen bool
}

// FailedOver judges a failover at the moment after it.
func (o *Oracle) FailedOver(f Failover) {
	o.Counted(f)
	o.checkWhole(f)
	o.checkOneCount(f)
	for _, r := range o.records {
		if slices.Contains(f.Topics, r.lane.Topic) && !r.present[o.now.Source.Other()] {
			r.reported = true // Counted judges that
			if r.Origin == Ordinary {
				r.Origin = InTail
			}
		}
	}
	o.checkConsumers(f)
}

// FailedBack wants a failback to have exported all that the old source had of some topics when it began, and the new one lacks. The moment
// is from before the link changes its direction. The failback of a switchover may leave only what an earlier failback has left.
func (o *Oracle) FailedBack(topics []string, began time.Time, ofSwitchover bool) {
	o.Checks[RecordsArrive]++
	left := slices.DeleteFunc(o.lacking(o.now.Source.Other(), topics), func(r *record) bool { return r.exported || r.written.After(began) })
	o.Report(byOrigin(RecordsArrive, "a failback does not export", "records", left)...)
	var others []*record
	for _, r := range o.lacking(o.now.Source.Other(), topics) {
		if ofSwitchover && r.present[o.now.Source] && !r.leftBehind && !slices.Contains(left, r) {
			others = append(others, r)
		}
		r.leftBehind = true
	}
	o.Report(byOrigin(RecordsArrive, "a switchover fails back without", "records", others)...)
	for _, r := range o.lacking(o.now.Source, topics) {
		r.leftBehind = r.leftBehind || r.Origin == OnStandby && r.exported
	}
	for _, c := range o.consumers {
		clear(c.announced)
		c.deleted = [2]bool{}
	}
	for name, offsets := range o.now.Offsets[o.now.Source] { // a failback hands over only where a group has commits on both clusters
		for lane := range offsets {
			if _, both := o.now.Offsets[o.now.Source.Other()][name][lane]; !both {
				o.consumer(name).untraced = true
			}
		}
	}
}

// Rebuilt notes that some topics are copied again from the start of a cluster's logs. What earlier failbacks have left there is lag now.
func (o *Oracle) Rebuilt(from Cluster, topics []string) {
	for _, r := range o.lacking(from.Other(), topics) {
		r.leftBehind = r.leftBehind && !r.present[from]
	}
}

// lacking returns the records of some topics that a cluster lacks.
func (o *Oracle) lacking(c Cluster, topics []string) []*record {
	return o.acknowledged(func(r *record) bool { return !r.present[c] && slices.Contains(topics, r.lane.Topic) })
}

// saysLacking reports whether a finding can mean that the target lacks records of a lane.
func saysLacking(p Plan, l Lane) bool {
	return anyBut(p.aboutLane(l), "transactional_topics", "foreign_records", "mismatch_acknowledged", "more_partitions", "offsets_shifted",
		"offsets_equal_from", "reserve_short", "partial_failover", "left_behind", "records_left")
}

// Counted judges the loss of a failover, once failover status says that it is known. The count may include records that the
// old source has deleted.
func (o *Oracle) Counted(f Failover) {
	if f.After.Loss == nil || f.After.Loss.Records == nil {
		return
	}
	o.Checks[RecordsArrive]++
	source := o.now.Source
	unreported := slices.DeleteFunc(o.lacking(source.Other(), f.Topics), func(r *record) bool {
		late := (f.After.SplitBrain != "" || f.SourceUnseen) && !r.written.Before(f.Began)
		return late || r.exported || covered(f.After.Lost, r, source) || covered(f.Gaps, r, source) || saysLacking(f.Plan, r.lane)
	})
	o.Report(byOrigin(RecordsArrive, "a failover does not report that the target lacks", "records", unreported)...)
	if i := slices.IndexFunc(f.After.Lost, func(g Range) bool { return o.now.Topics[g.Topic].outside() }); i >= 0 {
		o.Report(Violation{RunsKeepTheirScope, "the loss of a failover includes a topic that is not selected", f.After.Lost[i].Topic})
		return
	}
	var least, most int64
	for _, r := range o.records {
		if r.acked.IsZero() || r.present[source.Other()] || !covered(f.After.Lost, r, source) {
			continue
		}
		most++
		if r.present[source] && !r.expired { // a range can span a forwarded tail, which the target had until its retention ran
			least++
		}
	}
	if n := *f.After.Loss.Records; n < least || n > most && !f.After.Loss.AtMost {
		o.Report(Violation{RecordsArrive, "the exact count of a loss is wrong", fmt.Sprintf("it is %d, and the logs give %d to %d", n, least, most)})
	}
}

// Shown notes the causes of a status. Those about a lane report the records that were written to its mirror.
func (o *Oracle) Shown(causes []Cause) {
	for _, r := range o.acknowledged(func(r *record) bool { return r.Origin == OnStandby && !r.reported }) {
		r.reported = slices.ContainsFunc(causes, func(c Cause) bool { return c.Kind != "paused" && mention(c.Items, r.lane.Topic, r.lane.String()) })
	}
}

// unreported judges the records that their topic's active cluster lacks, and that neither an earlier command nor this plan reports.
func (o *Oracle) unreported(p Plan) []Violation {
	missing := o.acknowledged(func(r *record) bool {
		t := o.now.Topics[r.lane.Topic]
		return t.Selected && !r.present[t.Home] && !r.exported && !r.reported && !anyBut(p.aboutLane(r.lane), "transactional_topics", "records_left")
	})
	return byOrigin(RecordsArrive, "nothing reports that the active cluster lacks", "records", missing)
}
