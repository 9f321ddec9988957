package changetest

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// history is a sequence of steps in an operator's words. Its text has a line for each, after a line with its options.
type history struct {
	With  []string // the applications and options
	Steps []string
}

// The options of a history, beside the names of its applications.
const (
	withPreserve   = "preserve"    // offsets: preserve
	withWhole      = "whole"       // transactions: whole
	withNoMarkers  = "no-markers"  // markers: none
	withTwoBrokers = "two-brokers" // in each cluster
	withBusy       = "busy"        // the website writes enough to exceed the smallest reserve
	// withUpkeep has no running applications. Its steps change topics, ACLs and quotas on both clusters; see draw_test.go.
	withUpkeep = "upkeep"
)

func optionNames() []string {
	names := []string{withPreserve, withWhole, withNoMarkers, withTwoBrokers, withBusy, withUpkeep}
	for _, app := range allApplications() {
		names = append(names, app.name)
	}
	return names
}

// drawOptions chooses a few options, so that rare combinations get their turn.
func drawOptions(rnd *rand.Rand) (with []string) {
	if rnd.IntN(10) == 0 {
		return []string{withUpkeep}
	}
	apps := allApplications()
	apps = slices.DeleteFunc(apps, func(a *app) bool { return !a.selected })
	for _, i := range rnd.Perm(len(apps))[:1+rnd.IntN(3)] {
		with = append(with, apps[i].name)
	}
	for _, option := range []struct {
		name  string
		oneIn int
	}{{"logs", 3}, {withPreserve, 5}, {withWhole, 6}, {withTwoBrokers, 5}} {
		if rnd.IntN(option.oneIn) == 0 {
			with = append(with, option.name)
		}
	}
	if slices.Contains(with, withPreserve) && slices.Contains(with, "clicks") && rnd.IntN(2) == 0 {
		with = append(with, withBusy)
	}
	if slices.Contains(with, withWhole) { // kfake's coordinators are not the leaders of the __consumer_offsets that it is given
		with = slices.DeleteFunc(with, func(option string) bool { return option == withTwoBrokers })
	} else if rnd.IntN(8) == 0 {
		with = append(with, withNoMarkers)
	}
	return with
}

// pairsOf names each pair among some options that a seed can draw together.
func pairsOf(options []string) (pairs []string) {
	options = slices.Sorted(slices.Values(options))
	for i, first := range options {
		for _, second := range options[i+1:] {
			apart := second == withWhole && (first == withTwoBrokers || first == withNoMarkers)
			if !apart && first != withUpkeep && second != withUpkeep {
				pairs = append(pairs, first+" and "+second)
			}
		}
	}
	return pairs
}

func (h history) has(option string) bool { return slices.Contains(h.With, option) }

func (h history) String() string {
	return strings.Join(append([]string{"with: " + strings.Join(h.With, " ")}, h.Steps...), "\n") + "\n"
}

// parseHistory reads the text of a history. Lines that start with # are comments.
func parseHistory(text string) (h history, err error) {
	for n, line := range strings.Split(strings.TrimPrefix(text, "\ufeff"), "\n") {
		line = strings.Join(strings.Fields(line), " ")
		switch key, value, _ := strings.Cut(line, ":"); {
		case line == "" || line[0] == '#':
		case key == "with":
			for _, option := range strings.Fields(strings.ReplaceAll(value, ",", " ")) {
				if !slices.Contains(optionNames(), option) {
					return h, fmt.Errorf("line %d: unknown option %q; the options are: %s", n+1, option, strings.Join(optionNames(), " "))
				}
				h.With = append(h.With, option)
			}
		default:
			h.Steps = append(h.Steps, line)
		}
	}
	if len(h.With) == 0 {
		return h, fmt.Errorf("no line names the options, as in %q", "with: orders")
	}
	return h, nil
}

// shrink drops steps and options from a history for as long as it still fails, and tries at most so many histories. fails returns
// the steps that it took before the failure.
func shrink(h history, tries int, fails func(history) (history, bool)) history {
	try := func(shorter history) bool {
		if tries--; tries < 0 {
			return false
		}
		taken, failed := fails(shorter)
		if failed {
			h = taken
		}
		return failed
	}
	for size := max(1, len(h.Steps)/3); size > 0; size /= 2 {
		for from := 0; from < len(h.Steps); {
			if !try(history{With: h.With, Steps: slices.Concat(h.Steps[:from], h.Steps[min(from+size, len(h.Steps)):])}) {
				from += size
			}
		}
	}
	for _, option := range h.With {
		if rest := slices.DeleteFunc(slices.Clone(h.With), func(o string) bool { return o == option }); len(rest) > 0 {
			try(history{With: rest, Steps: h.Steps})
		}
	}
	return h
}

func TestParseHistory(t *testing.T) {
	t.Parallel()
	want := history{With: []string{"orders", "preserve"}, Steps: []string{"the node dies", "lockstep topics pause dr:t.orders"}}
	got, err := parseHistory("\ufeff# why\r\nwith: orders,  preserve\r\n\r\n  the node  dies \r\nlockstep topics pause dr:t.orders")
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
	if again, err := parseHistory(want.String()); err != nil || !cmp.Equal(want, again) {
		t.Errorf("its own text gives %+v, %v", again, err)
	}
	for text, says := range map[string]string{"": "no line names the options", "# x\nwith: order": `line 2: unknown option "order"`} {
		if _, err := parseHistory(text); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v, want %q", text, err, says)
		}
	}
}

func TestDrawOptions_DrawsEachPair(t *testing.T) {
	t.Parallel()
	var drawn []string
	for seed := range uint64(3000) {
		drawn = append(drawn, pairsOf(drawOptions(rand.New(rand.NewPCG(seed, 0))))...)
	}
	slices.Sort(drawn)
	if diff := cmp.Diff(pairsOf(optionNames()), slices.Compact(drawn)); diff != "" {
		t.Error(diff)
	}
}

func TestShrink_KeepsOnlyWhatTheFailureNeeds(t *testing.T) {
	t.Parallel()
	h := history{With: []string{"orders", "clicks", "preserve"}, Steps: strings.Split("abcdefghijklmnopqr", "")}
	tries := 0
	fails := func(h history) (history, bool) {
		tries++
		return h, h.has("clicks") && regexp.MustCompile("c.*d.*p").MatchString(strings.Join(h.Steps, ""))
	}
	if got := shrink(h, 40, fails).String(); got != "with: clicks\nc\nd\np\n" {
		t.Errorf("after %d tries:\n%s", tries, got)
	}
	tries = 0
	if shrink(h, 3, fails); tries != 3 {
		t.Errorf("%d tries, want 3", tries)
	}
}
