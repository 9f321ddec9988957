// Package snapshots holds the command snapshot.
package snapshots
