package quota

import (
	"fmt"
	"maps"
	"testing"

	"pgregory.net/rapid"

	"lockstep/topicsync/drift"
)

func named(name string) entityPart { return entityPart{present: true, name: name} }

func user(name string) entity { return entity{named(name)} }

func rate(e entity) limit { return limit{e, "producer_byte_rate"} }

func drawLimit(t *rapid.T) limit {
	some := func(names ...string) *rapid.Generator[entityPart] {
		return rapid.SampledFrom([]entityPart{{}, {present: true, isDefault: true}, named(names[0]), named(names[1])})
	}
	e := entity{some("alice", "-").Draw(t, "user"), some("app", "lockstep-admin").Draw(t, "client"), {}}
	if !e[0].present && !e[1].present {
		e[2] = entityPart{present: true, name: "10.0.0.1"}
	}
	return limit{e, rapid.SampledFrom([]string{"producer_byte_rate", "request_percentage"}).Draw(t, "key")}
}

func drawLimits(t *rapid.T, name string) map[limit]float64 {
	return rapid.MapOfN(rapid.Custom(drawLimit), rapid.Custom(func(t *rapid.T) float64 { return float64(rapid.IntRange(1, 3).Draw(t, "value")) }), 0, 6).Draw(t, name)
}

// For any quotas on source and target, the plan after an applied plan is empty. Other clients' values and the quotas of
// Lockstep's own clients are unchanged.
func TestPlan_SettlesAndTouchesNothingForeign(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		bases := map[limit]lastWrite{}
		target, foreign := map[limit]float64{}, map[limit]float64{}
		for range rapid.IntRange(1, 5).Draw(t, "rounds") {
			source := drawLimits(t, "source")
			for l, v := range drawLimits(t, "foreign") { // an operator sets limits, and may overwrite Lockstep's
				if old, ok := target[l]; !ok || old != v {
					target[l], foreign[l] = v, v
				}
			}
			maps.DeleteFunc(foreign, func(l limit, v float64) bool { return foreignStays(l, v, bases) }) // from here on it counts as lockstep's
			in := func() input {
				return input{source: source, target: target, written: bases, ownClients: []string{"lockstep"}}
			}
			crash := rapid.Bool().Draw(t, "crash")
			carryOut(bases, in().plan(), target, crash)
			if crash {
				carryOut(bases, in().plan(), target, false)
			}
			if again := in().plan(); len(again.writes)+len(again.updates) > 0 {
				t.Fatalf("a second plan: writes %v, notes %v", again.writes, again.updates)
			}
			for l, v := range foreign {
				if got, ok := target[l]; !foreignStays(l, v, bases) && (!ok || got != v) {
					t.Fatalf("%v was somebody else's %v, and is %v", l, v, got)
				}
			}
			last := in().plan()
			for l, v := range source {
				if i := last.items[l]; target[l] != v && !l.entity.matchesClient([]string{"lockstep"}) && (i == nil || i.State != drift.Kept) {
					t.Fatalf("%v is %v instead of %v, and %+v tells", l, target[l], v, i)
				}
			}
		}
	})
}

// foreignStays reports whether an operator's value equals Lockstep's last write. The two cannot be distinguished, so Lockstep
// treats the value as its own.
func foreignStays(l limit, v float64, bases map[limit]lastWrite) bool {
	b, ok := bases[l]
	return ok && b.Value != nil && *b.Value == v
}

// carryOut does what a plan says, as a Part does. With crash the process ends in the middle, before the last notes.
func carryOut(bases map[limit]lastWrite, p plan, target map[limit]float64, crash bool) {
	note := func(changes map[limit]*lastWrite) {
		for l, b := range changes {
			if delete(bases, l); b != nil {
				bases[l] = *b
			}
		}
	}
	note(p.updates)
	after := map[limit]*lastWrite{}
	for i, w := range p.writes {
		if crash && i%2 == 1 {
			continue
		}
		if w.value == nil {
			delete(target, w.limit)
		} else {
			target[w.limit] = *w.value
		}
		after[w.limit] = p.entryAfter(w)
	}
	if !crash {
		note(after)
	}
}

