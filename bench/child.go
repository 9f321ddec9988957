package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// child is a running copier process.
type child struct {
	cmd     *exec.Cmd
	log     string
	grace   time.Duration
	done    chan struct{}
	brokers brokerPIDs
}

// start runs the job in its directory and appends its output to copier.log there.
func (j *job) start() (*child, error) {
	c := &child{cmd: exec.Command(j.argv[0], j.argv[1:]...), log: filepath.Join(j.dir, "copier.log"), grace: j.grace, brokers: j.brokers, done: make(chan struct{})}
	log, err := os.OpenFile(c.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open log: %w", err)
	}
	defer log.Close()
	c.cmd.Dir, c.cmd.Stdout, c.cmd.Stderr, c.cmd.SysProcAttr = j.dir, log, log, dieWithParent()
	c.cmd.Env = append(c.cmd.Environ(), j.env...)
	if j.stdout != nil {
		c.cmd.Stdout = j.stdout
	}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // the kernel kills the child when this thread exits
		defer runtime.UnlockOSThread()
		defer close(c.done)
		err := c.cmd.Start()
		started <- err
		if err == nil {
			_ = c.cmd.Wait() // ProcessState has the outcome
		}
	}()
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start %s: %w", j.argv[0], err)
	}
	return c, nil
}

// runToExit runs a job that has to exit with code 0, and returns its duration, CPU time and peak memory.
func (j *job) runToExit(ctx context.Context) (r run, err error) {
	started := time.Now()
	p, err := j.start()
	if err != nil {
		return r, err
	}
	defer p.stop()
	running, cancel := p.watched(ctx)
	defer cancel()
	for pause(running, pollEvery/2) == nil {
		if rss, err := p.peakMemory(); err == nil { // it fails once the process has exited
			r.RSS = rss
		}
	}
	if ctx.Err() != nil || !p.cmd.ProcessState.Success() || r.RSS == 0 {
		return r, context.Cause(running)
	}
	r.Process, r.CPU = time.Since(started).Seconds(), (p.cmd.ProcessState.UserTime() + p.cmd.ProcessState.SystemTime()).Seconds()
	return r, nil
}

// peakMemory returns the highest resident set size so far, in bytes.
func (c *child) peakMemory() (float64, error) {
	kb, err := procValue(fmt.Sprintf("/proc/%d/status", c.cmd.Process.Pid), "VmHWM")
	if err != nil {
		return 0, err
	}
	return kilobytes(kb)
}

// cpu returns the user and system time used so far.
func (c *child) cpu() (time.Duration, error) { return processCPU(c.cmd.Process.Pid) }

// stop sends SIGTERM, kills the process after its grace period, and waits for it. It may be called again.
func (c *child) stop() {
	_ = c.cmd.Process.Signal(syscall.SIGTERM) // fails only when the process has exited
	select {
	case <-c.done:
	case <-time.After(c.grace):
		c.kill()
	}
}

func (c *child) kill() {
	_ = c.cmd.Process.Kill() // fails only when the process has exited
	<-c.done
}

// watched returns a context that is also cancelled when the process exits.
func (c *child) watched(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-c.done:
			cancel(fmt.Errorf("the copier exited (%s); see %s", c.cmd.ProcessState, c.log))
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}

// procValue returns the value of the first "key: value" line of a file in /proc.
func procValue(file, key string) (string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(string(text)) {
		if k, v, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(k) == key {
			return strings.TrimSpace(v), nil
		}
	}
	return "", fmt.Errorf("%s has no %s", file, key)
}

// kilobytes converts "123 kB" from /proc to bytes.
func kilobytes(value string) (float64, error) {
	kb, err := strconv.ParseFloat(strings.TrimSuffix(value, " kB"), 64)
	return kb * 1024, err
}
