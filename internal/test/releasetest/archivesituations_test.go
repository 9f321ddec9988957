package releasetest

import (
	"os"
	"path/filepath"
	"strings"
)

const (
	vaultDir = "vault"
	// lostCommit has the records c and d of the repaired archive.
	lostCommit = vaultDir + "/log/000000000002"
)

func archiveSituations() []situation {
	config := func(keys string) string {
		return `archives: [{name: vault, source: primary, url: vault, key: "file:vault.key", every: 100ms, ` + keys + ` topics: {include: [".*"]}}]`
	}
	return []situation{
		{"archive-cut", config(wholeKey), leaveArchiveWithCut, sequels{"restore and continue": continuesArchiveWithCut}},
		{"archive-repaired", config(""), leaveRepairedArchive, sequels{"restore and continue": continuesRepairedArchive}},
	}
}

// onArchive is the arguments with which a command reads the archive.
const onArchive = vaultDir + " --key " + keyFile

// restore restores the archive into the target, with a prefix for its topics.
func (s *site) restore(prefix, flags string, phrases ...string) {
	s.t.Helper()
	s.exits(0, strings.Join([]string{"restore", onArchive, "--to backup --yes --rename", prefix + "{topic}", flags}, " "), phrases...)
}

// leaveArchiveWithCut ends with a commit that has the credit of "torn" without its debit, which follows an open transaction.
func leaveArchiveWithCut(s *site) {
	output(s.t, s.dir, s.program, "archive", "keygen", keyFile)
	s.create(debits, credits)
	s.begin(in(debits, "first"), in(credits, "first"))()
	s.exits(0, "run --once")
	commitLate := s.begin(in(debits, "late"))
	s.begin(in(debits, "torn"), in(credits, "torn"))()
	s.startNode("n1")
	s.awaitPrints("restore "+onArchive+" --to backup --dry-run", "leaves out 1 archived record")
	s.stop()
	commitLate()
}

func continuesArchiveWithCut(s *site) {
	s.restore("cut.", "--transactions whole", "transactions: whole;")
	s.wantValues(s.dst, "cut."+debits, "first")
	s.wantValues(s.dst, "cut."+credits, "first")
	s.restore("all.", "--transactions all", "not whole")
	s.wantValues(s.dst, "all."+debits, "first")
	s.wantValues(s.dst, "all."+credits, "first torn")

	s.begin(in(debits, "new"), in(credits, "new"))()
	s.exits(0, "run --once")
	s.exits(0, "archive check --read-data "+onArchive)
	s.restore("next.", "", "transactions: whole;")
	s.wantValues(s.dst, "next."+debits, "first late torn new")
	s.wantValues(s.dst, "next."+credits, "first torn new")
}

func leaveRepairedArchive(s *site) {
	output(s.t, s.dir, s.program, "archive", "keygen", keyFile)
	s.create(orders)
	for _, words := range []string{"a b", "c d", "e f"} {
		s.write(s.src, orders, words)
		s.exits(0, "run --once")
	}
	check(s.t, os.Remove(filepath.Join(s.dir, lostCommit)))
	s.exits(0, "archive repair vault", "repaired 1 object; archived 2 offsets")
}

func continuesRepairedArchive(s *site) {
	equal(s.t, "the lost commit exists", exists(filepath.Join(s.dir, lostCommit)), false)
	s.restore("old.", "")
	s.wantValues(s.dst, "old."+orders, "a b c d e f")

	s.write(s.src, orders, "g")
	s.exits(0, "run --once")
	s.exits(0, "archive check --read-data "+onArchive, "a repair has dealt with 1 damaged object")
	s.restore("next.", "")
	s.wantValues(s.dst, "next."+orders, "a b c d e f g")
}
