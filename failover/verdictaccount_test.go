package failover

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/topicsync/drift"
)

// healthy is a link whose source is gone. It copied source offsets 0 to 89 of orders/0, of which billing has read 5.
func healthy(t *testing.T) Picture {
	t.Helper()
	l := lane("orders", 0)
	l.Part.Topic, l.Seen.StartKnown, l.State.Map = "orders", true, offsetsync.NewMap(0, 0)
	if err := l.State.Map.Append(model.Span{N: 90}); err != nil {
		t.Fatal(err)
	}
	p := picture(l)
	p.Link = config.Link{Name: "dr", Topics: config.Topics{Include: []string{".*"}, Exclude: []string{"tmp-.*"}},
		Groups: config.Groups{Sync: true, Include: []string{".*"}, Exclude: []string{"console-.*"}}}
	p.Inventory = Inventory{Topics: map[string]SourceTopic{"orders": {Partitions: 1}}, Groups: map[string]SourceGroup{}}
	p.Groups = []checkpoint.Row{{Group: "billing", Key: checkpoint.Key{Topic: "orders"}, Source: 5, Translated: 5, Target: 5, State: checkpoint.StateSynced}}
	return p
}

type accountCase struct {
	change func(*Picture)
	want   []string // level, kind and items of each finding but the note that the source is down
}

func checkAccounts(t *testing.T, cases map[string]accountCase) {
	t.Helper()
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := healthy(t)
			c.change(&p)
			var got []string
			for _, f := range Judge(p, model.FailoverOptions{}) {
				if f.Kind != "source_down" {
					got = append(got, strings.TrimSpace(fmt.Sprintf("%s %s %s", f.Level, f.Kind, strings.Join(f.Items, ", "))))
				}
				if !slices.Equal(f.Items, xslices.Map(f.Subjects, model.Subject.String)) {
					t.Errorf("%s has the items %q, and the subjects %+v", f.Kind, f.Items, f.Subjects)
				}
				if f.Level == model.LevelUnsafe && !strings.Contains(f.Remedy, "lockstep ") {
					t.Errorf("no command clears %q", f)
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("findings are %q, want %q", got, c.want)
			}
		})
	}
}

//lockstep:race
func TestJudge_AccountsForTopics(t *testing.T) {
	t.Parallel()
	has := func(name string, topic SourceTopic) func(*Picture) {
		return func(p *Picture) { p.Inventory.Topics[name] = topic }
	}
	opening := func(since time.Duration) func(*Picture) {
		return func(p *Picture) {
			p.Running = true
			p.Lanes = append(p.Lanes, lane("pay", 0, func(l *Lane) { l.Found, l.Seen.State, l.Seen.Since = false, model.StateOpening, p.At.Add(-since) }))
		}
	}
	checkAccounts(t, map[string]accountCase{
		"opening, not stored yet": {opening(time.Second), []string{"note lane_new pay/0"}},
		"opening for a minute":    {opening(time.Minute), []string{"unsafe never_copied pay/0"}},
		"healthy":                 {func(*Picture) {}, nil},
		"excluded":                {has("tmp-1", SourceTopic{}), []string{"note topic_excluded tmp-1"}},
		"lockstep's own":          {has("lockstep.dr-back.state", SourceTopic{}), nil},
		"left out by default":     {has("__audit", SourceTopic{}), []string{"note topic_excluded __audit"}},
		"never created":           {has("pay", SourceTopic{Partitions: 3}), []string{"unsafe topic_missing pay"}},
		"created a moment ago":    {has("pay", SourceTopic{Partitions: 3, Grown: t0.Add(-time.Second)}), []string{"note topic_new pay"}},
		"created a minute ago":    {has("pay", SourceTopic{Partitions: 3, Grown: t0.Add(-time.Minute)}), []string{"unsafe topic_missing pay"}},
		"new and rejected":        {has("pay", SourceTopic{Partitions: 3, Grown: t0, Problem: "policy violation"}), []string{"unsafe topic_missing pay"}},
		"more on the source":      {has("orders", SourceTopic{Partitions: 3}), []string{"unsafe topic_missing orders (partitions 1 to 2)"}},
		"state of the release":    {func(p *Picture) { p.Inventory = Inventory{} }, []string{"note not_listed"}},
		"failed over on its own":  {func(p *Picture) { has("pay", SourceTopic{Partitions: 1})(p); p.FailedOver = []string{"pay"} }, nil},
		"the listing fails":       {func(p *Picture) { listing{metaErr: errors.New("timed out")}.apply(p, nil) }, []string{"warning listing_failed"}},
		"more on the target": {func(p *Picture) {
			p.Lanes = append(p.Lanes, lane("orders", 1, func(l *Lane) { l.Found, l.Readable = false, -1 }))
			p.markExtra()
		}, []string{"warning more_partitions orders (2, not 1)"}},
	})
}

