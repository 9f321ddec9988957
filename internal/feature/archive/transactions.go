package archive

import (
	"context"
	"fmt"
	"time"

	"lockstep/internal/kafka"
)

// OpenTransaction says that the offsets [From, To) of a run could not be read, because a transaction that began at From was open.
type OpenTransaction struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
	// At Since, the source already had the offsets below Seen.
	Since time.Time `json:"since"`
	Seen  int64     `json:"seen"`
}

func (o OpenTransaction) String() string {
	return fmt.Sprintf("offsets %d to %d are not archived, because a transaction at offset %d is open since %s", o.From, o.To-1, o.From, TimeText(o.Since))
}

// longestTransaction is Kafka's default of transaction.max.timeout.ms. An older one hangs, and holds back expiry.
// It is also the highest value of open_transactions.
const longestTransaction = 15 * time.Minute

// findTransactions records the open transactions in the commit.
func (r *round) findTransactions(ctx context.Context) {
	c, fresh := r.commit, make(map[kafka.Part]int64)
	for _, l := range r.lanes {
		if l.err != nil {
			if was, ok := r.state.Open[l.id]; ok {
				c.Open[l.id] = was
			}
		} else if l.stable < l.high {
			open := r.state.Open[l.id]
			if l.stable >= open.Seen || open.Since.After(c.Time) {
				open.Since, open.Seen, fresh[l.part] = c.Time, l.high, l.stable
			}
			open.From, open.To = l.stable, l.high
			c.Open[l.id] = open
		}
	}
	if len(fresh) == 0 || c.Time.Sub(r.state.Time) <= c.Tolerance() {
		return
	}
	// No recent commit bounds their age. The records' timestamps do not either, since applications choose them.
	began := r.source.cluster.TransactionStarts(ctx, fresh)
	for _, l := range r.lanes {
		if open, at := c.Open[l.id], began[l.part]; !at.IsZero() && at.Before(open.Since) {
			open.Since, open.Seen = at.UTC(), open.From+1
			c.Open[l.id] = open
		}
	}
}

// Lacks says why a run lacks records that the source had, so that the commit is not complete. It is empty otherwise.
// An open transaction counts once it is older than both the tolerance and OpenFor.
func (s *State) Lacks(id RunID) string {
	if open, ok := s.Open[id]; ok && s.Behind[id] == "" && s.Time.Sub(open.Since) > max(s.Tolerance(), s.OpenFor) {
		return open.String()
	}
	return s.Behind[id]
}

// Waiting describes the records of a topic that are still to come: those of a restore into it, and those behind a transaction which
// is too young for Lacking. A cut ends before the latter anyway.
func (s *State) Waiting(topic string) (out []string) {
	if r, ok := s.Topics[topic].openRestore(); ok {
		out = append(out, fmt.Sprintf("%s: a restore into it had not finished at that time; --at %s has all the records of %s that it was to get", topic, TimeText(r.At), r.Topic))
	}
	for partition, id := range s.Topics[topic].Runs {
		if open, ok := s.Open[id]; ok && s.Lacks(id) == "" && !s.IsCut() {
			out = append(out, fmt.Sprintf("%s/%d: %s", topic, partition, open))
		}
	}
	return out
}
