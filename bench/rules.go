package main

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// The throughput cases in which Lockstep's link has rules. MirrorMaker 2 copies the same backlog without a transform.
const (
	caseMasked      = "rules-masked"
	caseMaskedSmall = "rules-masked-small"
	caseUnmasked    = "rules-unmasked"
)

// rulesYAML has a filter and two masks. The filter keeps eight documents of nine, and only those count as copied.
const rulesYAML = `    purpose: staging
    mask_key: only-for-the-benchmark-0123456789
    unmasked: [%q]
    rules:
      - topics: [%q]
        format: json
        keep: %q
        strict: true
        allow: [key as any, value as any, headers as any]
        mask:
          - {field: %s, with: hash}
          - {field: %s, with: remove}
`

func orderRules(unmasked, masked string) string {
	return fmt.Sprintf(rulesYAML, unmasked, masked, "value.lines[0].quantity < 9", "value.customer.customer_id", "value.payment.token")
}

// linkSettings returns the lines that the case adds to Lockstep's link.
func (c throughputCase) linkSettings() string {
	if c.dst == replicated {
		return "    replication_factor: 3\n"
	}
	switch c.name {
	case caseMasked:
		return orderRules("other", c.backlog.topic)
	case caseMaskedSmall:
		return fmt.Sprintf(rulesYAML, "other", c.backlog.topic, `value.status == "authorized" && value.amount_cents < 90000`, "value.customer_id", "value.token")
	case caseUnmasked:
		return orderRules(c.backlog.topic, "other")
	}
	return ""
}

// expectation is what a complete copy of a backlog holds.
type expectation interface {
	copies(partition int32) int64
	isCopy(partition int32, n int64, value []byte) bool // of the n-th record on the target
}

func (c throughputCase) expectation(who copier) (expectation, error) {
	if c.name != caseMasked && c.name != caseMaskedSmall || !who.isLockstep() {
		return c.backlog, nil
	}
	return newMaskedBacklog(c.backlog)
}

func (b *backlog) copies(int32) int64 { return b.partitionRecords() }

func (b *backlog) isCopy(partition int32, n int64, value []byte) bool {
	return bytes.Equal(value, b.value(partition, n))
}

// facts are what the rules concern of an order or a payment.
type facts struct {
	id, customer, token string
	kept                bool
}

func factsOf(value []byte) (facts, error) {
	type secrets struct {
		Customer string `json:"customer_id"`
		Token    string
	}
	var d struct {
		secrets
		OrderID   string  `json:"order_id"`
		PaymentID string  `json:"payment_id"`
		Amount    int     `json:"amount_cents"`
		Buyer     secrets `json:"customer"`
		Payment   secrets
		Lines     []struct{ Quantity int }
	}
	err := json.Unmarshal(value, &d)
	if len(d.Lines) > 0 {
		return facts{d.OrderID, d.Buyer.Customer, d.Payment.Token, d.Lines[0].Quantity < 9}, err
	}
	return facts{d.PaymentID, d.Customer, d.Token, d.Amount < 90_000}, err
}

// maskedBacklog has for each partition the documents that the filter keeps.
type maskedBacklog [][]*facts

func newMaskedBacklog(b *backlog) (maskedBacklog, error) {
	cycle := make([]facts, b.distinctBatches()*b.batchRecords)
	for i := range cycle {
		f, err := factsOf(b.value(0, int64(i)))
		if err != nil {
			return nil, fmt.Errorf("read document %d: %w", i, err)
		}
		cycle[i] = f
	}
	kept := make(maskedBacklog, b.partitions)
	for p := range b.partitions {
		for n := range b.partitionRecords() {
			if o := &cycle[b.place(p, n)]; o.kept {
				kept[p] = append(kept[p], o)
			}
		}
	}
	return kept, nil
}

func (m maskedBacklog) copies(partition int32) int64 { return int64(len(m[partition])) }

func (m maskedBacklog) isCopy(partition int32, n int64, value []byte) bool {
	got, err := factsOf(value)
	want := m[partition][n]
	return err == nil && got.id == want.id && got.customer != "" && got.customer != want.customer && got.token == ""
}
