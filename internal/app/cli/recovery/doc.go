// Package recovery holds the commands failover, failback and drill.
package recovery
