package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/feature/difference"
	"lockstep/internal/model"
)

// gapsAnswer is the JSON of lockstep gaps.
type gapsAnswer struct {
	api.Gaps
	Differences []api.RecordDifference `json:"differences"`
	// Incomplete says, for each link whose list may lack records, why.
	Incomplete []string `json:"differences_incomplete,omitempty"`
}

func (g *gapsAnswer) add(link string, found api.Differences, err error) {
	g.Differences = append(g.Differences, found.Differences...)
	if err != nil {
		found.Incomplete = "the differences cannot be listed: " + err.Error()
	}
	if found.Incomplete != "" {
		g.Incomplete = append(g.Incomplete, "link "+link+": "+found.Incomplete)
	}
}

// addDifferences never fails: scripts that test for gaps need only the state topic.
func (g *gapsAnswer) addDifferences(ctx context.Context, b api.Backend, link string) {
	if reader, ok := b.(api.DifferenceReader); ok {
		found, err := reader.Differences(ctx, link)
		_, offline := b.(*standby.Offline)
		if refusal, ok := errors.AsType[*api.Error](err); ok && !offline && refusal.Status == http.StatusNotFound {
			err = errors.New("the service is of an earlier release: upgrade it")
		}
		g.add(link, found, err)
	}
}

// writeDifferences prints the table of differences. The lag, which the link is about to copy, takes one line.
func (a *app) writeDifferences(g gapsAnswer) error {
	t := &ui.Table{Head: []string{"LINK", "TOPIC", "PARTITION", "ONLY ON", "FROM", "TO", "RECORDS", "REASON", "FIRST", "TIME SPAN", "SAVED IN"}}
	var lag model.Tally
	for _, d := range g.Differences {
		if d.Reason == model.DiffersByLag {
			lag = lag.Plus(d.Tally)
			continue
		}
		first := "-"
		if !d.First.IsZero() {
			first = d.First.UTC().Format(time.RFC3339)
		}
		t.Add(d.Link, d.Topic, strconv.Itoa(int(d.Partition)), d.Cluster, strconv.FormatInt(d.From, 10), strconv.FormatInt(d.To, 10),
			phrase.Qualifier(d.Tally)+phrase.Grouped(d.Records), string(d.Reason), first, cmp.Or(difference.SpanText(d.Tally), "-"), cmp.Or(d.Saved, "-"))
	}
	if len(t.Rows) > 0 {
		fmt.Fprintln(a.Stdout, "\nrecords that only one cluster has:")
		if err := t.Write(a.Stdout); err != nil {
			return err
		}
	}
	if lag.Records > 0 {
		ui.WriteHanging(a.Stderr, "note: ", "not copied yet: "+phrase.Records(lag))
	}
	for _, why := range g.Incomplete {
		ui.WriteHanging(a.Stderr, "note: ", why)
	}
	return nil
}

// exportDifferences writes the records of one link's differences to a new file. It reads the clusters itself, since the API serves no records.
func (a *app) exportDifferences(cmd *cobra.Command, file string) error {
	if err := cmp.Or(a.CheckOutput("table", "json"), a.CheckPath("--export", file)); err != nil {
		return err
	}
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
		return ui.Usage(fmt.Errorf("--export %q: want the name of a file that does not exist yet", file))
	}
	link, err := a.OnlyLink(cmd)
	if err != nil {
		return err
	}
	cfg, err := a.DirectLink(cmd, "gaps --export")
	if err != nil {
		return err
	}
	clusters := standby.NewOffline(cmd.Context(), cfg, command.NewLogger(a.Stderr, config.Log{Level: "warn"}))
	defer clusters.Close()
	var written api.Differences
	var partial bool
	defer waiting.BeginUnlimited(cmd.Context(), "the export").End(cmd.Context())
	err = difference.Place{}.Write(cmd.Context(), file, func(out io.Writer) (err error) {
		written, partial, err = clusters.ExportDifferences(cmd.Context(), link, out)
		return err
	})
	if err != nil {
		return err
	}
	return a.showExport(file, written, partial)
}

func (a *app) showExport(file string, written api.Differences, partial bool) error {
	var sum model.Tally
	for _, d := range written.Differences {
		sum = sum.Plus(d.Tally)
	}
	if a.Output != "json" {
		ui.WriteResult(a.Stdout, "exported "+phrase.Records(sum)+" to "+file)
	} else if err := a.Print(written, nil); err != nil {
		return err
	}
	if partial {
		return ui.WithExitCode(ui.ExitPartial, fmt.Errorf("the export is incomplete: %s", written.Incomplete))
	}
	if written.Incomplete != "" {
		ui.WriteHanging(a.Stderr, "note: ", written.Incomplete)
	}
	return nil
}
