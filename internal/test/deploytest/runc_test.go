package deploytest

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// ociConfig is the part of the OCI runtime specification that a pod of the chart needs. A process without "capabilities" keeps none
// once it is not root.
type ociConfig struct {
	Version string `json:"ociVersion"`
	Root    struct {
		Path     string `json:"path"`
		ReadOnly bool   `json:"readonly"`
	} `json:"root"`
	Process struct {
		Args []string `json:"args"`
		Env  []string `json:"env"`
		Cwd  string   `json:"cwd"`
		User struct {
			UID int `json:"uid"`
			GID int `json:"gid"`
		} `json:"user"`
		NoNewPrivileges bool `json:"noNewPrivileges"`
	} `json:"process"`
	Mounts []ociMount `json:"mounts"`
	Linux  struct {
		Cgroup     string         `json:"cgroupsPath"`
		Namespaces []ociNamespace `json:"namespaces"`
	} `json:"linux"`
}

type ociMount struct {
	Destination string   `json:"destination"`
	Type        string   `json:"type"`
	Source      string   `json:"source"`
	Options     []string `json:"options"`
}

type ociNamespace struct {
	Type string `json:"type"`
}

// containerConfig describes a pod's container. source returns the directory of a volume.
func containerConfig(rootfs string, img image, pod podSpec, env []string, source func(volume string) string) (o ociConfig) {
	c := pod.Containers[0]
	o.Version, o.Root.Path, o.Root.ReadOnly = "1.0.2", rootfs, c.Security.ReadOnlyRoot
	o.Process.Args, o.Process.Env, o.Process.Cwd = slices.Concat(img.entrypoint, c.Args), env, c.WorkingDir
	o.Process.User.UID, o.Process.User.GID, o.Process.NoNewPrivileges = pod.Security.User, pod.Security.Group, !*c.Security.Escalation
	o.Linux.Cgroup, o.Linux.Namespaces = "/lockstep-test-"+kafkatest.Nonce(12), []ociNamespace{{"pid"}, {"mount"}, {"ipc"}, {"uts"}}
	o.Mounts = []ociMount{{"/proc", "proc", "proc", nil}, {"/dev", "tmpfs", "tmpfs", []string{"mode=755", "size=64k"}},
		{"/dev/pts", "devpts", "devpts", []string{"newinstance", "ptmxmode=0666", "mode=0620"}}}
	for _, m := range c.Mounts {
		o.Mounts = append(o.Mounts, ociMount{m.Path, "bind", source(m.Name), []string{"bind", map[bool]string{true: "ro", false: "rw"}[m.ReadOnly]}})
	}
	return o
}

// runc is the program, and the directory in which it keeps the state of this test's containers.
type runc struct{ program, state string }

type runcContainer struct {
	runc
	id   string
	done chan struct{} // closed when it has exited
}

// start runs a container from a bundle in dir, and appends its output to the file log there.
func (r runc) start(t *testing.T, id, dir string, config ociConfig) *runcContainer {
	t.Helper()
	text, err := json.Marshal(config)
	must(t, errors.Join(err, os.WriteFile(filepath.Join(dir, "config.json"), text, 0o600)))
	log, err := os.OpenFile(filepath.Join(dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must(t, err)
	c := &runcContainer{runc: r, id: id, done: make(chan struct{})}
	cmd := exec.Command(r.program, "--root", r.state, "run", "--bundle", dir, id)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, runcAttr()
	go func() {
		runtime.LockOSThread() // the death signal is tied to the starting thread
		defer runtime.UnlockOSThread()
		defer close(c.done)
		defer log.Close()
		fmt.Fprintln(log, "runc exited:", cmd.Run())
	}()
	t.Cleanup(func() {
		c.signal(t, syscall.SIGKILL)
		<-c.done
		if t.Failed() {
			t.Logf("log of %s:\n%s", id, lastLines(t, log.Name()))
		}
	})
	return c
}

func (c *runcContainer) exited() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// signal sends s to the container's process, unless that has exited. It waits for a container that is still being created.
func (c *runcContainer) signal(t *testing.T, s syscall.Signal) {
	t.Helper()
	kafkatest.Eventually(t, patience, func() (bool, string) {
		if c.exited() {
			return true, ""
		}
		out, err := exec.Command(c.program, "--root", c.state, "kill", c.id, fmt.Sprint(int(s))).CombinedOutput()
		return err == nil, string(out)
	})
}
