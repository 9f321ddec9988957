// Package manpage writes man pages from the help of the commands.
package manpage

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"
)

// Command returns the hidden command that make install and make dist run. It rewrites the help texts of the tree that it is in.
func Command(version string) *cobra.Command {
	return &cobra.Command{
		Use:     "man DIRECTORY",
		Short:   "Write a man page for each command into a directory",
		Example: "  lockstep man ~/.local/share/man/man1",
		Hidden:  true,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := write(cmd.Root(), version, args[0]); err != nil {
				return fmt.Errorf("write man pages: %w", err)
			}
			return nil
		},
	}
}

func write(root *cobra.Command, version, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	toMarkdown(root)
	root.DisableAutoGenTag = true
	return doc.GenManTree(root, &doc.GenManHeader{Source: "Lockstep " + version, Manual: "Lockstep Manual"}, dir)
}

// toMarkdown converts help texts, which are plain text, to the Markdown that cobra's generator expects. Without it the
// generator drops characters from patterns such as shop\..* and from placeholders such as <link>.
func toMarkdown(c *cobra.Command) {
	c.Use, c.Short = escape(c.Use), escape(c.Short)
	paragraphs := strings.Split(c.Long, "\n\n")
	for i, p := range paragraphs {
		if strings.Contains("\n"+p, "\n ") || strings.Contains("\n"+p, "\n\t") {
			paragraphs[i] = "```\n" + p + "\n```" // indented lines are a list or a command: keep the layout
		} else {
			paragraphs[i] = escape(p)
		}
	}
	c.Long = strings.Join(paragraphs, "\n\n")
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		_, usage := pflag.UnquoteUsage(f)
		f.Usage = escape(usage)
	})
	for _, sub := range c.Commands() {
		toMarkdown(sub)
	}
}

func escape(text string) string {
	var b strings.Builder
	for _, r := range text {
		if strings.ContainsRune("\\`*_[]<>#|&~:", r) {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}
