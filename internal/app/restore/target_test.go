package restore

import (
	"slices"
	"testing"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

const (
	ownPrefix = "restore-aaaaaaaa-"
	ownLink   = ownPrefix + "2000"
	olderLink = ownPrefix + "1000"
	otherLink = "restore-bbbbbbbb-2000"
)

func TestStaleRestores_NeverThoseWithRecords(t *testing.T) {
	t.Parallel()
	plan := Plan{Link: ownLink, Topics: []Topic{{Name: "orders", As: "restored.orders"}}}
	same, other := []string{"restored.orders"}, []string{"orders"}
	for name, tc := range map[string]struct {
		link           string
		earlier        earlierRestore
		stale, refused bool
	}{
		"this restore, interrupted":     {link: ownLink, earlier: earlierRestore{claims: same, nonEmpty: same}},
		"this restore, topics deleted":  {link: ownLink, earlier: earlierRestore{claims: same, finished: true}, stale: true},
		"older commit, interrupted":     {link: olderLink, earlier: earlierRestore{claims: same, nonEmpty: same}, refused: true},
		"older commit, nothing claimed": {link: olderLink, stale: true},
		"another, interrupted":          {link: otherLink, earlier: earlierRestore{claims: same, nonEmpty: same}, refused: true},
		"another, finished":             {link: otherLink, earlier: earlierRestore{claims: same, nonEmpty: same, finished: true}},
		"another, topics deleted":       {link: otherLink, earlier: earlierRestore{claims: same}, stale: true},
		"another, of other topics":      {link: otherLink, earlier: earlierRestore{claims: other, nonEmpty: other}},
		"another, just starting":        {link: otherLink},
		"another, schema conflict":      {link: otherLink, earlier: earlierRestore{schemaConflict: true}, stale: true},
	} {
		target := targetState{restores: map[string]earlierRestore{tc.link: tc.earlier}}
		stale, err := target.staleRestores(plan, ownPrefix)
		if slices.Contains(stale, tc.link) != tc.stale || model.IsRefused(err) != tc.refused {
			t.Errorf("%s: got %v, %v; want stale %t, refused %t", name, stale, err, tc.stale, tc.refused)
		}
	}
}

func TestUnfinished_OnlyTheSameCommandResumes(t *testing.T) {
	t.Parallel()
	topics := []string{"orders"}
	for name, tc := range map[string]struct {
		link    string
		earlier earlierRestore
		want    bool
	}{
		"interrupted":     {olderLink, earlierRestore{nonEmpty: topics}, true},
		"finished":        {olderLink, earlierRestore{nonEmpty: topics, finished: true}, false},
		"no records":      {olderLink, earlierRestore{claims: topics}, false},
		"another command": {otherLink, earlierRestore{nonEmpty: topics}, false},
	} {
		target := targetState{restores: map[string]earlierRestore{tc.link: tc.earlier}}
		if at, ok := target.unfinished(ownPrefix); ok != tc.want || ok && at.UnixMilli() != 1000 {
			t.Errorf("%s: got %v, %t; want %t", name, at, ok, tc.want)
		}
	}
}

func TestCheckTopics_RefusesOtherRecordsOrMorePartitions(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		partitions       int
		nonEmpty         []string
		resumes, refused bool
	}{
		"no topic":                 {},
		"fewer partitions":         {partitions: 2},
		"as many partitions":       {partitions: 3},
		"more partitions":          {partitions: 4, refused: true},
		"more partitions, resumed": {partitions: 4, resumes: true},
		"other records":            {partitions: 3, nonEmpty: []string{"copy"}, refused: true},
		"other records, resumed":   {partitions: 3, nonEmpty: []string{"copy"}, resumes: true, refused: true},
	} {
		target := targetState{meta: kafka.Meta{Topics: map[string]kafka.TopicMeta{"copy": {Parts: make([]kafka.PartMeta, tc.partitions)}}}}
		plan := Plan{Resumes: tc.resumes, Topics: []Topic{{Name: "orders", As: "copy", Partitions: 3}}}
		if err := target.checkTopics(plan, tc.nonEmpty); model.IsRefused(err) != tc.refused {
			t.Errorf("%s: got %v, want refused %t", name, err, tc.refused)
		}
	}
}
