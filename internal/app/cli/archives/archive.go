// Package archives has the commands archive and restore.
package archives

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
	"lockstep/internal/feature/archive"
	"lockstep/internal/when"
)

// app holds the commands of this package.
type app struct{ *command.Env }

// Command returns lockstep archive.
func Command(e *command.Env) *cobra.Command {
	a := app{e}
	cmd := &cobra.Command{
		Use:   "archive",
		Short: "List, check, repair, export and serve a backup in an object store",
		Long: `List, check, repair, export and serve a backup in an object store. lockstep run writes the
archives of its configuration. ARCHIVE is the name of one of them, or a URL or directory with --key.
Only repair needs a configuration.`,
		Example: `  lockstep archive keygen vault.key
  lockstep archive list vault
  lockstep archive list s3://bucket/kafka --key vault.key`,
	}
	cmd.AddCommand(a.keygenCommand(), a.listCommand(), a.checkCommand(), a.repairCommand(), a.exportCommand(), a.serveCommand())
	return cmd
}

func (a app) keygenCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "keygen FILE",
		Short:   "Create the key of an archive",
		Example: `  lockstep archive keygen vault.key`,
		Args:    cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := a.CheckOutput("table", "json"); err != nil {
				return err
			}
			if err := a.CheckPath("the file's name", args[0]); err != nil {
				return err
			}
			text, recipient, err := archive.GenerateKey()
			if err == nil {
				err = command.WriteNewFile(args[0], func(w io.Writer) error { _, err := io.WriteString(w, text); return err })
			}
			switch {
			case errors.Is(err, fs.ErrExist):
				return ui.Refused(fmt.Errorf("%s exists, and may be the only key of an archive: name another file", args[0]))
			case err != nil:
				return err
			case a.Output == "json":
				return a.Print(struct {
					Schema    int    `json:"schema"`
					Recipient string `json:"recipient"`
				}{api.Schema, recipient}, nil)
			}
			ui.Printf(a.Stdout, "created %s\n", args[0])
			ui.WriteNext(a.Stdout, "keep a copy outside this machine and the bucket: nothing can be restored without it", "")
			return nil
		},
	}
}

// rejectEmpty keeps an empty shell variable from selecting or unmasking everything.
func rejectEmpty(cmd *cobra.Command, values map[string]string) error {
	for _, name := range command.SortedKeys(values) {
		if cmd.Flags().Changed(name) && strings.TrimSpace(values[name]) == "" {
			return ui.Usage(fmt.Errorf("--%s is empty", name))
		}
	}
	return nil
}

// parseAt returns the time of --at, which is zero without the flag.
func parseAt(text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	m, err := when.ParseMoment(text, time.Now())
	if err != nil {
		return time.Time{}, ui.Usage(fmt.Errorf("--at: %w", err))
	}
	return m.From(time.Now()), nil
}

// matchTopics returns the sorted names that --topics selects. A pattern that is a name selects only that one.
func matchTopics(patterns, names []string, where string) (selected []string, _ error) {
	if len(patterns) == 0 {
		return names, nil
	}
	for _, pattern := range patterns {
		found, err := input.Matching(pattern, names)
		switch {
		case slices.Contains(names, pattern):
			found = []string{pattern}
		case err != nil:
			return nil, ui.Usage(fmt.Errorf("--topics %s: %w", pattern, err))
		case len(found) == 0:
			return nil, ui.Refused(fmt.Errorf("no topic matches %q in %s; lockstep archive list shows the topics and their times", pattern, where))
		}
		selected = append(selected, found...)
	}
	slices.Sort(selected)
	return slices.Compact(selected), nil
}

// writeLines prints the first lines, each after a label. JSON has all of them.
func writeLines(w io.Writer, label string, lines []string) {
	const shown = 20
	for _, line := range lines[:min(len(lines), shown)] {
		ui.WriteHanging(w, label+": ", line)
	}
	if len(lines) > shown {
		ui.Printf(w, "%s: %d more, which -o json lists\n", label, len(lines)-shown)
	}
}

func lossText(loss error) string {
	return "what some commits changed is missing: " + loss.Error()
}
