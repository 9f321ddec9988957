package kafkatest

import (
	"context"
	"fmt"
	"os"
	"time"
)

// Listener is an additional plain-text listener of a BenchBroker.
type Listener struct {
	Name       string // upper case
	Bind       string // host:port
	Advertised string // host:port, for example of a DistanceProxy
}

// BenchBroker is a single-node cluster for measuring speed. Unlike the brokers of tests it runs with Kafka's usual JVM
// flags, thread counts and background intervals.
type BenchBroker struct{ *Cluster }

// StartBenchBroker starts a broker of Kafka4 and returns when it accepts topics. The caller must Close it.
func StartBenchBroker(ctx context.Context, extra ...Listener) (_ *BenchBroker, err error) {
	in, err := loadInstall(Kafka4)
	if err != nil {
		return nil, err
	}
	in.fullJIT = true
	dir, err := tempDir()
	if err != nil {
		return nil, err
	}
	o := Options{HeapMB: 2048, ReadyIn: 3 * time.Minute, Properties: benchProperties()}.withDefaults()
	b := &BenchBroker{&Cluster{opts: o, in: in, root: dir, dir: dir, id: newUUID()}}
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
	if err := b.nodes[0].start(in, o.HeapMB); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, o.ReadyIn)
	defer cancel()
	if err := b.awaitReady(ctx); err != nil {
		return nil, err
	}
	return b, nil
}

// Close kills the broker and removes its files.
func (b *BenchBroker) Close() {
	b.close()
	os.RemoveAll(b.root)
}

// LogDir returns the directory that holds the broker's partitions.
func (b *BenchBroker) LogDir() string { return b.nodes[0].dataDir() }

func (b *BenchBroker) addListeners(extra []Listener) error {
	n := b.nodes[0]
	p := b.identity(n)
	for _, l := range extra {
		p["listeners"] += fmt.Sprintf(",%s://%s", l.Name, l.Bind)
		p["advertised.listeners"] += fmt.Sprintf(",%s://%s", l.Name, l.Advertised)
		p["listener.security.protocol.map"] += fmt.Sprintf(",%s:PLAINTEXT", l.Name)
	}
	for key, value := range p {
		b.opts.Properties[key] = value
	}
	return n.writeConfig(b.properties(n))
}

// benchProperties restores Kafka's defaults where quickDefaults would affect speed. The session timeout is long so
// that creating thousands of partitions on a busy machine does not fence the broker.
func benchProperties() map[string]string {
	return map[string]string{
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
