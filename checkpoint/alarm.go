package checkpoint

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/internal/base/phrase"
)

// AlarmKind names the condition that raises an alarm.
type AlarmKind string

// The kinds of alarms, all about a group's lag on the source. A single pass raises none: the condition must last for a while.
// An alarm normally clears once its condition has been clearly absent for alarmPeriod.
const (
	// AlarmLag: the group is far behind all the time, not only between two commits.
	AlarmLag AlarmKind = "lag"
	// AlarmRising: the group's minimum lag per minute rose several times in a row, and was never 0.
	AlarmRising AlarmKind = "rising"
	// AlarmStalled: a committed offset does not advance although new records arrive.
	AlarmStalled AlarmKind = "stalled"
	// AlarmSkew: one partition is far behind the others of its topic.
	AlarmSkew AlarmKind = "skew"
)

// AlarmKinds returns all kinds.
func AlarmKinds() []AlarmKind { return []AlarmKind{AlarmLag, AlarmRising, AlarmStalled, AlarmSkew} }

// Severity says how bad an alarm is.
type Severity string

// The severities.
const (
	Warning  Severity = "warning"
	Critical Severity = "critical"
)

// The thresholds. The critical one is ten times the warning's, unless it has its own constant.
const (
	// alarmPeriod is how long lag and skew must last, and the length of a trend's periods.
	alarmPeriod = time.Minute
	// A lag above alarmLag records is a warning, and so is one above 1/alarmShare of the readable records.
	alarmLag, alarmShare = 10_000, 20
	// alarmFloor is the lag, in records, up to which neither alarmShare nor a rising lag raises an alarm.
	alarmFloor = 50
	// risesWarn and risesCritical count consecutive periods with a rise.
	risesWarn, risesCritical = 3, 5
	// stalledWarn and stalledCritical are how long a committed offset must stay unchanged.
	stalledWarn, stalledCritical = 5 * time.Minute, 15 * time.Minute
	// A partition's lag is a warning above both skewFloor records and skewFactor times the median of the topic's others.
	skewFactor, skewFloor = 10, 1000
	// alarmClear is the fraction of its threshold below which an alarm clears.
	alarmClear = 0.8
)

// Alarm is a raised alarm of one group.
type Alarm struct {
	Group    string
	Kind     AlarmKind
	Severity Severity
	Topic    string // "" unless the alarm is about one topic
	Detail   string // for operators, with the measured values
	Since    time.Time
}

// Alarms raises and clears the groups' lag alarms from the rows of each pass. An unknown lag neither raises nor clears an
// alarm. All times come from Pass.At, not from the clock.
type Alarms struct {
	mu     sync.Mutex // guards the fields below
	groups map[string]*groupMonitor
	pass   uint64    // counts the calls of Passed
	at     time.Time // of the newest pass
}

// NewAlarms returns Alarms with none raised.
func NewAlarms() *Alarms { return &Alarms{groups: make(map[string]*groupMonitor)} }

// Passed implements Listener.
func (a *Alarms) Passed(p Pass) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.at.IsZero() && p.At.Sub(a.at) > 2*alarmPeriod {
		for _, m := range a.groups {
			m.resetTimers()
		}
	}
	a.at = p.At
	a.pass++
	for rows := range eachGroup(p.Rows) {
		a.checkGroup(rows, p)
	}
	maps.DeleteFunc(a.groups, func(_ string, m *groupMonitor) bool { return m.pass != a.pass })
}

// checkGroup updates one group's monitor. Passed drops the monitors that are not stamped with the current pass here.
func (a *Alarms) checkGroup(rows []Row, p Pass) {
	name := rows[0].Group
	m := a.groups[name]
	visible := visibilityOf(rows)
	if _, stale := p.Stale[name]; stale {
		visible = min(visible, offsetsUnknown)
	}
	switch visible {
	case notMonitored:
		return
	case offsetsUnknown:
		if m != nil {
			m.pass = a.pass
		}
		return
	case offsetsKnown:
	}
	if m == nil {
		m = &groupMonitor{}
		a.groups[name] = m
	}
	m.pass = a.pass
	m.update(rows, p)
}

// visibility says whether a group's rows can be checked for alarms.
type visibility int

