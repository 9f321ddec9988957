package schemas

import (
	"context"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

const kindSchemas = "schemas" // the one key is schemas/status

// Journal keeps the status of a link's schema sync in its state topic, for the day the source is gone. It ignores what a later
// version may store.
type Journal struct {
	view   statelog.View
	log    statelog.Writer
	status *statelog.Table[statelog.Only, model.SchemaStatus]
}

// NewJournal returns the journal of the view's link. It has to be called before the view runs.
func NewJournal(view statelog.View, log statelog.Writer) *Journal {
	j := &Journal{view: view, log: log, status: statelog.NewTable(statelog.Single(kindSchemas, "status"), statelog.Lenient[model.SchemaStatus])}
	view.Handle(kindSchemas, j.status.Read)
	return j
}

// Status returns the stored status, whose lists and maps must not be changed. A nil journal has the zero one.
func (j *Journal) Status() (s model.SchemaStatus) {
	if j != nil {
		s, _ = j.status.Get(statelog.Only{})
	}
	return s
}

func (j *Journal) store(ctx context.Context, s model.SchemaStatus) error {
	return statelog.Commit(ctx, j.log, j.view, "the status of the schema sync", j.status.Set(statelog.Only{}, s))
}