//lockstep:race
func TestJudge_AccountsForOffsetRanges(t *testing.T) {
	t.Parallel()
	on := func(change func(*Lane)) func(*Picture) { return func(p *Picture) { change(&p.Lanes[0]) } }
	retrying := func(r model.Reason) func(*Picture) {
		return on(func(l *Lane) { l.Seen.State, l.Seen.Reason = model.StateRetrying, r })
	}
	gap := func(reason string) func(*Picture) {
		return on(func(l *Lane) { l.State.Gaps = []model.Gap{{Lane: l.Lane, From: 20, To: 30, Reason: reason}} })
	}
	checkAccounts(t, map[string]accountCase{
		"both sides deleted the same": {on(func(l *Lane) { l.Seen.Start, l.TargetStart = 3, 3 }), nil},
		"only the mirror deleted":     {on(func(l *Lane) { l.TargetStart = 3 }), []string{"unsafe records_deleted orders/0 offsets 0 to 2"}},
		"by its own retention":        {on(func(l *Lane) { l.TargetStart, l.Expires = 3, true }), []string{"note records_expired orders/0 offsets 0 to 2"}},
		"what a group has not read": {on(func(l *Lane) { l.TargetStart, l.Expires = 8, true }),
			[]string{"unsafe group_records_deleted billing skips 3 offsets", "note records_expired orders/0 offsets 0 to 7"}},
		"started at the latest offset": {func(p *Picture) { p.Link.Start, p.Lanes[0].State.Map = "latest", offsetsync.NewMap(90, 0) },
			[]string{"warning group_before_start billing skips 85 offsets", "note started_later orders/0 offsets 0 to 89"}},
		"the source is failing": {retrying(model.ReasonNetwork), nil},
		"an ACL is missing":     {retrying(model.ReasonNotAuthorized), []string{"unsafe lane_blocked orders/0"}},
		"a transaction hangs":   {retrying(model.ReasonHangingTxn), []string{"unsafe lane_blocked orders/0"}},
		"paused":                {on(func(l *Lane) { l.Seen.State = model.StatePaused }), []string{"note paused orders/0"}},
		"skipped":               {gap("skipped: too large"), []string{"note gap orders/0 offsets 20 to 29"}},
		"tombstones":            {gap(model.GapTombstones), []string{"warning gap orders/0 offsets 20 to 29"}},
		"a gap that both logs have left behind": {func(p *Picture) {
			gap("retention")(p)
			p.Lanes[0].Seen.Start, p.Lanes[0].TargetStart = 40, 40
		}, nil},
	})
}

