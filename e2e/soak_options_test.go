package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
)

// soakOption is a feature that a soak may have. Its faults come in the order of soakOptions.
type soakOption struct {
	name    string
	feature func(*testing.T) soakFeature
}

func soakOptions() []soakOption {
	return []soakOption{
		{"rack", withRack}, {"preserve", withPreservedOffsets}, {"whole", withWholeTransactions}, {"upgrade", withUpgrade},
		{"five", withFiveNodes}, {"wide", withManyPartitions}, {"secure", withSecurity}, {"wave", withWave},
		{"unclean", withUncleanElections}, {"trips", withTwoRoundTrips},
	}
}

// soakSeries is the number of seeds that together draw every option: 1 to 6, 7 to 12, and so on.
const soakSeries = 6

// drawSoakOptions gives one seed of a series the large soak, and deals each other option to two of the remaining seeds.
func drawSoakOptions(seed uint64) []string {
	r := rand.New(rand.NewPCG((seed-1)/soakSeries, 6))
	hands := make([][]string, soakSeries-1)
	for _, name := range []string{"upgrade", "preserve", "whole", "unclean", "secure", "wave", "trips", "rack"} {
		open := r.Perm(len(hands))
		slices.SortStableFunc(open, func(a, b int) int { return len(hands[a]) - len(hands[b]) })
		for _, i := range open[:2] {
			hands[i] = append(hands[i], name)
		}
	}
	return append(hands, []string{"five", "wide"})[(seed-1)%soakSeries]
}

// chosenSoakFeatures returns those of the options in LOCKSTEP_SOAK_WITH, or else of the seed.
func chosenSoakFeatures(t *testing.T, seed uint64) (features []soakFeature) {
	names := strings.Fields(strings.ReplaceAll(os.Getenv("LOCKSTEP_SOAK_WITH"), ",", " "))
	if len(names) == 0 {
		names = drawSoakOptions(seed)
	}
	if err := checkSoakOptions(names); err != nil {
		t.Fatalf("WITH: %v", err)
	}
	t.Logf("make soak SEED=%d WITH='%s'", seed, strings.Join(names, " "))
	for _, o := range soakOptions() {
		if slices.Contains(names, o.name) {
			features = append(features, o.feature(t))
		}
	}
	return features
}

func checkSoakOptions(names []string) error {
	known := []string{"none"}
	for _, o := range soakOptions() {
		known = append(known, o.name)
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return fmt.Errorf("unknown option %q; the options are: %s", name, strings.Join(known, " "))
		}
	}
	return nil
}

func TestDrawSoakOptions_ASeriesHasEveryOption(t *testing.T) {
	t.Parallel()
	for first := uint64(1); first < 20*soakSeries; first += soakSeries {
		var drawn []string
		for seed := first; seed < first+soakSeries; seed++ {
			names := drawSoakOptions(seed)
			if err := checkSoakOptions(names); err != nil {
				t.Errorf("seed %d: %v", seed, err)
			}
			drawn = append(drawn, names...)
		}
		for _, o := range soakOptions() {
			if !slices.Contains(drawn, o.name) {
				t.Errorf("the series from seed %d lacks %s", first, o.name)
			}
		}
	}
}
