package cli

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
)

// silentServer accepts connections and never responds.
func silentServer(t *testing.T) (addr string) {
	t.Helper()
	return watchedSilentServer(t, func() {})
}

// watchedSilentServer is a silentServer that calls accepted for each connection.
func watchedSilentServer(t *testing.T, accepted func()) (addr string) {
	t.Helper()
	l, err := simnet.Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			accepted()
			go func() {
				defer conn.Close()
				_, _ = io.Copy(io.Discard, conn)
			}()
		}
	}()
	return l.Addr().String()
}

// localCommands connect to no configured cluster or service.
var localCommands = []string{"completion", "config", "demo", "help", "import", "keygen", "man", "runbook", "version"}

var waitReport = regexp.MustCompile(`(?m)^(waiting \d\w* for |working for \d).*\n`)

// withoutWaits removes the reports of waits from standard error. On a busy machine any command may print one.
func withoutWaits(stderr string) string { return waitReport.ReplaceAllString(stderr, "") }

// waitingLines returns command lines that make c connect: its first example, unless that needs files or other names.
func waitingLines(c *cobra.Command, dir string, silent []string) []string {
	path := strings.TrimPrefix(c.CommandPath(), "lockstep ")
	archive := "s3://bucket?anonymous=true&endpoint=http://" + silent[0]
	if lines, ok := map[string][]string{
		"archive check":  {"archive check " + archive},
		"archive export": {"archive export " + archive + " --into " + filepath.Join(dir, "lake")},
		"archive keygen": nil, // local
		"archive list":   {"archive list " + archive},
		"archive serve":  {"archive serve " + archive + " --listen 127.0.0.1:0"},
		"restore":        {"restore " + archive + " --to backup --dry-run", "restore ../../feature/archive/testdata/v1/archive --key ../../feature/archive/testdata/v1/key.txt --to backup --yes"},
		"cluster backup": {"cluster backup --to " + filepath.Join(dir, "backup")},
		"failover run":   {"failover run dr --dry-run", "failover run dr --yes"},
		"init":           {"init --source " + silent[0] + " --target " + silent[1]},
		"offsets import": {"offsets import dr --dry-run " + filepath.Join(dir, "offsets.csv")},
		"run":            {"run --once", "run --adopt --dry-run"},
		"support-bundle": {"support-bundle --cpu-seconds 0 --to " + filepath.Join(dir, "bundle")},
		"verify":         {"verify dr", "verify dr --acknowledge --dry-run"},
	}[path]; ok {
		return lines
	}
	example, _, _ := strings.Cut(strings.TrimSpace(c.Example), "\n")
	line := strings.TrimPrefix(redirection.ReplaceAllString(example, ""), "lockstep ")
	if c.Flags().Lookup("dry-run") != nil {
		line += " --dry-run"
	}
	return []string{line}
}

// silentSetup writes a configuration whose brokers and snapshot store are silent servers, and a file of offsets.
func silentSetup(t *testing.T, silent []string, service string, keys ...string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range map[string]string{
		"offsets.csv": "billing,orders,0,5\n",
		"lockstep.yaml": fmt.Sprintf(`node: {data_dir: %q}
api: {listen: %q}
clusters: {primary: {brokers: [%[3]q]}, backup: {brokers: [%[4]q]}}
snapshots: {store: "s3://bucket?endpoint=http://%[3]s&anonymous=true"}
%[5]s
links:
  - {name: dr, source: primary, target: backup, topics: {include: [orders]}}
  - {name: staging, purpose: staging, source: primary, target: backup, topics: {include: [users]}}
`, dir, service, silent[0], silent[1], strings.Join(keys, "\n")),
	} {
		clitest.WriteFile(t, filepath.Join(dir, name), text)
	}
	return dir
}

