package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// phase runs commands of a suite, and counts their processor time under its name.
type phase struct {
	*suite
	name    string
	moreEnv []string
	// For the release's scenarios:
	dir     string
	mayFail mayFail
}

func (s *suite) phase(name string, run func(phase)) {
	took := s.report.timed(name, func() { run(phase{suite: s, name: name}) })
	s.report.writeLine(fmt.Sprintf("== phase %s took %.0f s, and %.0f CPU seconds", name, took.Seconds(), s.report.cpuOf(name)))
}

// with adds to the environment of the tests.
func (p phase) with(env ...string) phase {
	p.moreEnv = slices.Concat(p.moreEnv, env)
	return p
}

func (p phase) output(program string, args ...string) (string, error) {
	cmd := exec.Command(program, args...)
	out, err := cmd.CombinedOutput()
	p.countCPU(cmd)
	return string(out), err
}

func (p phase) countCPU(ended *exec.Cmd) {
	if state := ended.ProcessState; state != nil {
		p.report.addCPU(p.name, state.UserTime()+state.SystemTime())
	}
}

// goTest leaves go vet to the linter. The compiler and the linker take a quarter less time with rarer garbage collections.
func (p phase) goTest(packages []string, flags ...string) {
	cmd := exec.Command("go", slices.Concat([]string{"test", "-json", "-tags=synctests", "-vet=off", "-toolexec=env GOGC=300"}, flags, packages, p.flags)...)
	events := p.report.newRun(slices.Contains(flags, "-race"))
	events.mayFail = p.mayFail
	cmd.Dir = p.dir
	cmd.Env, cmd.Stdout, cmd.Stderr = slices.Concat(os.Environ(), p.env, p.moreEnv), events, os.Stderr
	if err := p.runWatched(cmd, events.label); err != nil && !events.sawFailure {
		p.report.fail("go test", err.Error()+"\n")
	}
}

// runWatched runs go test, and counts the processor time of each package too.
func (p phase) runWatched(cmd *exec.Cmd, label string) error {
	root, err := filepath.Abs(p.dir)
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	seconds, err := watchTestBinaries(cmd.Process.Pid, ended)
	p.countCPU(cmd)
	for dir, cpu := range seconds {
		p.report.addPackageCPU(strings.TrimPrefix(dir, root+"/")+label, cpu)
	}
	return err
}