//lockstep:race
func TestJudge_AccountsForGroups(t *testing.T) {
	t.Parallel()
	has := func(name string, g SourceGroup) func(*Picture) {
		return func(p *Picture) { p.Inventory.Groups[name] = g }
	}
	unsynced := func(state checkpoint.State, theirs int64) func(*Picture) {
		return func(p *Picture) {
			p.Inventory.Groups["audit"] = SourceGroup{Unsynced: []SourceOffset{{Topic: "orders", Offset: 5, State: state}}}
			if theirs >= 0 {
				p.TargetGroups.Groups = map[string]checkpoint.Group{"audit": {State: "Empty", Offsets: map[checkpoint.Key]checkpoint.Committed{{Topic: "orders"}: {Offset: theirs}}}}
			}
		}
	}
	row := func(state checkpoint.State, again int64) func(*Picture) {
		return func(p *Picture) { p.Groups[0].State, p.Groups[0].Again, p.Groups[0].Target = state, again, 5-again }
	}
	ahead := func(state checkpoint.State, by checkpoint.Committer) func(*Picture) {
		return func(p *Picture) {
			row(state, -45)(p)
			p.Groups[0].Committer = by
		}
	}
	checkAccounts(t, map[string]accountCase{
		"moved ahead on the target": {row(checkpoint.StateMovedOnTarget, -45), []string{"unsafe group_skips billing skips 45 records"}},
		"moved back on the target":  {row(checkpoint.StateMovedOnTarget, 3), []string{"warning group_repeats billing reads 3 records again"}},
		"consuming on the target":   {ahead(checkpoint.StateActiveOnTarget, checkpoint.Member), []string{"note group_read_ahead billing"}},
		"consuming, or reset":       {ahead(checkpoint.StateActiveOnTarget, checkpoint.MaybeMember), []string{"warning group_ahead billing"}},
		"stopped, or reset":         {ahead(checkpoint.StateMovedOnTarget, checkpoint.MaybeMember), []string{"unsafe group_skips billing skips 45 records"}},
		"active, source rewound":    {ahead(checkpoint.StateActiveOnTarget, checkpoint.NoMember), []string{"unsafe group_skips billing skips 45 records"}},
		"active and in sync":        {row(checkpoint.StateActiveOnTarget, 0), []string{"note group_active billing"}},
		"active and behind": {func(p *Picture) { p.Groups[0].State, p.Groups[0].Blocked = checkpoint.StateActiveOnTarget, true },
			[]string{"warning group_blocked billing"}},
		"ahead before the link ran":  {unsynced(checkpoint.StateExistsOnTarget, 50), []string{"unsafe group_skips audit skips 45 records"}},
		"behind before the link ran": {unsynced(checkpoint.StateExistsOnTarget, 2), []string{"note group_repeats audit reads 3 records again"}},
		"another type on the target": {unsynced(checkpoint.StateTypeConflict, -1), []string{"unsafe group_not_synced audit in orders/0"}},
		"excluded by default":        {has("console-1", SourceGroup{}), []string{"note group_excluded console-1"}},
		"a share group":              {has("jobs", SourceGroup{Type: checkpoint.TypeShare}), []string{"warning group_unsupported jobs"}},
		"listed and never read":      {has("audit", SourceGroup{}), []string{"unsafe group_unreadable audit"}},
		"not readable any more":      {func(p *Picture) { p.Unread = errors.New("no coordinator") }, []string{"warning groups_stale"}},
		"never readable": {func(p *Picture) { p.Groups, p.Inventory.Groups, p.Inventory.GroupsError = nil, nil, "not authorized" },
			[]string{"unsafe groups_unread"}},
		"new, and not readable on the target": {func(p *Picture) {
			unsynced("", -1)(p)
			p.Running, p.TargetGroups.Failed = true, map[string]error{"audit": errors.New("no coordinator")}
		}, []string{"unsafe group_unknown audit"}},
		"sync is off": {func(p *Picture) { p.Link.Groups.Sync, p.Groups[0].Target = false, -1 }, []string{"note groups_off"}},
	})
}

//lockstep:race
func TestJudge_AccountsForConfigsAndACLs(t *testing.T) {
	t.Parallel()
	item := func(state drift.State, side drift.Side, destroys bool) func(*Picture) {
		return func(p *Picture) {
			p.Promotes = map[drift.Kind]drift.Outcome{drift.Config: {Condition: drift.OK, Items: []drift.Item{
				{Kind: drift.Config, Topic: "orders", Name: "retention.ms", State: state, Side: side, Destroys: destroys, Effect: "it differs"}}}}
		}
	}
	checkAccounts(t, map[string]accountCase{
		"written at promotion":          {item(drift.Opened, "", false), nil},
		"rejected by the target":        {item(drift.Refused, drift.Target, false), []string{"warning configs_differ orders retention.ms"}},
		"deletes records":               {item(drift.Kept, drift.Target, true), []string{"unsafe configs_differ orders retention.ms"}},
		"deletes them by configuration": {item(drift.Excluded, drift.Configuration, true), []string{"warning configs_differ orders retention.ms"}},
		"ACLs are not synced": {func(p *Picture) { p.Promotes = map[drift.Kind]drift.Outcome{drift.ACL: {Condition: drift.Off}} },
			[]string{"note acls_off"}},
	})
}