// A new command is tested here with its first example, unless it is listed as local.
func TestEveryCommand_SaysWhatItWaitsForAndGivesUp(t *testing.T) {
	t.Parallel()
	var running sync.WaitGroup
	defer running.Wait()
	for _, c := range allCommands(newRoot(&command.Env{})) {
		if c.HasSubCommands() || slices.Contains(localCommands, strings.Fields(c.CommandPath())[1]) {
			continue
		}
		for variant := range waitingLines(c, "", []string{"", ""}) {
			startWaiting(t, &running, c, variant, false)
			startWaiting(t, &running, c, variant, true)
		}
	}
}

// startWaiting runs one of c's waitingLines against silent servers of its own, and returns when it has connected or ended.
// Commands wait side by side, but start in turn: many starts at once leave other tests no processor time.
func startWaiting(t *testing.T, running *sync.WaitGroup, c *cobra.Command, variant int, silentService bool) {
	t.Helper()
	starting, started := context.WithCancel(t.Context())
	defer started()
	silent := []string{watchedSilentServer(t, started), watchedSilentServer(t, started)}
	service := silent[0]
	if !silentService {
		service = kafkatest.Address(t)
	}
	var keys []string
	if c.CommandPath() == "lockstep archive repair" {
		keys = []string{fmt.Sprintf(`archives: [{name: vault, source: primary, url: "s3://bucket/vault?endpoint=http://%s&anonymous=true", encryption: none, topics: {include: [orders]}}]`, silent[0])}
	}
	dir := silentSetup(t, silent, service, keys...)
	line := waitingLines(c, dir, silent)[variant]
	if line == "run --once" && silentService {
		return // it would listen there
	}
	args := word.FindAllString(line, -1)
	if c.Flags().Lookup("link") != nil && !strings.Contains(line, " dr") && !strings.Contains(line, " staging") && !strings.Contains(line, " old") {
		args = append(args, "--link", "dr")
	}
	args = append(args, "-c", filepath.Join(dir, "lockstep.yaml"), "--timeout", timeoutOf(c))
	if c.Name() == "init" {
		args = append(args, "-c", filepath.Join(dir, "new.yaml"))
	}
	running.Go(func() {
		defer started()
		out, errs, code := lockstep(t).Run(args...)
		if !silentService && code == ui.ExitFailed && strings.Contains(errs, "no service answers at http://"+service) {
			return // it needs the service, and did not wait
		}
		if problem := judgeWait(c, silent, out, errs, code); problem != "" {
			t.Errorf("%s %s: exit code %d\n%s%s", line, problem, code, out, errs)
		}
	})
	<-starting.Done()
}

// timeoutOf leaves a command time for a report. Where --timeout limits the whole command, it also has to cover the start.
func timeoutOf(c *cobra.Command) string {
	if !strings.Contains(c.Flag(command.TimeoutFlag).Usage, "without progress") || c.Name() == "verify" {
		return "14s"
	}
	return "5s"
}

func judgeWait(c *cobra.Command, silent []string, out, errs string, code int) (problem string) {
	lines := strings.Split(strings.TrimSpace(errs), "\n")
	names := func(line string) bool { return strings.Contains(line, silent[0]) || strings.Contains(line, silent[1]) }
	reports := func(line string) bool {
		return (strings.HasPrefix(line, "waiting ") || strings.Contains(line, "msg=waiting ")) && names(line)
	}
	switch {
	case !slices.ContainsFunc(lines, reports):
		return "does not say what it waits for"
	case slices.ContainsFunc(strings.Split(out, "\n"), reports):
		return "reports on standard output"
	case c.Name() == "support-bundle" && code == ui.ExitOK: // its index lists what is missing
		return ""
	case code != ui.ExitTimeout || !names(lines[len(lines)-1]):
		return "does not give up with the cause"
	}
	return ""
}

func TestLagCheck_TimeoutIsUnknown(t *testing.T) {
	t.Parallel()
	mustContain(t, lockstep(t).Want(pluginUnknown, "lag", "--crit", "5m", "--server", "http://"+silentServer(t), "--timeout", "100ms").Stdout, "UNKNOWN")
}
