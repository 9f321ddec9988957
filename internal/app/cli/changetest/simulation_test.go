package changetest

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/cut"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/oracle"
	"lockstep/internal/test/soakcheck"
)

// simulation plays one history. One goroutine takes the steps and drives the applications, so they rest whenever it does not call pass.
type simulation struct {
	t       *testing.T
	history history // the steps taken so far
	oracle  *oracle.Oracle
	reached map[string]int // actions and faults
	began   time.Time

	sites [2]*site
	apps  []*app
	machines
	operator
	upkeep *draw // only with withUpkeep, which uses nothing of the above
}

// site is one cluster, with what is wrong there.
type site struct {
	*cluster
	fake  *kafkatest.Fake // nil for Kafka
	fault fault
}

// newSimulation starts the clusters, the node and the applications of a history.
func newSimulation(t *testing.T, with []string, onKafka bool) *simulation {
	t.Helper()
	s := &simulation{t: t, history: history{With: with}, oracle: oracle.New(), reached: map[string]int{}, began: time.Now()}
	if s.history.has(withUpkeep) {
		s.upkeep = startUpkeep(t, onKafka)
		return s
	}
	s.startClusters(onKafka)
	s.operator = operator{link: "dr", reverse: "back", exports: t.TempDir(), runs: map[string]*runNote{}}
	for _, a := range allApplications() {
		if s.history.has(a.name) {
			s.install(a)
		}
	}
	s.startMachines()
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		l, _ := s.status()
		return l.State == "copying" || len(s.selectedApps()) == 0, fmt.Sprintf("%+v", l)
	})
	s.observe()
	for p := range s.programs() {
		if !p.later {
			s.start(p, oracle.A)
		}
	}
	s.pass(6 * time.Second)
	s.look()
	return s
}

func (s *simulation) startClusters(onKafka bool) {
	if onKafka {
		for i, c := range kafkatest.StartAll(s.t, kafkatest.Options{}, kafkatest.Options{}) {
			s.sites[i] = &site{cluster: newCluster(s.t, c)}
			kafkatest.Eventually(s.t, time.Minute, func() (bool, string) { // the first request creates __consumer_offsets
				_, err := s.sites[i].admin.FetchOffsets(s.t.Context(), "none")
				return err == nil || errors.Is(err, kerr.GroupIDNotFound), fmt.Sprint(err)
			})
		}
		return
	}
	options := []kfake.Opt{kfake.NumBrokers(1)}
	if s.history.has(withTwoBrokers) {
		options = []kfake.Opt{kfake.NumBrokers(2)}
	}
	if s.history.has(withWhole) {
		options = append(options, kfake.SeedTopics(1, cut.OffsetsTopic))
	}
	a, b := kafkatest.FakePair(s.t, options...)
	s.sites = [2]*site{{cluster: newCluster(s.t, a), fake: a}, {cluster: newCluster(s.t, b), fake: b}}
}

func (s *simulation) logf(format string, args ...any) {
	s.t.Helper()
	s.t.Logf("%4.0fs %s", time.Since(s.began).Seconds(), fmt.Sprintf(format, args...))
}

// step is one thing that can happen next.
type step struct {
	text string
	do   func()
}

// action is a kind of step, with its present choices. weight is its chance against the other actions.
type action struct {
	name    string
	weight  int
	choices []step
	// always says that no seed leaves it out, since histories would stall without it.
	always bool
}

func (a *action) add(text string, do func()) { a.choices = append(a.choices, step{text, do}) }

// actions returns what can happen next.
func (s *simulation) actions() []*action {
	if s.upkeep != nil {
		return s.upkeep.actions()
	}
	all := slices.Concat(s.runActions(), s.switchoverActions(), s.upkeepActions(), s.applicationActions(), s.faultActions())
	for _, a := range all {
		s.reached[a.name] += 0 // so that the tally shows what was never taken
	}
	return xslices.Filter(all, func(a *action) bool { return len(a.choices) > 0 })
}

// drawStep chooses the next step. Each seed leaves out a third of the actions, so that the others meet more often.
func (s *simulation) drawStep(seed uint64) (*action, step) {
	var urn []*action
	for _, a := range s.actions() {
		name := [32]byte{}
		copy(name[:], fmt.Sprint(seed, a.name))
		if a.always || rand.New(rand.NewChaCha8(name)).IntN(3) > 0 {
			urn = append(urn, slices.Repeat([]*action{a}, a.weight)...)
		}
	}
	rnd := rand.New(rand.NewPCG(seed, uint64(len(s.history.Steps))+1))
	a := urn[rnd.IntN(len(urn))]
	return a, a.choices[rnd.IntN(len(a.choices))]
}

// find returns the step with a text, and its action. That is nil if the step cannot happen now.
func (s *simulation) find(text string) (*action, step) {
	for _, a := range s.actions() {
		if i := slices.IndexFunc(a.choices, func(c step) bool { return c.text == text }); i >= 0 {
			return a, a.choices[i]
		}
	}
	return nil, step{}
}

