package demo

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kfake"
)

// demoCluster is a simulated Kafka cluster that keeps its data and its addresses when it is started again.
type demoCluster struct {
	name    string
	opts    []kfake.Opt
	brokers []string
	fake    *kfake.Cluster // nil while it is down
}

func newDemoCluster(name, dir string) (*demoCluster, error) {
	c := &demoCluster{name: name}
	var ports []int
	for len(ports) < 3 {
		port, err := demoPort()
		if err != nil {
			return nil, err
		}
		if !slices.Contains(ports, port) { // none of them is bound yet
			ports, c.brokers = append(ports, port), append(c.brokers, loopback(port))
		}
	}
	c.opts = []kfake.Opt{kfake.Ports(ports...), kfake.ClusterID("demo-" + name), kfake.DataDir(filepath.Join(dir, name)),
		kfake.BrokerConfigs(map[string]string{"log.segment.bytes": "262144"})} // only whole segments are deleted
	return c, c.start()
}

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// demoPort returns a free port below the ephemeral range, so that no outgoing connection takes it while its listener is down.
func demoPort() (port int, err error) {
	const first, n = 12_000, 8_000 // test clusters take theirs from 20,000 on, and would take those of a crashed primary
	for range 100 {
		port = first + rand.IntN(n)
		l, lerr := net.Listen("tcp", loopback(port))
		if lerr == nil {
			return port, l.Close()
		}
		err = lerr
	}
	return 0, err
}

func (c *demoCluster) start() (err error) {
	c.fake, err = kfake.NewCluster(c.opts...)
	if err != nil {
		return fmt.Errorf("start the %s: %w", c.name, err)
	}
	return nil
}

// crash takes all brokers away at once.
func (c *demoCluster) crash() {
	if c.fake != nil {
		c.fake.Close()
		c.fake = nil
	}
}

// forgetsMembers waits until the cluster takes the members for dead that its groups had when it crashed: groups with members are
// left alone.
func (c *demoCluster) forgetsMembers(ctx context.Context) error {
	return poll(ctx, "the "+c.name+" forgets its consumers", func() (bool, error) {
		for _, g := range demoGroups() {
			if i := c.fake.GroupInfo(g.name); i != nil && len(i.Members) > 0 {
				return false, nil
			}
		}
		return true, nil
	})
}
