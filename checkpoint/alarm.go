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

// AlarmKind is what an alarm is about.
type AlarmKind string

// The kinds of alarms of a group, all about the source. None is raised by one look: each must have held for a while, and
// ends only after it has been clearly over for as long.
const (
	// AlarmLag: the group is far behind all the time, not only between two commits.
	AlarmLag AlarmKind = "lag"
	// AlarmRising: its least lag of a minute rose from minute to minute, and was never 0.
	AlarmRising AlarmKind = "rising"
	// AlarmStalled: a position stands still while records come in behind it.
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

// When alarms begin. Critical is ten times the figure, except where it says otherwise.
const (
	// alarmPeriod is how long lag and skew must have lasted, and what rising counts in.
	alarmPeriod = time.Minute
	// alarmLag records are a warning, and one part in alarmShare of what the group could read.
	alarmLag, alarmShare = 10_000, 20
	// alarmFloor is how many records are too few for shares and rises to mean anything.
	alarmFloor = 50
	// risesWarn and risesCritical are rises in a row.
	risesWarn, risesCritical = 3, 5
	// stalledWarn and stalledCritical are how long a position stands still.
	stalledWarn, stalledCritical = 5 * time.Minute, 15 * time.Minute
	// skewFactor times the median of the others, and skewFloor records, are a warning.
	skewFactor, skewFloor = 10, 1000
	// alarmClear is what share of its figure ends an alarm.
	alarmClear = 0.8
)

// Alarm is something about a group that wants attention.
type Alarm struct {
	Group    string
	Kind     AlarmKind
	Severity Severity
	Topic    string // where it is about one
	Detail   string // with figures
	Since    time.Time
}

// Alarms judges groups by what passes show of them. It concludes nothing from what is not known: an alarm then neither
// begins nor ends. Its clock is the passes' own.
type Alarms struct {
	mu     sync.Mutex // guards the fields below
	groups map[string]*groupMonitor
	pass   uint64
	at     time.Time // of the newest pass
}

// NewAlarms returns alarms that no pass has told anything yet.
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

// checkGroup judges one group by its rows.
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

// visibility is what rows tell of a group.
type visibility int

const (
	notMonitored   visibility = iota // nothing to watch: vanished, excluded, or at work on the target
	offsetsUnknown                   // its positions could not be read: nothing is concluded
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

// All returns the alarms of all groups, the worst first, then by how long they last.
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

// groupMonitor is what is remembered of a group: as much as it has positions.
type groupMonitor struct {
	pass       uint64
	partitions []partitionLag // in the rows' order
	spare      []partitionLag // for the next look
	trend      trend

	lag, rising, stalled, skew alarm
}

// partitionLag is one position as it was seen.
type partitionLag struct {
	key        Key
	committed  int64
	since      time.Time // when it was first seen there; as long as nothing is behind it, now
	endAtSince int64     // what could be read then, -1 not known
	end        int64     // what can be read now, -1 not known
	logSize    int64     // records that can be read at all
	lag        int64     // -1 not known
}

// alarm is one kind of a group's alarm.
type alarm struct {
	warn, critical debouncer
	topic, detail  string
}

// raised returns the alarms that are up.
func (m *groupMonitor) raised(group string) (out []Alarm) {
	for i, a := range []*alarm{&m.lag, &m.rising, &m.stalled, &m.skew} { // as AlarmKinds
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

// debouncer holds a condition back until it has lasted, and keeps it until it has been over for as long.
type debouncer struct {
	raised     bool
	since      time.Time // when the condition began to hold
	clearSince time.Time // when it began to be over
}

// update takes what one look showed: bad, good, or neither of the two.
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

// resetTimers forgets what was about to begin or to end: nobody looked in between.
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

// update takes one pass's rows of the group.
func (m *groupMonitor) update(rows []Row, p Pass) {
	m.updatePartitions(rows, p)
	s := sumLag(m.partitions)
	m.checkLag(s, p.At)
	m.checkTrend(s, p.At)
	m.checkStalled(p.At)
	m.checkSkew(p.At)
}

// updatePartitions brings the positions up to date. Rows come in the same order in every pass, so the former one of a row is mostly
// at the same place.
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

// findPartition returns the position of a key, which is likely at i.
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

// groupLag is a group's lag over its positions.
type groupLag struct {
	lag, readable int64
	partial       bool // of some position it is not known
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

// share returns the lag as a share of what could be read.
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

// updateLevel judges a figure as a multiple of what is a warning. Less than all of it may raise an alarm, but ends none.
func (a *alarm) updateLevel(now time.Time, level float64, allKnown bool) {
	a.warn.update(now, level > 1, allKnown && level < alarmClear, alarmPeriod, alarmPeriod)
	a.critical.update(now, level > 10, allKnown && level < 10*alarmClear, alarmPeriod, alarmPeriod)
}

// trend is how a group's lag moves from period to period. What counts is the least lag of each: between two commits lag
// rises and falls anyway.
type trend struct {
	periodStart time.Time // of the present period
	minLag      int64     // the least lag in it
	partial     bool      // the lag was not known all the time
	prevMinLag  int64     // the least of the one before
	hasPrev     bool      // there is one before that counts: its lag was known, and never 0
	rises       int       // in a row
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
		m.rising = alarm{} // it caught up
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

// endPeriod counts a period that ends.
func (tr *trend) endPeriod() {
	switch {
	case tr.partial || tr.hasPrev && tr.minLag <= tr.prevMinLag:
		tr.rises = 0
	case tr.hasPrev:
		tr.rises++
	}
}

// checkStalled looks for positions that stand still while records come in behind them.
func (m *groupMonitor) checkStalled(now time.Time) {
	n, known, worst := 0, true, partitionLag{}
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

// checkSkew looks for the partition that is farthest behind the others of its topic.
func (m *groupMonitor) checkSkew(now time.Time) {
	level, allKnown := 0.0, true
	for ps := m.partitions; len(ps) > 0; {
		n := 1
		for n < len(ps) && ps[n].key.Topic == ps[0].key.Topic {
			n++
		}
		l, detail, known := skewOf(ps[:n])
		if allKnown = allKnown && known; l > level {
			level, m.skew.topic, m.skew.detail = l, ps[0].key.Topic, detail
		}
		ps = ps[n:]
	}
	m.skew.updateLevel(now, level, allKnown)
}

// skewOf returns how far a topic's worst partition is behind the others, as a multiple of what is a warning.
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
