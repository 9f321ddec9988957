package servicetest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/apitoken"
	"lockstep/internal/app/service"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
)

// Node is a node of this test over two simulated clusters, with its configuration file.
type Node struct {
	t        testing.TB
	Src, Dst *kafkatest.Fake // nil for a real cluster
	src, dst kafkatest.Target
	File     string
	Listen   string
	Token    string // which the node has created, and Client sends
	Client   *api.Client
	Service  *service.Node
	Mode     service.Mode // of the next Run
	Kill     func()       // stops it without handing over its lanes
	Stop     func()       // stops it cleanly, and waits for that
	asked    chan os.Signal

	more moreKeys

	mu     sync.Mutex // guards logged
	logged strings.Builder
}

// moreKeys is YAML for the configuration file.
type moreKeys struct {
	node, cluster string // make it a member of a cluster
	target        string
}

// Write takes a line of the log.
func (p *Node) Write(line []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.logged.Write(line)
}

// Log returns the log.
func (p *Node) Log() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.logged.String()
}

// Claims counts how often a link was claimed.
func (p *Node) Claims(link string) (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for line := range strings.Lines(p.logged.String()) {
		if strings.Contains(line, "claimed the link") && strings.Contains(line, "link="+link+" ") {
			n++
		}
	}
	return n
}

// Start runs a node with the given links between two new fake clusters, a and b, until the test ends.
func Start(t testing.TB, links string) *Node {
	t.Helper()
	src, dst := kafkatest.FakePair(t)
	return StartBetween(t, src, dst, links)
}

// StartBetween is Start with the test's own clusters.
func StartBetween(t testing.TB, src, dst kafkatest.Target, links string) *Node {
	t.Helper()
	return start(t, src, dst, links, moreKeys{})
}

// StartWithLogin is StartBetween for a target that needs SASL/PLAIN.
func StartWithLogin(t testing.TB, src, dst kafkatest.Target, links, user, password string) *Node {
	t.Helper()
	return start(t, src, dst, links, moreKeys{target: fmt.Sprintf(", sasl: {mechanism: plain, username: %s, password: %s}", user, password)})
}

// StartCluster runs a cluster of nodes named n0, n1 and so on.
func StartCluster(t testing.TB, src, dst *kafkatest.Fake, links string, size int) []*Node {
	t.Helper()
	addrs, peers, nodes := make([]string, size), make([]string, size), make([]*Node, size)
	for i := range size {
		addrs[i] = kafkatest.Address(t)
		peers[i] = fmt.Sprintf("n%d=%s", i, addrs[i])
	}
	for i := range size {
		nodes[i] = start(t, src, dst, links, moreKeys{node: fmt.Sprintf(", id: n%d", i), cluster: fmt.Sprintf("cluster: {listen: %q, peers: %q}\n", addrs[i], peers)})
	}
	return nodes
}

// Configure writes a node's configuration file, for commands that work without a running node. Run starts the node.
func Configure(t testing.TB, src, dst kafkatest.Target, links string) *Node {
	t.Helper()
	p := newNode(t, src, dst, moreKeys{})
	p.WriteConfig(links)
	return p
}

func start(t testing.TB, src, dst kafkatest.Target, links string, more moreKeys) *Node {
	t.Helper()
	p := newNode(t, src, dst, more)
	p.Run(links)
	return p
}

func newNode(t testing.TB, src, dst kafkatest.Target, more moreKeys) *Node {
	t.Helper()
	p := &Node{t: t, more: more, src: src, dst: dst, File: filepath.Join(t.TempDir(), "lockstep.yaml"), Listen: "127.0.0.1:0", asked: make(chan os.Signal)}
	p.Src, _ = src.(*kafkatest.Fake)
	p.Dst, _ = dst.(*kafkatest.Fake)
	return p
}

