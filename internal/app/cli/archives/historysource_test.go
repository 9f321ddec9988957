package archives_test

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// historyTopics is sorted.
var historyTopics = []string{"audit", "orders", "users"}

// drawTopic returns a name whose topic meets a condition, or "". An absent topic is zero.
func (h *history) drawTopic(fits func(sourceTopic) bool) string {
	names := slices.DeleteFunc(slices.Clone(historyTopics), func(name string) bool { return !fits(h.source[name]) })
	if len(names) == 0 {
		return ""
	}
	return pick(h, names)
}

func (t sourceTopic) exists() bool { return t.id != 0 }
func (t sourceTopic) inUse() bool  { return t.exists() && !t.unfinished }

func (h *history) createEmpty(name string) {
	h.tell("create %s", name)
	h.must(h.src.CreateTopic(name, 2, map[string]string{"retention.ms": "-1"}))
	h.lastTopic++
	h.source[name] = sourceTopic{id: h.lastTopic}
}

func (h *history) create(name string) {
	h.createEmpty(name)
	h.produce(name)
}

func (h *history) produce(name string) {
	topic, first := h.source[name], h.lastRecord+1
	for p, partition := range topic.partitions {
		records := make([]*kgo.Record, 1+h.random.IntN(3))
		partition.records = slices.Clone(partition.records)
		for i := range records {
			h.lastRecord++
			records[i] = &kgo.Record{Value: fmt.Append(nil, "r", h.lastRecord)}
			partition.records = append(partition.records, sourceRecord{partition.end, string(records[i].Value)})
			partition.end++
		}
		kafkatest.Produce(h, h.src, name, int32(p), records)
		topic.partitions[p] = partition
	}
	h.source[name] = topic
	h.tell("produce r%d to r%d in %s", first, h.lastRecord, name)
}

func (h *history) delete(name string) {
	h.tell("delete %s", name)
	h.must(h.src.DeleteTopic(name))
	delete(h.source, name)
}

func (h *history) produceSome() bool {
	name := h.drawTopic(sourceTopic.inUse)
	if name != "" {
		h.produce(name)
	}
	return name != ""
}

func (h *history) createSome() bool {
	name := h.drawTopic(func(t sourceTopic) bool { return !t.exists() })
	if name != "" {
		h.create(name)
	}
	return name != ""
}

func (h *history) deleteSome() bool {
	name := h.drawTopic(sourceTopic.exists)
	if name != "" {
		h.delete(name)
	}
	return name != ""
}

func (h *history) recreateSome() bool {
	name := h.drawTopic(sourceTopic.exists)
	if name != "" {
		h.delete(name)
		h.create(name)
	}
	return name != ""
}

// trim deletes a partition's oldest n records, as retention does.
func (h *history) trim(name string, p, n int) {
	topic := h.source[name]
	partition := &topic.partitions[p]
	h.tell("delete the records up to %s in %s/%d", partition.records[n-1].value, name, p)
	partition.start = partition.records[n-1].offset + 1
	partition.records = partition.records[n:]
	h.must(h.src.DeleteRecords(name, int32(p), partition.start))
	h.source[name] = topic
}

func (h *history) trimSome() bool {
	name, p := h.drawTopic(sourceTopic.inUse), h.random.IntN(2)
	n := len(h.source[name].partitions[p].records)
	if n > 0 {
		h.trim(name, p, 1+h.random.IntN(n))
	}
	return n > 0
}

// trimAll leaves no topic that needs the earlier commits.
func (h *history) trimAll() {
	for _, name := range historyTopics {
		for p, partition := range h.source[name].partitions {
			if h.source[name].inUse() && len(partition.records) > 0 {
				h.trim(name, p, len(partition.records))
			}
		}
	}
}

// readTopic returns what a consumer gets.
func (h *history) readTopic(c kafkatest.Target, name string) (topic sourceTopic) {
	for p := range topic.partitions {
		partition := &topic.partitions[p]
		partition.start = kafkatest.LogStart(h, c, name, int32(p))
		partition.end = kafkatest.End(h, c, name, int32(p))
		for _, r := range kafkatest.Read(h, c, name, int32(p), false) {
			partition.records = append(partition.records, sourceRecord{r.Offset, string(r.Value)})
		}
	}
	return topic
}
