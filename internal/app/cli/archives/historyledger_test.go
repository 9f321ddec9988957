package archives_test

import (
	"maps"
	"slices"
	"time"
)

// ledger is the test's own record of the source and of each commit. It uses no product code.
type ledger struct {
	keepFor time.Duration
	source  map[string]sourceTopic
	commits []ledgerCommit // from number 1
	// keptFrom is the earliest time that can be restored. The writer chooses it, within the limits of checkWindow.
	keptFrom time.Time
	expired  int // commits that the archive no longer has

	lastTopic, lastRecord int
}

// sourceTopic is a topic at one moment. Its slices are never changed in place, so commits share them.
type sourceTopic struct {
	id         int // a recreated topic has another
	partitions [2]sourcePartition
	restore    *drawnRestore // the one that has written it, if any
	unfinished bool          // that restore was interrupted
}

type sourcePartition struct {
	start, end int64
	records    []sourceRecord
}

// sourceRecord has a value that no other produced record has. A restore writes it again.
type sourceRecord struct {
	offset int64
	value  string
}

// topicValues has the values of each partition, in their order.
type topicValues [2][]string

func (v topicValues) count() int { return len(v[0]) + len(v[1]) }

func (t sourceTopic) values() (values topicValues) {
	for p, partition := range t.partitions {
		for _, r := range partition.records {
			values[p] = append(values[p], r.value)
		}
	}
	return values
}

// selection has topics' names, or ".*".
type selection struct{ include, exclude []string }

func (s selection) selects(topic string) bool {
	return (slices.Contains(s.include, ".*") || slices.Contains(s.include, topic)) && !slices.Contains(s.exclude, topic)
}

func (s selection) equal(other selection) bool {
	return slices.Equal(s.include, other.include) && slices.Equal(s.exclude, other.exclude)
}

type ledgerCommit struct {
	number    int
	time      time.Time
	selection selection
	source    map[string]sourceTopic // also those that are not selected
	// onlyExpires marks a commit on a full store that has read nothing. It has the selection and the source of the one before.
	onlyExpires bool
}

// topics returns the topics that the commit holds, sorted.
func (c ledgerCommit) topics() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.source)), func(name string) bool { return !c.selection.selects(name) })
}

func (c ledgerCommit) holds(topic string, id int) bool {
	return c.selection.selects(topic) && c.source[topic].id == id
}

func (c ledgerCommit) at() string { return c.time.UTC().Format("2006-01-02T15:04:05.000Z") }

func (l *ledger) newest() ledgerCommit { return l.commits[len(l.commits)-1] }

// kept returns the commits that have not expired.
func (l *ledger) kept() []ledgerCommit {
	return slices.DeleteFunc(slices.Clone(l.commits), func(c ledgerCommit) bool { return c.time.Before(l.keptFrom) })
}

// unneeded counts the oldest kept commits whose offsets the source had deleted some time before the newest commit.
func (l *ledger) unneeded(age time.Duration) (n int) {
	kept := l.kept()
	first := slices.IndexFunc(kept, func(c ledgerCommit) bool { return l.newest().time.Sub(c.time) < age }) - 1
	for ; n < first; n++ {
		for _, topic := range kept[first].topics() {
			now, then := kept[first].source[topic], kept[n].source[topic]
			if now.id == then.id && (now.partitions[0].start < then.partitions[0].end || now.partitions[1].start < then.partitions[1].end) {
				return n
			}
		}
	}
	return n
}

// ledgerRow is a topic's stretch of commits.
type ledgerRow struct {
	topic            string
	commits          []ledgerCommit
	beganBy, endedBy string
	again            bool // the row before it ended because the topic was not selected
}

func (r ledgerRow) first() ledgerCommit { return r.commits[0] }
func (r ledgerRow) last() ledgerCommit  { return r.commits[len(r.commits)-1] }

// complete returns the commits that have all records of their time, and have not expired.
func (l *ledger) complete(commits []ledgerCommit) []ledgerCommit {
	return slices.DeleteFunc(slices.Clone(commits), func(c ledgerCommit) bool { return c.onlyExpires || c.time.Before(l.keptFrom) })
}

