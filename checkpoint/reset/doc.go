// Package reset changes the committed offsets of consumer groups, like kafka-consumer-groups.sh --reset-offsets. It also
// stores the old offsets for an undo, and reads the new ones back. It owns the formats of offset files and the undo records
// in the state topic, and knows nothing else of links.
//
// A [Position] is a committed offset, a [Target] is a requested change to one, and a [Move] is the planned change. Here a
// [Plan] is a list of moves, not a lane's plan.
//
// [Parse] reads positions from a file. [Make] turns targets into a plan without I/O, so a dry run shows the same plan. [Apply]
// commits it, [Keep] stores the undo record, and [Kept.Targets] reverts it. Read plan.go first, then apply.go.
package reset