func TestJudge_SentenceNamesTenAndItemsAll(t *testing.T) {
	t.Parallel()
	p := healthy(t)
	for i := range 25 {
		p.Inventory.Topics[fmt.Sprintf("pay-%02d", i)] = SourceTopic{Partitions: 1}
	}
	f := Judge(p, model.FailoverOptions{})[0]
	if len(f.Items) != 25 || !strings.HasPrefix(f.Detail, "25 topics (pay-00, ") || !strings.Contains(f.Detail, "pay-09 and 15 more)") {
		t.Errorf("%d items in %q", len(f.Items), f.Detail)
	}
	if rpo := risks(p); len(rpo) != 26 || rpo[1].Topic != "pay-00" || rpo[1].Records != nil {
		t.Errorf("the missing records of topics that the target lacks are not unknown: %+v", rpo)
	}
}

//lockstep:race
func TestJudge_PausedTopic(t *testing.T) {
	t.Parallel()
	p := healthy(t)
	p.Lanes[0].Seen.State, p.Pauses = model.StatePaused, []model.Pause{{Topic: "orders"}}
	for planned, want := range map[bool]model.Level{false: model.LevelNote, true: model.LevelUnsafe} {
		found := Judge(p, model.FailoverOptions{Planned: planned})
		if !slices.ContainsFunc(found, func(f model.Finding) bool { return f.Level == want && f.Remedy == "lockstep topics resume dr:orders" }) {
			t.Errorf("planned %v: %+v", planned, found)
		}
	}
}

func TestJudge_APlannedFailoverWouldWaitForANewTopicOfAPausedLink(t *testing.T) {
	t.Parallel()
	expired := func(l *Lane) { l.Found, l.Seen.StartKnown, l.Seen.Start = false, true, l.Readable }
	for name, lanes := range map[string][]Lane{
		"no mirror":         nil,
		"an empty mirror":   {lane("pay", 0, func(l *Lane) { l.Found = false })},
		"no record is left": {lane("pay", 0, expired)},
	} {
		p := healthy(t)
		p.Inventory.Topics["pay"], p.Pauses = SourceTopic{Partitions: 1, Grown: t0.Add(-time.Second)}, []model.Pause{{}}
		p.Lanes = append(p.Lanes, lanes...)
		for _, planned := range []bool{false, true} {
			found := Judge(p, model.FailoverOptions{Planned: planned})
			ofTopic := func(f model.Finding) bool { return f.Level == model.LevelUnsafe && strings.Contains(f.Detail, "pay") }
			if slices.ContainsFunc(found, ofTopic) != planned {
				t.Errorf("%s, planned %v: %+v", name, planned, found)
			}
		}
	}
}

func TestJudge_ForceKeepsTheOptionsOfThePlan(t *testing.T) {
	t.Parallel()
	p := healthy(t)
	p.Link.StopAt, p.Source = "latest", nil
	got := Judge(p, model.FailoverOptions{Topics: []string{"orders"}, Planned: true, Fence: "acl"})[0].Remedy
	if want := "lockstep failover run dr --topics orders --planned --fence=acl --force"; !strings.Contains(got, want) {
		t.Errorf("the remedy is %q, want %q in it", got, want)
	}
}

// A link stores the source's topics without waiting for its first pass over the groups.
//
//lockstep:race
func TestJudge_SourceLostBeforeItsGroupsWereListed(t *testing.T) {
	t.Parallel()
	unlisted := func(p *Picture) { p.Inventory.Groups, p.Groups = nil, nil }
	checkAccounts(t, map[string]accountCase{
		"never listed":        {unlisted, []string{"warning groups_unread"}},
		"listed, and none":    {func(p *Picture) { p.Groups = nil }, nil},
		"synced, not listed":  {func(p *Picture) { p.Inventory.Groups = nil }, nil},
		"without groups.sync": {func(p *Picture) { unlisted(p); p.Link.Groups.Sync = false }, []string{"note groups_off"}},
	})
}
