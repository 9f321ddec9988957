package deploytest

import "syscall"

// childAttr makes the kernel kill the child when the thread that started it ends; process.run keeps that thread.
func childAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// runcAttr is childAttr with a signal that runc passes on. After SIGKILL its container would keep running.
func runcAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM} }
