package cli

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

// readerShell is one bash, into which a test pastes a page's blocks.
type readerShell struct {
	t     *testing.T
	stdin io.Writer
}

// newReaderShell starts bash in dir. The end of the test kills it, with all that it has started.
func newReaderShell(t *testing.T, dir string) *readerShell {
	t.Helper()
	home := t.TempDir()
	linkProgram(t, home)
	cmd := exec.CommandContext(context.WithoutCancel(t.Context()), "bash")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "PATH="+home+":"+os.Getenv("PATH"), "TMPDIR="+home, "LOCKSTEP_API__LISTEN="+kafkatest.Address(t))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	stdin, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = stdin.Close()
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait() // it ends by its own signal
	})
	fmt.Fprintln(stdin, "trap 'failed=1' ERR; trap 'kill -9 -- -$$' EXIT")
	return &readerShell{t, stdin}
}

// paste runs a block, and reports whether each of its commands succeeded.
func (s *readerShell) paste(block string) (output string, ok bool) {
	s.t.Helper()
	file := filepath.Join(s.t.TempDir(), "output")
	fmt.Fprintf(s.stdin, "{ failed=0\n%s\necho \"failed: $failed\"; } > '%s' 2>&1 < /dev/null\n", block, file)
	kafkatest.Eventually(s.t, 4*time.Minute, func() (bool, string) {
		text, _ := os.ReadFile(file) // the shell may not have created it yet
		output = string(text)
		ok = strings.Contains(output, "failed: 0\n")
		return ok || strings.Contains(output, "failed: 1\n"), block + output
	})
	return output, ok
}

// Only the ports differ from the page. A block of text is the expected output of the commands before it.
func TestOnCall_TutorialRunsAsPrinted(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	var ports []string
	for _, printed := range []string{"19092", "19093", "29092", "29093"} {
		_, free, _ := net.SplitHostPort(kafkatest.Address(t))
		ports = append(ports, printed, free)
	}
	page := strings.Replace(pageText(t, "tutorial"), pageText(t, "tutorial#with-compose"), "", 1)
	blocks := fencedBlocks.FindAllStringSubmatch(strings.NewReplacer(ports...).Replace(page), -1)
	shell, compared := newReaderShell(t, kafkatest.Distribution(t)), 0
	for i, block := range blocks {
		if block[1] != "sh" {
			continue
		}
		commands, want := block[2], ""
		if i+1 < len(blocks) && blocks[i+1][1] == "text" {
			want = strings.Join(strings.Fields(blocks[i+1][2]), " ")
			compared++
		}
		try := func() (bool, string) {
			out, ok := shell.paste(commands)
			return ok && saysAll(out, []string{want}), fmt.Sprintf("%s\nwant success and %q, got:\n%s", commands, want, out)
		}
		if strings.HasPrefix(commands, "lockstep status") || strings.HasPrefix(commands, "lockstep archive list") { // the page says to wait for these
			kafkatest.Eventually(t, time.Minute, try)
		} else if ok, report := try(); !ok {
			t.Fatal(report)
		}
	}
	if compared < 5 {
		t.Errorf("only %d outputs were compared: the page or this test is broken", compared)
	}
}
