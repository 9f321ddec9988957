package archives

import (
	"fmt"
	"sync/atomic"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/archive"
)

func (a app) checkCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "check URL",
		Short: "Find missing, changed or swapped objects",
		Long: `Follow the hashes of all commits, and compare the sizes of the objects with them. Only --read-data
finds records that were changed without changing a size. The exit code is 1 if an object is damaged.`,
		Example: `  lockstep archive check s3://bucket/kafka --key vault.key --read-data`,
	}
	readData := cmd.Flags().Bool("read-data", false, "also download, decrypt and check every batch")
	return a.reading(cmd, func(cmd *cobra.Command, from *archive.Archive) error {
		if err := a.CheckOutput("table", "json"); err != nil {
			return err
		}
		var done, total atomic.Int64
		stop := ui.NewProgress(a.Stderr).Start(cmd.Context(), func() ui.Work {
			return ui.Work{Label: "checking", Unit: "commits", Done: done.Load(), Total: total.Load()}
		})
		r, err := from.Check(cmd.Context(), *readData, func(n, commits int64) { done.Store(n); total.Store(commits) })
		stop()
		if err == nil {
			err = a.showReport(r)
		}
		if err == nil && r.Damaged > 0 {
			err = fmt.Errorf("the archive has %s: put back the first version of each, and check the bucket's lifecycle rules", phrase.GroupedCount(r.Damaged, "damaged object"))
		}
		return err
	})
}

func (a app) showReport(r archive.Report) error {
	if a.Output == "json" {
		return a.Print(struct {
			Schema int `json:"schema"`
			archive.Report
		}{api.Schema, r}, nil)
	}
	if writeLines(a.Stdout, "fault", r.Faults); r.Damaged > 0 {
		return nil
	}
	records := "add --read-data to check the records too"
	if r.ReadData {
		records = "every batch was read"
	}
	ui.WriteResult(a.Stdout, fmt.Sprintf("no fault in %s and %s (%s) up to %s; %s", phrase.GroupedCount(r.Commits, "commit"),
		phrase.GroupedCount(r.Packs-r.UnusedPacks, "pack"), ui.HumanBytes(float64(r.Bytes)), timeAndAge(r.CommittedAt), records))
	return nil
}
