package failover

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/checkpoint"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/term"
	"lockstep/topicsync/drift"
)

// lane is one that copied 90 of 100 source offsets.
func lane(topic string, partition int32, change ...func(*Lane)) Lane {
	l := Lane{Lane: model.Lane{Link: "dr", Topic: topic, Partition: partition}, Led: true, Found: true, Readable: 100, AsOf: t0, Lag: 2.5}
	l.State.Cursor = model.Cursor{Src: 90, Dst: 90}
	l.Seen.Bytes = 50
	for _, fn := range change {
		fn(&l)
	}
	return l
}

func picture(lanes ...Lane) Picture {
	return Picture{At: t0, Lanes: lanes, Source: errors.New("connection refused")}
}

//lockstep:race
func TestJudge_NamesEachDanger(t *testing.T) {
	t.Parallel()
	unled := func(l *Lane) { l.Led = false }
	stopped := func(l *Lane) { l.Seen = Sighting{State: model.StateStopped, Reason: model.ReasonGap, Since: t0} }
	with := func(p Picture, change func(*Picture)) Picture { change(&p); return p }
	for name, c := range map[string]struct {
		p    Picture
		o    model.FailoverOptions
		want []string // part of each danger, in order
	}{
		"records that wait are no danger": {p: picture(lane("orders", 0), lane("orders", 1))},
		"nothing was ever copied":         {p: picture(), want: []string{"no topic"}},
		"a standby with stop_at":          {p: with(picture(lane("orders", 0)), func(p *Picture) { p.Link.StopAt = "-1h" }), want: []string{"stop_at -1h"}},
		"no leader":                       {p: picture(lane("orders", 0), lane("orders", 1, unled)), want: []string{"orders/1 without a leader"}},
		"several without a leader": {p: picture(lane("orders", 0, unled), lane("orders", 1, unled), lane("orders", 2, stopped)),
			want: []string{"2 lanes (orders/0, orders/1) without a leader", "orders/2 stopped: gap"}},
		"never copied":              {p: picture(lane("orders", 0, func(l *Lane) { l.Found = false })), want: []string{"orders/0 never copied"}},
		"never copied, and empty":   {p: picture(lane("orders", 0, func(l *Lane) { l.Found, l.Readable = false, 0 }))},
		"its end is not known":      {p: picture(lane("orders", 0, func(l *Lane) { l.Err = errDead })), want: []string{"copied up to an unknown offset"}},
		"planned without a source":  {p: picture(lane("orders", 0)), o: model.FailoverOptions{Planned: true}, want: []string{"needs the source"}},
		"a topic that is not shown": {p: with(picture(lane("orders", 0)), func(p *Picture) { p.Hidden = []string{"payments"} }), want: []string{"topic payments not shown by the target"}},
		"the source's topic was deleted": {p: picture(lane("orders", 0, func(l *Lane) {
			l.Seen = Sighting{State: model.StateStopped, Reason: model.ReasonSourceDeleted}
		}))},
		"no way to seal": {p: with(picture(lane("orders", 0)), func(p *Picture) { p.Way = term.WayNone }), want: []string{"allows no seal"}},
		"no seal is offered": {p: with(picture(lane("orders", 0)), func(p *Picture) {
			p.Way, p.Lacks = term.WayNone, []kafka.Lack{{Use: kafka.Use{Key: kmsg.WriteTxnMarkers, Effect: kafka.Weaker}}}
		})},
		"an unreadable group without groups.sync": {p: with(picture(lane("orders", 0)), func(p *Picture) {
			p.Link.Name, p.Link.Groups.Include, p.Inventory.Groups = "dr", []string{".*"}, map[string]SourceGroup{"billing": {}}
		})},
		"a group nobody decided about": {p: with(picture(lane("orders", 0)), func(p *Picture) {
			p.Groups = []checkpoint.Row{{Group: "billing", State: checkpoint.StateSuspectSource}}
		}), want: []string{"group billing with a committed offset that moved far back or was deleted"}},
		"a group somebody decided about": {p: with(picture(lane("orders", 0)), func(p *Picture) {
			p.Groups = []checkpoint.Row{{Group: "billing", State: checkpoint.StateSuspectSource}}
		}), o: model.FailoverOptions{Suspect: "hold"}},
		"a target without ACL requests": {p: with(picture(lane("orders", 0)), func(p *Picture) {
			p.Promotes = map[drift.Kind]drift.Outcome{drift.ACL: {Condition: drift.Unreachable, Lasting: true, Why: "no ACL requests"}}
		})},
		"a target that rejects the source's retention": {p: with(picture(lane("orders", 0)), func(p *Picture) {
			p.Promotes = map[drift.Kind]drift.Outcome{drift.Config: {Condition: drift.Partly, Lasting: true,
				Items: []drift.Item{{Kind: drift.Config, Topic: "orders", Name: "retention.ms", State: drift.Refused, Destroys: true}}}}
		}), want: []string{"orders retention.ms"}},
		"permissions that cannot be given": {p: with(picture(lane("orders", 0)), func(p *Picture) {
			p.Promotes = map[drift.Kind]drift.Outcome{drift.ACL: {Condition: drift.Partly, Why: "ALTER is missing"}}
		}), want: []string{"ALTER is missing"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := model.Texts(Judge(c.p, c.o), model.LevelUnsafe)
			if len(got) != len(c.want) {
				t.Fatalf("dangers are %q, want %q", got, c.want)
			}
			for i := range got {
				if !strings.Contains(got[i], c.want[i]) || !strings.Contains(got[i], "lockstep ") {
					t.Errorf("danger %d is %q, want %q and a command in it", i, got[i], c.want[i])
				}
			}
		})
	}
}

