package changetest

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/internal/app/cli"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/xslices"
	"lockstep/internal/test/oracle"
)

// operator is what the person at the command line knows.
type operator struct {
	link, reverse string         // link is the active one
	source        oracle.Cluster // of link
	failedOver    bool           // the whole link
	runs          map[string]*runNote
	unfinished    []oracle.Run
	lastFailover  string          // its id, until a failback or a discard
	offsetsValid  map[string]bool // see noteStoredOffsets
	exports       string          // a directory

	advice  []string // the commands of the latest status
	printed []string // the commands that the latest run has printed
	// repairable are the groups with a remedy in the latest plan or failover.
	repairable []string
}

func (s *simulation) target() oracle.Cluster { return s.source.Other() }

// runner runs commands on the laptop.
func (s *simulation) runner(ctx context.Context) clitest.Runner {
	program := func(e *command.Env, args []string) int { return cli.RunContext(ctx, e, args) }
	return clitest.New(s.t, program).With("-c", s.laptop.File)
}

func (s *simulation) execute(ctx context.Context, line string) (stdout, stderr string, code int) {
	return s.runner(ctx).Run(strings.Fields(line)...)
}

// query runs a command that changes nothing while the applications rest, and reports whether it printed JSON.
func query[T any](s *simulation, line string) (decoded T, ok bool) {
	stdout, stderr, code := s.execute(s.t.Context(), line+" -o json")
	if err := json.Unmarshal([]byte(stdout), &decoded); err != nil {
		s.logf("lockstep %s: exit code %d, %v: %s", line, code, err, stderr)
		return decoded, false
	}
	return decoded, true
}

func (s *simulation) status() (oracle.Link, bool) {
	got, _ := query[struct{ Links []oracle.Link }](s, "status")
	if i := slices.IndexFunc(got.Links, func(l oracle.Link) bool { return l.Name == s.link }); i >= 0 {
		return got.Links[i], true
	}
	return oracle.Link{}, false
}

func (s *simulation) plan(line string) (oracle.Plan, bool) {
	got, ok := query[struct{ Plan oracle.Plan }](s, line)
	return got.Plan, ok
}

func (s *simulation) gaps() (oracle.Account, bool) {
	return query[oracle.Account](s, "gaps --link "+s.link)
}

// readExports shows the oracle the records in the complete files of failbacks, discards and rebuilds.
func (s *simulation) readExports() {
	files, err := filepath.Glob(filepath.Join(s.exports, "*"))
	ofNode, _ := filepath.Glob(filepath.Join(filepath.Dir(s.node.File), "lockstep-rebuild-*"))
	files = append(files, ofNode...)
	for id := range s.runs { // a switchover and a resumed discard export to the working directory
		resumed, _ := filepath.Glob("lockstep-*" + id + "*")
		files = append(files, resumed...)
	}
	s.sites[oracle.A].check(err)
	for _, file := range xslices.Filter(files, func(f string) bool { return !strings.HasSuffix(f, ".part") }) {
		text, err := os.ReadFile(file)
		s.sites[oracle.A].check(err)
		for line := range strings.Lines(string(text)) {
			var r struct{ Value string }
			s.sites[oracle.A].check(json.Unmarshal([]byte(line), &r))
			if id, err := strconv.Atoi(r.Value); err == nil {
				s.oracle.Exported(id)
			}
		}
	}
}

var (
	runLine     = regexp.MustCompile(`^(failover|failback) (run|resume|abort|discard) (\w+)`)
	printedLine = regexp.MustCompile(`lockstep (fail(?:over|back) (?:run|resume|carry) \w+(?: --planned| --tail \w+)?|switchover (?:\w+ )?--to \w+|groups repair [\w -]+? --link \w+)`)
	adoptedLine = regexp.MustCompile(`(?m)^\w+:(\S+) .*(groups resume after them|the source has deleted all records that the target holds)`)
	doneLine    = regexp.MustCompile(`(?m)^\w+:(\S+) .*  done\b`)
	skipWarning = regexp.MustCompile(`group (\S+) would skip (?:up to )?(\d+) record`)
	readingLine = regexp.MustCompile(`^(run|status|validate|lag|runbook|gaps|\w+ (plan|show|list|diff|status))\b`)
)

// command runs a command line that changes something, and returns its exit code. The applications continue meanwhile.
func (s *simulation) command(line string) (code int) {
	if runLine.MatchString(line) {
		return s.runCommand(line, true)
	}
	if strings.HasPrefix(line, "switchover") {
		return s.switchover(line, conduct{})
	}
	name := strings.Join(strings.Fields(line)[:2], " ")
	switch {
	case strings.Contains(line, "--acknowledge"):
		name = "verify --acknowledge"
	case strings.HasPrefix(line, "verify"):
		name = "verify"
	}
	if prompts(line) {
		line += " --yes"
	}
	s.reached["command: "+name]++
	if slices.Contains([]string{"groups accept", "groups repair", "offsets reset", "failover carry"}, name) {
		return s.moveOffsets(name, line)
	}
	output, code := s.runLogged(line)
	for _, adopted := range adoptedLine.FindAllStringSubmatch(output, -1) {
		s.observe()
		s.oracle.Adopted(adopted[1], strings.Contains(adopted[2], "deleted"))
	}
	return code
}

func (s *simulation) runLogged(line string) (output string, code int) {
	var stdout, stderr string
	s.during(func() { stdout, stderr, code = s.execute(s.t.Context(), line) }, func(time.Duration) {})
	s.logf("$ lockstep %s: exit code %d\n%s%s", line, code, stderr, stdout)
	return stderr + stdout, code
}

// moveOffsets runs a command that may change offsets on the target.
func (s *simulation) moveOffsets(name, line string) int {
	arguments, _, _ := strings.Cut(line, " --")
	groups := strings.Fields(arguments)[2:]
	s.observe()
	judgeRepair := s.oracle.Repairs(groups)
	output, code := s.runLogged(line)
	if name == "groups accept" && (code == ui.ExitOK || code == ui.ExitPartial) {
		s.observeMoved()
		if code == ui.ExitPartial {
			groups = xslices.Map(doneLine.FindAllStringSubmatch(output, -1), func(match []string) string { return match[1] })
		}
		for _, group := range slices.Compact(groups) {
			s.oracle.Replaced(group, s.target())
			if strings.Contains(output, "the group skips") {
				s.reached["a skip is accepted"]++
				s.oracle.Accepted(group)
			}
		}
	}
	s.pass(3 * time.Second) // the node commits at its next pass
	s.observeMoved()
	if name == "failover carry" {
		for _, warning := range skipWarning.FindAllStringSubmatch(output, -1) {
			count, err := strconv.ParseInt(warning[2], 10, 64)
			s.sites[oracle.A].check(err)
			s.oracle.Carried(warning[1], count)
		}
	}
	if name == "groups repair" && code == 0 {
		if strings.Contains(output, "->") {
			s.reached[fmt.Sprintf("a repair moves a group (source responds: %t, failed over: %t)", s.responds(s.source), s.failedOver)]++
		}
		judgeRepair()
	}
	return code
}

func (s *simulation) observeMoved() {
	s.oracle.MayMoveOffsets(s.target())
	s.observe()
}
