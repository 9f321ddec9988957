package kafkatest

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"
)

// Controllers tell each other their advertised addresses, so a list of voters that differs between nodes would be bypassed.
// With Options.ControllerProxies they advertise names instead, and each JVM has a hosts file that leads these names to proxies
// of its own: node N reaches controller M at 127.0.N.M, on M's port.

func controllerName(node int32) string { return "controller-" + strconv.Itoa(int(node)) }

func (n *node) hostsFile() string { return filepath.Join(n.dir, "hosts") }

// controllerAddress is where the other nodes look for a node's controller.
func (c *Cluster) controllerAddress(n *node) string {
	if !c.opts.ControllerProxies {
		return n.ports[listenController].addr()
	}
	return net.JoinHostPort(controllerName(n.id), strconv.Itoa(n.ports[listenController].number))
}

// proxyControllers starts a node's proxies and writes its hosts file.
func (c *Cluster) proxyControllers(n *node) error {
	if !c.opts.ControllerProxies {
		return nil
	}
	self, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("find host name: %w", err)
	}
	hosts := fmt.Sprintf("127.0.0.1 localhost %s %s\n", self, controllerName(n.id))
	n.controllers = map[int32]*Proxy{}
	for _, m := range c.nodes {
		if m == n {
			continue
		}
		ip, port := fmt.Sprintf("127.0.%d.%d", n.id, m.id), m.ports[listenController]
		p, err := newProxyAt(net.JoinHostPort(ip, strconv.Itoa(port.number)), port.addr())
		if err != nil {
			return fmt.Errorf("start proxy from node %d to controller %d: %w", n.id, m.id, err)
		}
		n.controllers[m.id] = p
		hosts += ip + " " + controllerName(m.id) + "\n"
	}
	return os.WriteFile(n.hostsFile(), []byte(hosts), 0o644)
}

// CutOffControllers separates a node from the controller quorum. Its broker keeps responding to clients and other brokers from
// the metadata it has, while the quorum fences it and moves its leaders. It needs Options.ControllerProxies. Admin may get its
// metadata from that broker too: use Broker to query another one.
func (c *Cluster) CutOffControllers(t testing.TB, node int32) {
	t.Helper()
	c.dropControllers(t, node, true)
}

// ReconnectControllers undoes CutOffControllers. It does not wait until the broker is unfenced.
func (c *Cluster) ReconnectControllers(t testing.TB, node int32) {
	t.Helper()
	c.dropControllers(t, node, false)
}

func (c *Cluster) dropControllers(t testing.TB, node int32, on bool) {
	t.Helper()
	if !c.opts.ControllerProxies {
		t.Fatal("the cluster was started without Options.ControllerProxies")
	}
	n := c.node(node)
	n.away.Store(on)
	for other, p := range n.controllers {
		p.Drop(on)
		c.node(other).controllers[node].Drop(on)
	}
}
