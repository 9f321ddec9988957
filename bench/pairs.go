package main

import (
	"fmt"
	"iter"
	"slices"
)

const (
	// tolerance is the share by which the median of the pairs may be worse.
	tolerance = 0.1
	// Pairs are added until those on one side of the tolerance outnumber the others by so many. A noisy case so gets more of them.
	leadToPass, leadToFail = 5, 9
	mostPairs              = 45
)

// comparison is one figure in pairs of runs, which follow each other on the same brokers.
type comparison struct {
	what         string
	lowerIsWorse bool
	ratios       []float64 // the candidate's figure ÷ the baseline's
}

// compare pairs the n-th run of the candidate with the n-th of the baseline.
func compare[T any](what string, lowerIsWorse bool, candidate, baseline []T, figure func(T) float64) comparison {
	c := comparison{what: what, lowerIsWorse: lowerIsWorse}
	for i := range min(len(candidate), len(baseline)) {
		c.ratios = append(c.ratios, ratio(figure(candidate[i]), figure(baseline[i])))
	}
	return c
}

func (c comparison) check(name string, value float64) check {
	if c.lowerIsWorse {
		return atLeast(name, c.what, value, 1-tolerance)
	}
	return atMost(name, c.what, value, 1+tolerance)
}

// lead is the number of pairs within the tolerance, less that of the others. The median is on the side that leads.
func (c comparison) lead() (n int) {
	for _, r := range c.ratios {
		if c.check("", r).Met {
			n++
		} else {
			n--
		}
	}
	return n
}

// comparisons are the figures of one case.
type comparisons []comparison

// decided reports whether all figures have passed, one has failed, or the pairs are used up.
func (cs comparisons) decided() bool {
	least := mostPairs
	for _, c := range cs {
		least = min(least, c.lead())
	}
	return least >= leadToPass || least <= -leadToFail || len(cs[0].ratios) >= mostPairs
}

// judge returns a check of each median, and none if there are no pairs.
func (cs comparisons) judge(name string) (checks []check) {
	for _, c := range cs {
		if len(c.ratios) > 0 {
			verdict := c.check(name, median(c.ratios))
			verdict.What += fmt.Sprintf(", in %d pairs", len(c.ratios))
			verdict.Pairs = c.ratios
			checks = append(checks, verdict)
		}
	}
	return checks
}

const againstPrevious = " against the previous release"

func (t *throughput) comparisons() comparisons {
	ours, theirs := t.Copiers[lockstep], t.Copiers[previous]
	return comparisons{
		compare("speed"+againstPrevious, true, ours, theirs, run.rate),
		compare("CPU"+againstPrevious, false, ours, theirs, func(r run) float64 { return r.perRecord().copier }),
	}
}

// comparisons of steady traffic take the delay for the speed. They include the brokers, whose CPU depends on the copier's requests.
func (l *latency) comparisons() comparisons {
	ours, theirs := l.Rounds[lockstep], l.Rounds[previous]
	return comparisons{
		compare("p50"+againstPrevious, false, ours, theirs, func(d delays) float64 { return d.P50 }),
		compare("CPU"+againstPrevious, false, ours, theirs, func(d delays) float64 { return d.perRecord().copier }),
		compare("the brokers' CPU"+againstPrevious, false, ours, theirs, func(d delays) float64 { return d.perRecord().brokers }),
	}
}

// turns yields the rounds' numbers and their copiers. After the usual rounds only the two releases run, until their comparisons
// are decided. Even rounds are reversed, so that drift affects all copiers alike.
func turns(copiers []copier, rounds int, soFar func() comparisons) iter.Seq2[int, copier] {
	paired := slices.Contains(copiers, lockstep) && slices.Contains(copiers, previous)
	return func(yield func(int, copier) bool) {
		for round := 1; round <= rounds || paired && !soFar().decided(); round++ {
			order := slices.DeleteFunc(slices.Clone(copiers), func(c copier) bool { return round > rounds && !c.isLockstep() })
			if round%2 == 0 {
				slices.Reverse(order)
			}
			for _, who := range order {
				if !yield(round, who) {
					return
				}
			}
		}
	}
}
