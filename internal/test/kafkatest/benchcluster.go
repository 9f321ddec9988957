package kafkatest

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"time"
)

// Listener is an additional listener of a BenchCluster's first broker.
type Listener struct {
	Name       string // upper case
	Bind       string // host:port
	Advertised string // host:port, for example of a DistanceProxy
	TLS        bool   // with the cluster's Certs
}

// BenchCluster is a cluster for measuring speed. Unlike the brokers of tests its brokers have Kafka's usual
// thread counts and background intervals, and a single one also its JVM flags. By default, topics have a replica on each, and min ISR 2 if that is possible.
type BenchCluster struct{ *Cluster }

// StartBenchCluster starts brokers of Kafka4 and returns when they accept topics. The caller must Close it.
func StartBenchCluster(ctx context.Context, nodes int, extra ...Listener) (_ *BenchCluster, err error) {
	in, err := loadInstall(Kafka4)
	if err != nil {
		return nil, err
	}
	// Three JVMs on few cores would compile for minutes, and so be several times as fast at the end of a measurement as at its start.
	in.fullJIT = nodes == 1
	dir, err := tempDir()
	if err != nil {
		return nil, err
	}
	o := Options{Nodes: nodes, HeapMB: 2048, ReadyIn: 3 * time.Minute, Properties: benchProperties(nodes)}.withDefaults()
	b := &BenchCluster{&Cluster{opts: o, in: in, root: dir, dir: dir, id: newUUID()}}
	defer func() {
		if err != nil {
			b.Close()
		}
	}()
	if err := b.prepare(); err != nil {
		return nil, err
	}
	if err := b.addListeners(extra); err != nil {
		return nil, err
	}
	for _, n := range b.nodes {
		if err := n.start(in, o.HeapMB); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, o.ReadyIn)
	defer cancel()
	if err := b.awaitReady(ctx); err != nil {
		return nil, err
	}
	return b, nil
}

// Close kills the brokers and removes their files.
func (b *BenchCluster) Close() {
	b.close()
	os.RemoveAll(b.root)
}

// LogDir returns the directory that holds the first broker's partitions.
func (b *BenchCluster) LogDir() string { return b.nodes[0].dataDir() }

func (b *BenchCluster) addListeners(extra []Listener) (err error) {
	b.certs, err = NewCerts(b.dir)
	if err != nil {
		return err
	}
	n := b.nodes[0]
	p := b.identity(n)
	p["ssl.keystore.type"], p["ssl.keystore.location"] = "PEM", b.certs.serverFile
	for _, l := range extra {
		p["listeners"] += fmt.Sprintf(",%s://%s", l.Name, l.Bind)
		p["advertised.listeners"] += fmt.Sprintf(",%s://%s", l.Name, l.Advertised)
		p["listener.security.protocol.map"] += fmt.Sprintf(",%s:%s", l.Name, Security{TLS: l.TLS}.protocol())
	}
	return n.writeConfig(b.properties(n) + propertiesText(p)) // of a repeated key the last counts
}

// benchProperties restores Kafka's defaults where quickDefaults would affect speed. The session timeout is long so
// that creating thousands of partitions on a busy machine does not fence the broker.
func benchProperties(nodes int) map[string]string {
	return map[string]string{
		"default.replication.factor":      strconv.Itoa(nodes),
		"min.insync.replicas":             strconv.Itoa(min(nodes, 2)),
		"num.network.threads":             "3",
		"num.io.threads":                  "8",
		"log.cleaner.backoff.ms":          "15000",
		"log.cleaner.dedupe.buffer.size":  "134217728",
		"log.retention.check.interval.ms": "300000",
		"replica.lag.time.max.ms":         "30000",
		"broker.heartbeat.interval.ms":    "2000",
		"broker.session.timeout.ms":       "120000",
	}
}
