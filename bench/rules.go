package main

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// The throughput cases in which Lockstep's link has rules. MirrorMaker 2 copies the same backlog without a transform.
const (
	caseMasked   = "rules-masked"
	caseUnmasked = "rules-unmasked"
)

// rulesYAML has a filter and two masks. The filter keeps eight documents of nine, and only those count as copied.
const rulesYAML = `    purpose: staging
    mask_key: only-for-the-benchmark-0123456789
    unmasked: [%q]
    rules:
      - topics: [%q]
        format: json
        keep: 'value.lines[0].quantity < 9'
        mask:
          - {field: value.customer.customer_id, with: hash}
          - {field: value.payment.token, with: remove}
`

// linkSettings returns the lines that the case adds to Lockstep's link.
func (c throughputCase) linkSettings() string {
	if c.dst == replicated {
		return "    replication_factor: 3\n"
	}
	switch c.name {
	case caseMasked:
		return fmt.Sprintf(rulesYAML, "other", c.backlog.topic)
	case caseUnmasked:
		return fmt.Sprintf(rulesYAML, c.backlog.topic, "other")
	}
	return ""
}

// expectation is what a complete copy of a backlog holds.
type expectation interface {
	copies(partition int32) int64
	isCopy(partition int32, n int64, value []byte) bool // of the n-th record on the target
}

func (c throughputCase) expectation(who copier) (expectation, error) {
	if c.name != caseMasked || who != lockstep {
		return c.backlog, nil
	}
	return newMaskedBacklog(c.backlog)
}

func (b *backlog) copies(int32) int64 { return b.partitionRecords() }

func (b *backlog) isCopy(partition int32, n int64, value []byte) bool {
	return bytes.Equal(value, b.value(partition, n))
}

// order is what rulesYAML concerns of a document.
type order struct {
	ID       string `json:"order_id"`
	Customer struct {
		ID string `json:"customer_id"`
	}
	Lines   []struct{ Quantity int }
	Payment struct{ Token string }
}

// maskedBacklog has for each partition the orders that rulesYAML keeps.
type maskedBacklog [][]*order

func newMaskedBacklog(b *backlog) (maskedBacklog, error) {
	cycle := make([]order, b.distinctBatches()*b.batchRecords)
	for i := range cycle {
		if err := json.Unmarshal(b.value(0, int64(i)), &cycle[i]); err != nil {
			return nil, fmt.Errorf("read document %d: %w", i, err)
		}
	}
	kept := make(maskedBacklog, b.partitions)
	for p := range b.partitions {
		for n := range b.partitionRecords() {
			if o := &cycle[b.place(p, n)]; o.Lines[0].Quantity < 9 {
				kept[p] = append(kept[p], o)
			}
		}
	}
	return kept, nil
}

func (m maskedBacklog) copies(partition int32) int64 { return int64(len(m[partition])) }

func (m maskedBacklog) isCopy(partition int32, n int64, value []byte) bool {
	var got order
	want := m[partition][n]
	return json.Unmarshal(value, &got) == nil && got.ID == want.ID && got.Customer.ID != "" && got.Customer.ID != want.Customer.ID && got.Payment.Token == ""
}
