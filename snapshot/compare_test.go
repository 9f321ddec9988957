package snapshot

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// lines are differences and notes as one would read them.
func (c Comparison) lines() string {
	var out []string
	for _, d := range c.Differences {
		out = append(out, fmt.Sprintf("%s: %s: %s -> %s", d.Part, d.Name, d.A, d.B))
	}
	for _, n := range c.Notes {
		out = append(out, "note: "+n)
	}
	return strings.Join(out, "\n")
}

//lockstep:race
func TestCompare(t *testing.T) {
	t.Parallel()
	off := func(n int64) *int64 { return &n }
	for name, tc := range map[string]struct {
		change func(*Snapshot)
		want   string
	}{
		"nothing":              {func(*Snapshot) {}, ""},
		"records were written": {func(s *Snapshot) { s.Topics[0].Partitions[0].End = off(99) }, ""},
		"records were deleted": {func(s *Snapshot) { s.Topics[0].Partitions[0].Start = off(9) }, ""},
		"records were lost":    {func(s *Snapshot) { s.Topics[0].Partitions[0].End = off(9) }, "topics: orders/0: ends at 10 -> ends at 9"},
		"made anew":            {func(s *Snapshot) { s.Topics[0].ID = "02" }, "topics: orders: as it was -> deleted and recreated"},
		"grown": {func(s *Snapshot) { s.Topics[0].Partitions = append(s.Topics[0].Partitions, Partition{Partition: 2}) },
			"topics: orders: 2 partitions -> 3 partitions"},
		"replicas": {func(s *Snapshot) { s.Topics[0].Replication = 1 }, "topics: orders: replication 3 -> replication 1"},
		"new topic": {func(s *Snapshot) { s.Topics = append(s.Topics, Topic{Name: "a", Partitions: make([]Partition, 1)}) },
			"topics: a: - -> 1 partition"},
		"a default of the brokers":       {func(s *Snapshot) { s.Defaults["cleanup.policy"] = "compact" }, "configs: default of cleanup.policy: delete -> compact"},
		"a default for one topic":        {func(s *Snapshot) { s.Topics[0].Inherited = nil }, "configs: orders segment.ms: 2 (default) -> 3 (default)"},
		"a setting that changes nothing": {func(s *Snapshot) { s.Topics[0].Settings["cleanup.policy"] = "delete" }, ""},
		"no authorizer": {func(s *Snapshot) { s.Authorizer, s.ACLs = false, []ACL{} },
			"acls: ALLOW User:a READ on TOPIC orders: granted -> -\nacls: permissions: are checked -> are not checked"},
		"quota":         {func(s *Snapshot) { s.Quotas[0].Value = 2 }, "quotas: user other, client-id <default> producer_byte_rate: 1.5 -> 2"},
		"position back": {func(s *Snapshot) { s.Positions[0].Offset = 2 }, "groups: billing in orders: at 5 -> back by 3"},
		"position on":   {func(s *Snapshot) { s.Positions[0].Offset = 7 }, "groups: billing in orders: at 5 -> 2 further"},
		"position gone": {func(s *Snapshot) { s.Positions = nil }, "groups: billing in orders: at 5 -> 1 position gone"},
		"position elsewhere": {func(s *Snapshot) { s.Positions = append(s.Positions, Position{Group: "billing", Topic: "x"}) },
			"groups: billing in x: - -> 1 new position"},
		"groups are not known": {func(s *Snapshot) {
			s.Groups, s.Positions = nil, nil
			s.Missing = append(s.Missing, Missing{Part: Groups, Why: "no coordinator"})
		},
			"note: groups are not compared: B lacks them: no coordinator"},
		"some groups are not known": {func(s *Snapshot) { s.Missing = append(s.Missing, Missing{Part: Groups, Why: "group x: secret"}) },
			"note: groups may differ only because B is incomplete: group x: secret"},
		"another cluster": {func(s *Snapshot) { s.ClusterID, s.Positions[0].Offset, s.Topics[0].ID = "other", 1, "03" },
			"note: committed offsets are not compared: the same offsets mean other records on another cluster; lockstep groups list compares them for a link"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			both := [2]*Snapshot{sample("a", time.Now()), sample("a", time.Now())}
			for _, s := range both {
				s.Missing, s.Users = nil, []User{}
				s.Defaults["cleanup.policy"] = "delete"
			}
			tc.change(both[1])
			if diff := cmp.Diff(tc.want, Compare(both[0], both[1], Parts()).lines()); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestKeep_Surplus(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	// One an hour, newest first; g is good, b lacks something, d is damaged, n is of a newer lockstep.
	entries := func(kinds string) (out []Entry) {
		for i, k := range kinds {
			e := Entry{Name: fmt.Sprint(i), TakenAt: now.Add(-time.Duration(i) * time.Hour), Summary: Summary{Schema: Schema}}
			switch k {
			case 'b':
				e.Summary.Missing = []Missing{{Part: Groups}}
			case 'd':
				e.Err = ErrDamaged
			case 'n':
				e.Summary.Schema, e.Err = Schema+1, ErrDamaged
			}
			out = append(out, e)
		}
		return out
	}
	for _, tc := range []struct {
		kinds string
		keep  Keep
		want  string // what goes
	}{
		{"ggggg", Keep{Last: 2}, "234"},
		{"ggggg", Keep{Last: 2, For: 4 * time.Hour}, "4"},
		{"ggggg", Keep{Last: 9}, ""},
		{"bdbgg", Keep{Last: 1}, "0124"},
		{"bdbgg", Keep{}, "0124"}, // the newest good one stays whatever is asked for
		{"bbbbb", Keep{Last: 1, For: 2 * time.Hour}, "234"},
		{"gngnd", Keep{Last: 1}, "24"},
		{"", Keep{Last: 1}, ""},
	} {
		got := ""
		for _, e := range tc.keep.Surplus(entries(tc.kinds), now) {
			got += e.Name
		}
		if got != tc.want {
			t.Errorf("%s, %+v: %q goes, want %q", tc.kinds, tc.keep, got, tc.want)
		}
	}
}
