package archives_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/internal/test/kafkatest"
)

const (
	historySteps = 30
	// historyEvery is so long that a writer which stands by never takes over: it counts that wait on the real clock.
	historyEvery = 10 * time.Minute
	shortKeepFor = 2 * time.Hour
)

func TestHistory_ReadersAgreeWithTheLedger(t *testing.T) {
	t.Parallel()
	kafkatest.NoRace(t)
	playHistories(t, 44, 48, 49) // together they have every kind of step
}

// LOCKSTEP_ARCHIVE_SEED sets the first seed, and LOCKSTEP_ARCHIVE_SEEDS their number.
func TestHistory_ManySeeds(t *testing.T) {
	t.Parallel()
	kafkatest.Long(t)
	first := seedSetting(t, "LOCKSTEP_ARCHIVE_SEED", 101)
	var seeds []uint64
	for i := range seedSetting(t, "LOCKSTEP_ARCHIVE_SEEDS", 20) {
		seeds = append(seeds, first+i)
	}
	playHistories(t, seeds...)
}

func seedSetting(t *testing.T, name string, fallback uint64) uint64 {
	t.Helper()
	if os.Getenv(name) == "" {
		return fallback
	}
	n, err := strconv.ParseUint(os.Getenv(name), 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

func playHistories(t *testing.T, seeds ...uint64) {
	t.Helper()
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			h := newHistory(t, seed)
			defer func() { t.Logf("the history:\n%s", strings.Join(h.told, "\n")) }()
			h.play()
		})
	}
}

// history draws what happens to an archive, notes it in a ledger, and compares the commands that read the archive with that.
type history struct {
	*testing.T
	ledger
	random *rand.Rand
	told   []string

	src   *kafkatest.Fake
	empty *kafkatest.Fake // the target of plans
	store *mirroredStore
	full  bool
	lake  *lake // the place that exports share

	now             time.Time // of the writers
	writer, standby *historyWriter
}

func newHistory(t *testing.T, seed uint64) *history {
	t.Helper()
	h := &history{T: t, random: rand.New(rand.NewPCG(seed, 0)), store: newMirroredStore(t), lake: newLake(t),
		now: time.Now().Add(-60 * 24 * time.Hour).Truncate(time.Hour)}
	h.src, h.empty = kafkatest.FakePair(t, kfake.NumBrokers(1))
	h.source = make(map[string]sourceTopic)
	// With 8 hours, not every commit is followed by a state.
	h.keepFor = pick(h, []time.Duration{0, shortKeepFor, 8 * time.Hour})
	h.tell("keep_for is %s", h.keepFor)
	return h
}

// historyAction is a kind of step. do returns false, and changes nothing, if the step cannot happen now.
type historyAction struct {
	weight int
	do     func() bool
}

func (h *history) play() {
	h.create("orders")
	h.create("users")
	h.writer = h.startWriter(selection{include: []string{".*"}})
	h.commit()
	actions := []historyAction{
		{4, h.produceSome}, {3, h.createSome}, {4, h.deleteSome}, {2, h.recreateSome}, {2, h.trimSome},
		{5, h.editSelection}, {2, h.startSecondWriter}, {3, h.stopOneWriter}, {3, h.killWriter},
		{3, h.letTimePass}, {2, h.fillStore}, {4, h.makeRoom},
		{8, h.restoreIntoSource}, {8, h.resumeRestore}, {2, h.repeatRestore}, {3, h.restoreElsewhere},
	}
	var weighted []func() bool
	for _, a := range actions {
		weighted = append(weighted, slices.Repeat([]func() bool{a.do}, a.weight)...)
	}
	for steps := 0; steps < historySteps; {
		if !pick(h, weighted)() {
			continue
		}
		steps++
		if h.chance(3, 4) {
			h.commit()
		}
	}
	h.makeRoom()
	h.commit()
	h.checkExport(h.lake)
	h.restoreElsewhere()
}

func (h *history) tell(format string, args ...any) {
	h.told = append(h.told, fmt.Sprintf(format, args...))
}

func (h *history) must(err error) {
	if h.Helper(); err != nil {
		h.Fatal(err)
	}
}

func (h *history) chance(n, of int) bool { return h.random.IntN(of) < n }

func pick[T any](h *history, from []T) T { return from[h.random.IntN(len(from))] }
