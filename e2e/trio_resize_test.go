package e2e

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockstep/docs"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// fleet is the machines of an installation that grows and shrinks under traffic. Each has the two links that init writes.
type fleet struct {
	t         *testing.T
	src, dst  *kafkatest.Cluster
	topics    []string
	x         *traffic
	base      conf
	nodes     map[string]*service // by node.id
	peers     []string            // "n1=host:port", as in the manual
	addresses map[string]string   // on loopback, by the manual's host and port
}

// newFleet returns when n1 copies alone.
func newFleet(t *testing.T, seed uint64) *fleet {
	t.Helper()
	src, dst := pair(t)
	f := &fleet{t: t, src: src, dst: dst, topics: trafficTopics(t, src, 1), nodes: map[string]*service{}, addresses: map[string]string{}}
	f.x = startTrafficAt(t, src, f.topics, seed, 6*pace)
	f.base = linkBetween(src, dst, f.topics)
	forward := &f.base.links[0]
	forward.name = linkName()
	f.base.links = append(f.base.links, linkConf{name: forward.name + "-back", include: forward.include, back: true, more: []string{"reverse_of: " + forward.name}})
	f.node("n1").start().reached(stableEnds(t, src, f.topics...))
	return f
}

// node returns a machine. A new one has an empty data directory.
func (f *fleet) node(id string) *service {
	if f.nodes[id] == nil {
		c := f.base
		c.node = id
		f.nodes[id] = newService(f.t, c)
		f.nodes[id].repeats = trioRepeats
	}
	return f.nodes[id]
}

