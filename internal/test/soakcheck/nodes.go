package soakcheck

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Member is what the leader reports of a node.
type Member struct {
	ID, State string
	Voter     bool
	Released  bool // it runs the previous release
	Lanes     int
}

// CheckMembers wants exactly the running nodes to be members, and each to vote and to copy. running says by id whether a node
// runs the previous release.
func CheckMembers(running map[string]bool, members []Member) []Problem {
	var p problems
	for id := range running {
		if !slices.ContainsFunc(members, func(m Member) bool { return m.ID == id }) {
			p.add(WrongMember, id+" runs, but is no member")
		}
	}
	for _, m := range members {
		switch released, runs := running[m.ID]; {
		case !runs:
			p.add(WrongMember, m.ID+" was removed, but is a member")
		case m.State != "alive" || !m.Voter || m.Lanes == 0 || m.Released != released:
			p.add(WrongMember, fmt.Sprintf("%+v should be alive, vote and have lanes; it runs the previous release: %t", m, released))
		}
	}
	return p.list
}

var denial = regexp.MustCompile(`(TOPIC|GROUP|CLUSTER|TRANSACTIONAL_ID)_AUTHORIZATION_FAILED|is missing on`)

// CheckLog wants a node's log to have no secret, and no request that an ACL denied.
func CheckLog(log string, secrets []string) []Problem {
	var p problems
	for line := range strings.Lines(log) {
		if slices.ContainsFunc(secrets, func(secret string) bool { return strings.Contains(line, secret) }) {
			p.add(Leak, line)
		}
		if denial.MatchString(line) {
			p.add(Denied, line)
		}
	}
	return p.list
}
