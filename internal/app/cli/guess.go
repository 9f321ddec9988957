package cli

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
	"lockstep/internal/base/xslices"
)

var (
	// aliases run the command, so only verbs that read have them.
	aliases = map[string][]string{"list": {"ls"}, "show": {"describe", "get"}}
	// synonyms maps a typed word to the commands that may be suggested for it.
	synonyms = map[string][]string{
		"ls": {"list", "members"}, "list": {"members"}, "get": {"show", "list", "status"}, "describe": {"show", "list", "status"}, "show": {"list", "status"},
		"delete": {"remove"}, "rm": {"remove"}, "start": {"run", "resume"}, "stop": {"pause", "abort"}, "cancel": {"abort"}, "promote": {"failover"},
		"undo": {"abort", "discard"}, "rollback": {"abort", "discard", "undo"}, "consumer-groups": {"groups"}, "nodes": {"cluster"}, "partitions": {"lanes"},
		"backup": {"archive"}, "check": {"validate", "verify"},
	}
	// phrases are the guesses that no rule leads from. The configuration's clusters are Kafka's, which validate lists.
	phrases = map[string][]string{
		"clusters": {"validate", "cluster members"}, "clusters list": {"validate", "cluster members"}, "config check": {"validate"},
		"groups lag": {"lag --groups"}, "lag groups": {"lag --groups"}, "groups reset": {"offsets reset"}, "topics restore": {"failback plan --topics"},
		"failback ls": {"failover list"}, "failback list": {"failover list"},
		"backup": {"archive", "cluster backup"}, "check": {"validate", "verify", "archive check --help"},
	}
	usualVerbs = []string{"list", "members", "plan", "run", "show"} // for a noun without one
)

// suggest prints the command lines that may have been meant by one that cmd has rejected. It runs none, and each would prompt.
func (a *app) suggest(cmd *cobra.Command, err error) {
	args := without(a.Args, "--yes", "--yes=true", "-y")
	if a.suggestForCluster(cmd, args, err) {
		return
	}
	lines := guessFlag(cmd, args, err)
	if len(lines) == 0 && (isNotFound(err) || !parses(a.Args)) {
		lines = guessCommand(cmd, args)
	}
	if len(lines) == 0 && isNotFound(err) {
		lines = a.guessLink(cmd, args)
	}
	a.printGuesses(cmd, lines, "")
}

// printGuesses prints the lines that are valid, or else those that show the help of their commands. note follows each summary.
func (a *app) printGuesses(cmd *cobra.Command, lines [][]string, note string) {
	someParse := slices.ContainsFunc(lines, parses)
	for _, line := range lines {
		meant, _, _ := cmd.Root().Find(line)
		if !someParse {
			line = append(pathOf(meant), "--help")
		}
		if someParse && parses(line) || !someParse && meant != cmd {
			ui.Printf(a.Stderr, "%s:\n%s\n", meant.Short+note, ui.CommandIndent+command.Typed(line))
		}
	}
}

func parses(args []string) bool {
	c, rest, err := newRoot(&command.Env{}).Find(args)
	if err != nil {
		return false
	}
	c.InitDefaultHelpFlag()
	return c.ParseFlags(rest) == nil && (c.Flags().Changed("help") || c.ValidateArgs(c.Flags().Args()) == nil)
}

// guessFlag corrects a flag's name, or gives --quiet its duration.
func guessFlag(cmd *cobra.Command, args []string, err error) [][]string {
	var badValue interface{ GetFlag() *pflag.Flag }
	if errors.As(err, &badValue) && badValue.GetFlag().Name == "quiet" {
		return replaced(args, "--quiet", "--quiet=10s")
	}
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok || cmd.HasSubCommands() && cmd.Flags().NArg() > 0 {
		return nil
	}
	flags := map[string]string{"--json": "--output=json", "--csv": "--output=csv", "--format": "--output"}
	cmd.Flags().VisitAll(func(f *pflag.Flag) { flags["--"+f.Name] = "--" + f.Name })
	typed := "--" + unknown.GetSpecifiedName()
	if typed == toFlag { // a word of its own, and no abbreviation
		return nil
	}
	return replaced(args, typed, flags[closest(typed, command.SortedKeys(flags))])
}

