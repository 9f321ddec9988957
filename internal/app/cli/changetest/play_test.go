package changetest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/oracle"
)

// Each history is played by a process of its own. That bounds its memory, and a panic or a hang ends only that history.

// playVariable has a job's JSON in the environment of such a process.
const playVariable = "LOCKSTEP_PLAY"

// job is a history to play.
type job struct {
	History history
	// Without a History, Seed draws one of so many Steps.
	Seed  uint64
	Steps int
	// Until ends the history at the first violation with this key, and leaves out the steps that cannot happen. It is for shrinking.
	Until   string
	OnKafka bool
	Binary  string // "" is this one
	Plant   string // the fault that Binary turns on
	File    string // for the outcome
}

// outcome is what a job has found.
type outcome struct {
	History    history // the steps that were taken
	Violations []oracle.Violation
	Reached    map[string]int
	Checks     map[oracle.Rule]int
	Rejected   string // why a step of the history cannot happen

	CPU time.Duration `json:"-"`
	Log string        `json:"-"`
}

func (o outcome) has(key string) bool {
	return slices.ContainsFunc(o.Violations, func(v oracle.Violation) bool { return v.Key() == key })
}

// check fails at each violation.
func (o outcome) check(t *testing.T) {
	t.Helper()
	for _, v := range o.Violations {
		t.Errorf("%s\n%s", v.Key(), v.Detail)
	}
}

// failedKey is the key of a failure that is not the oracle's, such as an assertion, a panic or a timeout.
const failedKey = "the history cannot be played to its end"

// play plays a job in another process.
func play(t *testing.T, j job) outcome {
	t.Helper()
	j.File = filepath.Join(t.TempDir(), "outcome.json")
	encoded, err := json.Marshal(j)
	self, selfErr := os.Executable()
	if err := errors.Join(err, selfErr); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), cmp.Or(j.Binary, self), "-test.run=^TestChanges_FewSteps$", "-test.v", "-test.timeout=15m")
	cmd.Env = append(os.Environ(), playVariable+"="+string(encoded), plantVariable+"="+j.Plant, "GOMAXPROCS=1", "GOGC=400", "GOMEMLIMIT=1GiB")
	log, failure := cmd.CombinedOutput()
	o := outcome{Log: string(log)}
	stored, err := os.ReadFile(j.File)
	if err := errors.Join(err, json.Unmarshal(stored, &o)); err != nil {
		t.Fatalf("the history did not start: %v, %v\n%s", failure, err, log)
	}
	if o.Rejected != "" {
		t.Fatal(o.Rejected)
	}
	o.CPU = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	if failure != nil {
		o.Violations = append(o.Violations, oracle.Violation{Kind: failedKey, Detail: lastWords(o.Log)})
	}
	return o
}

// lastWords returns the end of a log, before that of the node.
func lastWords(log string) string {
	if i := strings.Index(log, "\npanic: "); i >= 0 {
		return log[i:min(len(log), i+3000)]
	}
	log, _, _ = strings.Cut(log, `level=INFO msg="lockstep starts"`)
	lines := strings.Split(log, "\n")
	return strings.Join(lines[max(0, len(lines)-40):len(lines)-1], "\n")
}

// playHere is the work of the process that play starts.
func playHere(t *testing.T, encoded string) {
	var j job
	if err := json.Unmarshal([]byte(encoded), &j); err != nil {
		t.Fatal(err)
	}
	if j.History.With == nil {
		j.History.With = drawOptions(rand.New(rand.NewPCG(j.Seed, 0)))
	}
	j.store(t, outcome{History: history{With: j.History.With}})
	if j.OnKafka {
		j.run(t)
	} else {
		kafkatest.Simulate(t, j.run)
	}
}

func (j job) run(t *testing.T) {
	s := newSimulation(t, j.History.With, j.OnKafka)
	logged, rejected := 0, ""
	save := func() outcome {
		o := outcome{History: s.history, Violations: s.oracle.Violations, Reached: s.reached, Checks: s.oracle.Checks, Rejected: rejected}
		for _, v := range o.Violations[logged:] {
			s.logf("VIOLATION of %s\n%s", v.Key(), v.Detail)
		}
		logged = len(o.Violations)
		j.store(t, o)
		return o
	}
	defer save()
	if s.upkeep != nil {
		j.Steps /= 3 // each changes all topics
	}
	for i := range max(len(j.History.Steps), j.Steps) {
		var a *action
		var next step
		if j.Steps > 0 {
			a, next = s.drawStep(j.Seed)
		} else {
			a, next = s.find(j.History.Steps[i])
		}
		switch {
		case a != nil:
			s.take(a, next, func() { save() })
		case j.Until == "":
			rejected = fmt.Sprintf("%s\n\nStep %d, %q, is not one of those above, which are all that can happen then.", strings.Join(s.offered(), "\n"), i+1, j.History.Steps[i])
			return
		}
		if save().has(j.Until) {
			return
		}
	}
	if s.upkeep == nil {
		s.recover()
	}
}

func (j job) store(t *testing.T, o outcome) {
	encoded, err := json.Marshal(o)
	if err := errors.Join(err, os.WriteFile(j.File, encoded, 0o600)); err != nil {
		t.Error(err)
	}
}
