package difference

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

const kind = "difference"

// carried is the list that a failback has handed to a lane of the reverse link.
type carried struct {
	// Src and Dst are where that failback turned the lane. The list counts for as long as the lane's state has the same.
	Src  int64 `json:"src"`
	Dst  int64 `json:"dst"`
	List List  `json:"list,omitempty"`
}

// Loss is the count of a failover's loss, from when the old source could be read.
type Loss struct {
	Risks []model.TopicRisk `json:"risks"` // of the topics that lack records
	List  List              `json:"list,omitempty"`
}

// maxLossEntries keeps a Loss within one record.
const maxLossEntries = 2000

// Log stores in a link's state topic what cannot be derived. It is safe for concurrent use. A nil Log has nothing stored.
type Log struct {
	// Found returns the differences that verifications and lanes have found. It is optional, and set before the view runs.
	Found func() map[model.Lane]List

	view    statelog.View
	writer  statelog.Writer
	carried *statelog.Table[string, carried] // by lane
	losses  *statelog.Table[string, Loss]    // by run
}

// NewLog must be called before the view runs.
func NewLog(view statelog.View, writer statelog.Writer) *Log {
	l := &Log{view: view, writer: writer, carried: statelog.NewTable(statelog.Spread(kind, "carried"), statelog.Lenient[carried]),
		losses: statelog.NewTable(statelog.Named(kind, "loss"), statelog.Lenient[Loss])}
	view.Handle(kind, func(e statelog.Entry) error { return cmp.Or(l.carried.Read(e), l.losses.Read(e)) })
	return l
}

func keyOf(id model.Lane) string { return fmt.Sprintf("%s:%d", id.Topic, id.Partition) }

// Account is the stored differences of a link, at one time. The zero value has none.
type Account struct {
	carried map[string]carried
	found   func() map[model.Lane]List
}

// Account returns what is stored now.
func (l *Log) Account() Account {
	if l == nil {
		return Account{}
	}
	a := Account{carried: l.carried.All()}
	if l.Found != nil {
		a.found = sync.OnceValue(l.Found)
	}
	return a
}

// Lane returns a lane with its stored state. The caller adds what it knows of the two logs.
func (a Account) Lane(id model.Lane, st offsetsync.LaneState) Lane {
	l := Lane{Lane: id, Mirror: st.Opening.Identity.DstTopic, State: st, found: a.found}
	if len(a.carried) == 0 {
		return l
	}
	if c, ok := a.carried[keyOf(id)]; ok && c.Src == st.Turned.Src && c.Dst == st.Turned.Dst && (c.Src > 0 || c.Dst > 0) {
		l.carried = &c
	}
	return l
}

// Carry hands lanes of the reverse link the differences that stay after a failback. They have the forward link's sides.
func (l *Log) Carry(ctx context.Context, turned []offsetsync.Turned, left map[model.Lane]List) error {
	changes := make([]statelog.Change, len(turned))
	for i, t := range turned {
		list := slices.Clone(left[t.Lane])
		for k, d := range list {
			list[k].Topic, list[k].Side, list[k].Earlier = t.Lane.Topic, d.Side.Other(), true
		}
		slices.SortStableFunc(list, func(a, b model.Difference) int {
			return cmp.Or(cmp.Compare(a.Side, b.Side), cmp.Compare(a.From, b.From))
		})
		changes[i] = l.carried.Set(keyOf(t.Lane), carried{Src: t.At.Src, Dst: t.At.Dst, List: list.Bounded()})
	}
	return statelog.Commit(ctx, l.writer, l.view, "the records that only one cluster has", changes...)
}

// Forget removes what is stored for retired lanes.
func (l *Log) Forget(ctx context.Context, lanes []model.Lane) error {
	var changes []statelog.Change
	for _, id := range lanes {
		if _, ok := l.carried.Get(keyOf(id)); ok {
			changes = append(changes, l.carried.Delete(keyOf(id)))
		}
	}
	return statelog.Commit(ctx, l.writer, l.view, "the removal of differences", changes...)
}

// Loss returns the stored count of a failover.
func (l *Log) Loss(run string) (Loss, bool) {
	if l == nil {
		return Loss{}, false
	}
	return l.losses.Get(run)
}

// PutLoss stores the count of a failover, unless it is too large, and removes those of the runs that are not in effect.
func (l *Log) PutLoss(ctx context.Context, run string, loss Loss, inEffect func(run string) bool) error {
	if len(loss.Risks)+len(loss.List) > maxLossEntries {
		loss.List = nil
	}
	if len(loss.Risks) > maxLossEntries {
		return nil
	}
	changes := []statelog.Change{l.losses.Set(run, loss)}
	for other := range l.losses.All() {
		if other != run && !inEffect(other) {
			changes = append(changes, l.losses.Delete(other))
		}
	}
	return statelog.Commit(ctx, l.writer, l.view, "the count of a loss", changes...)
}
