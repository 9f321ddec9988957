// Package model holds the types that every other package shares: lanes, cursors, terms, spans, states. Read lane.go and
// cursor.go first.
//
// It imports the standard library only, does no I/O and starts no goroutine. Offsets are "next to read" unless a
// field says otherwise; the source always comes before the target.
package model
