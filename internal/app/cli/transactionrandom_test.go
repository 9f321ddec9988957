package cli

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/ui"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// history is a random sequence of transactions, copies and waves. Each transaction has its own producer, and its name as its value.
type history struct {
	*lossScene
	rand    *rand.Rand
	staying []string
	wrote   map[string][]string // topics by transaction
	open    []func(kgo.TransactionEndTry)
}

func (h *history) step() {
	h.rand.Shuffle(len(h.staying), func(a, b int) { h.staying[a], h.staying[b] = h.staying[b], h.staying[a] })
	switch n := h.rand.IntN(10); {
	case n < 5:
		name := fmt.Sprint("transaction-", len(h.wrote))
		h.wrote[name] = slices.Clone(h.staying[:1+h.rand.IntN(len(h.staying))])
		end := h.transfer(name, h.wrote[name]...)
		if n == 0 {
			h.open = append(h.open, end)
		} else {
			end(n > 1)
		}
	case n == 5 && len(h.open) > 0:
		h.open[0](h.rand.IntN(2) == 0)
		h.open = h.open[1:]
	case n == 6 && len(h.staying) > 1:
		h.sourceDown.Store(h.rand.IntN(2) == 0)
		h.run(ui.ExitOK, forcedRun+" --topics "+h.staying[0])
		h.sourceDown.Store(false)
		h.staying = h.staying[1:]
	case len(h.staying) < 3:
		h.run(ui.ExitPartial, "run --once")
	default:
		h.run(ui.ExitOK, "run --once")
	}
}

// partial returns the target's records of each transaction that it has in part.
func (h *history) partial() (all [][]*kgo.Record) {
	var records []*kgo.Record
	for _, topic := range []string{"one", "two", "three"} {
		records = append(records, kafkatest.Read(h.T, h.dst, topic, 0, false)...)
	}
	for name, copied := range xslices.Group(records, func(r *kgo.Record) string { return string(r.Value) }) {
		if len(copied) < len(h.wrote[name]) {
			all = append(all, copied)
		}
	}
	return all
}

func inRange(r *kgo.Record, c model.CopiedRange) bool {
	return r.Topic == c.TargetTopic && c.TargetFrom <= r.Offset && r.Offset < c.TargetTo
}

func (h *history) failOverAndCheck() {
	h.sourceDown.Store(h.rand.IntN(2) == 0)
	risk := h.transactionsIn("failover")
	h.run(ui.ExitOK, forcedRun)
	h.sourceDown.Store(false)
	named := h.transactionsIn("failback")
	partial := h.partial()
	h.Logf("%d are partial", len(partial))
	if named.Incomplete || len(named.Partial) != len(partial) {
		h.Errorf("the failback names %+v", named)
	}
	for _, r := range slices.Concat(partial...) {
		listed := slices.ContainsFunc(risk.AtRisk, func(a model.RecordsAtRisk) bool { return a.Transactional && inRange(r, a.CopiedRange) })
		warned := slices.ContainsFunc(h.wrote[string(r.Value)], func(topic string) bool { return slices.Contains(risk.IncompleteTopics, topic) })
		if !listed && !warned {
			h.Errorf("the failover misses %s in %s: %+v", r.Value, r.Topic, risk)
		}
		if !slices.ContainsFunc(named.Partial, func(p model.PartialTransaction) bool {
			return slices.ContainsFunc(p.Copied, func(c model.CopiedRange) bool { return inRange(r, c) })
		}) {
			h.Errorf("the failback misses %s in %s: %+v", r.Value, r.Topic, named)
		}
	}
}

func TestPartialTransactions_AreFoundAfterRandomWaves(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulateLoss(t, func(s *lossScene) {
				h := history{lossScene: s, rand: rand.New(rand.NewPCG(seed, 0)), staying: []string{"one", "two", "three"}, wrote: make(map[string][]string)}
				s.transfer("first", "one")(kgo.TryCommit)
				s.run(ui.ExitOK, "run --once")
				for range 16 {
					h.step()
				}
				h.failOverAndCheck()
			})
		})
	}
}