// configure writes a node's file with the given peers, or for a single instance if there are none.
func (f *fleet) configure(id string, peers []string) {
	f.t.Helper()
	s := f.node(id)
	s.conf.more = ""
	var listen string
	var local []string
	for _, peer := range peers {
		name, host, _ := strings.Cut(peer, "=")
		if f.addresses[host] == "" {
			f.addresses[host] = kafkatest.Address(f.t)
		}
		if name == id {
			listen = f.addresses[host]
		}
		local = append(local, name+"="+f.addresses[host])
	}
	if len(peers) > 0 {
		s.conf.more = fmt.Sprintf("cluster: {listen: %q, peers: [%s]}", listen, quoted(local))
	}
	if err := os.WriteFile(s.file, []byte(s.conf.yaml()), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

// lose destroys machines with their disks.
func (f *fleet) lose(ids ...string) {
	for _, id := range ids {
		f.nodes[id].kill()
		delete(f.nodes, id)
	}
	for _, id := range ids {
		f.configure(id, f.peers)
	}
}

func (f *fleet) running() []*service {
	all := xslices.Map(slices.Sorted(maps.Keys(f.nodes)), func(id string) *service { return f.nodes[id] })
	return slices.DeleteFunc(all, func(s *service) bool { return len(s.runs) == 0 || s.now().ended() })
}

// copier returns a running node that shows all lanes as copying, with nothing critical, or nil.
func (f *fleet) copier() *service {
	for _, s := range f.running() {
		l, err := s.client.Link(f.t.Context(), s.link())
		critical := slices.ContainsFunc(l.Causes, func(c model.Cause) bool { return c.Severity == model.SeverityCritical })
		if err == nil && !critical && l.Lanes.Total > 0 && l.Lanes.ByState["copying"] == l.Lanes.Total {
			return s
		}
	}
	return nil
}

// equal waits for a copier, and compares the clusters record by record.
func (f *fleet) equal() {
	f.t.Helper()
	var s *service
	kafkatest.Eventually(f.t, time.Minute, func() (bool, string) {
		s = f.copier()
		return s != nil, f.statuses()
	})
	f.x.paused(func() { s.equal(f.src, f.dst, f.topics...) })
	nothingStale(f.t, f.dst, f.topics...)
}

func (f *fleet) statuses() (text string) {
	for _, s := range f.running() {
		r := s.command("status", "--width", "500")
		text += s.conf.node + ":\n" + r.stdout + r.stderr
	}
	return text
}

var (
	fencedBlock = regexp.MustCompile("(?s)```(\\w*)\n(.*?)```")
	peerEntry   = regexp.MustCompile(`n\d=[\w.:-]+`)
	nodeID      = regexp.MustCompile(`n\d`)
	figures     = regexp.MustCompile(`\d+ lanes`)
)

// follow carries out a section of docs/nodes.md, and waits for each output that it shows.
func (f *fleet) follow(heading string) {
	f.t.Helper()
	page, err := docs.Files.ReadFile("nodes.md")
	_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	if err != nil || !strings.Contains(section, "\nlockstep ") {
		f.t.Fatalf("no commands under %q: %v", heading, err)
	}
	f.t.Log(heading)
	var last func() result
	for _, block := range fencedBlock.FindAllStringSubmatch(section, -1) {
		switch kind, text := block[1], block[2]; kind {
		case "yaml":
			f.peers = peerEntry.FindAllString(text, -1)
			for _, peer := range f.peers {
				f.configure(nodeID.FindString(peer), f.peers)
			}
		case "sh":
			for line := range strings.Lines(text) {
				command, machines, _ := strings.Cut(line, "# on ")
				for _, id := range nodeID.FindAllString(machines, -1) {
					last = f.run(f.node(id), strings.TrimSpace(command))
				}
			}
			if strings.Contains(section, text+"```\n\nDelete the section `cluster` from n1's file") {
				f.configure("n1", nil)
			}
		default:
			f.awaitOutput(last, text)
		}
	}
	f.equal()
}

// run runs a line of the page on a machine. A command that only reads is returned instead, to be repeated.
func (f *fleet) run(s *service, line string) (read func() result) {
	f.t.Helper()
	switch line {
	case "sudo systemctl enable --now lockstep":
		s.launch()
	case "sudo systemctl disable --now lockstep", "sudo systemctl stop lockstep":
		s.stop()
	case "sudo systemctl restart lockstep":
		s.stop()
		s.launch()
		s.awaitListening()
		kafkatest.Eventually(f.t, time.Minute, func() (bool, string) {
			return strings.Contains(s.clusterText(), s.conf.node+" is alive"), s.clusterText()
		})
	case "sudo rm -r /var/lib/lockstep/cluster":
		dir := filepath.Join(s.conf.dataDir, "cluster")
		if _, err := os.Stat(dir); err != nil {
			f.t.Fatal(err)
		}
		if err := os.RemoveAll(dir); err != nil {
			f.t.Fatal(err)
		}
	case "lockstep status", "lockstep cluster members":
		return func() result { return s.command(strings.Fields(line)[1:]...) }
	default:
		s.command(strings.Fields(strings.TrimPrefix(line, "lockstep "))...).show(f.t).want(f.t, 0)
	}
	return nil
}

// awaitOutput repeats a command until it prints the lines of the page. Of a node, only the name and the state are compared.
func (f *fleet) awaitOutput(read func() result, printed string) {
	f.t.Helper()
	plain := func(text string) (lines []string) {
		text = figures.ReplaceAllString(strings.ReplaceAll(text, f.base.links[0].name, "dr"), "N lanes")
		for line := range strings.Lines(text) {
			words := strings.Fields(line)
			if len(words) > 2 && nodeID.FindString(line) == words[0] {
				words = words[:2]
			}
			lines = append(lines, strings.Join(words, " "))
		}
		return lines
	}
	var r result
	kafkatest.Eventually(f.t, time.Minute, func() (bool, string) {
		r = read()
		got, want := plain(r.stdout), plain(printed)
		lacks := slices.ContainsFunc(want, func(w string) bool {
			return !slices.ContainsFunc(got, func(g string) bool { return strings.HasPrefix(g, w) })
		})
		return !lacks && (!strings.HasPrefix(printed, "NODE") || len(got) == len(want)), "want\n" + printed + "got\n" + r.stdout + r.stderr
	})
	r.show(f.t)
}

func TestTrio_ResizedAsTheManualSays(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	f := newFleet(t, seeded(t))
	f.follow("From one node to three")
	f.follow("From three to five")
	f.follow("From five to three")
	f.lose("n3")
	f.follow("Replace a machine")
	f.lose("n2", "n3")
	f.follow("Two of three nodes are lost")
	f.follow("From three to one")
}

// Nodes are started, stopped and killed in any order, alone or as peers.
func TestTrio_ResizedInAnyOrder(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	for run := range 3 {
		t.Run(fmt.Sprint(run), func(t *testing.T) {
			t.Parallel()
			seed := seeded(t)
			r := rand.New(rand.NewPCG(seed, 0))
			f := newFleet(t, seed)
			f.peers = []string{"n1=a", "n2=b", "n3=c"}
			if run == 0 { // the usual beginning: the new nodes find the owner alive
				f.restart("n2", f.peers)
				f.restart("n3", f.peers)
				f.watch(15*time.Second, func() bool { return strings.Contains(f.node("n3").now().log(), "is alive") })
				f.restart("n1", f.peers)
				f.equal()
			}
			for range 4 + r.IntN(6) {
				f.step(r)
				f.watch(time.Duration(r.IntN(8000))*time.Millisecond, func() bool { return false })
			}
			f.followStatus()
			f.equal()
		})
	}
}

func (f *fleet) step(r *rand.Rand) {
	id := nodeName(r.IntN(3))
	s := f.node(id)
	switch draw, runs := r.IntN(10), slices.Contains(f.running(), s); {
	case draw == 0 && runs:
		f.t.Logf("kill %s", id)
		s.kill()
	case draw < 3 && runs:
		f.t.Logf("stop %s", id)
		s.stop()
	case draw > 7:
		f.restart(id, nil)
	default:
		f.restart(id, f.peers)
	}
}

func (f *fleet) restart(id string, peers []string) {
	f.t.Logf("start %s with the peers %v", id, peers)
	s := f.node(id)
	if slices.Contains(f.running(), s) {
		s.stop()
	}
	f.configure(id, peers)
	s.launch()
	s.awaitListening()
}

// watch waits until done, for at most limit, and reports whether it was. It fails the test if two instances have lanes at once: both
// in two consecutive looks, since one look can see a link before and after it changes hands.
func (f *fleet) watch(limit time.Duration, done func() bool) (ok bool) {
	f.t.Helper()
	var before []string
	began := time.Now()
	kafkatest.Eventually(f.t, limit+time.Minute, func() (bool, string) {
		var now []string
		for _, s := range f.running() {
			instance := s.conf.node
			if s.conf.more != "" {
				instance = "the cluster"
			}
			if lanes, _ := s.copies(); len(lanes) > 0 && !slices.Contains(now, instance) { // a node that does not respond has none
				now = append(now, instance)
			}
		}
		if len(now) > 1 && slices.Equal(now, before) {
			f.t.Fatalf("%v all have lanes", now)
		}
		before, ok = now, done()
		return ok || time.Since(began) > limit, "a look takes too long"
	})
	return ok
}

// followStatus waits a minute for the link to be copied. If status gives a remedy instead, it applies that once.
func (f *fleet) followStatus() {
	f.t.Helper()
	if len(f.running()) == 0 {
		f.restart("n1", nil)
	}
	if f.watch(time.Minute, func() bool { return f.copier() != nil }) {
		return
	}
	s := f.running()[0]
	status := s.command("status", "--width", "500").show(f.t)
	status.says(f.t, "CRITICAL")
	switch {
	case strings.Contains(status.stdout, "start a majority of cluster.peers"):
		for _, id := range []string{"n1", "n2", "n3"} {
			if n := f.node(id); n.conf.more == "" || !slices.Contains(f.running(), n) {
				f.restart(id, f.peers)
			}
		}
	case strings.Contains(status.stdout, "stop every process of that instance"):
		for _, other := range f.running()[1:] {
			if s.conf.more == "" || other.conf.more == "" {
				other.stop()
			}
		}
		if strings.Contains(status.stdout, "SIGHUP") {
			s.now().signal(f.t, syscall.SIGHUP)
		}
	default:
		f.t.Fatal("status gives no remedy")
	}
}
