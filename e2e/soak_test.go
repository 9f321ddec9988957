package e2e

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/soakcheck"
)

// soak is three or five nodes that copy between two clusters of three brokers while faults happen. CONTRIBUTING.md describes it.
type soak struct {
	*trio
	source, target  *soakCluster
	active, standby *soakCluster // the same two; they change places after each failback
	seed            uint64
	pollEvery       time.Duration // of the observer
	features        []soakFeature
	ledger          soakcheck.Ledger
	apps            *soakApps // those with every kind of topic
	allApps         []*soakApps
	tail            map[int]bool                            // ids of the records that unplanned failovers reported as lost
	leftovers       map[soakcheck.Lane][]soakcheck.Leftover // as gaps lists them
	repair          func()                                  // what the operator must do once the round's faults are over; may be nil
	observer        *soakObserver
	steps           []string // so far, for a failure's report
}

// soakFeature adds a feature's configuration and checks to the soak. Each function may be nil.
type soakFeature struct {
	faults         []soakFault // each happens once, before the rounds that are drawn
	ending         func(*soakEnding)
	brokers        func(*kafkatest.Options)
	configure      func(s *soak, node int, c *conf) // links[0] is the link, and links[1] its reverse link
	beforeStart    func(*soak)                      // neither nodes nor applications run
	whileStarting  func(*soak)                      // the nodes run, and may not have created the mirrors yet
	afterStart     func(*soak)                      // before the first round
	whileUnhealthy func(*soak)                      // the faults are over, and a node still reports something
	afterRound     func(*soak)                      // everything is healthy again, and traffic runs
	beforeFailover func(*soak)                      // the first one; traffic is paused and copied
	beforeLoss     func(*soak)                      // traffic runs, and the source is about to be lost
	afterFailover  func(*soak)                      // the applications have not started on the standby
	beforeFailback func(*soak)                      // the old source is back
	afterFailback  func(*soak)                      // traffic is paused and copied
	afterAll       func(*soak)
}

// soakFeatures are part of every soak.
func soakFeatures() []soakFeature {
	return []soakFeature{
		{afterRound: (*soak).checkDurability},
		{afterRound: (*soak).checkGroupFollows},
		{afterRound: (*soak).awaitMembers},
		{beforeFailover: (*soak).checkMerged},
		withSimulationRules(),
	}
}

// withRack lets each node fetch from the replica in a rack of its own.
func withRack(*testing.T) soakFeature {
	return soakFeature{configure: func(_ *soak, node int, c *conf) {
		rack := ", rack: " + kafkatest.Rack(int32(node+1))
		c.primaryMore, c.backupMore = c.primaryMore+rack, c.backupMore+rack
	}}
}

const (
	soakLink  = "dr"
	soakBack  = "dr-back"
	soakGroup = "app-reader"
)

// startSoak returns when the three nodes copy the traffic and a failover is safe.
func startSoak(t *testing.T, seed uint64, more ...soakFeature) *soak {
	t.Helper()
	options := kafkatest.Options{Nodes: 3, Racks: true, Proxied: true, ControllerProxies: true, HeapMB: 384, Properties: map[string]string{
		"default.replication.factor": "3", "min.insync.replicas": "2", "log.cleaner.backoff.ms": "3000",
		"broker.session.timeout.ms": "6000",
	}}
	for _, f := range more {
		if f.brokers != nil {
			f.brokers(&options)
		}
	}
	clusters := kafkatest.StartAll(t, options, options)
	s := &soak{
		trio: &trio{t: t, src: clusters[0], dst: clusters[1], rand: rand.New(rand.NewPCG(seed, 1))},
		seed: seed, pollEvery: 400 * time.Millisecond, tail: map[int]bool{},
		features: append(soakFeatures(), more...),
	}
	s.source, s.target = newSoakCluster(s, "source", soakLink, s.src), newSoakCluster(s, "target", soakBack, s.dst)
	s.active, s.standby = s.source, s.target
	t.Cleanup(func() { // runs after the nodes have printed their logs
		if t.Failed() {
			t.Logf("the soak with seed %d failed after these steps:\n%s", seed, strings.Join(s.steps, "\n"))
		}
	})
	s.apps = s.addMainApps()
	s.filesOf(s.baseConf())
	for i := range s.nodes {
		s.configure(i)
	}
	s.each(func(f soakFeature) func(*soak) { return f.beforeStart })
	s.observer = startSoakObserver(s)
	t.Cleanup(s.checkHistory) // also after a failure that ends the soak early
	s.eachApp((*soakApps).start)
	s.apps.burst()
	s.start(0, 1, 2)
	s.each(func(f soakFeature) func(*soak) { return f.whileStarting })
	s.awaitHealthy()
	s.each(func(f soakFeature) func(*soak) { return f.afterStart })
	return s
}

