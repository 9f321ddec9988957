package standby

import (
	"time"

	"lockstep/internal/statelog"
)

const kindTruncated = "truncated"

// Truncation is stored by a node that sees the state topic lose its newest records. Earlier releases ignore it.
type Truncation struct {
	At time.Time `json:"at"`
}

func newTruncations(view statelog.Handler) *statelog.Table[statelog.Only, Truncation] {
	table := statelog.NewTable(statelog.Single(kindTruncated), statelog.Lenient[Truncation])
	view.Handle(kindTruncated, table.Read)
	return table
}
