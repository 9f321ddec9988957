package archives

import (
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/restore"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
)

func endedText(p restore.Plan) string {
	return "this restore ended earlier, at " + timeAndAge(p.Ended.At)
}

// changesSince describes the topics that have newer records since a restore ended, and the groups that have moved.
func changesSince(p restore.Plan) (lines []string) {
	if len(p.Ended.Moved) > 0 {
		lines = append(lines, "groups that have moved: "+phrase.List(p.Ended.Moved))
	}
	for _, t := range p.Topics {
		if gained, ok := p.Ended.Gained[t.Name]; ok {
			lines = append(lines, fmt.Sprintf("%s has gained %s since the restore", t.As, phrase.Records(gained)))
		}
	}
	return lines
}

// writeEnded prints the result of repeating a finished restore, and how to get its topics back.
func writeEnded(w io.Writer, p restore.Plan, res restore.Result, counts string, again func(topics []string) string) {
	gained, newer := command.SortedKeys(p.Ended.Gained), "no topic has newer records"
	if len(gained) > 0 {
		newer = "newer records stay in " + phrase.GroupedCount(len(gained), "topic")
	}
	writeLines(w, "warning", changesSince(p))
	ui.WriteResult(w, fmt.Sprintf("%s; %s, and no group was set back; %s", endedText(p), newer, counts))
	if len(p.Ended.Gone) > 0 {
		ui.WriteNext(w, "to restore what was deleted or emptied", again(p.Ended.Gone))
	} else if len(res.Problems) > 0 {
		ui.WriteNext(w, "to restore a topic again, delete it and repeat the command, or add --rename 'restored.{topic}' --rename-groups 'restored.{group}'", "")
	}
	if len(gained) > 0 {
		ui.WriteNext(w, "to have only the archived records, restore under other names with --rename and --rename-groups; "+
			"or stop the applications, delete the topics that have gained records, and run", again(gained))
	}
}

// commandFor returns the command line of a restore for only some of its topics. That command prompts.
func (a app) commandFor(cmd *cobra.Command, r *restore.Restore, topics []string) string {
	kept := command.GivenFlags(cmd.LocalFlags(), "at", "topics", "groups", "topic-config", "skip", "yes")
	return a.Line(slices.Concat([]string{"restore", phrase.ShellWord(cmd.Flags().Arg(0))}, kept, xslices.Map(r.FlagsFor(topics), phrase.ShellWord))...)
}
