package failback

import (
	"context"
	"fmt"

	"lockstep/checkpoint"
	"lockstep/failover"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// keptFound is the name under which a restore stores its list of [foundOffset].
const keptFound = "found_offsets"

// foundOffset is a group's committed offset in a restored partition before the restore first tried to commit there; -1 for none.
type foundOffset struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// keepOwnCommits keeps a resumed restore from rewinding groups that have consumed meanwhile. The first call only stores the
// committed offsets; later calls clear Write in the affected rows.
func (r *restorer) keepOwnCommits(ctx context.Context, run *model.FailoverRun, rows []checkpoint.Row) error {
	found, err := failover.KeptOf[foundOffset](r.Forth.Journal, run.ID, keptFound)
	if err != nil || len(rows) == 0 {
		return err
	}
	if found == nil {
		for _, row := range rows {
			found = append(found, foundOffset{row.Group, row.Topic, row.Partition, row.Target})
		}
		return failover.KeepAll(ctx, r.hold, keptFound, found)
	}
	unchanged := xslices.SetOf(found)
	run.Plan.Groups = nil
	for i := range rows {
		row := &rows[i]
		if !row.Write || row.Target <= row.Translated || unchanged[foundOffset{row.Group, row.Topic, row.Partition, row.Target}] {
			continue
		}
		row.Write = false
		if n := len(run.Plan.Groups); n == 0 || run.Plan.Groups[n-1].Group != row.Group {
			run.Plan.Groups = append(run.Plan.Groups, model.GroupOutcome{Group: row.Group, State: string(checkpoint.StateMovedOnTarget),
				Detail: fmt.Sprintf("it has committed %d in %s since, and is not rewound to %d", row.Target, row.Key, row.Translated)})
		}
	}
	return nil
}
