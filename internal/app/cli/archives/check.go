package archives

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/archive"
	"lockstep/internal/model"
)

func (a app) checkCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "check ARCHIVE",
		Short: "Find missing, changed or swapped objects",
		Long: `Follow the hashes of all commits, compare the sizes of the objects with them, and try to read each
object. Only --read-data finds records that were changed without changing a size. The exit code is 1
if an object is damaged, and 5 if the newest commit needs objects that the key does not open.`,
		Example: `  lockstep archive check vault --read-data
  lockstep archive check s3://bucket/kafka --key vault.key --read-data --share 3/7`,
	}
	readData := cmd.Flags().Bool("read-data", false, "also download, decrypt and check every batch")
	shareText := cmd.Flags().String("share", "", "read the data of only this `share` of the objects: part 3/7, or a random 10%")
	return a.reading(cmd, func(cmd *cobra.Command, from *archive.Archive) error {
		if err := a.CheckOutput("table", "json"); err != nil {
			return err
		}
		share, err := parseShare(*shareText, cmd.Flags().Changed("share"), *readData)
		if err != nil {
			return ui.Usage(err)
		}
		var done, total atomic.Int64
		stop := ui.NewProgress(a.Stderr).Start(cmd.Context(), func() ui.Work {
			return ui.Work{Label: "checking", Unit: "commits", Done: done.Load(), Total: total.Load()}
		})
		r, err := from.Check(cmd.Context(), share, func(n, commits int64) { done.Store(n); total.Store(commits) })
		stop()
		if err == nil {
			err = a.showReport(r, *shareText)
		}
		switch {
		case err != nil:
			return err
		case r.Damaged > 0:
			return fmt.Errorf("the archive has %s: put back the first version of each or run lockstep archive repair, and check the bucket's lifecycle rules",
				phrase.GroupedCount(r.Damaged, "damaged object"))
		case r.NeedsOtherKey:
			return model.Partial(errors.New("this key does not restore every topic; lockstep archive list says from when it opens the commits"))
		}
		return nil
	})
}

// parseShare reads --share, which implies --read-data.
func parseShare(text string, given, readData bool) (archive.Share, error) {
	if !given && readData {
		return archive.Everything, nil
	} else if !given {
		return archive.Share{}, nil
	}
	first, second, isPart := strings.Cut(strings.TrimSpace(text), "/")
	if percent, ok := strings.CutSuffix(first, "%"); ok && !isPart {
		first, second = percent, "100"
	}
	n, err := strconv.ParseUint(first, 10, 16)
	of, ofErr := strconv.ParseUint(second, 10, 16)
	switch {
	case err != nil || ofErr != nil || n == 0 || n > of:
		return archive.Share{}, fmt.Errorf("--share %q is neither a part from 1/7 to 7/7 or the like, nor a whole percentage such as 10%%", text)
	case isPart:
		return archive.Share{First: uint32(n - 1), Parts: 1, Of: uint32(of)}, nil
	}
	return archive.Share{First: rand.Uint32N(100), Parts: uint32(n), Of: 100}, nil
}

func (a app) showReport(r archive.Report, share string) error {
	if a.Output == "json" {
		return a.Print(struct {
			Schema int `json:"schema"`
			archive.Report
		}{api.Schema, r}, nil)
	}
	writeLines(a.Stdout, "warning", r.Misdated)
	writeLines(a.Stdout, "lost", r.Lost)
	if r.Repaired > 0 {
		ui.WriteHanging(a.Stdout, "note: ", "a repair has dealt with "+phrase.GroupedCount(r.Repaired, "damaged object"))
	}
	if r.OtherKey > 0 {
		ui.WriteHanging(a.Stdout, "note: ", fmt.Sprintf("not checked: the oldest %s, which this key does not open", phrase.GroupedCount(r.OtherKey, "commit")))
	}
	if writeLines(a.Stdout, "fault", r.Faults); r.Damaged > 0 {
		return nil
	}
	records := "add --read-data to check the records too"
	if share != "" {
		records = fmt.Sprintf("every batch in the share %s was read", share)
	} else if r.ReadData {
		records = "every batch was read"
	}
	ui.WriteResult(a.Stdout, fmt.Sprintf("no fault in %s and %s (%s) up to %s; %s", phrase.GroupedCount(r.Commits-r.OtherKey, "commit"),
		phrase.GroupedCount(r.Packs-r.UnusedPacks, "pack"), ui.HumanBytes(float64(r.Bytes)), timeAndAge(r.CommittedAt), records))
	return nil
}
