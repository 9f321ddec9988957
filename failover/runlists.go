package failover

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"

	"lockstep/internal/model"
)

// runLists are the fields of a run that grow with the link. If the run does not fit into one record, they are stored before it,
// in parts, and its record names them.
type runLists struct {
	RPO      []model.TopicRisk    `json:"rpo"`
	Groups   []model.GroupOutcome `json:"groups,omitempty"`
	Unsealed []string             `json:"unsealed,omitempty"`
	Excluded []string             `json:"excluded_topics,omitempty"`

	Transactions  *model.Transactions  `json:"transactions,omitempty"`
	StoredOffsets *model.StoredOffsets `json:"stored_offsets,omitempty"`
}

// prepareRecord returns the record of a run, after it has stored the lists that do not fit.
func (h *Hold) prepareRecord(ctx context.Context, run model.FailoverRun) (stateRecord, error) {
	rec := stateRecord{V: recordVersion, Run: run}
	if whole, err := json.Marshal(rec); err != nil || len(whole) <= maxRecordBytes {
		return rec, err
	}
	lists, err := json.Marshal(runLists{run.Plan.RPO, run.Plan.Groups, run.Unsealed, run.Plan.Excluded, run.Plan.Transactions, run.StoredOffsets})
	if err != nil {
		return rec, err
	}
	// The name changes with the content, so parts are never overwritten, and precede the run's record even after compaction.
	rec.Lists = fmt.Sprintf("lists-%s-%.8x", h.id, sha256.Sum256(lists))
	rec.Run.Plan.RPO = []model.TopicRisk{}
	rec.Run.Plan.Groups = nil
	rec.Run.Unsealed = nil
	rec.Run.Plan.Excluded = nil
	rec.Run.Plan.Transactions = nil
	rec.Run.StoredOffsets = nil
	if bytes.Equal(bytes.Join(h.journal.Kept(h.run, rec.Lists), nil), lists) {
		return rec, nil
	}
	return rec, h.putParts(ctx, rec.Lists, h.journal.replacement(h.run, rec.Lists, slices.Collect(slices.Chunk(lists, maxRecordBytes))))
}

// withListsLocked returns the run of a record, with the lists that were stored apart.
func (j *Journal) withListsLocked(rec stateRecord) model.FailoverRun {
	run := rec.Run
	if rec.Lists == "" {
		return run
	}
	var lists runLists
	if err := json.Unmarshal(bytes.Join(j.keptLocked(run.ID, rec.Lists), nil), &lists); err == nil {
		run.Plan.RPO = lists.RPO
		run.Plan.Groups = lists.Groups
		run.Unsealed = lists.Unsealed
		run.Plan.Excluded = lists.Excluded
		run.Plan.Transactions = lists.Transactions
		run.StoredOffsets = lists.StoredOffsets
	}
	return run
}
