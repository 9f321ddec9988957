// Package trim deletes from mirrors the records that the source has deleted. It applies to mirrors with "open" retention, on
// which Lockstep has set retention.ms to -1. Read trimmer.go first; the decisions are in plan.go.
//
// It has no time or size limit of its own. It polls the source's log start offsets, translates them, and sends DeleteRecords
// to the target, under these rules:
//
//   - Lockstep created the topic or an operator handed it over, Lockstep itself set the retention.ms, and
//     cleanup.policy includes delete.
//   - The lane has a stored offset map, whose topic ids do not differ from the current ones.
//   - The last offset before the stored cursor, and all later ones, stay. Recovery reads the target's headers
//     from the cursor on, and uses the record or marker before it to detect truncation by a leader election.
//   - Nothing is deleted for a partition whose source did not respond, or whose log start offset just decreased.
//   - A log start offset is applied only after Options.Hold, and after all earlier ones. If it removed every
//     record of the previous poll, it waits for Options.EmptiedHold, even if new records arrive. Retention on
//     an idle topic cannot be told from an accidental deletion, which only the mirror could repair.
//
// The observed offsets are kept in memory only, so the waits restart with the process. A log that was emptied before the
// restart, and has records again, waits only for Options.Hold.
//
// Only the owner of a link may trim.
package trim
