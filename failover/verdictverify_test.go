package failover

import (
	"slices"
	"strings"
	"testing"

	"lockstep/internal/model"
	"lockstep/verify"
)

//lockstep:race
func TestJudge_Mismatches(t *testing.T) {
	t.Parallel()
	const found = "record range orders/0 (1 changed record at source offset 7 and target offset 9) verified as different on source and target"
	for name, c := range map[string]struct {
		change       func(*Picture)
		topics       []string
		unsafe, note string
	}{
		"source down": {unsafe: found + "; lockstep verify dr --acknowledge --reason TEXT accepts the difference"},
		"source up": {change: func(p *Picture) { p.Source = nil },
			unsafe: found + "; lockstep lanes rebuild dr:orders/0 copies the partition again; or lockstep verify dr --acknowledge --reason TEXT accepts the difference"},
		"its topic":             {topics: []string{"orders"}, unsafe: found + "; lockstep verify dr --topics orders --acknowledge --reason TEXT accepts the difference"},
		"another topic":         {topics: []string{"payments"}},
		"deleted by the target": {change: func(p *Picture) { p.Lanes[0].TargetStart = 10 }},
		"acknowledged": {change: func(p *Picture) { p.Mismatches[0].Ack = &verify.Ack{By: "ann@ops", Reason: "a test record", At: t0} },
			note: found + ", acknowledged by ann@ops at " + timeText(t0) + ": a test record"},
	} {
		p := picture(lane("orders", 0), lane("payments", 0))
		p.Mismatches = []verify.Mismatch{{Lane: p.Lanes[0].Lane,
			Finding: verify.Finding{Kind: verify.Changed, Source: verify.Range{From: 7, To: 8}, Target: verify.Range{From: 9, To: 10}, Records: 1}}}
		if c.change != nil {
			c.change(&p)
		}
		findings := Judge(p, model.FailoverOptions{Topics: c.topics})
		if got := strings.Join(model.Texts(findings, model.LevelUnsafe), "\n"); got != c.unsafe {
			t.Errorf("%s: unsafe: %s\nwant: %s", name, got, c.unsafe)
		}
		if notes := model.Texts(findings, model.LevelNote); c.note != "" && !slices.Contains(notes, c.note) {
			t.Errorf("%s: notes: %q", name, notes)
		}
	}
}

//lockstep:race
func TestJudge_AnotherProducer(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		sourceUp, stored bool
		copiedSince      int64
		want             model.Level
	}{
		"stored":                           {true, true, 0, model.LevelUnsafe},
		"seen by the plan":                 {true, false, 0, model.LevelUnsafe},
		"source down, after the last copy": {false, true, 0, model.LevelWarning},
		"source down, seen by the plan":    {false, false, 0, model.LevelWarning},
		"source down, among the copies":    {false, true, 1, model.LevelUnsafe},
	} {
		p := picture(lane("orders", 0))
		l := &p.Lanes[0]
		l.State.Foreign = (model.Foreign{From: 200, To: 203, Records: 3})
		if c.sourceUp {
			p.Source = nil
		}
		if src := l.State.Cursor.Src - c.copiedSince; c.stored {
			p.Mismatches = []verify.Mismatch{{Lane: l.Lane, Foreign: true,
				Finding: verify.Finding{Kind: verify.Extra, Source: verify.Range{From: src, To: src}, Target: verify.Range{From: 200, To: 203}, Records: 3}}}
		}
		found := slices.DeleteFunc(Judge(p, model.FailoverOptions{}), func(f model.Finding) bool { return !strings.Contains(f.Detail, "another producer") })
		if len(found) != 1 || found[0].Level != c.want {
			t.Errorf("%s: %+v, want one finding of level %s", name, found, c.want)
		}
	}
}