// guessCommand returns the commands other than failed that match the first words best, each with the remaining arguments.
func guessCommand(failed *cobra.Command, args []string) (lines [][]string) {
	var words []string
	for i, arg := range args {
		isValue := i > 0 && strings.HasPrefix(args[i-1], "-") && !strings.Contains(args[i-1], "=")
		if !isValue && !strings.HasPrefix(arg, "-") && len(words) < 3 {
			words = append(words, arg)
		}
	}
	first := words[:min(2, len(words))]
	if meant, ok := phrases[strings.Join(first, " ")]; ok {
		return xslices.Map(meant, func(m string) []string { return append(strings.Fields(m), without(args, first...)...) })
	}
	commands := slices.DeleteFunc(allCommands(failed.Root())[1:], func(c *cobra.Command) bool { return c.Hidden })
	known := append(xslices.Map(commands, (*cobra.Command).Name), command.SortedKeys(synonyms)...)
	names := xslices.Map(words, func(w string) string { return closest(w, known) })
	best := 1
	for _, c := range commands {
		rank, used := match(c, words, names)
		if rank > best {
			best, lines = rank, nil
		}
		if rank == best && c != failed {
			lines = append(lines, append(pathOf(c), without(args, used...)...))
		}
	}
	return lines
}

// match ranks how well words name c, and returns those that do. names has each word spelled right, or "" if it is unknown.
func match(c *cobra.Command, words, names []string) (rank int, used []string) {
	find := func(name string) int {
		return slices.IndexFunc(names, func(n string) bool { return n == name || c.Parent().HasParent() && slices.Contains(synonyms[n], name) })
	}
	alone := !c.Parent().HasParent() && !c.HasSubCommands()
	noun, verb := find(c.Parent().Name()), find(c.Name())
	switch exact := verb >= 0 && (names[verb] == c.Name() || c.HasAlias(names[verb])); {
	case noun >= 0 && exact && names[verb] != "get": // list topics; get may mean list too
		return 4, []string{words[noun], words[verb]}
	case noun >= 0 && verb >= 0: // links delete
		return 3, []string{words[noun], words[verb]}
	case alone && verb == 1 && names[0] != "": // config validate
		return 2, words[:2]
	case alone && verb >= 0: // dr status
		return 2, []string{words[verb]}
	case noun == 0 && len(words) < 3 && slices.Contains(usualVerbs, c.Name()), verb == 0 && exact: // failover dr, pause dr
		return 1, words[:1]
	case alone && len(names) > 0 && slices.Contains(synonyms[names[0]], c.Name()): // start
		return 1, words[:1]
	}
	return 0, nil
}

// guessLink takes a first argument that is no link for a misspelt link, or else for a topic.
func (a *app) guessLink(cmd *cobra.Command, args []string) [][]string {
	name := cmd.Flags().Arg(0)
	if name == "" || strings.ContainsAny(name, ":/") || name != typedLink(cmd) {
		return nil
	}
	links := xslices.Map(a.linksForGuess(cmd), func(l api.Link) string { return l.Name })
	switch link := input.Nearest(name, links); {
	case link != "":
		return replaced(args, name, link)
	case slices.Contains([]string{"ls", "list", "show"}, name):
		return [][]string{without(args, name)}
	case cmd.Flag("topic") != nil:
		return replaced(args, name, "--"+cmd.Flag("topic").Name+"="+name)
	}
	verb := "list"
	if parses([]string{"topics", cmd.Name(), name}) {
		verb = cmd.Name()
	}
	rest := without(args, append(pathOf(cmd), cmd.CalledAs(), name)...)
	return xslices.Map(links, func(link string) []string { return append([]string{"topics", verb, link + ":" + name}, rest...) })
}

// closest returns the name that typed misspells or abbreviates, or "".
func closest(typed string, names []string) string {
	if i := slices.IndexFunc(names, func(n string) bool { return strings.HasPrefix(n, typed) }); i >= 0 && len(typed) > 2 && !slices.Contains(names, typed) {
		return names[i]
	}
	return input.Nearest(typed, names)
}

func pathOf(c *cobra.Command) []string { return strings.Fields(c.CommandPath())[1:] }

// without returns args without the first occurrence of each word.
func without(args []string, words ...string) []string {
	for _, word := range words {
		if i := slices.Index(args, word); i >= 0 {
			args = slices.Concat(args[:i], args[i+1:])
		}
	}
	return args
}

// replaced returns args with an argument or flag replaced as the only suggestion, or none if nothing changes.
func replaced(args []string, typed, meant string) [][]string {
	i := slices.IndexFunc(args, func(arg string) bool { return strings.HasPrefix(arg+"=", typed+"=") })
	if i < 0 || meant == "" || meant == typed {
		return nil
	}
	return [][]string{slices.Concat(args[:i], []string{meant + args[i][len(typed):]}, args[i+1:])}
}
