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
		found = xslices.Map(rows, func(row checkpoint.Row) foundOffset {
			return foundOffset{row.Group, row.Topic, row.Partition, row.Target}
		})
		return failover.KeepAll(ctx, r.hold, keptFound, found)
	}
	run.Plan.Groups = skipRewinds(rows, found)
	return nil
}

// skipRewinds clears Write in each row whose group has committed since found was stored, to an offset after the restored one. It
// returns one outcome for each such group. rows are sorted by group.
func skipRewinds(rows []checkpoint.Row, found []foundOffset) (skipped []model.GroupOutcome) {
	unchanged := xslices.SetOf(found)
	for i := range rows {
		row := &rows[i]
		if !row.Write || row.Target <= row.Translated || unchanged[foundOffset{row.Group, row.Topic, row.Partition, row.Target}] {
			continue
		}
		row.Write = false
		if n := len(skipped); n == 0 || skipped[n-1].Group != row.Group {
			skipped = append(skipped, model.GroupOutcome{Group: row.Group, State: string(checkpoint.StateMovedOnTarget),
				Detail: fmt.Sprintf("it has committed %d in %s since, and is not rewound to %d", row.Target, row.Key, row.Translated)})
		}
	}
	return skipped
}