func TestRisks_SumUpEachTopic(t *testing.T) {
	t.Parallel()
	number := func(n int64) *int64 { return &n }
	seconds := func(s float64) *float64 { return &s }
	whole := func(l *Lane) { l.Readable = 90 }
	got := risks(picture(
		lane("orders", 0), lane("orders", 1, func(l *Lane) { l.Lag, l.AsOf = 4, t0.Add(-time.Second) }), lane("orders", 2, whole),
		lane("payments", 0, whole, func(l *Lane) { l.Lag = 0 }),
		lane("unseen", 0), lane("unseen", 1, func(l *Lane) { l.Readable, l.AsOf = -1, time.Time{} }),
		lane("waits", 0, func(l *Lane) { l.Lag = -1 }),
	))
	want := []model.TopicRisk{
		{Topic: "orders", Records: number(20), Bytes: number(1000), Seconds: seconds(4), AsOf: t0.Add(-time.Second),
			Count: model.CountEstimate, First: t0.Add(-5 * time.Second), Last: t0},
		{Topic: "payments", Records: number(0), Bytes: number(0), Seconds: seconds(0), AsOf: t0, Count: model.CountEstimate},
		{Topic: "unseen", AsOf: t0},
		{Topic: "waits", Records: number(10), Bytes: number(500), AsOf: t0, Count: model.CountEstimate},
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

func TestNotes_TellWhatIsNotCounted(t *testing.T) {
	t.Parallel()
	unseen := func(l *Lane) { l.Readable = -1 }
	for name, c := range map[string]struct {
		p    Picture
		want string
	}{
		"source gone":  {picture(lane("orders", 0)), "seen last at 2026-03-01T12:30:00Z"},
		"source lives": {Picture{Lanes: []Lane{lane("orders", 0)}}, "stop its producers first"},
		"never seen":   {picture(lane("orders", 0, unseen)), "lane orders/0 without a known end offset"},
	} {
		if got := strings.Join(model.Texts(Judge(c.p, model.FailoverOptions{}), model.LevelNote), "\n"); !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q in it", name, got, c.want)
		}
	}
}

func TestJudge_AdvisesPlannedOnlyWithASource(t *testing.T) {
	t.Parallel()
	p := picture(lane("orders", 0, func(l *Lane) { l.Seen.Transactional = true }))
	for _, p.Source = range []error{nil, errors.New("connection refused")} {
		notes := strings.Join(model.Texts(Judge(p, model.FailoverOptions{}), model.LevelNote), "\n")
		if !strings.Contains(notes, "written in transactions") || strings.Contains(notes, "(--planned)") != (p.Source == nil) {
			t.Errorf("with the source's error %v: %s", p.Source, notes)
		}
	}
}
