// Package difference keeps the account of the records that only one cluster of a link has. Every count of such records, and every
// export of them, starts from its list.
//
// [Lane.All] derives the list from what is stored, without I/O. [Reader] reads the ranges, to count or export their records. [Log] stores
// the two things that cannot be derived: the list that a failback hands to the reverse link, and the count of a loss. Read derive.go
// first. DESIGN.md has every way in which a record comes to be on one side only.
package difference
