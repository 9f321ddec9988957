package deploytest

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/test/kafkatest"
)

// readyIn bounds the start of three nodes, patience what follows from it.
const (
	readyIn  = 60 * time.Second
	patience = 60 * time.Second
)

// nodes are the lockstep services of the compose file, each as a process, between two clusters that stand for
// kafka-primary and kafka-backup.
func nodes(t *testing.T, src, dst kafkatest.Target) []*container {
	t.Helper()
	cs := newNodes(t, src, dst)
	startNodes(t, cs)
	return cs
}

// newNodes prepares those services without starting them.
func newNodes(t *testing.T, src, dst kafkatest.Target) []*container {
	t.Helper()
	p, img := project(t), dockerfile(t)
	rootfs := buildImage(t, img, root)
	n := newNetwork(t, p, map[string]string{"kafka-primary:9092": src.Brokers()[0], "kafka-backup:9092": dst.Brokers()[0]})
	keys := runKeygen(t, newContainer(t, p.Services[keygenService], img, rootfs, n))
	var cs []*container
	for _, s := range named(t, p, "lockstep-") {
		c := newContainer(t, s, img, rootfs, n)
		c.shareVolumes(keys)
		c.staysHere()
		if c.healthy() == nil {
			t.Fatalf("%s is healthy before it runs", s.Name)
		}
		cs = append(cs, c)
	}
	return cs
}

// startNodes starts the containers, and waits until all are ready.
func startNodes(t *testing.T, cs []*container) {
	t.Helper()
	for _, c := range cs {
		c.start()
	}
	for _, c := range cs {
		c.awaitHealthy()
		if code, body := c.get("/readyz"); code != http.StatusOK {
			t.Errorf("%s: /readyz answers %d: %s", c.service.Name, code, body)
		}
	}
}

// copied waits until all records of the topic are on the target, and equal.
func copied(t *testing.T, src, dst kafkatest.Target, topic string) {
	t.Helper()
	pair := []kafkatest.Pair{{Src: topic, Dst: topic}}
	kafkatest.Eventually(t, patience, func() (bool, string) {
		report, err := kafkatest.Compare(t.Context(), src, dst, pair)
		if err == nil {
			err = report.Err()
		}
		return err == nil, fmt.Sprint(err)
	})
	kafkatest.MustEqual(t, src, dst, pair)
}

// shareTheWork waits until each node has copied something.
func shareTheWork(t *testing.T, cs []*container) {
	t.Helper()
	for _, c := range cs {
		awaitMetric(t, c, "lockstep_copied_records_total")
	}
}

// awaitMetric waits until a node's figure is above 0.
func awaitMetric(t *testing.T, c *container, name string) {
	t.Helper()
	kafkatest.Eventually(t, patience, func() (bool, string) {
		_, exposed := c.get("/metrics")
		n := sum(exposed, name)
		return n > 0, fmt.Sprintf("%s of %s is %v", name, c.service.Name, n)
	})
}

// The commands, environment, files and health checks of the compose file are those of a cluster that copies.
func TestCompose_NodesCopy(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	const partitions = 6
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: partitions})
	for p := range int32(partitions) {
		kafkatest.Produce(t, src, topic, p, kafkatest.Records(50, uint64(p)))
	}
	cs := nodes(t, src, dst)
	copied(t, src, dst, topic)
	shareTheWork(t, cs)
	commit(t, src, "billing", topic)
	everyDocumentedCommand(t, cs)
	checkConsole(t, cs)
	for _, c := range cs {
		_, exposed := c.get("/metrics")
		asDocumented(t, c.service.Name, exposed)
	}
	for _, c := range cs {
		c.stop()
	}
}

// commit lets a consumer group stand at the topic's first record.
func commit(t *testing.T, c kafkatest.Target, group, topic string) {
	t.Helper()
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: topic, Partition: 0, At: 1, LeaderEpoch: -1})
	if err := kadm.NewClient(c.Admin()).CommitAllOffsets(t.Context(), group, offsets); err != nil {
		t.Fatal(err)
	}
}

var execLine = regexp.MustCompile("docker compose exec (lockstep-[0-9]) (lockstep [^`#\n]+)")

// everyDocumentedCommand runs what the documents have after "docker compose exec" in the node that they name. Some ask for
// what the nodes learn a moment later.
func everyDocumentedCommand(t *testing.T, cs []*container) {
	t.Helper()
	ran := 0
	for _, file := range []string{"docs/deploy.md", "docker-compose.yml", "deploy/lockstep/lockstep.yaml"} {
		for _, m := range execLine.FindAllStringSubmatch(readFile(t, root+"/"+file), -1) {
			i := slices.IndexFunc(cs, func(c *container) bool { return c.service.Name == m[1] })
			if i < 0 {
				t.Errorf("%s names %s, which is no node", file, m[1])
				continue
			}
			words := strings.Fields(m[2])
			kafkatest.Eventually(t, patience, func() (bool, string) {
				out, err := cs[i].command(t.Context(), words).CombinedOutput()
				return err == nil, fmt.Sprintf("%s: %v: %s", m[2], err, out)
			})
			ran++
		}
	}
	if ran < 4 {
		t.Errorf("%d commands found: either the documents or this test is broken", ran)
	}
}

// No test has Docker, so this checks what the tutorial's functions for Compose assume.
func TestCompose_HasTheTutorialsBrokers(t *testing.T) {
	t.Parallel()
	page, p := readFile(t, root+"/docs/tutorial.md"), project(t)
	for flag, name := range map[string]string{"--source": "kafka-primary", "--target": "kafka-backup"} {
		s := p.Services[name]
		if len(s.Ports) != 1 || s.HealthCheck == nil || len(s.DependsOn) > 0 {
			t.Fatalf("%s must start alone, with one port and a health check", name)
		}
		inside := strings.Replace(strings.Join(s.HealthCheck.Test[1:], " "), "kafka-broker-api-versions.sh", "$2", 1)
		for _, want := range []string{flag + " localhost:" + s.Ports[0].Published, inside} {
			if !strings.Contains(page, want) {
				t.Errorf("the tutorial lacks %q", want)
			}
		}
	}
}

// Services that the documents name exist.
func TestCompose_DocumentedServicesExist(t *testing.T) {
	t.Parallel()
	p := project(t)
	for _, m := range regexp.MustCompile("docker compose (?:kill|stop|start|pause|exec) ([a-z0-9-]+)").FindAllStringSubmatch(readFile(t, root+"/docs/deploy.md"), -1) {
		if _, ok := p.Services[m[1]]; !ok {
			t.Errorf("docs/deploy.md names the service %s, which does not exist", m[1])
		}
	}
}