const (
	notMonitored   visibility = iota // without offsets, excluded, unsupported, or active on the target
	offsetsUnknown                   // its offsets could not be read, so its alarms stay as they are
	offsetsKnown
)

func visibilityOf(rows []Row) visibility {
	s := notMonitored
	for i := range rows {
		switch r := &rows[i]; {
		case r.State == StateExcluded, r.State == StateUnsupportedType, r.State == StateActiveOnTarget:
			return notMonitored
		case r.State == StateSourceUnreadable:
			s = max(s, offsetsUnknown)
		case r.Topic != "" && r.Source >= 0:
			s = offsetsKnown
		}
	}
	return s
}

// Of returns a group's alarms, by kind.
func (a *Alarms) Of(group string) []Alarm {
	a.mu.Lock()
	defer a.mu.Unlock()
	if m := a.groups[group]; m != nil {
		return m.raised(group)
	}
	return nil
}

// All returns the alarms of all groups: critical ones first, and within a severity the oldest first.
func (a *Alarms) All() []Alarm {
	a.mu.Lock()
	var all []Alarm
	for name, m := range a.groups {
		all = append(all, m.raised(name)...)
	}
	a.mu.Unlock()
	slices.SortFunc(all, func(x, y Alarm) int {
		return cmp.Or(cmp.Compare(x.Severity, y.Severity), // "critical" sorts before "warning"
			x.Since.Compare(y.Since), cmp.Compare(x.Group, y.Group), cmp.Compare(x.Kind, y.Kind))
	})
	return all
}

// groupMonitor is the alarm state of one group. Its size depends only on the number of partitions.
type groupMonitor struct {
	pass       uint64         // the last Alarms.pass that included the group
	partitions []partitionLag // in the rows' order
	spare      []partitionLag // buffer for the next update
	trend      trend

	lag, rising, stalled, skew alarm
}

// partitionLag is a group's committed offset and lag in one source partition.
type partitionLag struct {
	key        Key
	committed  int64
	since      time.Time // when committed was first seen; reset in each pass while lag is 0
	endAtSince int64     // the value of end at the time since; -1 if unknown
	end        int64     // Lane.Readable now; -1 if unknown
	logSize    int64     // offsets from the log start to end
	lag        int64     // -1 if unknown
}

// alarm is a group's state for one AlarmKind.
type alarm struct {
	warn, critical debouncer
	topic, detail  string
}

func (m *groupMonitor) raised(group string) (out []Alarm) {
	for i, a := range []*alarm{&m.lag, &m.rising, &m.stalled, &m.skew} { // in the order of AlarmKinds
		if !a.warn.raised {
			continue
		}
		s := Warning
		if a.critical.raised {
			s = Critical
		}
		out = append(out, Alarm{Group: group, Kind: AlarmKinds()[i], Severity: s, Topic: a.topic, Detail: a.detail, Since: a.warn.since})
	}
	return out
}

// debouncer delays raising and clearing an alarm, so that it does not flap.
type debouncer struct {
	raised     bool
	since      time.Time // when the condition started; zero if it is neither raised nor pending
	clearSince time.Time // when a raised condition turned good; zero if it has not
}

// update records one sample. bad takes precedence over good. A sample that is neither restarts the wait to raise or to clear.
func (d *debouncer) update(now time.Time, bad, good bool, raiseAfter, clearAfter time.Duration) {
	switch {
	case bad:
		d.clearSince = time.Time{}
		if d.since.IsZero() {
			d.since = now
		}
		d.raised = d.raised || now.Sub(d.since) >= raiseAfter
	case !d.raised:
		d.since = time.Time{}
	case !good:
		d.clearSince = time.Time{}
	case d.clearSince.IsZero():
		d.clearSince = now
	}
	if d.raised && !d.clearSince.IsZero() && now.Sub(d.clearSince) >= clearAfter {
		*d = debouncer{}
	}
}

// resetTimers drops the trend and all progress towards raising or clearing, after a long time without passes.
func (m *groupMonitor) resetTimers() {
	m.trend = trend{}
	for _, a := range []*alarm{&m.lag, &m.rising, &m.stalled, &m.skew} {
		for _, g := range []*debouncer{&a.warn, &a.critical} {
			g.clearSince = time.Time{}
			if !g.raised {
				g.since = time.Time{}
			}
		}
	}
}

