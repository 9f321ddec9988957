package deploytest

import (
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/test/kafkatest"
)

// brokerSettings are the properties that the image makes of a broker's environment: KAFKA_LOG_DIRS is log.dirs. Where the
// broker listens and keeps its files is the test's.
func brokerSettings(s types.ServiceConfig) map[string]string {
	places := set("node.id", "process.roles", "listeners", "advertised.listeners", "listener.security.protocol.map", "inter.broker.listener.name",
		"controller.listener.names", "controller.quorum.voters", "log.dirs", "heap.opts")
	out := map[string]string{}
	for name, v := range s.Environment {
		key, ok := strings.CutPrefix(name, "KAFKA_")
		if key = strings.ToLower(strings.ReplaceAll(key, "_", ".")); ok && !places[key] {
			out[key] = *v
		}
	}
	return out
}

// tools are the classes behind the scripts of Kafka that the compose file runs.
var tools = map[string]string{
	"kafka-producer-perf-test.sh":  "org.apache.kafka.tools.ProducerPerformance",
	"kafka-console-consumer.sh":    "org.apache.kafka.tools.consumer.ConsoleConsumer",
	"kafka-broker-api-versions.sh": "org.apache.kafka.tools.BrokerApiVersionsCommand",
}

// runTool runs a command line of the compose file that is one of Kafka's scripts, with some of its words replaced and others
// added, and returns what it printed. The address is that of the cluster.
func runTool(t *testing.T, c *kafkatest.Cluster, words []string, replaced map[string]string, more ...string) string {
	t.Helper()
	class := tools[path.Base(words[0])]
	if class == "" || path.Dir(words[0]) != "/opt/kafka/bin" {
		t.Fatalf("%s is no script that this test knows", words[0])
	}
	var args []string
	for i := 1; i < len(words); i++ {
		w := words[i]
		switch {
		case w == "--bootstrap-server":
			i++
		case strings.HasPrefix(w, "--bootstrap-server="):
		case replaced[w] != "":
			args = append(args, replaced[w])
		default:
			args = append(args, w)
		}
	}
	stdout, stderr := c.RunTool(t, class, append(args, more...)...)
	return stdout + stderr
}

// Everything of the compose file but Prometheus and Grafana, on real brokers with the brokers' settings: producer and consumer
// write and read, the nodes copy records and positions, also while one of them is gone and when it comes back.
func TestCompose_WholeOnRealKafka(t *testing.T) {
	kafkatest.Long(t)
	p := project(t)
	services := named(t, p, "kafka-")
	options := make([]kafkatest.Options, len(services))
	byName := map[string]*kafkatest.Cluster{}
	for i, s := range services {
		options[i] = kafkatest.Options{Properties: brokerSettings(s)}
	}
	for i, c := range kafkatest.StartAll(t, options...) {
		byName[services[i].Name] = c
	}
	src, dst := byName["kafka-primary"], byName["kafka-backup"]
	for _, s := range services {
		if out := runTool(t, byName[s.Name], s.HealthCheck.Test[1:], nil); !strings.Contains(out, "ApiVersions") && !strings.Contains(out, "Produce(0)") {
			t.Errorf("%s: the health check says %s", s.Name, out)
		}
	}
	cs := nodes(t, src, dst)
	const records = 2000
	produce(t, p, src, records)
	copied(t, src, dst, "orders")
	shareTheWork(t, cs)
	out := runTool(t, src, p.Services["consumer"].Command, nil, fmt.Sprintf("--max-messages=%d", records), "--timeout-ms=60000")
	if !strings.Contains(out, fmt.Sprintf("Processed a total of %d messages", records)) {
		t.Fatalf("the consumer says %.300s", out)
	}
	kafkatest.Eventually(t, patience, func() (bool, string) {
		offsets, err := kadm.NewClient(dst.Admin()).FetchOffsets(t.Context(), "billing")
		var n int64
		offsets.Each(func(o kadm.OffsetResponse) { n += o.At })
		return err == nil && n == records, fmt.Sprintf("billing has read %d of %d records on the target, %v", n, records, err)
	})
	lost := cs[0]
	lost.kill()
	if lost.healthy() == nil {
		t.Errorf("%s is healthy although it was killed", lost.service.Name)
	}
	produce(t, p, src, records)
	copied(t, src, dst, "orders")
	lost.start()
	lost.awaitHealthy()
	awaitMetric(t, lost, "lockstep_lane_state") // lanes come back to it
	produce(t, p, src, records)
	shareTheWork(t, cs)
	copied(t, src, dst, "orders")
	for _, c := range cs {
		c.stop()
	}
}

// produce has the compose file's producer write so many records.
func produce(t *testing.T, p *types.Project, c *kafkatest.Cluster, records int) {
	t.Helper()
	out := runTool(t, c, p.Services["producer"].Command, map[string]string{"--num-records=2000000000": fmt.Sprintf("--num-records=%d", records)})
	if !strings.Contains(out, fmt.Sprintf("%d records sent", records)) {
		t.Fatalf("the producer says %s", out)
	}
}
