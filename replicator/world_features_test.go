package replicator

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/offsetsync"
)

// feature is a part of the product that only some runs use. It adds steps to a world and checks to the judge.
type feature interface {
	steps() []worldStep
	// configure changes the options of a process that is about to start.
	configure(p *proc, opt *Options)

	// sent is called for each batch that a process sends to a target, and appended for each of the link's that the target writes.
	sent(p *proc, t *target, b stored)
	appended(t *target, b stored)
	// landed is called for each record of the state topic, with the parts of its key, and opened for each valid opening.
	landed(key []string, value []byte)
	opened(t *target, o storedOpening)

	// heal ends the feature's faults. round is its share of [world.round], and restless says what it still waits for.
	heal()
	round(p *proc)
	restless(p *proc, i int) string

	// ends reports whether a lane is right to stay in a state in which it copies nothing.
	ends(p *proc, i int, s model.LaneStatus) bool
	// omits reports whether a committed record below the cursor is right to be neither copied nor in a gap.
	omits(tr *truth) bool
	// outdated reports whether a gap may cover records that were copied.
	outdated(g model.Gap) bool
	// judge checks a lane's stored state when the world has come to rest.
	judge(i int, st offsetsync.LaneState)
}

// noFeature has the methods that a feature does not need.
type noFeature struct{}

func (noFeature) configure(*proc, *Options)              {}
func (noFeature) sent(*proc, *target, stored)            {}
func (noFeature) appended(*target, stored)               {}
func (noFeature) landed([]string, []byte)                {}
func (noFeature) opened(*target, storedOpening)          {}
func (noFeature) heal()                                  {}
func (noFeature) round(*proc)                            {}
func (noFeature) ends(*proc, int, model.LaneStatus) bool { return false }
func (noFeature) omits(*truth) bool                      { return false }
func (noFeature) outdated(model.Gap) bool                { return false }
func (noFeature) judge(int, offsetsync.LaneState)        {}

// storedOpening is what the judge reads of an opening in the state topic.
type storedOpening struct {
	Origin   model.Cursor         `json:"origin"`
	Rules    uint64               `json:"rules,string"`
	Anew     bool                 `json:"anew"`
	Adoption *offsetsync.Adoption `json:"adoption"`

	Provisional bool             `json:"provisional"`
	PadTo       int64            `json:"pad_to"`
	Continued   bool             `json:"continued"`
	ShiftCause  model.ShiftCause `json:"shift_cause"`
}

// uses says which features a run has.
type uses struct{ commands, rules, stopAt, noIDs, adoption, sameOffsets, plain bool }

func (w *world) addFeatures() {
	add := func(used bool, build func(*world) feature) {
		if used {
			w.features = append(w.features, build(w))
		}
	}
	u := w.traits.uses
	add(u.commands, newOperator)
	add(u.rules, newRuleChanges)
	add(u.stopAt, newStopTimes)
	add(u.noIDs, newTopicNames)
	add(u.adoption, newOtherProgram)
	add(u.sameOffsets, newSameOffsets)
}

// reach notes that the run has come to a situation which a test wants some runs to have.
func (w *world) reach(what string) {
	w.logf("reached: %s", what)
	w.reached[what] = true
}

// status returns what a process shows of a lane, and the zero value if it does not have it.
func (p *proc) status(i int) model.LaneStatus {
	_, lanes := p.m.Lanes()
	for s := range lanes {
		if s.Lane == p.w.targets[i].lane {
			return s
		}
	}
	return model.LaneStatus{}
}

// endedByFeature reports whether a feature explains why a process does not copy a lane.
func (p *proc) endedByFeature(i int) bool {
	return slices.ContainsFunc(p.w.features, func(f feature) bool { return f.ends(p, i, p.status(i)) })
}

func (w *world) omitted(tr *truth) bool {
	return slices.ContainsFunc(w.features, func(f feature) bool { return f.omits(tr) })
}

func (w *world) outdated(g model.Gap) bool {
	return slices.ContainsFunc(w.features, func(f feature) bool { return f.outdated(g) })
}

// wipedKey is the key passed to the features' landed when the state topic is deleted.
const wipedKey = "wiped"

// unblocked returns t, or the task that t might wait for. Storing cursors and trimming exclude each other through channels, and
// waiting at one would block the only thread. Runs without features never start such tasks together.
func (p *proc) unblocked(t *task) *task {
	if len(p.w.features) == 0 || !slices.Contains([]string{"flush", "finish", "trim", "spawned", "command", "stop_at"}, t.name) {
		return t
	}
	if p.saver != nil {
		return p.saver
	}
	if i := slices.IndexFunc(p.tasks, func(x *task) bool { return x.name == "trim" }); i >= 0 {
		return p.tasks[i]
	}
	return t
}

// noteSaver remembers which task is storing cursors, after t has run.
func (p *proc) noteSaver(t *task) {
	if len(p.m.recorder.flushing) == 0 {
		p.saver = nil
	} else if p.saver == nil {
		p.saver = t
	}
}