// update checks all kinds of alarms against one pass's rows of the group.
func (m *groupMonitor) update(rows []Row, p Pass) {
	m.updatePartitions(rows, p)
	s := sumLag(m.partitions)
	m.checkLag(s, p.At)
	m.checkTrend(s, p.At)
	m.checkStalled(p.At)
	m.checkSkew(p.At)
}

// updatePartitions rebuilds m.partitions from the rows, and carries over how long each offset has been unchanged.
func (m *groupMonitor) updatePartitions(rows []Row, p Pass) {
	previous, current := m.partitions, slices.Grow(m.spare[:0], len(rows))
	for i := range rows {
		r := &rows[i]
		l, copied := p.Lanes[r.Key]
		if r.Topic == "" || !copied {
			continue
		}
		pos := partitionLag{key: r.Key, committed: r.Source, since: p.At, endAtSince: l.Readable, end: l.Readable, logSize: l.Readable - max(0, l.SrcStart), lag: -1}
		if lag, known := offsetLag(r, &l); known {
			pos.lag = lag
		}
		old, ok := findPartition(previous, r.Key, len(current))
		if ok && pos.lag != 0 && (old.committed == r.Source || r.State == StateSourceUnreadable) {
			pos.committed = old.committed
			pos.since = old.since
			pos.endAtSince = old.endAtSince
			if old.endAtSince < 0 {
				pos.endAtSince = l.Readable
			}
		}
		current = append(current, pos)
	}
	m.partitions, m.spare = current, previous
}

// findPartition looks up k in the sorted ps. It tries index i first, because rows come in the same order in every pass.
func findPartition(ps []partitionLag, k Key, i int) (partitionLag, bool) {
	if i < len(ps) && ps[i].key == k {
		return ps[i], true
	}
	j, ok := slices.BinarySearchFunc(ps, k, func(p partitionLag, k Key) int { return p.key.compare(k) })
	if !ok {
		return partitionLag{}, false
	}
	return ps[j], true
}

func (k Key) compare(o Key) int {
	return cmp.Or(cmp.Compare(k.Topic, o.Topic), cmp.Compare(k.Partition, o.Partition))
}

// groupLag is a group's lag, summed over its partitions.
type groupLag struct {
	lag, readable int64
	partial       bool // the lag of some partition is unknown
}

func sumLag(ps []partitionLag) (t groupLag) {
	for i := range ps {
		if ps[i].lag < 0 {
			t.partial = true
			continue
		}
		t.lag += ps[i].lag
		t.readable += ps[i].logSize
	}
	return t
}

// share returns the lag as a fraction of the readable records.
func (t groupLag) share() float64 { return float64(t.lag) / float64(max(1, t.readable)) }

func (m *groupMonitor) checkLag(t groupLag, now time.Time) {
	level := float64(t.lag) / alarmLag
	if t.lag > alarmFloor {
		level = max(level, alarmShare*t.share())
	}
	m.lag.updateLevel(now, level, !t.partial)
	if m.lag.warn.raised {
		m.lag.detail = fmt.Sprintf("%d records behind, %.1f %% of %d that can be read", t.lag, 100*t.share(), t.readable)
	}
}

// updateLevel records a measurement, given as a multiple of the warning threshold. Unless allKnown, it may raise the alarm but
// not clear it.
func (a *alarm) updateLevel(now time.Time, level float64, allKnown bool) {
	a.warn.update(now, level > 1, allKnown && level < alarmClear, alarmPeriod, alarmPeriod)
	a.critical.update(now, level > 10, allKnown && level < 10*alarmClear, alarmPeriod, alarmPeriod)
}

// trend tracks a group's lag from one alarmPeriod to the next. It compares each period's minimum, because lag always rises and
// falls between commits.
type trend struct {
	periodStart time.Time
	minLag      int64 // in the current period
	partial     bool  // the lag was unknown at some time in the current period
	prevMinLag  int64
	hasPrev     bool // prevMinLag is usable: that period's lag was always known, and never 0
	rises       int  // consecutive periods in which minLag rose
}

