package mm2config_test

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"lockstep/config"
	"lockstep/internal/test/kafkatest"
)

var (
	trickyTopics = strings.Fields(`orders ORDERS payments pay-tmp audit.log auditXlog Audit.eu shop1 shopd internal-x internal- app_changelog orders.v1
		A.orders B.orders B.A.orders x.B.y orders.B B. east.orders west.orders west_orders x_west_y west-orders old.orders new.orders hub.orders us.orders
		heartbeats A.heartbeats B.heartbeats east.heartbeats west.heartbeats west_heartbeats orders.heartbeats appheartbeats
		__team __consumer_offsets _schemas .hidden orders.replica orders.internal orders-internal mm2-offsets.A.internal mm2-own.internal mm2_x_internal
		mm2-offset-syncs.B.internal A.checkpoints.internal east_checkpoints_internal`)
	trickyGroups = strings.Fields(`billing app_1 myapp_1 console-consumer-1 console-consumer- console-x connect-sink connector __x nothing`)
)

// notCopied are topics that MirrorMaker 2 copies only because another separator hides from it that they are its own. Lockstep
// knows them by their usual names.
var notCopied = map[string][]string{
	"empty-aliases.properties": {"e1:9092 w1:9092 topic A.checkpoints.internal as A.checkpoints.internal", "e1:9092 w1:9092 topic heartbeats as heartbeats"},
	"separator.properties": {"e1:9092 w1:9092 topic A.checkpoints.internal as east_A.checkpoints.internal",
		"w1:9092 e1:9092 topic A.checkpoints.internal as west_A.checkpoints.internal"},
}

// facts describes links in the words of testdata/Reading.java.
func facts(t *testing.T, file string, cfg *config.Config) (lines []string) {
	for _, l := range cfg.Links {
		say := func(format string, args ...any) {
			brokers := func(name string) string { return strings.Join(cfg.Clusters[name].Brokers, ",") }
			lines = append(lines, fmt.Sprintf("%s %s %s %s", file, brokers(l.Source), brokers(l.Target), fmt.Sprintf(format, args...)))
		}
		for _, topic := range trickyTopics {
			if selected, _ := l.Selects(topic); selected || l.CopiesHeartbeats(topic) {
				say("topic %s as %s", topic, l.TargetTopic(topic))
			}
		}
		m := l.MirrorMaker
		say("start %s", l.Start)
		say("isolation %s", l.Isolation)
		say("replicas %d", l.ReplicationFactor)
		say("acls %t", l.ACLs.Sync)
		other := map[string]string{"source": l.Target, "target": l.Source}[m.OffsetSyncs]
		say("syncs %s on %s", cmp.Or(m.OffsetSyncsTopic, "mm2-offset-syncs"+m.Sep()+other+m.Sep()+"internal"), m.OffsetSyncs)
		if !m.Writes(config.Checkpoints) && !l.Groups.Sync {
			continue
		}
		filter, err := l.Groups.Filter()
		if err != nil {
			t.Fatal(err)
		}
		for _, group := range trickyGroups {
			if filter.Excludes(group) == "" {
				say("group %s", filter.Target(group))
			}
		}
		say("checkpoints %s", cmp.Or(m.CheckpointsTopic, l.Source+m.Sep()+"checkpoints"+m.Sep()+"internal"))
		say("commits %t", l.Groups.Sync)
	}
	return lines
}

func TestMM2_ReadsFilesAsMirrorMakersClassesDo(t *testing.T) {
	t.Parallel()
	files := fixtures(t, "runs")
	args := append([]string{strings.Join(trickyTopics, ","), strings.Join(trickyGroups, ",")}, files...)
	said := kafkatest.NewJava(t, "testdata/Reading.java").Run(t, "", "org.apache.kafka.connect.mirror.Reading", args...)
	slices.Sort(said)
	of := func(start string) []string {
		return slices.DeleteFunc(slices.Compact(slices.Clone(said)), func(line string) bool { return !strings.HasPrefix(line, start+" ") })
	}
	for _, file := range files {
		want, got := of(file), facts(t, file, load(t, file))
		for _, fact := range notCopied[filepath.Base(file)] {
			got = append(got, file+" "+fact)
		}
		slices.Sort(got)
		if diff := gocmp.Diff(want, got); diff != "" || len(want) == 0 {
			t.Errorf("%s: -MirrorMaker 2 +Lockstep\n%s", file, diff)
		}
	}
	keys := of("key")
	if len(keys) < 50 {
		t.Fatalf("MirrorMaker 2 defines only %q", keys)
	}
	for _, key := range keys {
		key = strings.TrimPrefix(key, "key ")
		if yaml, _, _ := config.ImportMM2([]string{write(t, oneFlow+key+"=1\n")}, nil); strings.Contains(yaml, "is not a key") || strings.Contains(yaml, "unknown key") {
			t.Errorf("%s is not known", key)
		}
	}
}
