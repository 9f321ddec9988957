package offsets

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/checkpoint/reset"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
	"lockstep/internal/base/xslices"
)

// TranslateCommand returns lockstep translate.
func TranslateCommand(e *command.Env) *cobra.Command {
	a := &app{e}
	var q translateQuery
	c := &cobra.Command{
		Use:   "translate [LINK] (--topic T --partition P --offset N | --group G | --stdin)",
		Short: "Translate source offsets into target offsets, or back",
		Long: `Translate source offsets into target offsets, or back with --reverse. It queries the running
service, or else reads the target directly. The result is exact for every copied record, also when
the source and every Lockstep process are gone.

--group and --all-groups translate the committed offsets on the source, or with --reverse those
on the target, and say as of when. --stdin reads lines of topic,partition,offset, or any other
file that lockstep offsets import reads. Topics and groups go by their names on the source.

Output formats besides table and json:

  csv        with groups, what kafka-consumer-groups.sh --reset-offsets --from-file reads
  flink      Java lines that give a KafkaSource its starting offsets
  flink-sql  the options of a Kafka table, for each topic
  spark      the value of the option startingOffsets

A Flink savepoint or a Spark checkpoint overrides starting offsets.`,
		Example: `  lockstep translate --link dr --topic orders --partition 0 --offset 500
  lockstep translate --link dr --group billing -o flink
  lockstep translate --link dr --stdin < billing.csv`,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.translate(cmd, q) },
	}
	f := c.Flags()
	f.StringVar(&q.link, "link", "", "the link")
	f.StringVar(&q.at.Topic, "topic", "", "topic, by its name on the source")
	f.Int32Var(&q.at.Partition, "partition", 0, "partition of --topic")
	f.Int64Var(&q.at.Offset, "offset", 0, "offset of the next record to read")
	f.StringArrayVar(&q.groups, "group", nil, "consumer group; may be repeated")
	f.BoolVar(&q.all, "all-groups", false, "all groups with committed offsets in the link's topics")
	f.BoolVar(&q.stdin, "stdin", false, "read the offsets from standard input")
	f.BoolVar(&q.reverse, "reverse", false, "translate target offsets into source offsets")
	return e.OneLink(c)
}

// translateQuery is what the command line asks to translate.
type translateQuery struct {
	link                string
	at                  api.Position
	groups              []string
	all, stdin, reverse bool
}

func (q translateQuery) ofGroups() bool { return q.all || len(q.groups) > 0 }

// check refuses a command line that asks for nothing, or in more than one way.
func (q translateQuery) check(cmd *cobra.Command, output string) error {
	one := xslices.Count([]string{"topic", "partition", "offset"}, cmd.Flags().Changed)
	ways := xslices.Count([]bool{one > 0, len(q.groups) > 0, q.all, q.stdin}, func(given bool) bool { return given })
	switch {
	case ways > 1:
		return ui.Usage(errors.New("--topic (with --partition and --offset), --group, --all-groups and --stdin exclude each other"))
	case !q.ofGroups() && !q.stdin && one < 3:
		return ui.Usage(errors.New("give --topic, --partition and --offset, or --group, --all-groups or --stdin"))
	case q.at.Offset < 0:
		return ui.Usage(fmt.Errorf("--offset %d: offsets start at 0", q.at.Offset))
	case q.at.Partition < 0:
		return ui.Usage(fmt.Errorf("--partition %d: partitions start at 0", q.at.Partition))
	case slices.Contains(q.groups, ""):
		return ui.Usage(errEmptyGroup)
	case isJobFormat(output) && (q.all || len(q.groups) > 1):
		return ui.Usage(fmt.Errorf("-o %s describes one job: name one --group", output))
	}
	return nil
}

// translateRequest returns the request for a command line, and the cluster that the offsets on standard input say they are of.
func (a *app) translateRequest(ctx context.Context, q translateQuery) (api.TranslateRequest, reset.Origin, error) {
	req := api.TranslateRequest{Reverse: q.reverse, Groups: q.groups, AllGroups: q.all}
	if q.stdin {
		file, err := a.readOffsets(ctx, stdinName, reset.ParseRows)
		req.Offsets = requestOffsets(file.Positions)
		return req, file.Origin, err
	}
	if !q.ofGroups() {
		req.Offsets = []api.Position{q.at}
	}
	return req, reset.Origin{}, nil
}

func requestOffsets(ps []reset.Position) []api.Position {
	out := make([]api.Position, len(ps))
	for i, p := range ps {
		out[i] = api.Position{Topic: p.Topic, Partition: p.Partition, Offset: p.Offset}
	}
	return out
}

func (a *app) translate(cmd *cobra.Command, q translateQuery) error {
	if err := a.CheckOutput("table", "json", "csv", formatFlink, formatFlinkSQL, formatSpark); err != nil {
		return err
	}
	if err := q.check(cmd, a.Output); err != nil {
		return err
	}
	req, origin, err := a.translateRequest(cmd.Context(), q)
	if err != nil {
		return err
	}
	b, done, err := a.Backend(cmd, q.link)
	if err != nil {
		return err
	}
	defer done()
	if err := checkDirection(cmd.Context(), b, q, origin); err != nil {
		return command.OrOffline(err)
	}
	out, err := b.Translate(cmd.Context(), q.link, req)
	if err != nil {
		return command.OrOffline(err)
	}
	t := translation{q, out}
	// A million lines take seconds to format, and a pipe may not take them at all.
	if _, err := input.Await(cmd.Context(), func() (struct{}, error) { return struct{}{}, a.printTranslated(t) }); err != nil {
		return err
	}
	return t.unanswered()
}