func (m *groupMonitor) checkTrend(t groupLag, now time.Time) {
	tr := &m.trend
	if tr.periodStart.IsZero() {
		*tr = trend{periodStart: now, minLag: t.lag, partial: t.partial}
		return
	}
	tr.partial = tr.partial || t.partial
	if now.Sub(tr.periodStart) < alarmPeriod {
		tr.minLag = min(tr.minLag, t.lag)
		return
	}
	tr.endPeriod()
	switch {
	case tr.partial:
	case tr.minLag == 0:
		m.rising = alarm{} // the group caught up
	case tr.hasPrev:
		bad := tr.rises >= risesWarn && tr.minLag > alarmFloor
		m.rising.warn.update(now, bad, tr.rises == 0, 0, alarmPeriod)
		m.rising.critical.update(now, bad && tr.rises >= risesCritical, tr.rises == 0, 0, alarmPeriod)
	}
	if tr.rises > 0 {
		m.rising.detail = fmt.Sprintf("the group's minimum lag per minute rose %d times in a row, to %d records", tr.rises, tr.minLag)
	}
	tr.periodStart = now
	tr.prevMinLag = tr.minLag
	tr.hasPrev = !tr.partial && tr.minLag > 0
	tr.minLag, tr.partial = t.lag, t.partial
}

// endPeriod updates rises at the end of a period.
func (tr *trend) endPeriod() {
	switch {
	case tr.partial || tr.hasPrev && tr.minLag <= tr.prevMinLag:
		tr.rises = 0
	case tr.hasPrev:
		tr.rises++
	}
}

// checkStalled finds committed offsets that do not advance although new records arrive.
func (m *groupMonitor) checkStalled(now time.Time) {
	n := 0
	known := true
	worst := partitionLag{}
	for i := range m.partitions {
		pos := &m.partitions[i]
		known = known && pos.lag >= 0
		if pos.lag <= 0 || now.Sub(pos.since) < stalledWarn || pos.end <= pos.endAtSince {
			continue
		}
		n++
		if n == 1 || pos.since.Before(worst.since) {
			worst = *pos
		}
	}
	stalledFor := now.Sub(worst.since)
	m.stalled.warn.update(now, n > 0, known, 0, alarmPeriod)
	m.stalled.critical.update(now, n > 0 && stalledFor >= stalledCritical, known, 0, alarmPeriod)
	if n > 0 {
		m.stalled.topic = worst.key.Topic
		m.stalled.detail = fmt.Sprintf("%s has been at offset %d for %s, while %d records came in; %d behind (%s)", worst.key,
			worst.committed, stalledFor.Truncate(time.Second), worst.end-worst.endAtSince, worst.lag, phrase.Count(n, "stalled partition"))
	}
}

// checkSkew finds the partition that lags furthest behind the others of its topic.
func (m *groupMonitor) checkSkew(now time.Time) {
	level, allKnown := 0.0, true
	for ps := m.partitions; len(ps) > 0; {
		n := 1
		for n < len(ps) && ps[n].key.Topic == ps[0].key.Topic {
			n++
		}
		l, detail, known := skewOf(ps[:n])
		allKnown = allKnown && known
		if l > level {
			level = l
			m.skew.topic = ps[0].key.Topic
			m.skew.detail = detail
		}
		ps = ps[n:]
	}
	m.skew.updateLevel(now, level, allKnown)
}

// skewOf returns the lag of a topic's worst partition as a multiple of the warning threshold for skew.
func skewOf(ps []partitionLag) (level float64, detail string, known bool) {
	var worst partitionLag
	known = true
	for i := range ps {
		known = known && ps[i].lag >= 0
		if ps[i].lag > worst.lag {
			worst = ps[i]
		}
	}
	if len(ps) < 2 || worst.lag <= alarmClear*skewFloor {
		return 0, "", known
	}
	var others []int64
	for i := range ps {
		if ps[i].lag >= 0 && ps[i].key != worst.key {
			others = append(others, ps[i].lag)
		}
	}
	if len(others) == 0 {
		return 0, "", false
	}
	slices.Sort(others)
	median := others[len(others)/2]
	return float64(worst.lag) / float64(max(skewFloor, skewFactor*median)),
		fmt.Sprintf("%s is %d records behind, the median of the topic's other partitions is %d", worst.key, worst.lag, median), known
}
