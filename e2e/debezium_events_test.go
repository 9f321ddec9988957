package e2e

import (
	"cmp"
	"encoding/json"
	"math"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// changeEvent is one of Debezium's records as a consumer has read it. A tombstone has only a key.
type changeEvent struct {
	Key, Before, After tableRow
	Op                 string
	Time               int64 `json:"ts_ms"`
	Source             struct{ Table string }
}

// tableRow has each column's value in compact JSON.
type tableRow map[string]json.RawMessage

// changeEvents parses records in plain JSON.
func changeEvents(t *testing.T, records []*kgo.Record) []changeEvent {
	t.Helper()
	events := make([]changeEvent, len(records))
	for i, r := range records {
		err := json.Unmarshal(r.Key, &events[i].Key)
		if err == nil && r.Value != nil {
			err = json.Unmarshal(r.Value, &events[i])
		}
		if err != nil {
			t.Fatalf("offset %d of %s: %v", i, r.Topic, err)
		}
	}
	return events
}

// opsOf lists events as shopOps does.
func opsOf(events []changeEvent) (ops string) {
	for _, e := range events {
		ops += cmp.Or(e.Op, "-")
	}
	return ops
}

// copiedCell is a column's value in one row of an event, on the source and on the target.
type copiedCell struct {
	offset      int
	row, column string
	was, is     string
}

// copiedCells pairs the source's values with those of the events that have arrived.
func copiedCells(source, target []changeEvent) (cells []copiedCell) {
	for i, to := range target {
		from := source[i]
		for row, both := range map[string][2]tableRow{"key": {from.Key, to.Key}, "before": {from.Before, to.Before}, "after": {from.After, to.After}} {
			for column, was := range both[0] {
				cells = append(cells, copiedCell{i, row, column, string(was), string(both[1][column])})
			}
		}
	}
	return cells
}

// fitsColumn reports whether an application can use a value as one of the column's SQL type. The consumer has checked Connect's type.
func fitsColumn(column, value string) bool {
	const firstDay, lastDay, microsPerDay = -719162, 2932896, 86400e6 // of the years 1 to 9999
	between := func(low, high int64) bool {
		return parsesAs(value, func(n int64) bool { return low <= n && n <= high })
	}
	switch column {
	case "birth_date":
		return between(firstDay, lastDay)
	case "created_at":
		return between(firstDay*microsPerDay, (lastDay+1)*microsPerDay-1)
	case "last_seen":
		return parsesAs(value, func(at time.Time) bool { return at.Year() >= 1 })
	case "call_at":
		return between(0, microsPerDay-1)
	case "visits":
		return between(math.MinInt16, math.MaxInt16)
	case "balance":
		return parsesAs(value, regexp.MustCompile(`^-?\d{1,8}\.\d\d$`).MatchString)
	case "score":
		type decimal struct {
			Scale int
			Value []byte
		}
		return parsesAs(value, func(d decimal) bool { return 0 <= d.Scale && d.Scale <= 5 && len(d.Value) > 0 })
	case "device":
		return parsesAs(value, regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`).MatchString)
	case "profile":
		return parsesAs(value, func(text string) bool { return json.Valid([]byte(text)) })
	case "tier":
		return slices.Contains([]string{`"free"`, `"plus"`, `"gold"`}, value)
	}
	return value != ""
}

func parsesAs[T any](text string, valid func(T) bool) bool {
	var v T
	return json.Unmarshal([]byte(text), &v) == nil && valid(v)
}
