package changetest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/test/kafkatest"
)

// stepsOfASeed is the length of a drawn history, before the faults end.
const stepsOfASeed = 18

func TestChanges_FewSteps(t *testing.T) {
	if encoded := os.Getenv(playVariable); encoded != "" {
		playHere(t, encoded)
		return
	}
	t.Parallel()
	explore(t, job{Seed: 65, Steps: stepsOfASeed}, job{Seed: 2, Steps: stepsOfASeed, History: history{With: []string{withUpkeep}}})
}

// LOCKSTEP_CHANGE_SEED sets the first seed, and LOCKSTEP_CHANGE_SEEDS their number.
func TestChanges_ManySteps(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	first, firstErr := strconv.ParseUint(cmp.Or(os.Getenv("LOCKSTEP_CHANGE_SEED"), "100"), 10, 64)
	seeds, seedsErr := strconv.ParseUint(cmp.Or(os.Getenv("LOCKSTEP_CHANGE_SEEDS"), "6"), 10, 64)
	if err := errors.Join(firstErr, seedsErr); err != nil {
		t.Fatal(err)
	}
	var jobs []job
	for i := range seeds {
		jobs = append(jobs, job{Seed: first + i, Steps: stepsOfASeed})
	}
	explore(t, jobs...)
}

func TestChanges_OnRealKafka(t *testing.T) {
	kafkatest.Long(t)
	kafkatest.Require(t)
	t.Parallel()
	explore(t, job{Seed: 106, Steps: 21, History: history{With: []string{withUpkeep}}, OnKafka: true}, job{Seed: 107, Steps: 12, OnKafka: true})
}

// tally sums up the outcomes of some histories.
type tally struct {
	mu        sync.Mutex // guards the fields below
	histories int
	cpu       time.Duration
	counts    map[string]int
	pairs     map[string]int  // of options
	shrunk    map[string]bool // by key
}

// explore plays histories, and fails at each violation. It shrinks the first history that has it.
func explore(t *testing.T, jobs ...job) {
	t.Helper()
	sum := &tally{counts: map[string]int{}, pairs: map[string]int{}, shrunk: map[string]bool{}}
	t.Cleanup(func() { t.Log(sum) })
	for _, j := range jobs {
		t.Run(fmt.Sprint(j.Seed), func(t *testing.T) {
			t.Parallel()
			o := play(t, j)
			sum.add(o)
			if dir := os.Getenv("LOCKSTEP_E2E_LOGS"); dir != "" && len(o.Violations) > 0 { // another play may take another course
				if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("seed-%d.log", j.Seed)), []byte(o.Log), 0o600); err != nil {
					t.Error(err)
				}
			}
			for _, v := range o.Violations {
				t.Errorf("seed %d violates %s\n%s\n\n%s", j.Seed, v.Key(), v.Detail, sum.shrink(t, j, o.History, v.Key()))
			}
		})
	}
}

func (s *tally) add(o outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.histories++
	s.cpu += o.CPU
	for name, n := range o.Reached {
		s.counts[name] += n
	}
	for _, option := range o.History.With {
		s.counts["with: "+option]++
	}
	for _, pair := range pairsOf(o.History.With) {
		s.pairs[pair]++
	}
	for rule, n := range o.Checks {
		s.counts[fmt.Sprintf("rule %d is checked", rule)] += n
	}
	for _, v := range o.Violations {
		s.counts["violation of "+v.Key()]++
	}
}

// shrink returns a shorter history with the same violation, or the history itself if that was done for another seed.
func (s *tally) shrink(t *testing.T, j job, h history, key string) history {
	s.mu.Lock()
	done := s.shrunk[key] || j.OnKafka
	s.shrunk[key] = true
	s.mu.Unlock()
	if done {
		return h
	}
	return shrink(h, 40, func(shorter history) (history, bool) {
		o := play(t, job{History: shorter, Until: key})
		return o.History, o.has(key)
	})
}

func (s *tally) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	text := fmt.Sprintf("%d histories took %.1f CPU seconds each, and reached:\n", s.histories, s.cpu.Seconds()/float64(max(s.histories, 1)))
	for _, name := range slices.Sorted(maps.Keys(s.counts)) {
		text += fmt.Sprintf("%7d  %s\n", s.counts[name], name)
	}
	all := pairsOf(optionNames())
	missed := xslices.Filter(all, func(pair string) bool { return s.pairs[pair] == 0 })
	text += fmt.Sprintf("%d of the %d pairs of options were drawn", len(all)-len(missed), len(all))
	if len(missed) > 0 {
		text += ", but not " + strings.Join(missed, "; ")
	}
	return text
}
