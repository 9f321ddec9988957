package diagnosis

import (
	"strings"
	"testing"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

func TestArchive(t *testing.T) {
	t.Parallel()
	now := time.Now()
	old := now.Add(-time.Hour)
	for name, c := range map[string]struct {
		status model.ArchiveStatus
		want   string
	}{
		"starting":                {model.ArchiveStatus{}, ""},
		"long interval":           {model.ArchiveStatus{CompleteAt: old, EverySeconds: 3600}, ""},
		"stale":                   {model.ArchiveStatus{CompleteAt: old, EverySeconds: 10}, "critical archive_stale"},
		"first backlog":           {model.ArchiveStatus{Behind: 3}, "warning archive_incomplete"},
		"old problem":             {model.ArchiveStatus{CompleteAt: old, Problems: []string{"no leader"}}, "critical archive_incomplete"},
		"recent cut":              {model.ArchiveStatus{CompleteAt: now, Transactions: &model.ArchiveCut{At: now, HeldBy: "a transaction"}}, ""},
		"old cut":                 {model.ArchiveStatus{CompleteAt: now, Transactions: &model.ArchiveCut{At: old, Stale: true}}, "warning archive_cut_stale"},
		"no cut":                  {model.ArchiveStatus{CompleteAt: now, Transactions: &model.ArchiveCut{}}, "warning archive_cut_stale"},
		"failing":                 {model.ArchiveStatus{CompleteAt: now, Error: "denied"}, "critical archive_failing"},
		"no topic":                {model.ArchiveStatus{CompleteAt: now, State: model.ArchiveNoTopics}, "warning archive_unselected"},
		"other writer":            {model.ArchiveStatus{CompleteAt: now, OtherWriter: &model.OtherWriter{Lacks: []string{"orders"}}}, "warning archive_other_writer"},
		"failing, and unselected": {model.ArchiveStatus{CompleteAt: now, Error: "denied", Unselected: []string{"orders"}}, "critical archive_failing, warning archive_unselected"},
	} {
		got := strings.Join(xslices.Map(Archive(c.status, now), func(cause model.Cause) string { return string(cause.Severity) + " " + cause.Kind }), ", ")
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
