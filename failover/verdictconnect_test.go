package failover

import (
	"errors"
	"strings"
	"testing"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

//lockstep:race
func TestConnectOffsets_Findings(t *testing.T) {
	t.Parallel()
	seen := t0.Add(-time.Hour)
	up := func(p *Picture) { p.Source, p.Lanes[1].AsOf = nil, t0 }
	wave := model.FailoverOptions{Planned: true, Topics: []string{"orders"}}
	for name, c := range map[string]struct {
		change func(*Picture)
		o      model.FailoverOptions
		age    time.Duration // of the newest offset when the source was last seen
		want   string        // how the warning ends; "" for none
	}{
		"source down":             {want: timeText(seen)},
		"clocks may differ":       {age: time.Minute, want: timeText(seen)},
		"old offsets":             {age: time.Hour},
		"backlog of unknown age":  {age: time.Hour, change: func(p *Picture) { p.Lanes[1].Readable++ }, want: "on the target"},
		"unknown end offset":      {age: time.Hour, change: func(p *Picture) { p.Lanes[1].Readable = -1 }, want: "on the target"},
		"transactions":            {change: func(p *Picture) { p.Lanes[1].Seen.Transactional = true }, want: timeText(seen.Add(-15 * time.Minute))},
		"complete, no node":       {change: up},
		"complete, a node copies": {change: func(p *Picture) { up(p); p.Reported = t0 }, want: timeText(t0)},
		"wave":                    {o: wave, change: up, want: "separates them"},
		"wave after the offsets":  {o: wave, change: func(p *Picture) { up(p); p.FailedOver = []string{"offsets"} }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := picture(lane("offsets", 0), lane("orders", 0, func(l *Lane) { l.Readable, l.AsOf = 90, seen }))
			if c.change != nil {
				c.change(&p)
			}
			found := connectOffsets{topics: map[string][]kafka.Part{"offsets": nil}, others: []string{"orders"}}.findings(&p, c.o,
				func(_ []kafka.Part, since time.Time) bool { return !seen.Add(-c.age).Before(since) })
			if len(found) != min(1, len(c.want)) || len(found) == 1 && (found[0].Level != model.LevelWarning || !strings.HasSuffix(found[0].Detail, c.want)) {
				t.Errorf("got %+v, want %q", found, c.want)
			}
		})
	}
}

//lockstep:race
func TestConnectOffsets_IncompleteSearchIsNamed(t *testing.T) {
	t.Parallel()
	found := connectOffsets{err: errors.New("timeout")}.findings(&Picture{}, model.FailoverOptions{}, nil)
	if len(found) != 1 || found[0].Kind != "connect_unchecked" {
		t.Errorf("got %+v", found)
	}
}

func TestJudge_GroupThatWasExcludedInTheLastPassIsNoDanger(t *testing.T) {
	t.Parallel()
	p := picture(lane("orders", 0))
	p.Running, p.Link.Groups.Include, p.Inventory.Groups = true, []string{".*"}, map[string]SourceGroup{"connect-s3": {}}
	for state, want := range map[checkpoint.State]int{checkpoint.StateExcluded: 0, checkpoint.StateNoMirroredTopics: 0, checkpoint.StateNotAuthorized: 1} {
		p.Groups = []checkpoint.Row{{Group: "connect-s3", State: state}}
		if got := Dangers(p); len(got) != want {
			t.Errorf("state %s: %q", state, got)
		}
	}
}
