// Package oracle judges a simulated history of applications, operator's commands and faults. It knows only what a user could know:
// what was acknowledged, both clusters' logs and committed offsets, what each consumer got, and the commands' JSON and exit codes.
//
// It imports no product code and does no I/O. One goroutine feeds it, and stops the applications while it collects a [Moment].
// Start with oracle.go, which has the rules.
package oracle
