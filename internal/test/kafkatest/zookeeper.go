package kafkatest

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kversion"
)

// OldProtocol are the server properties under which Kafka28 has no topic ids.
func OldProtocol() map[string]string {
	return map[string]string{"inter.broker.protocol.version": "2.7"}
}

// WithoutTopicIDs limits a fake cluster to the requests and versions of Kafka 2.7.
func WithoutTopicIDs() kfake.Opt { return kfake.MaxVersions(kversion.V2_7_0()) }

// onZooKeeper reports whether a version's brokers are run with ZooKeeper.
func onZooKeeper(version string) bool { return strings.HasPrefix(version, "2.") }

// zooKeeperAddr is the first node's controller port, which has no other use without KRaft.
func (c *Cluster) zooKeeperAddr() string { return c.nodes[0].ports[listenController].addr() }

// startZooKeeper runs the server that is among the broker's jars, and returns when it listens.
func (c *Cluster) startZooKeeper(ctx context.Context) error {
	host, port, _ := net.SplitHostPort(c.zooKeeperAddr())
	conf, log := filepath.Join(c.dir, "zoo.cfg"), filepath.Join(c.dir, "zookeeper.log")
	text := fmt.Sprintf("dataDir=%s\nclientPortAddress=%s\nclientPort=%s\nadmin.enableServer=false\nforceSync=no\npreAllocSize=1024\nmaxSessionTimeout=120000\n",
		filepath.Join(c.dir, "zookeeper"), host, port)
	if err := os.WriteFile(conf, []byte(text), 0o644); err != nil {
		return fmt.Errorf("write ZooKeeper's configuration: %w", err)
	}
	in := *c.in
	in.training = false // the class archive is the broker's
	argv := append([]string{in.java}, in.jvmFlags(c.nodes[0].dir, 128)...)
	var err error
	c.zooKeeper, err = startProcess(log, append(argv, "-cp", in.classPath(), "org.apache.zookeeper.server.ZooKeeperServerMain", conf)...)
	if err != nil {
		return err
	}
	var ended error
	err = c.await(ctx, func(ctx context.Context) error {
		if c.zooKeeper.exited() {
			if ended = fmt.Errorf("ZooKeeper ended:\n%s", complaints(log, 20)); strings.Contains(ended.Error(), "Address already in use") {
				ended = errPortTaken
			}
			return nil
		}
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", c.zooKeeperAddr())
		if err == nil {
			conn.Close()
		}
		return err
	})
	if err != nil {
		return err
	}
	return ended
}

// useZooKeeper turns a node's KRaft properties into those of a broker with ZooKeeper.
func (c *Cluster) useZooKeeper(n *node, p map[string]string) {
	for _, key := range []string{"process.roles", "node.id", "controller.quorum.voters", "controller.listener.names"} {
		delete(p, key)
	}
	p["broker.id"], p["zookeeper.connect"] = strconv.Itoa(int(n.id)), c.zooKeeperAddr()
	p["zookeeper.session.timeout.ms"] = "60000" // a stalled machine must not cause elections
	p["listeners"], _, _ = strings.Cut(p["listeners"], ",CONTROLLER://")
	if c.opts.Authorizer {
		p["authorizer.class.name"] = "kafka.security.authorizer.AclAuthorizer"
	}
}

// Reconfigure restarts the brokers one after the other with further server properties, as a rolling upgrade does.
func (c *Cluster) Reconfigure(t testing.TB, properties map[string]string) {
	t.Helper()
	all := map[string]string{}
	maps.Copy(all, c.opts.Properties)
	maps.Copy(all, properties)
	c.opts.Properties = all
	for _, n := range c.nodes {
		c.Stop(t, n.id)
		if err := n.writeConfig(c.properties(n)); err != nil {
			t.Fatal(err)
		}
		c.Restart(t, n.id)
	}
}
