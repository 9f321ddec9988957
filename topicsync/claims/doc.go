// Package claims makes sure that a mirror has one writer, and that no copy returns to a cluster that it came from. It works
// across links, processes and configuration files, through the links' state topics alone. Read claimer.go first; the rules are
// in decide.go.
//
// One writer: a link stores a pending claim in its own state topic, and then reads the other state topics of the target to
// their high watermarks. It holds the claim only if it found no other claim on the mirror. Of two links that do this at the
// same time, at least one reads the other's claim, so they cannot both hold. A held claim always wins. Among pending claims
// the link whose name sorts first keeps its own, and the others withdraw.
//
// No cycles: a claim lists the links and clusters that the topic came through. A link extends the list that it finds in the
// state topics of its source, and keeps following them, so that a change travels down a chain of links. A list that contains
// the link's target is a cycle.
//
// A link of a release without claims holds the mirrors of its lanes. A link that was failed over holds nothing.
//
// Goroutines: one for each state topic that is being followed, until [Claimer.Close].
package claims
