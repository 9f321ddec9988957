package kafka

import "testing"

//lockstep:race
func TestDescribeUnavailable(t *testing.T) {
	t.Parallel()
	all := []int32{1, 2, 3}
	healthy, reduced := PartMeta{Leader: 1, Replicas: all, ISR: all}, PartMeta{Leader: 1, Replicas: all, ISR: []int32{1, 2}}
	alone, offline := PartMeta{Leader: 1, Replicas: all, ISR: []int32{1}}, PartMeta{Leader: -1, Replicas: []int32{3}}
	for _, c := range []struct {
		parts  []PartMeta
		minISR int
		want   string
	}{
		{[]PartMeta{healthy, reduced}, 2, ""},
		{[]PartMeta{healthy, alone, alone}, 2, "t has 2 partitions with fewer in-sync replicas than min.insync.replicas=2 (brokers down or out of sync: 2, 3)"},
		{[]PartMeta{healthy, offline}, 2, "t has 1 partition without a leader (brokers down or out of sync: 3)"},
		{[]PartMeta{reduced}, 0, "t has 1 partition with a reduced ISR, possibly below min.insync.replicas (brokers down or out of sync: 3)"},
	} {
		if got := describeUnavailable(TopicMeta{Name: "t", Parts: c.parts}, c.minISR); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