// rows returns all that were ever written, by topic and then by time.
func (l *ledger) rows() (rows []ledgerRow) {
	for _, topic := range historyTopics {
		for i := 0; i < len(l.commits); {
			id, from := l.commits[i].source[topic].id, i
			for i < len(l.commits) && id != 0 && l.commits[i].holds(topic, id) {
				i++
			}
			if i == from {
				i++
				continue
			}
			again := len(rows) > 0 && rows[len(rows)-1].topic == topic && rows[len(rows)-1].endedBy == "unselected"
			rows = append(rows, ledgerRow{topic, l.commits[from:i], l.whyBegan(topic, from), l.whyEnded(topic, i), again})
		}
	}
	return rows
}

// whyBegan is given the index of a row's first commit. It knows nothing of restores.
func (l *ledger) whyBegan(topic string, i int) string {
	if i > 0 && l.commits[i-1].selection.selects(topic) {
		return "created"
	}
	return "selected"
}

// beginnings returns the reasons that the archive may give for a row. It need not recognise a restore from a time that had expired
// when it first saw the topic.
func (l *ledger) beginnings(r ledgerRow) []string {
	i := slices.IndexFunc(r.commits, func(c ledgerCommit) bool { return c.source[r.topic].restore != nil })
	switch {
	case i < 0:
		return []string{r.beganBy}
	case r.again && r.beganBy == "selected": // the row before may have expired
		return []string{"restored", r.beganBy}
	case l.keepFor > 0 && r.commits[i].time.Sub(r.commits[i].source[r.topic].restore.at.time) >= l.keepFor:
		return []string{"restored", r.beganBy}
	}
	return []string{"restored"}
}

// bringsOlder reports whether the archive must, and whether it may, know that a row has records from before it began.
func (l *ledger) bringsOlder(r ledgerRow) (must, may bool) {
	selected := r.beganBy == "selected" && r.first().source[r.topic].values().count() > 0
	beginnings := l.beginnings(r)
	restored := beginnings[0] == "restored"
	return selected || restored && len(beginnings) == 1, selected || restored
}

// whyEnded is given the index of the commit after a row's last.
func (l *ledger) whyEnded(topic string, i int) string {
	switch {
	case i == len(l.commits):
		return ""
	case l.commits[i].source[topic].id == l.commits[i-1].source[topic].id:
		return "unselected"
	}
	return "deleted"
}

// keptRows returns the rows that have not expired.
func (l *ledger) keptRows() []ledgerRow {
	return slices.DeleteFunc(l.rows(), func(r ledgerRow) bool { return r.last().time.Before(l.keptFrom) })
}

// rowAt returns the row of a topic that a commit holds, up to that commit.
func (l *ledger) rowAt(topic string, c ledgerCommit) ledgerRow {
	earlier := ledger{commits: l.commits[:c.number]}
	rows := earlier.rows()
	return rows[slices.IndexFunc(rows, func(r ledgerRow) bool { return r.topic == topic && r.endedBy == "" })]
}

// unselected returns the topics of the source that have a row, and that a selection neither has nor excludes.
func (l *ledger) unselected(s selection) (topics []string) {
	for _, r := range l.keptRows() {
		if l.source[r.topic].exists() && !s.selects(r.topic) && !slices.Contains(s.exclude, r.topic) {
			topics = append(topics, r.topic)
		}
	}
	return slices.Compact(topics)
}

// gaps reports whether the source deleted offsets of the row before they were archived, and whether that has not expired.
func (l *ledger) gaps(r ledgerRow) (ever, kept bool) {
	for i, c := range r.commits[1:] {
		for p, now := range c.source[r.topic].partitions {
			if now.start > r.commits[i].source[r.topic].partitions[p].end {
				ever = true
				kept = kept || !c.time.Before(l.keptFrom)
			}
		}
	}
	return ever, kept
}

// placedValue is a value in a topic's partition.
type placedValue struct {
	topic     string
	partition int
	value     string
}

// valuesOf returns what any of the commits holds in some topics.
func valuesOf(commits []ledgerCommit, topics ...string) map[placedValue]bool {
	values := make(map[placedValue]bool)
	for _, c := range commits {
		for _, topic := range topics {
			if !c.selection.selects(topic) {
				continue
			}
			for p, partition := range c.source[topic].values() {
				for _, value := range partition {
					values[placedValue{topic, p, value}] = true
				}
			}
		}
	}
	return values
}