// Run starts the node with the given links, on a new port. After Stop, that is a restart.
func (p *Node) Run(links string) {
	t := p.t
	t.Helper()
	l, err := simnet.Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p.Listen = l.Addr().String()
	p.Client, err = api.NewClient("http://"+p.Listen, simnet.HTTPClient())
	if err != nil {
		t.Fatal(err)
	}
	p.WriteConfig(links)
	set, err := service.LoadSettings(config.Source{File: p.File})
	if err != nil {
		t.Fatal(err)
	}
	_ = l.Close() // not earlier: the brokers of other tests look for ports too
	n, err := service.New(set, service.Options{Logger: slog.New(slog.NewTextHandler(p, nil)), SetLevel: func(config.Log) {}})
	if err != nil {
		t.Fatal(err)
	}
	p.Service = n
	p.Token = apitoken.For(filepath.Dir(p.File), p.Listen)
	p.Client, err = p.Client.WithToken(p.Token)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	hard, kill := context.WithCancel(context.WithoutCancel(ctx)) // t.Context ends before the cleanups, and requests in flight must complete
	how := p.Mode
	go func() { ended <- n.Run(ctx, hard, p.asked, how) }()
	p.Kill = func() { kill(); stop() }
	p.Stop = sync.OnceFunc(func() {
		defer kill()
		stop()
		if err := errors.Join(<-ended, n.Close()); err != nil && hard.Err() == nil {
			t.Errorf("end: %v\n%s", err, p.logged.String())
		}
	})
	t.Cleanup(p.Stop)
}

// TokenFile returns the file with the token that the node has created.
func (p *Node) TokenFile() string { return apitoken.File(filepath.Dir(p.File)) }

// WriteConfig replaces the configuration file. Unlike Reload, it does not signal the node.
func (p *Node) WriteConfig(links string) {
	p.t.Helper()
	dir := filepath.Dir(p.File)
	text := fmt.Sprintf(p.more.cluster+"node: {data_dir: %q"+p.more.node+"}\napi: {listen: %q}\nclusters: {a: {brokers: %q}, b: {brokers: %q"+p.more.target+"}}\nlinks:\n%s", dir, p.Listen,
		p.src.Brokers(), p.dst.Brokers(), links)
	if err := os.WriteFile(p.File, []byte(strings.ReplaceAll(text, `" "`, `", "`)), 0o600); err != nil {
		p.t.Fatal(err)
	}
}

// Reload writes the configuration file and signals the node to reload it.
func (p *Node) Reload(links string) {
	p.t.Helper()
	p.WriteConfig(links)
	select {
	case p.asked <- os.Interrupt:
	case <-time.After(30 * time.Second):
		p.t.Fatal("a reload before has not ended")
	}
}

// Await waits until the links show the lanes in these states, each with all 20 records copied: "dr:orders/0 copying".
func (p *Node) Await(want ...string) {
	p.t.Helper()
	slices.Sort(want)
	kafkatest.Eventually(p.t, 30*time.Second, func() (bool, string) {
		links, err := p.Client.Links(p.t.Context())
		var got []string
		for _, l := range links {
			lanes, lerr := p.Client.Lanes(p.t.Context(), l.Name)
			err = errors.Join(err, lerr)
			for _, lane := range lanes {
				shown := fmt.Sprintf("%s:%s/%d %s", lane.Link, lane.Topic, lane.Partition, lane.State)
				if lane.SourceOffset != 20 {
					shown += fmt.Sprintf(" at %d", lane.SourceOffset)
				}
				got = append(got, shown)
			}
		}
		slices.Sort(got)
		return err == nil && slices.Equal(got, want), fmt.Sprintf("%v, %v; want %v, each at offset 20", got, err, want)
	})
}

// Lane returns partition 0 of a topic.
func (p *Node) Lane(link, topic string) api.LaneDetail {
	p.t.Helper()
	l, err := p.Client.Lane(p.t.Context(), link, topic, 0)
	if err != nil {
		p.t.Fatal(err)
	}
	return l
}

// LinkLine returns the line of a link from a to b in the configuration file.
func LinkLine(name, include string) string {
	return fmt.Sprintf("  - {name: %s, source: a, target: b, topics: {include: [%s]}}\n", name, include)
}

// Metrics returns what the node serves at /metrics, or "" if it does not respond.
func (p *Node) Metrics() string {
	resp, err := simnet.HTTPClient().Get("http://" + p.Listen + "/metrics")
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body) // the caller misses what it looks for
	return string(text)
}
