package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"lockstep/api"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// The groups have read on since lockstep last wrote down where the source ends: that makes none of them a suspect. There and home
// again they go on at the very next record.
func TestDemo_Once(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	lockstep(t, "demo", "--once").want(t, 0).says(t, "safe: yes", "the very next record in each of the 5 partitions", "Every check held").show(t)
}

func TestArchive_DemoRestoresADeletedTopic(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	lockstep(t, "demo", "archive", "--once").want(t, 0).says(t, "the topic is gone", "$ lockstep restore", "records are back", "Every check held").show(t)
}

// Without a terminal, and with its input at an end, the demo keeps running. A signal kills the primary, the applications follow a
// failover there and back, and nothing is left afterwards.
func TestDemo_Web(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	tmp, addr := t.TempDir(), kafkatest.Address(t)
	p := startProcess(t, filepath.Join(t.TempDir(), "demo.log"), []string{"TMPDIR=" + tmp}, "demo", "--web", "--listen", addr)
	t.Cleanup(func() {
		p.signal(t, syscall.SIGTERM) // not SIGKILL: the demo has to stop its service
		p.wait(stopPatience)
	})
	says := func(text string) {
		t.Helper()
		kafkatest.Eventually(t, copyPatience, func() (bool, string) { return strings.Contains(p.log(), text), p.log() })
	}
	says("Console: http://" + addr + "/")
	says(fmt.Sprint("kill -USR1 ", p.cmd.Process.Pid))
	_, link, _ := strings.Cut(p.log(), "Console: http://"+addr+"/#token=")
	token, _, _ := strings.Cut(link, "\n")
	tokenFile := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(tokenFile, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	client, err := api.NewClient("http://"+addr, nil)
	if err == nil {
		client, err = client.WithToken(token)
	}
	if err != nil {
		t.Fatal(err)
	}
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		l, err := client.Link(t.Context(), "dr")
		return err == nil && l.Groups.ByState["synced"] == 4, fmt.Sprintf("%+v, %v", l, err)
	})

	p.signal(t, syscall.SIGUSR1)
	says("The primary is down")
	if run, err := client.Failover(t.Context(), "dr", api.FailoverRequest{}); err != nil || run.State != model.RunDone {
		t.Fatalf("the failover is %q: %v", run.State, err)
	}
	says("The backup has taken over")
	says("stock-changes/1")

	failBack := func(link, reverse string) {
		t.Helper()
		args := []string{"failback", "run", link, "--quiet", "1", "--yes", "--server", "http://" + addr, "--token-file", tokenFile}
		lockstep(t, append(args, "--export", "tail.jsonl")...).want(t, 2).says(t, "cannot be combined")
		lockstep(t, args...).want(t, 0).show(t)
		kafkatest.Eventually(t, copyPatience, func() (bool, string) {
			l, err := client.Link(t.Context(), reverse)
			return l.SafeToFailOver.Answer == "yes" && l.Groups.ByState["synced"] == 4, fmt.Sprintf("%+v, %v", l, err)
		})
	}
	p.signal(t, syscall.SIGUSR1)
	says("The primary is back")
	failBack("dr", "dr-back")
	lockstep(t, "failover", "run", "dr-back", "--planned", "--quiet", "1", "--yes", "--server", "http://"+addr, "--token-file", tokenFile).want(t, 0)
	says("The primary has taken over")
	failBack("dr-back", "dr")

	p.signal(t, os.Interrupt)
	if code, ended := p.wait(stopPatience); !ended || code != 0 {
		t.Fatalf("after Ctrl-C: ended %v, exit code %d\n%s", ended, code, p.log())
	}
	if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
		t.Errorf("the demo left %v, %v", left, err)
	}
	if _, err := client.Links(t.Context()); err == nil {
		t.Error("the demo's service still runs")
	}
}
