package kafkatest

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Declare reconciles topics with their definitions once, as Strimzi's Topic Operator does: it creates missing topics, adds
// partitions, sets declared configs that have another value, and deletes all others. It returns how many configs it changed.
func Declare(t testing.TB, c Target, definitions ...TopicOptions) (changed int) {
	t.Helper()
	adm := kadm.NewClient(c.Admin())
	AwaitApplied(t, c)
	for _, d := range definitions {
		described, err := adm.DescribeTopicConfigs(t.Context(), d.Name)
		if err != nil {
			t.Fatal(err)
		}
		if errors.Is(described[0].Err, kerr.UnknownTopicOrPartition) {
			Topic(t, c, d)
			continue
		}
		changes := differences(described[0].Configs, d.Configs)
		changed += len(changes)
		altered, err := adm.AlterTopicConfigs(t.Context(), changes, d.Name)
		if err != nil || altered[0].Err != nil {
			t.Fatalf("alter topic %s: %v, %v", d.Name, altered, err)
		}
		grown, err := adm.UpdatePartitions(t.Context(), max(1, int(d.Partitions)), d.Name)
		if err = errors.Join(err, grown.Error()); err != nil && !errors.Is(err, kerr.InvalidPartitions) { // it has as many
			t.Fatalf("add partitions to topic %s: %v", d.Name, err)
		}
	}
	AwaitApplied(t, c)
	return changed
}

func differences(has []kadm.Config, declared map[string]string) (changes []kadm.AlterConfig) {
	effective := make(map[string]string)
	for _, c := range has {
		effective[c.Key] = c.MaybeValue()
		if _, ok := declared[c.Key]; !ok && c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: c.Key})
		}
	}
	for key, value := range declared {
		if effective[key] != value {
			changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: &value})
		}
	}
	return changes
}