// take takes a step, and judges its result. It calls noted once the history has the step.
func (s *simulation) take(a *action, next step, noted func()) {
	s.logf("== %s", next.text)
	s.history.Steps = append(s.history.Steps, next.text)
	s.reached[a.name]++
	noted()
	next.do()
	if s.upkeep == nil {
		applies := s.appliesEdits()
		s.pass(3 * time.Second)
		for _, a := range s.apps {
			a.leaving, a.joining = a.leaving && !applies, a.joining && !applies
		}
		s.look()
	}
}

// appliesEdits reports whether a node copies, and so leaves a topic that is no longer selected. After an outage its requests take time to fail.
func (s *simulation) appliesEdits() bool {
	return !s.nodeDead && !s.failedOver && len(s.unfinished) == 0 && s.sites[oracle.A].fault == healthy && s.sites[oracle.B].fault == healthy &&
		time.Since(s.lastFault) > 20*time.Second
}

// offered lists the steps that can happen next. Of a long series of numbers, it gives the start and the end.
func (s *simulation) offered() (texts []string) {
	for _, a := range s.actions() {
		choices := xslices.Map(a.choices, func(c step) string { return c.text })
		if len(choices) > 30 {
			choices = []string{choices[0], choices[1], "…", choices[len(choices)-1]}
		}
		texts = append(texts, choices...)
	}
	return slices.Compact(texts)
}

// pass lets the applications work for some time.
func (s *simulation) pass(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		<-time.After(min(time.Second, time.Until(end)))
		s.work()
	}
}

// during lets the applications work while f runs. They work faster at first, since most commands take less than a second.
// meanwhile gets the time that has passed.
func (s *simulation) during(f func(), meanwhile func(time.Duration)) {
	done, began := make(chan struct{}), time.Now()
	go func() {
		defer close(done)
		f()
	}()
	for pause := 30 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		select {
		case <-done:
			return
		case <-time.After(pause):
			meanwhile(time.Since(began))
			s.work()
		}
	}
}

// observe shows the oracle both clusters, whatever Lockstep can reach of them.
func (s *simulation) observe() {
	m := oracle.Moment{At: time.Now(), Source: s.source, Topics: map[string]oracle.Topic{}, Consumers: map[string]oracle.Cluster{}}
	m.SourceDown = !s.responds(s.source)
	for _, a := range s.apps {
		for _, topic := range a.topics {
			m.Topics[topic] = oracle.Topic{Home: a.home, Selected: a.selected, Leaving: a.leaving, Joining: a.joining && !s.nodeDead && s.sites[s.target()].topics()[topic] == 0}
		}
	}
	for c, site := range s.sites {
		m.Offsets[c], m.Logs[c] = map[string]oracle.Offsets{}, map[oracle.Lane][]soakcheck.Record{}
		for p := range s.programs() { // before the logs, which then have all records below these offsets
			if p.reads != "" {
				m.Offsets[c][p.name] = s.offsetsOf(p, oracle.Cluster(c))
			}
		}
		for topic, partitions := range site.topics() {
			if t, known := m.Topics[topic]; known && !t.Selected {
				t.Retention[c] = site.config(topic, "retention.ms")
				m.Topics[topic] = t
			}
			for p := range partitions {
				m.Logs[c][oracle.Lane{Topic: topic, Partition: p}] = site.log(topic, p)
			}
		}
	}
	for p := range s.programs() {
		if p.client != nil && p.reads != "" {
			m.Consumers[p.name] = p.at
		}
		if p.client != nil && p.writes != "" {
			m.Producers[p.at] = append(m.Producers[p.at], p.writes)
		}
	}
	s.readExports()
	s.oracle.Observe(m)
}

// log returns the records of a partition, also those of open and aborted transactions, but no padding.
func (c *site) log(topic string, partition int32) (out []soakcheck.Record) {
	for _, r := range kafkatest.Read(c.t, c.Target, topic, partition, false) {
		if len(r.Value) > 0 {
			out = append(out, soakcheck.RecordOf(r))
		}
	}
	return out
}

// links returns the configuration of both links.
func (s *simulation) links() string {
	topics := []string{"t.none"}
	if apps := s.selectedApps(); len(apps) > 0 {
		topics = topicsOf(apps)
	}
	keys := fmt.Sprintf("topics: {include: [%s]}, groups: {pipelines: [%s]}", strings.Join(topics, ", "), pipelineGroup)
	options := map[string]string{withPreserve: "offsets: preserve", withWhole: "transactions: whole", withNoMarkers: "markers: none"}
	for _, option := range slices.Sorted(maps.Keys(options)) {
		if s.history.has(option) {
			keys += ", " + options[option]
		}
	}
	return fmt.Sprintf("  - {name: dr, source: a, target: b, %[1]s}\n  - {name: back, source: b, target: a, reverse_of: dr, %[1]s}\n", keys)
}
