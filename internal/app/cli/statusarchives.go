package cli

import (
	"io"
	"strconv"

	"lockstep/internal/app/ui"
	"lockstep/internal/feature/archive"
	"lockstep/internal/model"
)

// writeArchives prints a row and the notes of each archive, after a blank line if it follows other output.
func writeArchives(w io.Writer, archives []model.ArchiveStatus, follows bool) error {
	if len(archives) == 0 {
		return nil
	}
	if follows {
		ui.Printf(w, "\n")
	}
	t := &ui.Table{Head: []string{"ARCHIVE", "FROM", "STATE", "COMPLETE", "PARTITIONS", "GAPS", "SIZE"}}
	for _, s := range archives {
		if s.CommittedAt.IsZero() { // the store is empty or has not been read
			t.Add(s.Name, s.Source, string(s.State), "-", "-", "-", "-")
			continue
		}
		complete, partitions := "not yet", strconv.Itoa(s.Partitions)
		if !s.CompleteAt.IsZero() {
			complete = ui.Ago(s.CompleteAt)
		}
		if s.State == model.ArchiveNoTopics {
			complete = "-"
		}
		if s.Behind > 0 {
			partitions = strconv.Itoa(s.Partitions-s.Behind) + " of " + partitions
		}
		t.Add(s.Name, s.Source, string(s.State), complete, partitions, strconv.Itoa(s.Gaps), ui.HumanBytes(float64(s.Bytes)))
	}
	err := t.Write(w)
	writeArchiveNotes(w, archives)
	return err
}

func writeArchiveNotes(w io.Writer, archives []model.ArchiveStatus) {
	for _, s := range archives {
		for _, line := range archive.CutLines(s.Transactions) {
			ui.WriteHanging(w, "transactions: ", s.Name+": "+line)
		}
		if s.ExpiryError != "" {
			ui.WriteHanging(w, "note: ", s.Name+": old commits do not expire: "+s.ExpiryError+"; see lockstep runbook archive-stale")
		}
		for _, note := range s.Notes {
			ui.WriteHanging(w, "note: ", s.Name+": "+note)
		}
	}
}
