package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/internal/app/ui"
)

// helpWidth is the widest that help gets.
const helpWidth = 100

// addGroup adds commands to the root under a heading of its help.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
	for _, c := range commands {
		c.GroupID = title
	}
	root.AddCommand(commands...)
}

// addCobraCommands adds the help and completion commands, with examples.
func addCobraCommands(root *cobra.Command, group string) {
	root.SetHelpCommandGroupID(group)
	root.SetCompletionCommandGroupID(group)
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, c := range root.Commands() {
		switch c.Name() {
		case "help":
			c.Example, c.Args = "  lockstep help failover run", cobra.ArbitraryArgs
		case "completion":
			c.Short, c.Example = "Print a shell's completion script", "  lockstep completion bash > lockstep.bash"
			for _, shell := range c.Commands() {
				shell.Example = fmt.Sprintf("  lockstep completion %s > lockstep.%[1]s", shell.Name())
			}
		}
	}
}

// printHelp is cobra's help, wrapped to the terminal.
func printHelp(cmd *cobra.Command, _ []string) {
	w := cmd.OutOrStdout()
	width := min(cmp.Or(ui.Width(w), helpWidth), helpWidth)
	for paragraph := range strings.SplitSeq(strings.TrimSpace(cmp.Or(cmd.Long, cmd.Short)), "\n\n") {
		if !isIndented(paragraph) {
			paragraph = strings.Join(ui.Wrap(ui.OneLine(paragraph), width), "\n")
		}
		fmt.Fprintf(w, "%s\n\n", paragraph)
	}
	cmd.SetUsageTemplate(strings.ReplaceAll(cmd.UsageTemplate(), ".FlagUsages ", fmt.Sprintf(".FlagUsagesWrapped %d ", width)))
	fmt.Fprintf(w, "%s", cmd.UsageString())
}

// isIndented reports whether a paragraph of help has a layout of its own, as a list has.
func isIndented(paragraph string) bool {
	return strings.Contains("\n"+paragraph, "\n ") || strings.Contains("\n"+paragraph, "\n\t")
}

// noUnknownCommand is the argument check of a command that only has subcommands.
func noUnknownCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	var names []string
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	return fmt.Errorf("unknown command %q%s", args[0], didYouMean(args[0], cmd.CommandPath()+" ", names))
}

// flagError adds the closest flags to the error of an unknown one.
func flagError(cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	switch {
	case ok && cmd.HasSubCommands() && cmd.Flags().NArg() > 0: // the flag may be one of the misspelt command
		err = noUnknownCommand(cmd, cmd.Flags().Args())
	case ok && unknown.GetSpecifiedShortnames() == "":
		var names []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
		err = fmt.Errorf("%w%s", err, didYouMean(unknown.GetSpecifiedName(), "--", names))
	}
	return usageError(cmd, err)
}

func usageError(cmd *cobra.Command, err error) error {
	return ui.Usage(fmt.Errorf("%w (see %s --help)", err, cmd.CommandPath()))
}

// didYouMean suggests the names that are closest to what was typed, each after prefix; "" if none is close.
func didYouMean(typed, prefix string, names []string) string {
	matcher := new(cobra.Command) // cobra offers its edit distance only for commands
	for _, name := range names {
		matcher.AddCommand(&cobra.Command{Use: name, RunE: help})
	}
	for matcher.SuggestionsMinimumDistance = range 3 {
		if found := matcher.SuggestionsFor(typed); len(found) > 0 {
			return "; did you mean " + prefix + strings.Join(found, " or "+prefix) + "?"
		}
	}
	return ""
}
