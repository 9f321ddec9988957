package takeover

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/adopt"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
)

// compare matches a partition. If the target has too few offsets before the compared range, it compares the entire logs to find the
// hole. Transactions explain such a shortfall in every partition that has them, so there it only becomes a note.
func compare(ctx context.Context, req adopt.Request) (adopt.Result, []model.MatchNote, error) {
	res, err := adopt.Match(ctx, req)
	if err != nil || req.Compacted {
		return res, nil, err
	}
	srcFrom, dstFrom := res.Map.Start()
	if req.From <= req.Source.Start || srcFrom <= req.Source.Start || srcFrom == res.Next {
		return res, nil, nil
	}
	short, err := shortfall(ctx, req, srcFrom, dstFrom)
	if err != nil || short <= 0 {
		return res, nil, err
	}
	records := res.Map.Records(dstFrom, req.Target.End)
	hole := slices.ContainsFunc(res.Notes, func(n adopt.Note) bool { return n.Kind == adopt.Missing })
	if !hole && records < res.Next-srcFrom {
		return res, []model.MatchNote{{Kind: "not_compared", Source: [2]int64{req.Source.Start, srcFrom},
			Text: fmt.Sprintf("source offsets %d to %d were not compared; the target has %s fewer, which may be transaction markers or missing records",
				req.Source.Start, srcFrom-1, phrase.Grouped(short))}}, nil
	}
	req.From = req.Source.Start
	whole, err := adopt.Match(ctx, req)
	whole.Bytes += res.Bytes
	return whole, nil, err
}

// shortfall returns how many more offsets the source has before srcTo than the target has before dstTo. Each side deletes at its
// own time, so both are counted from a timestamp that both should reach back to.
func shortfall(ctx context.Context, req adopt.Request, srcTo, dstTo int64) (_ int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	first := func(l adopt.Log, timestamp int64) kafka.Offset {
		found, _ := logscan.FirstAt(ctx, l.Cluster, []kafka.Part{l.Part}, max(timestamp, 0), false)
		o := found[l.Part]
		if o.Err != nil {
			err = cmp.Or(err, fmt.Errorf("list the offset of %s for a timestamp on cluster %s: %w", l.Part, l.Cluster.Name(), o.Err))
		}
		return o
	}
	src := first(req.Source, 0)
	since := src.Timestamp
	if req.Target.Start > 0 || !req.FromStart {
		if dst := first(req.Target, 0); dst.Timestamp >= since {
			since = dst.Timestamp + 1
			src = first(req.Source, since)
		}
	}
	dst := first(req.Target, since)
	if src.Offset < 0 || src.Offset >= srcTo || dst.Offset < 0 {
		return 0, err
	}
	return (srcTo - src.Offset) - max(0, dstTo-dst.Offset), err
}
