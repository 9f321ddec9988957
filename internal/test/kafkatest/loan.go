package kafkatest

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"syscall"
	"time"
)

// loanVariable describes a Loan's clusters to the test processes.
const loanVariable = "KAFKATEST_LOAN"

// Loan is a pair of running brokers that the tests of many packages use, in place of the single nodes of Kafka4 that Shared and
// EachPair would start in each.
type Loan struct {
	clusters [2]*Cluster
	// Env is the entry for the environment of go test.
	Env string
}

// lentCluster is what another process needs to use a cluster of one node.
type lentCluster struct {
	ID, Dir string
	Ports   []int
}

// Lend starts the brokers.
func Lend() (*Loan, error) {
	if why := missingTool(); why != "" {
		return nil, errors.New(why)
	}
	var (
		l       Loan
		errs    [2]error
		started sync.WaitGroup
	)
	for i := range l.clusters {
		started.Go(func() { l.clusters[i], errs[i] = launch(SharedOptions(Kafka4, 1)) })
	}
	started.Wait()
	if err := errors.Join(errs[:]...); err != nil {
		l.End(true)
		return nil, err
	}
	text, err := json.Marshal(map[string]lentCluster{sharedKey(first, Kafka4, 1): l.clusters[0].lent(), sharedKey(second, Kafka4, 1): l.clusters[1].lent()})
	l.Env = loanVariable + "=" + string(text)
	return &l, err
}

// End stops the brokers, and returns the processor time that they used. After a failure their files stay.
func (l *Loan) End(failed bool) (cpu time.Duration) {
	for _, c := range l.clusters {
		if c == nil {
			continue
		}
		c.close()
		c.removeUnless(failed)
		state := c.nodes[0].proc.cmd.ProcessState
		cpu += state.UserTime() + state.SystemTime()
	}
	return cpu
}

func (c *Cluster) lent() lentCluster {
	l := lentCluster{ID: c.id, Dir: c.dir}
	for _, p := range c.nodes[0].ports {
		l.Ports = append(l.Ports, p.number)
	}
	return l
}

// borrow returns nil if no Loan has a cluster for the key. Closing the result leaves the broker and its files alone.
func borrow(key string) (*Cluster, error) {
	// Go's test cache sees os.Getenv, and would repeat the package for each new Loan.
	text, ok := syscall.Getenv(loanVariable)
	if !ok {
		return nil, nil
	}
	var loan map[string]lentCluster
	if err := json.Unmarshal([]byte(text), &loan); err != nil {
		return nil, fmt.Errorf("read %s: %w", loanVariable, err)
	}
	lent, ok := loan[key]
	if !ok {
		return nil, nil
	}
	in, err := loadInstall(Kafka4)
	if err != nil {
		return nil, err
	}
	n := &node{id: 1, dir: filepath.Join(lent.Dir, "node1")}
	for _, number := range lent.Ports {
		n.ports = append(n.ports, port{number: number, free: func() {}})
	}
	c := &Cluster{opts: SharedOptions(Kafka4, 1).withDefaults(), in: in, dir: lent.Dir, id: lent.ID, nodes: []*node{n}}
	return c, c.connectAdmin()
}
