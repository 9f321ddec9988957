package preview

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
)

// maxRecords is the limit of --records.
const maxRecords = 100_000

// options are the flags of both commands.
type options struct {
	topics        command.Patterns
	records, show int // per topic
	values        bool
	onlyFields    bool
	reviewed      string
}

// Command returns lockstep rules.
func Command(e *command.Env) *cobra.Command {
	c := &cobra.Command{Use: "rules", Short: "Suggest and test a staging link's rules", Example: `  lockstep rules suggest staging
  lockstep rules test staging`}
	c.AddCommand(e.OneLink(suggestCommand(e)), e.OneLink(testCommand(e)))
	return c
}

func suggestCommand(e *command.Env) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "suggest [LINK]",
		Short: "List the topics' fields and guess rules for them",
		Long: `List the fields of recent records, mark those that look personal by name, value or schema tag,
and print rules to start from, as YAML. They allow a field only in the shape that it has now, and
mask or remove the others so that typed readers can still parse the copies. This is a guess: review
every allowed field. It only reads the source. Without --values, the only values that it shows are
an enum's constants. Exit code 1: a topic cannot be read, a suggested rule would stop a lane, or
there is no rule to suggest.`,
		Example: `  lockstep rules suggest staging > rules.yaml`,
		PreRun:  func(*cobra.Command, []string) { e.OpenRules = true },
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withSampler(e, cmd, o, func(s *sampler) error {
				r, err := s.suggest(cmd.Context())
				if err != nil {
					return err
				}
				return errors.Join(printResult(e, r), r.failure())
			})
		},
	}
	o.addSampleFlags(c)
	c.Flags().BoolVar(&o.values, "values", false, "show a few values of each field, unmasked")
	return c
}

func testCommand(e *command.Env) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "test [LINK]",
		Short: "Show what the rules make of recent records",
		Long: `Apply the rules to recent records, and show what would arrive, which fields stay in clear, and which
change their form. It only reads the source, and needs no service. Exit code 1: a lane would stop, a
mask matches nothing, a topic cannot be read, or a topic or clear field is not in the --reviewed file.`,
		Example: `  lockstep rules test staging --topics users
  lockstep rules test staging --fields -o json > reviewed.json
  lockstep rules test staging --fields --reviewed reviewed.json`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withSampler(e, cmd, o, func(s *sampler) error { return runTest(e, cmd, s) })
		},
	}
	o.addSampleFlags(c)
	c.Flags().IntVar(&o.show, "show", 3, "records to show per topic")
	c.Flags().BoolVar(&o.onlyFields, "fields", false, "print only the fields that stay in clear")
	c.Flags().StringVar(&o.reviewed, "reviewed", "", "fail on clear fields that this `file` from --fields -o json lacks")
	return c
}

func (o *options) addSampleFlags(c *cobra.Command) {
	c.Flags().Var(&o.topics, "topics", "only these source topics: names or regular expressions")
	c.Flags().IntVar(&o.records, "records", 200, "records to read per topic")
}

func runTest(e *command.Env, cmd *cobra.Command, s *sampler) (err error) {
	var reviewed *clearList
	if cmd.Flags().Changed("reviewed") { // an empty name must not turn the check off
		if reviewed, err = readReviewed(cmd.Context(), s.reviewed, s.link.Name); err != nil {
			return ui.Usage(fmt.Errorf("--reviewed %q: %w", s.reviewed, err))
		}
	}
	r, err := s.test(cmd.Context())
	if err != nil {
		return err
	}
	list := r.clearList()
	if s.onlyFields {
		err = printResult(e, list)
		r.writeProblems(e.Stderr)
	} else {
		err = printResult(e, r)
	}
	if reviewed != nil {
		if reviewed.Listing < listing && list.hasDocuments() {
			ui.Printf(e.Stderr, "warning: %s has each document as one field, so any field in it counts as reviewed; review those, and write the file again\n", s.reviewed)
		}
		err = errors.Join(err, reviewed.check(list))
	}
	return errors.Join(err, r.failure())
}

func printResult(e *command.Env, result interface{ write(io.Writer) error }) error {
	if e.Output == "json" {
		return e.Print(result, nil)
	}
	return result.write(e.Stdout)
}

// withSampler connects to the source of the command's link, and calls run.
func withSampler(e *command.Env, cmd *cobra.Command, o options, run func(*sampler) error) error {
	if err := errors.Join(e.CheckOutput("table", "json"), o.check()); err != nil {
		return err
	}
	if e.Server != "" {
		return ui.Usage(fmt.Errorf("rules %s reads the source directly, not through a service: name the configuration with -c instead of --server", cmd.Name()))
	}
	cfg, err := e.Load(cmd)
	if err != nil {
		return err
	}
	link, ok := cfg.Link(command.Link(cmd))
	if !ok {
		return api.NotFound("", "the configuration has no link %q", command.Link(cmd))
	}
	source, err := kafka.Dial(cfg.Clusters[link.Source], kafka.Options{Logger: command.NewLogger(e.Stderr, config.Log{Level: "error"})})
	if err != nil {
		return err
	}
	defer source.Close()
	meta, err := source.Metadata(cmd.Context())
	if err != nil {
		return fmt.Errorf("list the topics of cluster %s: %w", link.Source, err)
	}
	s, err := newSampler(cfg, link, source, meta, o)
	if err != nil {
		return err
	}
	defer s.registry.Close()
	return run(s)
}

func (o options) check() error {
	switch {
	case o.records < 1 || o.records > maxRecords:
		return ui.Usage(fmt.Errorf("--records %d: want 1 to %s", o.records, phrase.Grouped(maxRecords)))
	case o.show < 0:
		return ui.Usage(fmt.Errorf("--show %d: want 0 or more", o.show))
	}
	return nil
}

// chosen returns those of the source's topics that --topics names; all without that flag.
func (o options) chosen(topics []string) ([]string, error) {
	if len(o.topics) == 0 {
		return topics, nil
	}
	var chosen []string
	for _, text := range o.topics {
		found, err := input.Matching(text, topics)
		if err != nil {
			return nil, ui.Usage(fmt.Errorf("--topics %q: %w", text, err))
		}
		if len(found) == 0 {
			return nil, ui.Usage(fmt.Errorf("--topics %q matches no topic that the user may describe on the source", text))
		}
		chosen = append(chosen, found...)
	}
	return slices.Compact(slices.Sorted(slices.Values(chosen))), nil
}
