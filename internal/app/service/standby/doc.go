// Package standby opens the state that a link has stored on its target, and works on it: queries, failover, failback and drills.
// It needs neither a running service nor the source.
package standby
