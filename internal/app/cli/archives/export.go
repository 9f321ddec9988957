package archives

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/bucket"
	"lockstep/internal/base/input"
	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/archive"
	"lockstep/internal/feature/archive/export"
	"lockstep/internal/model"
)

type exportFlags struct {
	into, format string
	topicColumn  string
	topics       command.Patterns
	period       command.PeriodFlags
}

func (a app) exportCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "export ARCHIVE --into PLACE",
		Short: "Write records as Parquet or JSON Lines, by topic and day",
		Long: `Write records to PLACE/topic=NAME/day=DATE/, unencrypted. Records that PLACE already has are not
written again, so the same command resumes or extends an export. --from and --to each take a time,
a relative time such as -6h, or a day: yesterday, today or 2026-01-31. --to includes its day.
The exit code is 5 if the archive lacks records of the period.`,
		Example: `  lockstep archive export vault --into lake
  lockstep archive export /mnt/vault --key vault.key --into s3://lake/kafka --to yesterday`,
	}
	e := exportFlags{period: command.PeriodFlags{Start: "the oldest record", End: "the newest commit"}}
	f := cmd.Flags()
	f.StringVar(&e.into, "into", "", "`place` for the files: a directory, or a bucket's URL")
	f.StringVar(&e.format, "format", string(export.Parquet), "`format` of the files: parquet or jsonl")
	f.StringVar(&e.topicColumn, "topic-column", "", "`type` of the column topic in Parquet: dictionary for pandas, or string for pyarrow.dataset and Polars (default: that of the place's files, or dictionary)")
	f.Var(&e.topics, "topics", "only these topics: names or regular expressions")
	e.period.Add(cmd)
	return a.reading(cmd, func(cmd *cobra.Command, from *archive.Archive) error {
		ctx := cmd.Context()
		o, err := a.exportOptions(cmd, e, from)
		if err != nil {
			return err
		}
		o.Into, err = bucket.OpenShared(ctx, e.into)
		if err != nil {
			return fmt.Errorf("--into: %w", err)
		}
		defer o.Into.Close()
		var progress export.Progress
		stop := ui.NewProgress(a.Stderr).Start(ctx, func() ui.Work {
			return ui.Work{Label: "exporting", Unit: "offsets", Done: progress.Done.Load(), Total: progress.Total.Load()}
		})
		r, err := export.Run(ctx, o, &progress)
		if stop(); err != nil {
			if r.Files > 0 {
				ui.WriteNext(a.Stderr, "the export is not finished; the same command resumes it", "")
			}
			return err
		}
		if err := a.showExport(r, o); err != nil || len(r.Lacks) == 0 {
			return err
		}
		return model.Partial(errors.New("the export is incomplete"))
	})
}

func (a app) exportOptions(cmd *cobra.Command, f exportFlags, from *archive.Archive) (o export.Options, err error) {
	if err := errors.Join(a.CheckOutput("table", "json"), rejectEmpty(cmd, map[string]string{"topics": strings.Join(f.topics, "")})); err != nil {
		return o, err
	}
	if f.into == "" {
		return o, ui.Usage(errors.New("name a directory or a bucket for the files with --into"))
	}
	if err := config.CheckStore(f.into); err != nil {
		return o, ui.Usage(fmt.Errorf("--into: %w", err))
	}
	if err := a.CheckPath("--into", input.StoreDirectory(f.into)); err != nil {
		return o, err
	}
	o.Archive, o.Format = from, export.Format(f.format)
	if o.Format != export.Parquet && o.Format != export.JSONLines {
		return o, ui.Usage(fmt.Errorf("--format %q is neither %s nor %s", f.format, export.Parquet, export.JSONLines))
	}
	o.TopicColumn = export.TopicColumn(f.topicColumn)
	if cmd.Flags().Changed("topic-column") && o.TopicColumn != export.TopicDictionary && o.TopicColumn != export.TopicString {
		return o, ui.Usage(fmt.Errorf("--topic-column %q is neither %s nor %s", f.topicColumn, export.TopicDictionary, export.TopicString))
	}
	o.Period, err = f.period.Resolve(cmd, a.Stderr, time.Now())
	if err != nil {
		return o, err
	}
	o.State, err = from.Salvage(cmd.Context(), time.Time{})
	if err != nil {
		return o, err
	}
	o.Topics, err = matchTopics(f.topics, command.SortedKeys(o.State.Periods), "the archive")
	return o, err
}

func (a app) showExport(r export.Result, o export.Options) error {
	if a.Output == "json" {
		return a.Print(struct {
			Schema int `json:"schema"`
			model.Period
			export.Result
			Complete bool `json:"complete"`
		}{api.Schema, o.Period, r, len(r.Lacks) == 0}, nil)
	}
	writeLines(a.Stdout, "note", r.Notes)
	writeLines(a.Stdout, "incomplete", r.Lacks)
	text := fmt.Sprintf("wrote %s in %s (%s) to %s", phrase.GroupedCount(r.Records, "record"), phrase.GroupedCount(r.Files, "file"), ui.HumanBytes(float64(r.Bytes)), o.Into)
	if r.EarlierFiles > 0 {
		text += fmt.Sprintf(", which had %s of these topics already", phrase.GroupedCount(r.EarlierFiles, "file"))
	}
	ui.WriteResult(a.Stdout, text)
	return nil
}