func (s *soak) baseConf() conf {
	include, groups := []string{beginning(soakPrefix)}, fmt.Sprintf("groups: {include: ['%s']}", beginning(soakGroup))
	return conf{primary: s.src.Brokers(), backup: s.dst.Brokers(), links: []linkConf{
		{name: soakLink, include: include, more: []string{groups}},
		{name: soakBack, include: include, more: []string{groups, "reverse_of: " + soakLink}, back: true},
	}}
}

// configure writes a node's file, with all peers and features.
func (s *soak) configure(i int) {
	node, own := s.nodes[i], s.baseConf()
	node.repeats = 10 * trioRepeats
	own.dataDir, own.listen = node.conf.dataDir, node.conf.listen
	own.node, own.more = nodeName(i), s.clusterKeys(i)
	for _, f := range s.features {
		if f.configure != nil {
			f.configure(s, i, &own)
		}
	}
	s.rewrite(i, func(c *conf) { *c = own })
}

// step logs what the soak does next.
func (s *soak) step(text string) {
	s.t.Helper()
	line := time.Now().Format("15:04:05.000 ") + text
	s.steps = append(s.steps, line)
	s.t.Log(line)
}

// each runs one kind of check of all features.
func (s *soak) each(kind func(soakFeature) func(*soak)) {
	for _, f := range s.features {
		if check := kind(f); check != nil {
			check(s)
		}
	}
}

// run injects the faults of a round, changes a topic while they last, and checks everything once they are over.
func (s *soak) run(r soakRound) {
	s.step("round: " + r.String())
	logs := s.logSizes()
	s.observer.setRoutine(r.routine())
	meanwhile := func() {
		s.apps.changeTopics(r.topics)
		s.apps.burst()
		s.observer.askForPlan()
	}
	for _, f := range r.faults {
		inner := meanwhile
		meanwhile = func() { f.inject(s, f.victim, inner) }
	}
	meanwhile()
	if s.repair != nil {
		s.repair()
		s.repair = nil
	}
	s.awaitHealthy()
	s.observer.setRoutine(false)
	if r.routine() {
		s.checkNoWarnings(logs)
	}
	s.each(func(f soakFeature) func(*soak) { return f.afterRound })
}

func (s *soak) report(problems []soakcheck.Problem) {
	s.t.Helper()
	for _, p := range problems {
		s.t.Error(p)
	}
}

// soakSetting reads a number from the environment.
func soakSetting(t *testing.T, name string, usual uint64) uint64 {
	t.Helper()
	n, err := strconv.ParseUint(cmp.Or(os.Getenv(name), fmt.Sprint(usual)), 10, 64)
	if err != nil {
		t.Fatalf("%s must be a whole number: %v", name, err)
	}
	return n
}

// The test of `make soak`. The seed decides the options, the rounds and the ending; how many rounds fit depends on the machine.
func TestSoak_Seed(t *testing.T) {
	kafkatest.Long(t)
	seed, minutes := soakSetting(t, "LOCKSTEP_SOAK_SEED", 1), soakSetting(t, "LOCKSTEP_SOAK_MINUTES", 6)
	only, err := regexp.Compile(os.Getenv("LOCKSTEP_SOAK_FAULTS"))
	faults := slices.DeleteFunc(soakFaults(), func(f soakFault) bool { return err != nil || !only.MatchString(f.name) })
	if len(faults) == 0 {
		t.Fatalf("LOCKSTEP_SOAK_FAULTS must be a pattern that matches the name of a fault: %v", cmp.Or(err, os.ErrNotExist))
	}
	features := append(chosenSoakFeatures(t, seed), withArchive(t))
	plan := newSoakPlan(seed, faults)
	ending := plan.ending()
	for _, f := range features {
		plan.due = append(plan.due, f.faults...)
		if f.ending != nil {
			f.ending(&ending)
		}
	}
	s := startSoak(t, seed, features...)
	for end := time.Now().Add(time.Duration(minutes) * time.Minute); time.Now().Before(end) || len(plan.due) > 0; {
		s.run(plan.next())
	}
	s.finish(ending)
}
