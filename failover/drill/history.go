package drill

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

const (
	kindDrill = "drill" // keys are drill/ID
	// KeepNewest is how many reports of a link are retained, besides the last good one.
	KeepNewest = 20
)

// Reports stores a link's drill reports in its state topic. Its methods may be called from any goroutine.
type Reports struct {
	log  statelog.Writer
	byID *statelog.Table[string, Report]
}

// NewReports returns the reports of the view's link. It has to be called before the view runs; they are complete after the
// view's first Barrier.
func NewReports(view *offsetsync.View, log *statelog.Log) *Reports { return newReports(view, log) }

func newReports(view statelog.Handler, log statelog.Writer) *Reports {
	r := &Reports{log: log, byID: statelog.NewTable(statelog.Keys[string]{Format: reportKey, Parse: statelog.Named(kindDrill).Parse}, decodeReport)}
	view.Handle(kindDrill, r.byID.Read)
	return r
}

func reportKey(id string) (string, int32) {
	key := statelog.Key(kindDrill, id)
	return key, statelog.PartitionOf(key, 0)
}

// decodeReport skips a record that it cannot read, such as a newer release's: nothing depends on a report, and an error would
// stop the link.
func decodeReport(e statelog.Entry) (*Report, error) {
	r, err := statelog.Lenient[Report](e)
	if r != nil && statelog.Key(kindDrill, r.ID) != e.Key {
		r = nil
	}
	return r, err
}

// All returns the reports, the newest first.
func (r *Reports) All() []Report {
	return slices.SortedFunc(maps.Values(r.byID.All()), func(a, b Report) int { return cmp.Or(b.At.Compare(a.At), cmp.Compare(b.ID, a.ID)) })
}

// Keep stores a report, and deletes those beyond [KeepNewest].
func (r *Reports) Keep(ctx context.Context, n Report) error {
	changes := []statelog.Change{r.byID.Set(n.ID, n)}
	if old := r.All(); len(old) >= KeepNewest {
		good := r.History().Good.ID // retained, because an alert depends on its age
		for _, o := range old[KeepNewest-1:] {
			if o.ID != good {
				changes = append(changes, r.byID.Delete(o.ID))
			}
		}
	}
	return statelog.Store(ctx, r.log, "the report of drill "+n.ID, changes...)
}

// History summarises a link's reports. A report with an empty ID means that there is none.
type History struct {
	Last Report // the newest
	Good Report // the newest in which every check was ok
}

// History returns the newest report and the newest good one.
func (r *Reports) History() (h History) {
	for _, x := range r.All() {
		if h.Last.ID == "" {
			h.Last = x
		}
		if x.Result == OK {
			h.Good = x
			break
		}
	}
	return h
}
