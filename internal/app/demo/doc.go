// Package demo runs an outage, a failover and a failback on two simulated clusters.
// It starts this program's own executable for the service and for each command.
package demo