func TestPlan_States(t *testing.T) {
	t.Parallel()
	one, two, l := 1.0, 2.0, rate(user("alice"))
	only := func(v float64) map[limit]float64 { return map[limit]float64{l: v} }
	for name, c := range map[string]struct {
		in     input
		state  drift.State // "" for no item
		writes int
	}{
		"new":                                {input{source: only(1)}, drift.Pending, 1},
		"alike":                              {input{source: only(1), target: only(1)}, "", 0},
		"somebody else's":                    {input{source: only(1), target: only(2)}, drift.Kept, 0},
		"taken over":                         {input{source: only(1), target: only(2), takeover: true}, drift.Pending, 1},
		"changed on the source":              {input{source: only(2), target: only(1), written: map[limit]lastWrite{l: {Value: &one}}}, drift.Pending, 1},
		"changed on the target":              {input{source: only(1), target: only(2), written: map[limit]lastWrite{l: {Value: &one}}}, drift.Kept, 0},
		"removed on the target":              {input{source: only(1), written: map[limit]lastWrite{l: {Value: &one}}}, drift.Kept, 0},
		"removed on the source":              {input{target: only(1), written: map[limit]lastWrite{l: {Value: &one}}}, drift.Pending, 1},
		"removed on the source, taken over":  {input{target: only(1), written: map[limit]lastWrite{l: {Value: &one, Found: true}}}, drift.Kept, 0},
		"removed there and changed here":     {input{target: only(2), written: map[limit]lastWrite{l: {Value: &one}}, takeover: true}, drift.Kept, 0},
		"never on the source":                {input{target: only(1), takeover: true}, "", 0},
		"never on the source, all asked for": {input{target: only(1), full: true}, drift.Kept, 0},
		"a write that did not arrive":        {input{source: only(2), target: only(1), written: map[limit]lastWrite{l: {Value: &two, Was: &one, Pending: true}}}, drift.Pending, 1},
		"own":                                {input{source: map[limit]float64{rate(entity{1: named("lockstep-admin")}): 1}, ownClients: []string{"lockstep"}}, "", 0},
	} {
		p := c.in.plan()
		if len(p.writes) != c.writes || c.state == "" && len(p.items) > 0 || c.state != "" && (p.items[l] == nil || p.items[l].State != c.state) {
			t.Errorf("%s: writes %v, items %+v", name, p.writes, p.sortedItems())
		}
	}
}

// A source that has far fewer quotas than it had is not believed at once.
func TestPlan_ManyRemovalsWait(t *testing.T) {
	t.Parallel()
	one, in := 1.0, input{link: "dr", target: map[limit]float64{}, written: map[limit]lastWrite{}}
	for i := range 11 {
		l := rate(user(fmt.Sprint("user-", i)))
		in.target[l], in.written[l] = 1, lastWrite{Value: &one}
	}
	p := in.plan()
	for _, i := range p.items {
		if i.State != drift.Held || i.Remedy != "lockstep topics sync dr --kinds quotas --confirm 11 removes them, if that is right" {
			t.Fatalf("%+v", i)
		}
	}
	if len(p.writes) > 0 || len(p.items) != 11 {
		t.Errorf("%d removals, %d items", len(p.writes), len(p.items))
	}
	in.confirm = 11
	if p := in.plan(); len(p.writes) != 11 {
		t.Errorf("%d removals after 11 were agreed to", len(p.writes))
	}
}

func TestJournal_KeepsEntitiesApart(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		l := drawLimit(t)
		e, ok := parseRecordKey(l.entity.recordKey())
		if !ok || e != l.entity {
			t.Fatalf("%v came back as %v (%v)", l.entity, e, ok)
		}
	})
}

// The secret is the operator's to give; what the target has is not asked for again.
func TestLacking(t *testing.T) {
	t.Parallel()
	source := map[string]mechanisms{"alice": {"SCRAM-SHA-256": true, "SCRAM-SHA-512": true}, "o'bob": {"SCRAM-SHA-512": true}, "eve": {"SCRAM-SHA-256": true}}
	target := map[string]mechanisms{"alice": {"SCRAM-SHA-512": true}, "eve": {"SCRAM-SHA-256": true}}
	items := missingCredentials(source, target, map[string]bool{"o'bob": true})
	if len(items) != 2 || items[0].Name != "alice SCRAM-SHA-256" || items[1].Name != "o'bob SCRAM-SHA-512" || items[1].State != drift.Missing {
		t.Fatalf("%+v", items)
	}
	want := `kafka-configs.sh --bootstrap-server SERVER --alter --add-config 'SCRAM-SHA-512=[password=…]' --entity-type users --entity-name 'o'\''bob'`
	if items[1].Remedy != want {
		t.Error(items[1].Remedy)
	}
	unread := missingQuotaUsers(map[string]bool{"eve": true, "mallory": true}, target)
	if len(unread) != 1 || unread[0].Name != "mallory" {
		t.Errorf("%+v", unread)
	}
}
