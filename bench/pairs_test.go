package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// pairsOf runs a case in which the previous release always has a speed and a CPU time of 1, and returns its result.
func pairsOf(ours func(round int) (speed, cpu float64)) (*result, int) {
	t := &throughput{Copiers: map[copier][]run{}}
	for round, who := range turns([]copier{lockstep, previous}, 3, t.comparisons) {
		speed, cpu := 1.0, 1.0
		if who == lockstep {
			speed, cpu = ours(round)
		}
		t.Copiers[who] = append(t.Copiers[who], runsAt(cpu, 100, speed)...)
	}
	return resultOf(throughputCase{name: "x"}, t.Copiers), len(t.Copiers[lockstep])
}

func TestPairs_Verdict(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		speeds, cpus []float64 // the last one repeats
		pairs        int
		missed       string
	}{
		"the same":      {[]float64{1}, []float64{1}, 5, ""},
		"much better":   {[]float64{2}, []float64{0.5}, 5, ""},
		"just within":   {[]float64{0.91}, []float64{1.09}, 5, ""},
		"one pause":     {[]float64{1, 0.2, 1}, []float64{1}, 7, ""},
		"a bad start":   {[]float64{0.5, 0.5, 0.5, 0.5, 0.5, 1}, []float64{1}, 15, ""},
		"slower":        {[]float64{0.89}, []float64{1}, 9, "speed against the previous release, in 9 pairs is 0.89"},
		"costlier":      {[]float64{1}, []float64{1.11}, 9, "CPU against the previous release, in 9 pairs is 1.11"},
		"a lucky start": {[]float64{1, 1, 1, 1, 0.8}, []float64{1}, 17, "speed"},
		"at the limit":  {slices.Repeat([]float64{0.89, 0.91}, 30), []float64{1}, mostPairs, "in 45 pairs is 0.89"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, pairs := pairsOf(func(round int) (float64, float64) {
				return tc.speeds[min(round, len(tc.speeds))-1], tc.cpus[min(round, len(tc.cpus))-1]
			})
			wantMissed(t, r, tc.missed)
			if pairs != tc.pairs {
				t.Errorf("%d pairs, want %d", pairs, tc.pairs)
			}
		})
	}
}

// On a shared machine, the speed ratios of real pairs have a standard deviation of up to a fifth.
func TestPairs_AreRarelyWrongUnderNoise(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(1, 2))
	for _, speed := range []float64{1, 0.8} {
		wrong := 0
		for range 1000 {
			r, _ := pairsOf(func(int) (float64, float64) { return speed * math.Exp(0.2*rng.NormFloat64()), 1 })
			if passed := r.verdict() == nil; passed != (speed == 1) {
				wrong++
			}
		}
		if wrong > 20 {
			t.Errorf("%d of 1,000 verdicts on a speed of %g are wrong", wrong, speed)
		}
	}
}

func TestTurns(t *testing.T) {
	t.Parallel()
	for want, copiers := range map[string][]copier{
		"1 lockstep, 1 previous, 1 mm2, 2 mm2, 2 previous, 2 lockstep, 3 lockstep, 3 previous, 4 previous, 4 lockstep": {lockstep, previous, mirrorMaker},
		"1 lockstep, 1 mm2, 2 mm2, 2 lockstep": {lockstep, mirrorMaker},
		"1 previous, 2 previous":               {previous},
	} {
		var got []string
		soFar := func() comparisons { // decided after ten runs
			return comparisons{{ratios: slices.Repeat([]float64{1}, len(got)/2)}}
		}
		for round, who := range turns(copiers, 2, soFar) {
			got = append(got, fmt.Sprint(round, " ", who))
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%v run as %v", copiers, got)
		}
	}
}
