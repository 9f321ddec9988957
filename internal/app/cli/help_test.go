package cli

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
)

func fits(t *testing.T, what, text string, columns int) {
	t.Helper()
	for line := range strings.SplitSeq(text, "\n") {
		if n := utf8.RuneCountInString(line); n > columns {
			t.Errorf("%s: a line of %d columns: %s", what, n, line)
		}
	}
}

// redirection is where the shell takes over in an example.
var redirection = regexp.MustCompile(` [<>|] .*`)

func TestHelp_EveryCommandFitsAndHasExamplesThatParse(t *testing.T) {
	t.Parallel()
	for _, c := range allCommands(newRoot(&command.Env{})) {
		path := c.CommandPath()
		out, errs, code := lockstep(t).Run(append(strings.Fields(path)[1:], "--help")...)
		if code != ui.ExitOK || !strings.Contains(out, "\nExamples:\n") || !strings.Contains(c.Example, path) {
			t.Errorf("%s: exit code %d, or no example of its own: %s%s", path, code, out, errs)
		}
		fits(t, path, out, 100)
		for example := range strings.Lines(c.Example) {
			text, ok := strings.CutPrefix(strings.TrimSpace(example), "lockstep ")
			if err := (commandLine{redirection.ReplaceAllString(text, ""), true}).check(); !ok || err != nil {
				t.Errorf("%s: example %q: %v", path, example, err)
			}
		}
	}
}

//lockstep:race
func TestHelp_GroupsTheCommands(t *testing.T) {
	t.Parallel()
	out, _, _ := lockstep(t).Run("--help")
	if !strings.Contains(out, "status\n\nEvery day:\n") || !strings.Contains(out, "Disaster recovery:\n  drill") || strings.Contains(out, "Additional Commands") {
		t.Error(out)
	}
}

func TestCommandsPage_IsCurrent(t *testing.T) {
	t.Parallel()
	const file = "../../../docs/commands.md"
	want := commandsPage(newRoot(&command.Env{}))
	if os.Getenv("UPDATE_DOCS") != "" {
		clitest.WriteFile(t, file, want)
	}
	got, err := os.ReadFile(file)
	if diff := cmp.Diff(want, string(got)); err != nil || diff != "" {
		t.Errorf("run UPDATE_DOCS=1 go test -run TestCommandsPage ./internal/app/cli: %v\n%s", err, diff)
	}
}

const commandsIntro = `# Commands

<!-- Generated: UPDATE_DOCS=1 go test -run TestCommandsPage ./internal/app/cli -->

'lockstep help' followed by a command prints its arguments, flags and examples.

- The link is the first argument or '--link'. With one link, neither is needed. Commands that only read ignore an idle direction.
- A command that changes something prints its plan and prompts. It takes '--yes' ('-y'), '--dry-run', '--reason' and '--timeout'.
- 'run', 'validate' and 'config show' take configuration keys as flags, such as '--log.level debug'.
- 'ls' is 'list'; 'describe' and 'get' are 'show'.
- CSV has plain numbers, durations in seconds, and times in RFC 3339. '-' is unknown. A column ending in '_at_least' says whether a number is only a lower bound. With a header, an apostrophe precedes a name that a spreadsheet would run as a formula.
- Exit codes: 0 done, 1 failed, 2 wrong command line or configuration, 3 rejected, 4 timed out, 5 partly done.

| Flag of every command | Meaning |
|---|---|
`

const commandsSections = `
## With and without a service

'-c' names the configuration, and with it two things: the service to query, at 'api.listen', and the clusters to connect to.
So with a configuration, many commands also work while no service runs. A 'lockstep.yaml' in the current directory, or '--mm2', does the same.

| Commands | Where they get their data |
|---|---|
| 'groups list', 'groups show', 'groups history', 'translate', 'gaps', 'topics list', 'topics diff', 'links refresh' | The service. If none responds, the clusters. The first five then need only the state topic on the target, so they work while the source is down. 'gaps --export' always reads the clusters. |
| 'failover', 'failback', 'switchover', 'groups repair' | The clusters, also while a service runs. With '--server', that service does the work. |
| 'validate', 'verify', 'drill', 'offsets', 'snapshot', 'rules', 'restore', 'topics repair', 'links remove' | Always the clusters, with the Kafka logins of the configuration. |
| 'status', 'lag', 'ready', 'lanes', 'cluster', and the other commands of 'links', 'topics' and 'groups' | Always the service. |

With '--server', the commands of the first row query only that service. With '-c', they also read the clusters if the service that
responds does not run the configured links.

## Waiting and timeouts

A command that waits says so on standard error within five seconds. One that gives up names what it waited for, and exits with 4. Time at a prompt does not count.

| Command | '--timeout' limits | Default |
|---|---|---|
| Commands that only read, and the plan before a prompt | each wait without progress, so a long 'verify' is not cut off | 1m |
| Commands that change something | the change | 1m; 10m for 'topics repair' and 'topics adopt --match' |
| 'failover' and 'failback': 'run', 'resume', 'abort' | the run, which can be resumed afterwards | 1h |
| 'restore' | the time without progress | 10m |
| 'run --once', 'run --dry-run' | the time in which no lane advances, and each wait | 10m; none with '--once' and '--adopt' or '--wait' |
| 'drill run', 'support-bundle', 'ready' | the whole command | see '--help' |

A single request to a broker fails after 15 seconds, and most requests to a service after 30, even with a longer '--timeout'.
`

// commandsPage has a table for each group of commands.
func commandsPage(root *cobra.Command) string {
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(commandsIntro, "'", "`"))
	root.PersistentFlags().VisitAll(func(f *pflag.Flag) {
		fmt.Fprintf(&b, "| `%s` | %s |\n", strings.TrimPrefix("-"+f.Shorthand+", --"+f.Name, "-, "), f.Usage)
	})
	b.WriteString(strings.ReplaceAll(commandsSections, "'", "`"))
	for _, g := range root.Groups() {
		fmt.Fprintf(&b, "\n## %s\n\n| Command | Purpose |\n|---|---|\n", g.ID)
		for _, top := range root.Commands() {
			for _, c := range allCommands(top) {
				if top.GroupID == g.ID && isListed(c) {
					fmt.Fprintf(&b, "| `%s` | %s |\n", strings.TrimPrefix(c.CommandPath(), "lockstep "), c.Short)
				}
			}
		}
	}
	return b.String()
}

// isListed leaves out the commands that only group others. completion stands for its shells.
func isListed(c *cobra.Command) bool {
	return c.Name() == "demo" || c.Name() == "completion" || !c.HasSubCommands() && c.Parent().Name() != "completion"
}