// stepCalm lets a process open its lanes and copy without a fault. Most of what features do starts from a lane that copies.
func (w *world) stepCalm() {
	w.stepStart()
	p, ok := w.pickProc(func(p *proc) bool { return !p.failover })
	if !ok {
		return
	}
	i := w.pickLane()
	w.targets[i].leaderless, w.targets[i].weak, w.targets[i].refuses = false, false, 0
	w.sources[i].append(-1, 1+w.choose.pick(3))
	p.finishTask("own")
	p.work(i)
	if p.alive && owns(p) && !p.has("flush") && !p.has("finish") && !p.has("trim") && w.choose.pick(2) == 0 {
		p.start("flush", p.m.Flush)
		p.finishTask("flush")
	}
}

// work gives a lane enough turns to be opened and to copy, or to stop at a record that it cannot copy.
func (p *proc) work(i int) {
	for range 3 {
		p.advanceWaiting()
		p.finishTask("enter")
		p.finishTask("repair")
		if p.alive && owns(p) {
			p.copy(i, 4)
		}
	}
}

// advanceWaiting lets each task that may wait make some calls.
func (p *proc) advanceWaiting() {
	for _, t := range slices.Clone(p.tasks) {
		if p.mayWait(t) {
			p.advanceTask(t, 12)
		}
	}
}

// mayWait reports whether a task can wait for what only the world's other steps bring, so that it cannot be run to its end.
func (p *proc) mayWait(t *task) bool {
	return len(p.w.features) > 0 && (t.name == "spawned" || t.name == "command")
}

// featureCase describes the runs of one feature.
type featureCase struct {
	name    string
	use     func(*uses)
	reaches []string // each in at least one of the short test's runs
	faults  []fault
}

func featureCases() []featureCase {
	return []featureCase{commandsCase(), rulesCase(), stopAtCase(), noIDsCase(), adoptionCase(), sameOffsetsCase(), plainOffsetsCase()}
}

// world returns the run of a seed. Every other run has further features.
func (c featureCase) world(sh *shared, seed uint64, f fault) *world {
	choose := newSeeded(seed)
	t := traitsOf(choose, seed)
	if seed%2 == 0 {
		yes := func() bool { return choose.pick(3) == 0 }
		t.uses = uses{commands: yes(), rules: yes(), stopAt: yes(), noIDs: yes(), adoption: yes()}
	}
	c.use(&t.uses)
	t.settleOffsets(seed)
	if t.uses.stopAt { // records that arrive long after their timestamps are not promised to be copied
		t.aged = false
	}
	if t.uses.adoption { // the leader epochs of another program's copy are not known, and neither is the copy after a wipe
		t.truncations, t.wiped, t.manyRecords = false, false, false
	}
	return newWorld(sh, choose, f, t)
}

// run makes runs, and returns how many of them reached each situation. LOCKSTEP_WORLD_SEED makes one run.
func (c featureCase) run(t *testing.T, first, runs uint64) map[string]int {
	t.Helper()
	if s, err := strconv.ParseUint(os.Getenv("LOCKSTEP_WORLD_SEED"), 10, 64); err == nil {
		first, runs = s, 1
	}
	sh, reached, failed := newShared(t), make(map[string]int), 0
	for seed := first; seed < first+runs && failed < 5; seed++ {
		w := c.world(sh, seed, noFault)
		if why := live(w); why != "" {
			failed++
			t.Errorf("%s, LOCKSTEP_WORLD_SEED=%d: %s\n%s", c.name, seed, why, retold(c.world(sh, seed, noFault)))
		}
		for what := range w.reached {
			reached[what]++
		}
	}
	return reached
}

// featureRuns is how many runs each feature has in the short test.
const featureRuns = 140

func TestWorld_Features(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	for _, c := range featureCases() {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			reached := c.run(t, 1, featureRuns)
			for _, what := range c.reaches {
				t.Logf("%d runs: %s", reached[what], what)
				if reached[what] == 0 && os.Getenv("LOCKSTEP_WORLD_SEED") == "" {
					t.Errorf("no run reached %q", what)
				}
			}
		})
	}
}

func TestWorld_FeaturesInManyRuns(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	first := uint64(featureRuns + 1)
	if s, err := strconv.ParseUint(os.Getenv("LOCKSTEP_WORLD_FROM"), 10, 64); err == nil {
		first = s
	}
	for _, c := range featureCases() {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			c.run(t, first, manyRuns()/3)
		})
	}
}

func TestWorld_FindsEveryFaultOfAFeature(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	const within = 1000
	for _, c := range featureCases() {
		for _, f := range c.faults {
			t.Run(strings.ReplaceAll(string(f), " ", "_"), func(t *testing.T) {
				t.Parallel()
				sh := newShared(t)
				for seed := range uint64(within) {
					if why := live(c.world(sh, seed, f)); why != "" && live(c.world(sh, seed, noFault)) == "" {
						t.Logf("found after %d runs: %s", seed+1, why)
						return
					}
				}
				t.Errorf("%q was put in, and %d runs did not find it", f, within)
			})
		}
	}
}
