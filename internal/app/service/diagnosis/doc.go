// Package diagnosis reduces the states of a link's lanes and groups, and the findings of its failover verdict, to the few causes
// that explain them. Status, the console and the plan all show its result. It does no I/O and reads no clock.
package diagnosis
