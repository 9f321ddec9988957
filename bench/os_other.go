//go:build !linux

package main

import (
	"errors"
	"os"
	"syscall"
	"time"
)

var errNeedsLinux = errors.New("the benchmark needs Linux")

func dieWithParent() *syscall.SysProcAttr   { return nil }
func processCPU(int) (time.Duration, error) { return 0, errNeedsLinux }
func openTUN(string) (*os.File, error)      { return nil, errNeedsLinux }
func flushFiles()                           {}
func freeDisk(string) (int64, error)        { return 0, errNeedsLinux }
