package cli

import (
	"strings"
	"testing"

	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

func TestGuess_WorksOrNamesTheCommand(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startPair(t)
		commitOne(t, p.Src, "billing", "orders", 1)
		awaitOutput(t, p, "groups list", "billing")
		const works = "works"
		for typed, want := range map[string]string{
			"groups describe billing": works,
			"lanes get dr:orders/0":   works,
			"topics diff":             works,
			"links ls":                works,
			"lag --topic orders":      works,

			"failover dr":                  "failover list dr; failover plan dr; failover run dr",
			"failover dr --force --yes":    "failover run dr --force",
			"failover --planned dr":        "failover plan --planned dr; failover run --planned dr",
			"failback dr":                  "failback plan dr; failback run dr",
			"drill dr":                     "drill list dr; drill run dr; drill show dr",
			"failover dr plan":             "failover plan dr",
			"dr status":                    "status dr",
			"run failover dr -y":           "failover run dr",
			"status failover":              "failover status",
			"failover show dr":             "failover list dr; failover status dr",
			"failover undo dr":             "failover abort dr; failover discard dr",
			"list topics":                  "topics list",
			"get groups":                   "groups list",
			"groups get":                   "groups list",
			"describe group 'a b'":         "groups show 'a b'",
			"topics describe orders":       "topics list orders",
			"-o json topic ls":             "topics list -o json",
			"topic":                        "topics; topics list",
			"group show":                   "groups show --help",
			"snapshots list":               "snapshot list",
			"link pause dr --yes":          "links pause dr",
			"links delete dr --target b":   "links remove dr --target b",
			"pause dr":                     "links pause dr; topics pause dr",
			"archive restore vault --to b": "restore vault --to b",
			"offsets translate --group g":  "translate --group g",
			"config validate":              "validate",
			"links status dr":              "status dr",
			"groups lag":                   "lag --groups",
			"lag groups":                   "lag --groups",
			"topics restore orders":        "failback plan --topics orders",
			"clusters":                     "validate; cluster members",
			"clusters list":                "validate; cluster members",
			"cluster list":                 "cluster members",
			"nodes":                        "cluster members",
			"failback ls":                  "failover list",
			"gaps ls":                      "gaps",
			"failover cancel dr":           "failover abort dr",
			"promote dr":                   "failover list dr; failover plan dr; failover run dr",
			"stauts":                       "status",
			"failover pln --planned":       "failover plan --planned",

			"topics diff orders":    "topics diff dr:orders; topics diff dr-back:orders",
			"lag orders":            "lag --topic=orders",
			"verify orders":         "verify --topics=orders",
			"offsets list orders":   "offsets list --topic=orders",
			"failover plan orders":  "failover plan --topics=orders",
			"status orders":         "topics list dr:orders; topics list dr-back:orders",
			"topics sync orders -y": "topics sync dr:orders; topics sync dr-back:orders",
			"links pause orders -y": "topics pause dr:orders; topics pause dr-back:orders",
			"failover plan dr-bak":  "failover plan dr-back",

			"failover run b -y":             "failover run dr",
			"failover run --to b --planned": "failover run dr --planned",
			"failover plan --to=a":          "failover plan dr-back",
			"failover run dr --to b":        "failover run dr",
			"failover run --link dr --to a": "failover run --link dr-back",
			"failover plan --link b":        "failover plan --link dr",
			"failover --to b":               "failover list dr; failover plan dr; failover run dr",
			"failback run --to a":           "failback run dr",
			"failback plan a":               "failback plan dr",
			"failback plan b":               "failback plan dr-back",
			"status b":                      "status dr",
			"topics diff b":                 "topics diff dr",
			"failover run --to nowhere":     "",
			"topics pause orders --to b":    "topics pause --link dr orders",
			"failover ls --to b":            "failover list dr",
			"failover status b":             "failover status dr",
			"links show b":                  "links show dr",

			"backup":            "archive; cluster backup",
			"backup list vault": "archive list vault",
			"check":             "validate; verify; archive check --help",
			"check dr":          "archive check dr; verify dr",
			"start":             "run",

			"failover discard dr-bak --dry-run": "failover discard dr-back --dry-run",

			"failover plan dr --planed":  "failover plan dr --planned",
			"failover run dr --dry":      "failover run dr --dry-run",
			"lag --tpo=3":                "lag --top=3",
			"status --json":              "status --output=json",
			"status --format json":       "status --output json",
			"failback run dr --quiet":    "failback run dr --quiet=10s",
			"failback run --quiet dr -y": "failback run --quiet=10s dr",

			"nonsense":                     "",
			"status --nonsense":            "",
			"topics delete orders":         "",
			"groups show dr nobody":        "",
			"lag --topic orders --groups":  "",
			"lanes skip orders/0 orders/1": "",
		} {
			_, errs, code := lockstep(t).For(p).Run(arguments(typed)...)
			var lines []string
			for line := range strings.SplitSeq(errs, "\n") {
				if line, ok := strings.CutPrefix(line, ui.CommandIndent+"lockstep "); ok {
					lines = append(lines, strings.TrimSuffix(line, " -c "+p.File))
				}
			}
			if want == works && code != ui.ExitOK || want != works && (code != ui.ExitUsage || strings.Join(lines, "; ") != want) {
				t.Errorf("%s: exit code %d, want %q:\n%s", typed, code, want, errs)
			}
		}
	})
}

//lockstep:race
func TestGuess_TakesClustersFromTheService(t *testing.T) {
	t.Parallel()
	run := lockstep(t).With("--server", cannedService(t))
	const direction = "(link dr copies from primary to backup)"
	run.Line(ui.ExitUsage, "failover run --to backup", "unknown flag: --to", direction, "lockstep failover run dr --server")
	run.Line(ui.ExitUsage, "status primary", direction, "lockstep status dr --server")
	for _, line := range []string{"failover run --to primary", "failback run --to backup"} { // dr leads the other way
		lacks(run.Line(ui.ExitUsage, line), "--server")
	}
}

func TestGuess_HidesThePasswordOfTheServer(t *testing.T) {
	t.Parallel()
	_, errs, _ := lockstep(t).Run("failover", "dr", "--planned", "--server=http://ada:hunter2@node.invalid")
	mustContain(t, errs, "lockstep failover plan dr --planned --server=http://node.invalid\n")
}

func TestAliases_OnlyRead(t *testing.T) {
	t.Parallel()
	for _, c := range allCommands(newRoot(&command.Env{})) {
		if len(c.Aliases) > 0 && (c.HasSubCommands() || c.Flag("yes") != nil) {
			t.Errorf("%s can change something, and has the aliases %v", c.CommandPath(), c.Aliases)
		}
	}
}
