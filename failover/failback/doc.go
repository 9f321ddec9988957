// Package failback reverses a link after its failover, so that the old source becomes the standby. With --topics it instead
// restores deleted source topics from their mirrors. It owns the plans and steps of both. Package failover runs and journals
// the steps, which can be repeated and resumed on any machine.
//
// The forward link (Forth) is the one that failed over. Its source, Forth.Src, is the old source; its target, Forth.Dst, is
// the new source. The reverse link (Back, reverse_of in the configuration) copies from the new source to the old one, and
// starts with the forward link's offset maps, inverted. The tail is the old source's records that were never copied; it is
// exported before any irreversible step. A stop is the record in a state topic that keeps a link from copying until it is
// lifted. A wave is a failover of some topics. A base is group sync's record of an offset that it has committed.
//
// Read plan.go first, for the steps, then observe.go. A restore starts in restore.go.
package failback
