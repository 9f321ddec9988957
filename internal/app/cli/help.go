package cli

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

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

// flagError reports a misspelt command before its flags, which only seem unknown.
func flagError(cmd *cobra.Command, err error) error {
	if cmd.HasSubCommands() {
		err = cmp.Or(cobra.NoArgs(cmd, cmd.Flags().Args()), err)
	}
	return usageError(cmd, err)
}

func usageError(cmd *cobra.Command, err error) error {
	return ui.Usage(fmt.Errorf("%w (see %s --help)", err, cmd.CommandPath()))
}
