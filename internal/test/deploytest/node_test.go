package deploytest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"lockstep/config"
	"lockstep/internal/test/kafkatest"
)

// container is one lockstep service of the compose file as a process of this machine: the image's entry point, the
// service's command, environment and mounted files, in a folder that stands for its root.
type container struct {
	t       *testing.T
	service types.ServiceConfig
	img     image
	rootfs  string // of the image, which nothing is written to
	dir     string // where its mounts are
	net     *network
	logFile string
	cmd     *exec.Cmd
	done    chan struct{} // closed when it has ended
}

// newContainer mounts what the service mounts; nothing runs yet.
func newContainer(t *testing.T, s types.ServiceConfig, img image, rootfs string, n *network) *container {
	t.Helper()
	c := &container{t: t, service: s, img: img, rootfs: rootfs, dir: t.TempDir(), net: n}
	c.logFile = filepath.Join(c.dir, "log")
	for _, v := range s.Volumes {
		target := filepath.Join(c.dir, v.Target)
		if err := os.MkdirAll(target, 0o700); err != nil {
			t.Fatal(err)
		}
		if v.Type == types.VolumeTypeBind {
			c.mount(v.Source, target)
		}
	}
	t.Cleanup(c.cleanUp)
	return c
}

// mount copies the files of a folder, with this machine's addresses and paths.
func (c *container) mount(from, to string) {
	c.t.Helper()
	files, err := os.ReadDir(from)
	if err != nil {
		c.t.Fatal(err)
	}
	for _, f := range files {
		text := c.here(readFile(c.t, filepath.Join(from, f.Name())))
		if err := os.WriteFile(filepath.Join(to, f.Name()), []byte(text), 0o600); err != nil {
			c.t.Fatal(err)
		}
	}
}

// here rewrites a text of the container: addresses to their places, mounted paths to where they are.
func (c *container) here(text string) string {
	c.t.Helper()
	text = c.net.rewrite(c.service.Name, text)
	for _, v := range c.service.Volumes {
		text = strings.ReplaceAll(text, v.Target, filepath.Join(c.dir, v.Target))
	}
	return text
}

// command is a command line in the container.
func (c *container) command(ctx context.Context, words []string) *exec.Cmd {
	c.t.Helper()
	name := words[0]
	if !filepath.IsAbs(name) {
		name = filepath.Join(c.img.path, name)
	}
	args := make([]string, len(words)-1)
	for i, w := range words[1:] {
		args[i] = c.here(w)
	}
	cmd := exec.CommandContext(ctx, filepath.Join(c.rootfs, name), args...)
	cmd.Dir = filepath.Join(c.dir, c.img.workdir)
	cmd.Env = []string{}
	for name, v := range c.service.Environment {
		cmd.Env = append(cmd.Env, name+"="+c.here(*v))
	}
	cmd.SysProcAttr = childAttr()
	return cmd
}

// start runs the service's own command line, with the volumes as the run before left them.
func (c *container) start() {
	c.t.Helper()
	entry := c.img.entrypoint
	if len(c.service.Entrypoint) > 0 {
		entry = c.service.Entrypoint
	}
	out, err := os.OpenFile(c.logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		c.t.Fatal(err)
	}
	c.cmd = c.command(context.Background(), append(append([]string{}, entry...), c.service.Command...))
	c.cmd.Stdout, c.cmd.Stderr = out, out
	c.done = make(chan struct{})
	started := make(chan error, 1)
	go c.run(out, started)
	if err := <-started; err != nil {
		c.t.Fatalf("start %s: %v", c.service.Name, err)
	}
}

// run starts the process and waits for it on one locked thread: the death signal is tied to the starting thread.
func (c *container) run(out *os.File, started chan<- error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer close(c.done)
	defer out.Close()
	err := c.cmd.Start()
	started <- err
	if err == nil {
		_ = c.cmd.Wait() // its state tells how it ended
	}
}

func (c *container) ended() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// awaitHealthy waits until the health check says so.
func (c *container) awaitHealthy() {
	c.t.Helper()
	kafkatest.Eventually(c.t, readyIn, func() (bool, string) {
		if c.ended() {
			c.t.Fatalf("%s ended with exit code %d while it should get ready", c.service.Name, c.cmd.ProcessState.ExitCode())
		}
		err := c.healthy()
		return err == nil, fmt.Sprint(err)
	})
}

// healthy runs the service's health check as Docker does.
func (c *container) healthy() error {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Duration(*c.service.HealthCheck.Timeout))
	defer cancel()
	out, err := c.command(ctx, c.service.HealthCheck.Test[1:]).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", c.service.Name, err, strings.TrimSpace(string(out)))
	}
	return nil
}

// get asks the container's monitoring port.
func (c *container) get(path string) (int, string) {
	c.t.Helper()
	req, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, "http://"+c.net.place(c.service.Name+":7482")+path, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(body)
}

// stop ends the process as Docker does, and expects a clean end within the grace period.
func (c *container) stop() {
	c.t.Helper()
	if err := c.cmd.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		c.t.Fatal(err)
	}
	kafkatest.Eventually(c.t, time.Duration(*c.service.StopGracePeriod), func() (bool, string) { return c.ended(), c.service.Name + " still runs" })
	if code := c.cmd.ProcessState.ExitCode(); code != 0 {
		c.t.Errorf("%s: exit code %d after SIGTERM", c.service.Name, code)
	}
}

// kill ends the process without any warning.
func (c *container) kill() {
	c.t.Helper()
	if c.ended() {
		c.t.Fatalf("%s ended by itself, with exit code %d", c.service.Name, c.cmd.ProcessState.ExitCode())
	}
	if err := c.cmd.Process.Kill(); err != nil {
		c.t.Fatal(err)
	}
	<-c.done
}

// cleanUp kills what still runs, and shows the log of a failed test.
func (c *container) cleanUp() {
	if c.cmd != nil && !c.ended() {
		_ = c.cmd.Process.Kill()
		<-c.done
	}
	if c.t.Failed() && c.cmd != nil {
		text := readFile(c.t, c.logFile)
		c.t.Logf("log of %s:\n%s", c.service.Name, text[max(0, len(text)-6000):])
	}
}

// staysHere fails the test unless all addresses of the node's configuration are on this machine's loopback.
func (c *container) staysHere() {
	c.t.Helper()
	var env []string
	for name, v := range c.service.Environment {
		env = append(env, name+"="+*v)
	}
	cfg, err := config.Load(config.Source{File: filepath.Join(c.dir, c.img.workdir, "lockstep.yaml"), Env: env})
	if err != nil {
		c.t.Fatal(err)
	}
	addresses := []string{cfg.API.Listen, cfg.Metrics.Listen}
	if cfg.Members.Listen != "" {
		addresses = append(addresses, cfg.Members.Listen)
	}
	for _, a := range cfg.Members.Addresses() {
		addresses = append(addresses, a)
	}
	for _, k := range cfg.Clusters {
		addresses = append(addresses, k.Brokers...)
	}
	for _, a := range addresses {
		if !strings.HasPrefix(a, "127.0.0.1:") {
			c.t.Fatalf("%s would use the address %q", c.service.Name, a)
		}
	}
}
