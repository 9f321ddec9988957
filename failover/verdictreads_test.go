package failover

import (
	"strings"
	"testing"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/reads"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
	"lockstep/offsetsync"
)

// readingFrom has a lane that copied source offsets 10 to 89, and a group that has read it since an offset without a commit.
func readingFrom(t *testing.T, offset int64) Picture {
	t.Helper()
	l := lane("orders", 0)
	l.Part.Topic, l.State.Map = "a.orders", offsetsync.NewMap(10, 0)
	if err := l.State.Map.Append(model.Span{Src: 10, Dst: 0, N: 80}); err != nil {
		t.Fatal(err)
	}
	p := picture(l)
	p.Link.Name, p.Link.Groups.Sync, p.Link.Groups.Include, p.Link.Groups.Rename = "dr", true, []string{".*"}, "dr-{group}"
	p.reads = map[string]reads.Group{"app": {Partitions: []reads.Partition{{Topic: "orders", Offset: offset}}, Since: t0, Settled: true}}
	return p
}

func findingsOfKind(p Picture, o model.FailoverOptions, kind string) []model.Finding {
	return xslices.Filter(Judge(p, o), func(f model.Finding) bool { return f.Kind == kind })
}

func TestJudge_PartitionWithoutACommit(t *testing.T) {
	t.Parallel()
	const repair = "lockstep groups repair app --link dr"
	for name, c := range map[string]struct {
		offset  int64
		change  func(*Picture, *reads.Group)
		level   model.Level // "" for no finding
		records int64
		remedy  string
	}{
		"it was empty":                 {offset: 10},
		"it had records":               {offset: 80, level: model.LevelWarning, records: 10, remedy: repair},
		"the mirror has deleted those": {offset: 80, change: func(p *Picture, _ *reads.Group) { p.Lanes[0].TargetStart = 70 }},
		"the group has just joined":    {offset: 80, change: func(_ *Picture, g *reads.Group) { g.Settled = false }, level: model.LevelNote, records: 10},
		"the target has an offset":     {offset: 80, change: func(_ *Picture, g *reads.Group) { g.Partitions[0].OnTarget = true }},
		"the group is excluded":        {offset: 80, change: func(p *Picture, _ *reads.Group) { p.Link.Groups.Exclude = []string{"app"} }},
		"the topic has failed over":    {offset: 80, change: func(p *Picture, _ *reads.Group) { p.FailedOver = []string{"orders"} }},
		"it has committed since": {offset: 80, change: func(p *Picture, _ *reads.Group) {
			p.Groups = []checkpoint.Row{{Group: "app", Key: checkpoint.Key{Topic: "orders"}, Source: 85, Target: 75, State: checkpoint.StateSynced}}
		}},
		"it was empty, and the target has members": {offset: 10, change: func(_ *Picture, g *reads.Group) { g.Blocked = true },
			level: model.LevelWarning, records: 80, remedy: "on the target; then " + repair},
		"it was empty, and the group never commits": {offset: 10, change: func(_ *Picture, g *reads.Group) { g.Since = t0.Add(-2 * time.Hour) },
			level: model.LevelNote, records: 80, remedy: repair},
		"it was empty long ago, and the group commits elsewhere": {offset: 10, change: func(_ *Picture, g *reads.Group) { g.Since, g.Commits = t0.Add(-2*time.Hour), true },
			level: model.LevelWarning, records: 80, remedy: repair},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := readingFrom(t, c.offset)
			if g := p.reads["app"]; c.change != nil {
				c.change(&p, &g)
				p.reads["app"] = g
			}
			got := findingsOfKind(p, model.FailoverOptions{}, "group_no_offset")
			_, groups := JudgeGroups(p, model.FailoverOptions{})
			if skips := outcome.Find(groups, "app").Skips().Records; (skips == c.records && skips > 0) != (c.level == model.LevelWarning) {
				t.Errorf("the group skips %d records", skips)
			}
			if c.level == "" && len(got) == 0 {
				return
			}
			if len(got) != 1 || got[0].Level != c.level || got[0].Subjects[0].Records != c.records || !strings.Contains(got[0].Remedy, c.remedy) {
				t.Errorf("findings are %+v, want level %q, %d records and %q", got, c.level, c.records, c.remedy)
			}
		})
	}
}

func TestJudge_AFullListOfPartitionsWithoutACommit(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		topic      string
		partitions int
		want       int
	}{
		"there is room":         {"orders", reads.MaxPartitions - 1, 0},
		"it is full":            {"orders", reads.MaxPartitions, 1},
		"the topic is excluded": {"clicks", reads.MaxPartitions, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, g := readingFrom(t, 10), reads.Group{Since: t0, Settled: true}
			p.Link.Topics.Include = []string{"orders"}
			for i := range c.partitions {
				g.Partitions = append(g.Partitions, reads.Partition{Topic: c.topic, Partition: int32(i), Offset: 10})
			}
			p.reads["app"] = g
			got := findingsOfKind(p, model.FailoverOptions{}, "group_no_offset")
			if len(got) != c.want || c.want > 0 && (got[0].Reason != "unlisted" || got[0].Level != model.LevelWarning) {
				t.Errorf("findings are %+v, want %d about unlisted partitions", got, c.want)
			}
		})
	}
}

func TestJudge_ShareGroupHasItsBacklogAndCommand(t *testing.T) {
	t.Parallel()
	p := readingFrom(t, 60)
	p.reads["app"] = reads.Group{Share: true, Partitions: p.reads["app"].Partitions}
	p.Inventory.Groups = map[string]SourceGroup{"app": {Type: checkpoint.TypeShare}}
	for to, since := range map[string]map[string]time.Time{"--to-earliest": nil, "--to-datetime 2001-09-09T01:46:40.000Z": {"app": time.Unix(1e9, 0)}} {
		p.shareSince = since
		got := findingsOfKind(p, model.FailoverOptions{}, "group_unsupported")
		if len(got) != 1 || got[0].Level != model.LevelWarning || got[0].Subjects[0].Records != 30 ||
			!strings.Contains(got[0].Remedy, "--group dr-app --topic a.orders --reset-offsets "+to+" --execute") {
			t.Errorf("findings are %+v, want 30 records and %s", got, to)
		}
	}
	if got := p.uncommitted(); len(got) > 0 {
		t.Errorf("a share group would get offsets: %+v", got)
	}
}
