package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
)

func TestAdopt_NamesRecordsInOtherPartitions(t *testing.T) {
	t.Parallel()
	const cause = "other partitions"
	for name, c := range map[string]struct {
		source, target [2]string // a letter for each record of a partition
		want           string
	}{
		"no match":            {source: [2]string{"ab", "cd"}, target: [2]string{"cd", "ab"}, want: "target offset 1 is a copy of offset 1 of source partition 1"},
		"missing":             {source: [2]string{"abc", "de"}, target: [2]string{"ac", "dbe"}, want: "source offset 1 is at offset 1 of target partition 1"},
		"only on the target":  {source: [2]string{"ac", "bd"}, target: [2]string{"abc", "d"}, want: "target offset 1 is a copy of offset 0 of source partition 1"},
		"found nowhere":       {source: [2]string{"ab", "cd"}, target: [2]string{"x", "cd"}, want: "one possible cause"},
		"a hole":              {source: [2]string{"abc", "de"}, target: [2]string{"ac", "de"}},
		"a hole, sent to all": {source: [2]string{"abc", "be"}, target: [2]string{"ac", "be"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				src, dst := kafkatest.FakePair(t, kfake.SeedTopics(2, "orders"))
				began := time.Now().Add(-time.Hour)
				for cluster, partitions := range map[*kafkatest.Fake][2]string{src: c.source, dst: c.target} {
					for n, letters := range partitions {
						var records []*kgo.Record
						for _, letter := range letters {
							records = append(records, &kgo.Record{Value: fmt.Append(nil, letter), Timestamp: began.Add(time.Duration(letter) * time.Second)})
						}
						kafkatest.Produce(t, cluster, "orders", int32(n), records)
					}
				}
				p := servicetest.StartBetween(t, src, dst, servicetest.LinkLine("dr", "orders"))
				awaitOutput(t, p, "lanes list", `(?s)not_empty.*not_empty`)
				out, errs, _ := lockstep(t).Run("topics", "adopt", "dr:orders", "--match", "--dry-run", "-c", p.File)
				out = strings.Join(strings.Fields(out+errs), " ")
				if !strings.Contains(out, "orders/0") || !strings.Contains(out, c.want) || strings.Contains(out, cause) != (c.want != "") {
					t.Errorf("want %q in: %s", c.want, out)
				}
			})
		})
	}
}
