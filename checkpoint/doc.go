// Package checkpoint syncs the committed offsets of consumer groups from a link's source to its target. It owns the group/,
// history/ and inverse/ records of the state topic, and the groups' lag metrics and alarms. Read pass.go first, then rule.go.
//
// A pass reads the groups of both clusters ([Observe]), decides which offsets to commit ([Plan], which is pure and also serves
// dry runs), stores that decision ([Bases]) and commits ([Apply]). [Syncer] repeats passes while this process owns the link.
//
// Offsets are translated with the exact offset map, never estimated. Nothing is committed to a group that has members on the
// target. Another client's commit there stays until an operator accepts the source's; DESIGN.md lists the exceptions.
//
// The package's own terms:
//   - A row ([Row]) is the result of planning one group in one partition. Exported names also call it a position.
//   - A base ([Base]) is the stored record of lockstep's last commit for a row.
//   - A suspect offset ([Suspicion]) has vanished from the source, was rewound far, or is beyond the log end.
//   - A pipeline is a group whose offsets are held until the records that it produced are copied.
//   - An opposite link ([Opposites]) copies from this link's target to its source, under other topic names.
//   - An inverse lane ([Inverse]) copies nothing. It translates offsets in an opposite link's mirror back to the original topic.
//   - An adopted lane continues a copy that another program, such as MirrorMaker 2, began.
package checkpoint
