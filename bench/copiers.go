package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// copier names a program that copies topics from the source to the target.
type copier string

const (
	lockstep    copier = "lockstep"
	previous    copier = "previous" // Lockstep's previous release
	mirrorMaker copier = "mm2"
	bareLoop    copier = "floor"
)

func (c copier) isLockstep() bool { return c == lockstep || c == previous }

// task is what a copier is to copy, and over which routes.
type task struct {
	label      string // names the run's directory
	topics     string // a topic; for Lockstep and MirrorMaker 2 also a regular expression
	partitions int32
	src, dst   route
	tasks      int    // of MirrorMaker 2
	lingerMS   int    // of MirrorMaker 2
	settings   string // further lines of Lockstep's link
	properties string // further lines of MirrorMaker 2's file
}

// job is one prepared run of a copier.
type job struct {
	argv    []string
	env     []string      // further variables
	dir     string        // holds its configuration and log, and is kept
	prefix  string        // a target topic is named prefix + source topic
	grace   time.Duration // between SIGTERM and SIGKILL
	brokers brokerPIDs
	stdout  io.Writer // nil: to the log
}

// plan prepares a run. Each run has its own name, so it shares no state or target topic with an earlier one.
func (s *stage) plan(ctx context.Context, c copier, t task) (j *job, err error) {
	s.runs++
	name := fmt.Sprintf("run%d", s.runs)
	j = &job{dir: filepath.Join(s.logDir, fmt.Sprintf("%s-%s", t.label, c)), prefix: name + ".", brokers: brokerPIDs{s.src.pids(), s.dst.pids()}}
	if err := os.RemoveAll(j.dir); err != nil {
		return nil, fmt.Errorf("remove earlier logs: %w", err)
	}
	if err := os.MkdirAll(j.dir, 0o700); err != nil {
		return nil, fmt.Errorf("create log directory: %w", err)
	}
	src, dst := s.src.addrs[t.src], s.dst.addrs[t.dst]
	switch c {
	case lockstep, previous:
		j.argv = []string{map[copier]string{lockstep: s.binary, previous: s.previous}[c], "run", "-c", "lockstep.yaml"}
		j.grace = 3 * time.Second
		text := fmt.Sprintf(lockstepYAML, s.src.yaml(t.src), s.dst.yaml(t.dst), filepath.Join(s.dir, name), name, t.topics, j.prefix) + t.settings
		err = os.WriteFile(filepath.Join(j.dir, "lockstep.yaml"), []byte(text), 0o600)
	case mirrorMaker:
		j.argv = append(slices.Clone(s.mirrorMaker), "mm2.properties")
		text := fmt.Sprintf(mirrorMakerProperties, name, src, dst, t.topics, t.tasks, t.lingerMS, len(s.dst.Brokers())) +
			s.src.properties(t.src, name) + s.dst.properties(t.dst, "target") + t.properties
		err = os.WriteFile(filepath.Join(j.dir, "mm2.properties"), []byte(text), 0o600)
	case bareLoop:
		j.argv = []string{s.self, "floor", "-src", src, "-dst", dst, "-topic", t.topics, "-to", j.prefix + t.topics, "-stay"}
		err = createTopic(ctx, s.dst.Admin(), j.prefix+t.topics, t.partitions)
	}
	if err != nil {
		return nil, fmt.Errorf("prepare %s: %w", c, err)
	}
	if s.copierNetns != "" {
		j.argv = slices.Concat([]string{"ip", "netns", "exec", s.copierNetns}, j.argv)
	}
	return j, nil
}

// yaml returns the cluster's entry in Lockstep's configuration.
func (c *cluster) yaml(r route) string {
	if r == encrypted {
		return fmt.Sprintf("{brokers: [%q], tls: {ca_file: %q}}", c.addrs[r], c.Certs().CAFile)
	}
	return plainCluster(c.addrs[r])
}

func plainCluster(broker string) string { return fmt.Sprintf("{brokers: [%q]}", broker) }

// properties returns what MirrorMaker 2 needs to connect, besides the address.
func (c *cluster) properties(r route, alias string) string {
	if r != encrypted {
		return ""
	}
	return fmt.Sprintf("%[1]s.security.protocol = SSL\n%[1]s.ssl.truststore.type = PEM\n%[1]s.ssl.truststore.location = %[2]s\n", alias, c.Certs().CAFile)
}

// lockstepYAML leaves every setting that affects speed at its default.
const lockstepYAML = `clusters:
  source: %s
  target: %s
node: {data_dir: %q}
api: {listen: "127.0.0.1:0"}
links:
  - name: %q
    source: source
    target: target
    topics: {include: [%q], rename: "%s{topic}"}
`

// mirrorMakerProperties tune MirrorMaker 2 for throughput. The source's alias becomes the prefix of target topics.
// With checkpoints off, Kafka 4 logs once that MirrorCheckpointConnector cannot run, which does not affect the copy.
const mirrorMakerProperties = `clusters = %[1]s, target
%[1]s.bootstrap.servers = %[2]s
target.bootstrap.servers = %[3]s
%[1]s->target.enabled = true
%[1]s->target.topics = %[4]s
tasks.max = %[5]d

emit.heartbeats.enabled = false
emit.checkpoints.enabled = false
%[1]s.consumer.isolation.level = read_committed
%[1]s.consumer.max.partition.fetch.bytes = 4194304
%[1]s.consumer.receive.buffer.bytes = -1
%[1]s.consumer.send.buffer.bytes = -1
target.producer.compression.type = lz4
target.producer.batch.size = 262144
target.producer.linger.ms = %[6]d
target.producer.receive.buffer.bytes = -1
target.producer.send.buffer.bytes = -1

replication.factor = %[7]d

# Clusters without an authorizer, and a quick start.
checkpoints.topic.replication.factor = 1
heartbeats.topic.replication.factor = 1
offset-syncs.topic.replication.factor = 1
config.storage.replication.factor = 1
offset.storage.replication.factor = 1
status.storage.replication.factor = 1
offset.storage.partitions = 1
status.storage.partitions = 1
sync.topic.acls.enabled = false
plugin.discovery = service_load
target.plugin.discovery = service_load
`
