package demo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/internal/base/pause"
)

const (
	demoLink    = "dr"
	demoWayBack = "dr-back"

	forwardLink = "  - {name: " + demoLink + `, source: primary, target: backup, topics: {include: [".*"]}}` + "\n"
	reverseLink = "  - {name: " + demoWayBack + ", source: backup, target: primary, reverse_of: " + demoLink + `, topics: {include: [".*"]}}` + "\n"
)

// copier is the lockstep service that the demonstration runs, as a process that can be killed.
type copier struct {
	dir    string
	client *api.Client
	cmd    *exec.Cmd
}

// newCopier writes the configuration of a service whose API listens at addr. work is the YAML of its links or archives.
func newCopier(dir, addr, work string, clusters ...*demoCluster) (*copier, error) {
	text := "clusters:\n"
	for _, c := range clusters {
		text += fmt.Sprintf("  %s: {brokers: [%q]}\n", c.name, c.brokers[0])
	}
	text += fmt.Sprintf("%snode: {data_dir: %q}\napi: {listen: %q}\n", work, dataDir(dir), addr)
	if err := os.WriteFile(filepath.Join(dir, "lockstep.yaml"), []byte(text), 0o600); err != nil {
		return nil, err
	}
	client, err := api.NewClient("http://"+addr, nil)
	return &copier{dir: dir, client: client}, err
}

func dataDir(dir string) string { return filepath.Join(dir, "data") }

func (c *copier) logFile() string { return filepath.Join(c.dir, "copier.log") }

// program returns a command that runs this executable in the configuration's directory, without the user's LOCKSTEP_ variables.
func (c *copier) program(ctx context.Context, args ...string) (*exec.Cmd, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, self, args...)
	cmd.Dir = c.dir
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "LOCKSTEP_") })
	return cmd, nil
}

// start runs the service and waits until it is ready.
func (c *copier) start(ctx context.Context) error {
	log, err := os.OpenFile(c.logFile(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	c.cmd, err = c.program(context.WithoutCancel(ctx), "run")
	if err != nil {
		return err
	}
	c.cmd.Stdout, c.cmd.Stderr = log, log
	if err := c.cmd.Start(); err != nil {
		return err
	}
	return poll(ctx, "the service gets ready", func() (bool, error) { return c.client.Ready(ctx) == nil, nil })
}

// kill ends the service without any warning.
func (c *copier) kill() {
	if c.cmd == nil || c.cmd.Process == nil {
		return
	}
	_ = c.cmd.Process.Kill()
	_ = c.cmd.Wait() // the error only reports the kill
	c.cmd = nil
}

// command runs a lockstep command as a subprocess, and returns its standard output.
func (c *copier) command(ctx context.Context, args ...string) (string, error) {
	cmd, err := c.program(ctx, append([]string{"--width", strconv.Itoa(talkWidth)}, args...)...)
	if err != nil {
		return "", err
	}
	var out, errs strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("lockstep %s: %w\n%s%s", strings.Join(args, " "), err, out.String(), errs.String())
	}
	return out.String(), nil
}

// copied waits until all lanes of a link exist and satisfy the predicate.
func (c *copier) copied(ctx context.Context, link string, there func(api.Lane) bool) error {
	return poll(ctx, "the records are copied", func() (bool, error) {
		all, err := c.client.Lanes(ctx, link)
		return len(all) == len(allParts()) && !slices.ContainsFunc(all, func(l api.Lane) bool { return !there(l) }), err
	})
}

// groupIs waits until a group's status satisfies the predicate.
func (c *copier) groupIs(ctx context.Context, link, group string, there func(api.GroupDetail) bool) error {
	return poll(ctx, "group "+group+" follows", func() (bool, error) {
		g, err := c.client.Group(ctx, link, group)
		return err == nil && there(g), err
	})
}

// standsAt reports whether a group is synced, and has the given committed offsets on the source.
func standsAt(g api.GroupDetail, at map[demoPart]int64) bool {
	seen := 0
	for _, p := range g.Positions {
		if p.SourceOffset != nil && *p.SourceOffset == at[demoPart{p.Topic, p.Partition}] {
			seen++
		}
	}
	return g.State == string(checkpoint.StateSynced) && seen == len(at)
}

// tail returns the last lines of the service's log.
func (c *copier) tail() string {
	text, err := os.ReadFile(c.logFile())
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return "\n" + strings.Join(lines[max(0, len(lines)-20):], "\n")
}

const pollTimeout = 60 * time.Second

// poll calls ask until it returns true. Errors count as "not yet" until pollTimeout.
func poll(ctx context.Context, what string, ask func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	var last error
	for {
		ok, err := ask()
		if err == nil && ok {
			return nil
		}
		if err != nil && ctx.Err() == nil {
			last = err
		}
		if !pause.For(ctx, 50*time.Millisecond) {
			return errors.Join(fmt.Errorf("waited %v until %s: %w", pollTimeout, what, ctx.Err()), last)
		}
	}
}
