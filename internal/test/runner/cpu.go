package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// ticksPerSecond is the unit of the times in /proc, on all of Linux's architectures that Go supports.
const ticksPerSecond = 100

// watchTestBinaries reads the CPU seconds of each test binary of a go test, with those of the children that it has waited for, until
// it has ended. It returns the last reading by the package's directory, and what ended delivers. There are no readings without Linux's /proc.
//
// go test -exec would give exact figures, but turns the test cache off.
func watchTestBinaries(goTest int, ended <-chan error) (map[string]float64, error) {
	seconds := map[string]float64{}
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case err := <-ended:
			return seconds, err
		case <-tick.C:
		}
		for _, pid := range childrenOf(goTest) {
			if program, _, _ := strings.Cut(readProc(pid, "cmdline"), "\x00"); !strings.HasSuffix(program, ".test") {
				continue
			}
			if dir := startedIn(pid); dir != "" {
				seconds[dir] = max(seconds[dir], cpuSeconds(readProc(pid, "stat")))
			}
		}
	}
}

func childrenOf(pid int) (children []string) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid)) // the pattern is valid
	for _, thread := range threads {
		children = append(children, strings.Fields(readProc(strings.TrimPrefix(thread, "/proc/"), "children"))...)
	}
	return children
}

// readProc returns nothing for a process that has ended.
func readProc(pid, file string) string {
	text, _ := os.ReadFile(filepath.Join("/proc", pid, file))
	return string(text)
}

// startedIn does not ask for the working directory, which a test may have changed.
func startedIn(pid string) string {
	for entry := range strings.SplitSeq(readProc(pid, "environ"), "\x00") {
		if dir, ok := strings.CutPrefix(entry, "PWD="); ok {
			return dir
		}
	}
	return ""
}

// cpuSeconds adds up utime, stime, cutime and cstime. The process's name before them may contain spaces and parentheses.
func cpuSeconds(stat string) (seconds float64) {
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])
	if len(fields) < 15 {
		return 0
	}
	for _, field := range fields[11:15] {
		ticks, _ := strconv.ParseFloat(field, 64) // the kernel writes numbers
		seconds += ticks / ticksPerSecond
	}
	return seconds
}
