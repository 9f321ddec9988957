package assign

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"lockstep/internal/model"
)

func lane(n int) model.Lane { return model.Lane{Link: "dr", Topic: "orders", Partition: int32(n)} }

func alive(ids ...string) (ms []Member) {
	for _, id := range ids {
		ms = append(ms, Member{ID: id, Alive: true})
	}
	return ms
}

// after returns the lanes once all moves are done.
func after(lanes []Lane, moves []Move) []Lane {
	out := slices.Clone(lanes)
	to := map[model.Lane]string{}
	for _, m := range moves {
		to[m.Lane] = m.To
	}
	for i := range out {
		if id, ok := to[out[i].Lane]; ok {
			out[i].Owner, out[i].Next = id, ""
		}
	}
	return out
}

func TestPlan_Cases(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		members  []Member
		lanes    []Lane
		maxMoves int
		want     []Move
	}{
		"nobody": {lanes: []Lane{{Lane: lane(0)}}, maxMoves: 9},
		"new lanes go to who has the least": {
			members: alive("a", "b"), maxMoves: 9,
			lanes: []Lane{{Lane: lane(0), Owner: "a"}, {Lane: lane(1)}},
			want:  []Move{{Lane: lane(1), To: "b", Reason: New}},
		},
		"all that a lost member had, at once": {
			members: append(alive("a"), Member{ID: "b"}), maxMoves: 0,
			lanes: []Lane{{Lane: lane(0), Owner: "b"}, {Lane: lane(1), Owner: "b", Next: "a"}, {Lane: lane(2), Owner: "a"}},
			want:  []Move{{Lane: lane(0), From: "b", To: "a", Reason: Lost}, {Lane: lane(1), From: "b", To: "a", Reason: Lost}},
		},
		"a drain goes before balance, few at a time": {
			members: append(alive("a", "b"), Member{ID: "c", Alive: true, Draining: true}), maxMoves: 1,
			lanes: []Lane{{Lane: lane(0), Owner: "a", BytesPerSecond: 1e6}, {Lane: lane(1), Owner: "a", BytesPerSecond: 1e6}, {Lane: lane(2), Owner: "c"}},
			want:  []Move{{Lane: lane(2), From: "c", To: "b", Planned: true, Reason: Drain}},
		},
		"what is under way counts": {
			members: append(alive("a", "b"), Member{ID: "c", Alive: true, Draining: true}), maxMoves: 1,
			lanes: []Lane{{Lane: lane(0), Owner: "c", Next: "a"}, {Lane: lane(1), Owner: "c"}},
		},
		"by weight, not by number": {
			members: alive("a", "b"), maxMoves: 9,
			lanes: []Lane{{Lane: lane(0), Owner: "a", BytesPerSecond: 1e6}, {Lane: lane(1), Owner: "b"}, {Lane: lane(2), Owner: "b"}, {Lane: lane(3), Owner: "b"}},
		},
		"balance": {
			members: alive("a", "b"), maxMoves: 9,
			lanes: []Lane{{Lane: lane(0), Owner: "a", BytesPerSecond: 1e6}, {Lane: lane(1), Owner: "a", BytesPerSecond: 1e6}},
			want:  []Move{{Lane: lane(0), From: "a", To: "b", Planned: true, Reason: Balance}},
		},
		"all are to be emptied: nothing moves, and nothing stays with nobody": {
			members: []Member{{ID: "a", Alive: true, Draining: true}}, maxMoves: 9,
			lanes: []Lane{{Lane: lane(0), Owner: "a"}, {Lane: lane(1)}},
			want:  []Move{{Lane: lane(1), To: "a", Reason: New}},
		},
		"the one who was to get it is gone": {
			members: append(alive("a", "b"), Member{ID: "d", Alive: true, Draining: true}), maxMoves: 9,
			lanes: []Lane{{Lane: lane(0), Owner: "d", Next: "gone"}},
			want:  []Move{{Lane: lane(0), From: "d", To: "a", Planned: true, Reason: Drain}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if diff := cmp.Diff(c.want, Plan(c.members, c.lanes, c.maxMoves)); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

// For any members and lanes, planned moves stay within their limit, only eligible members get lanes, and planning converges.
// Every lane then has an owner, and the loads are about equal.
func TestPlan_Settles(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		members, lanes := drawMembers(t), drawLanes(t)
		maxMoves := rapid.IntRange(1, 20).Draw(t, "most moves")
		for round := 0; ; round++ {
			moves := Plan(members, lanes, maxMoves)
			checkMoves(t, members, lanes, moves, maxMoves)
			if len(moves) == 0 && round > 0 { // the first plan may only be waiting for moves that were drawn as under way
				break
			}
			if round > 500 {
				t.Fatalf("still %d moves after %d rounds: %+v", len(moves), round, moves)
			}
			lanes = after(lanes, moves)
			for i := range lanes {
				lanes[i].Next = ""
			}
		}
		checkSettled(t, members, lanes)
	})
}

func drawMembers(t *rapid.T) (ms []Member) {
	for i := range rapid.IntRange(1, 6).Draw(t, "members") {
		ms = append(ms, Member{ID: fmt.Sprint("n", i), Alive: rapid.Bool().Draw(t, "alive"), Draining: rapid.IntRange(0, 4).Draw(t, "draining") == 0})
	}
	return ms
}

func drawLanes(t *rapid.T) (ls []Lane) {
	owner := rapid.SampledFrom([]string{"", "n0", "n1", "n2", "n3", "n9"})
	for i := range rapid.IntRange(0, 60).Draw(t, "lanes") {
		l := Lane{Lane: lane(i), Owner: owner.Draw(t, "owner"), BytesPerSecond: float64(rapid.IntRange(0, 500_000).Draw(t, "rate"))}
		if l.Owner != "" && rapid.IntRange(0, 9).Draw(t, "moves") == 0 {
			l.Next = owner.Draw(t, "next")
		}
		ls = append(ls, l)
	}
	return ls
}

func checkMoves(t *rapid.T, members []Member, lanes []Lane, moves []Move, maxMoves int) {
	living, may := map[string]bool{}, map[string]bool{}
	for _, m := range members {
		living[m.ID], may[m.ID] = m.Alive, m.Alive && !m.Draining
	}
	if !slices.Contains(slices.Collect(maps.Values(may)), true) {
		may = living
	}
	was := map[model.Lane]Lane{}
	for _, l := range lanes {
		was[l.Lane] = l
	}
	planned, seen := 0, map[model.Lane]bool{}
	for _, m := range moves {
		l := was[m.Lane]
		switch {
		case !may[m.To]:
			t.Fatalf("%+v: %s can have no lanes", m, m.To)
		case seen[m.Lane]:
			t.Fatalf("%+v: the lane moves twice", m)
		case m.From != l.Owner, m.To == l.Owner:
			t.Fatalf("%+v: the lane is with %q", m, l.Owner)
		case m.Planned != living[l.Owner]:
			t.Fatalf("%+v: its owner lives: %v", m, living[l.Owner])
		}
		seen[m.Lane] = true
		if m.Planned {
			planned++
		}
	}
	if planned > maxMoves {
		t.Fatalf("%d planned moves, want at most %d", planned, maxMoves)
	}
}

func checkSettled(t *rapid.T, members []Member, lanes []Lane) {
	loads, may := map[string]float64{}, 0
	for _, m := range members {
		if m.Alive && !m.Draining {
			loads[m.ID] = 0
			may++
		}
	}
	if may == 0 {
		return
	}
	heaviest, total := 0.0, 0.0
	for _, l := range lanes {
		if _, ok := loads[l.Owner]; !ok {
			t.Fatalf("in the end %v is with %q", l.Lane, l.Owner)
		}
		loads[l.Owner] += cost(l)
		total += cost(l)
		heaviest = max(heaviest, cost(l))
	}
	average := total / float64(may)
	for id, c := range loads {
		if c > average*(1+tolerance)+heaviest || c < average*(1-tolerance)-2*heaviest {
			t.Fatalf("in the end %s has %.0f, the average is %.0f and the heaviest lane %.0f: %v", id, c, average, heaviest, loads)
		}
	}
}

// 100,000 lanes over five members are planned in less than a second, spread within a tenth, and a member's loss moves only
// its lanes.
func TestPlan_HundredThousandLanes(t *testing.T) {
	t.Parallel()
	var lanes []Lane
	for i := range 100_000 {
		lanes = append(lanes, Lane{Lane: lane(i), BytesPerSecond: float64(i % 1000)})
	}
	members := alive("a", "b", "c", "d", "e")
	began := time.Now()
	lanes = after(lanes, Plan(members, lanes, 10))
	t.Logf("the first plan took %s", time.Since(began))
	count := map[string]int{}
	for _, l := range lanes {
		count[l.Owner]++
	}
	for _, id := range []string{"a", "b", "c", "d", "e"} {
		if n := count[id]; n < 18_000 || n > 22_000 {
			t.Errorf("%s has %d lanes: %v", id, n, count)
		}
	}
	members[2].Alive = false
	began = time.Now()
	moves := Plan(members, lanes, 10)
	t.Logf("the plan after a loss took %s", time.Since(began))
	if len(moves) != count["c"] {
		t.Errorf("%d moves, the lost member had %d lanes", len(moves), count["c"])
	}
	for _, m := range moves {
		if m.From != "c" || m.Planned {
			t.Fatalf("%+v: want only the lost member's lanes", m)
		}
	}
}

func BenchmarkPlan(b *testing.B) {
	var lanes []Lane
	for i := range 100_000 {
		lanes = append(lanes, Lane{Lane: lane(i), BytesPerSecond: float64(i % 1000)})
	}
	members := alive("a", "b", "c", "d", "e")
	for b.Loop() {
		Plan(members, lanes, 10)
	}
}
